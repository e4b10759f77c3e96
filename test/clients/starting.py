"""Stops a master, and calls it from the first moment at which it listens again. Each call is answered, or its connection ends.

Usage: starting.py PID HOST:PORT     something else starts the master again
"""

import contextlib
import os
import signal
import socket
import sys
import time

DATA, HEADERS, RST_STREAM, SETTINGS = 0, 1, 3, 4
METHOD = b"/com.qcloud.cos.goosefs.grpc.version.ServiceVersionClientService/getServiceVersion"
PATIENCE = 30  # seconds


def frame(kind, flags, stream, body):
    return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body


def request():
    fields = {b":method": b"POST", b":scheme": b"http", b":path": METHOD, b":authority": b"x",
              b"content-type": b"application/grpc", b"te": b"trailers"}
    headers = b"".join(b"\0" + bytes([len(k)]) + k + bytes([len(v)]) + v for k, v in fields.items())
    return (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"") + frame(HEADERS, 4, 1, headers) +
            frame(DATA, 1, 1, bytes(5)))


def await_end(connection):
    """Raises TimeoutError for a call that hangs."""
    with contextlib.suppress(ConnectionError), connection.makefile("rb") as answer:
        while len(head := answer.read(9)) == 9 and head[3] not in (HEADERS, RST_STREAM):
            answer.read(int.from_bytes(head[:3], "big"))
            if head[3] == SETTINGS and head[4] == 0:
                connection.sendall(frame(SETTINGS, 1, 0, b""))


if __name__ == "__main__":
    pid, (host, port) = int(sys.argv[1]), sys.argv[2].split(":")
    until, connections = time.monotonic() + 2 * PATIENCE, []
    os.kill(pid, signal.SIGTERM)
    while os.path.exists(f"/proc/{pid}/fd/0"):
        time.sleep(0.01)
    while len(connections) < 8:
        assert time.monotonic() < until, "the master does not come back"
        with contextlib.suppress(ConnectionError):
            connections.append(socket.create_connection((host, int(port)), PATIENCE))
            connections[-1].sendall(request())
        time.sleep(0.0005)
    for connection in connections:
        await_end(connection)
