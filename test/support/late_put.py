#!/usr/bin/env python3
"""Stands before an S3 server, and keeps the first PUT of one key for a while. It arrives then, also when its sender is dead.

late_put.py PORT SERVER_PORT KEY DIR      DIR/held appears when it has the request; it waits for DIR/release,
                                          and DIR/answer gets the first bytes of what the server says then
"""
import os
import socket
import sys
import threading
import time

port, server, key, state = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3].encode(), sys.argv[4]
lock = threading.Lock()
held = []


def is_first(data):
    line = data.split(b"\r\n", 1)[0]
    with lock:
        if held or not line.startswith(b"PUT ") or key not in line:
            return False
        held.append(line)
        return True


def copy(source, to, heard=None):
    try:
        while data := source.recv(65536):
            if heard is not None:
                heard[:] = [data[max(data.rfind(b"HTTP/1.1 "), 0):][:12].decode(errors="replace")]
            try:
                to.sendall(data)
            except OSError:
                if heard != ["HTTP/1.1 100"]:  # the answer that counts comes after that one
                    raise
    except OSError:
        pass
    for end in (source, to):
        try:
            end.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


def serve(client):
    upstream = socket.create_connection(("127.0.0.1", server))
    heard = []
    back = threading.Thread(target=copy, args=(upstream, client, heard), daemon=True)
    back.start()
    try:
        while data := client.recv(65536):
            if is_first(data):
                client.settimeout(3)  # the rest: a sender waits a second for "100 Continue" before the body
                try:
                    while more := client.recv(65536):
                        data += more
                except OSError:
                    pass
                client.settimeout(None)
                open(state + "/held", "w").close()
                while not os.path.exists(state + "/release"):
                    time.sleep(0.05)
                upstream.sendall(data)
                back.join(30)  # until the server has answered, and nobody was there to hear it
                with open(state + "/answer", "w") as out:
                    out.write("".join(heard))
                return
            upstream.sendall(data)
    except OSError:
        pass
    upstream.close()


def end_with(parent):
    while os.getppid() == parent:
        time.sleep(1)
    os._exit(0)


threading.Thread(target=end_with, args=(os.getppid(),), daemon=True).start()
listener = socket.create_server(("127.0.0.1", port))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
