#!/usr/bin/env -S python3 -B
"""A strict S3 server on loopback, with the behaviour of several stores. See README.md."""

import argparse
import json
import socketserver
import sys
import time
from dataclasses import asdict

from messages import Answer, Request
from profiles import PROFILES, Switches
from store import Store


class Connection(socketserver.StreamRequestHandler):
    """HTTP/1.1 by hand: faults have to break it, and values of headers have to stay as they came."""

    disable_nagle_algorithm = True

    def handle(self):
        try:
            while self.serve_one():
                pass
        except ConnectionError:
            pass

    def read_headers(self):
        headers = {}
        while line := self.rfile.readline().decode("latin-1").rstrip("\r\n"):
            name, _, value = line.partition(":")
            name, value = name.lower(), value.strip(" \t")
            headers[name] = f"{headers[name]},{value}" if name in headers else value
        return headers

    def serve_one(self):
        words = self.rfile.readline().decode("latin-1").split()
        if len(words) != 3:
            return False
        method, target, _ = words
        headers = self.read_headers()
        if "transfer-encoding" in headers:
            self.send(method, Answer(411), None)
            return False
        if "expect" in headers:
            self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        length = int(headers.get("content-length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return False

        if target == "/_mock":
            answer, fault = Answer(*self.control(method, body)), None
        else:
            answer, fault = self.server.store.answer(
                Request(method, target, headers, body)
            )
            if self.server.verbose:
                print(method, target, answer.status, file=sys.stderr, flush=True)
        return self.send(method, answer, fault) and headers.get("connection") != "close"

    def control(self, method, body):
        if method == "GET":
            return 200, {}, json.dumps(self.server.store.state()).encode()
        try:
            self.server.store.configure(json.loads(body))
        except (KeyError, TypeError, ValueError) as error:
            return 400, {}, repr(error).encode()
        return 200, {}, b"{}"

    def send(self, method, answer, fault):
        """False: the connection ends."""
        if fault and fault.cut == "before":
            return False
        body = (
            answer.body[: len(answer.body) // 2]
            if fault and fault.truncate
            else answer.body
        )
        blanks = fault.blanks if fault else 0
        headers = {"Content-Length": blanks + len(body), **answer.headers}
        lines = [
            f"HTTP/1.1 {answer.status} Mock",
            *(f"{n}: {v}" for n, v in headers.items()),
        ]
        head = "\r\n".join([*lines, "", ""]).encode("latin-1")
        if method == "HEAD" or answer.status in (204, 304):
            body = b""
        for _ in range(blanks):
            self.wfile.write(head + b" ")
            head = b""
            time.sleep(fault.pause)
        cut = fault and fault.cut == "body"
        self.wfile.write(head + (body[: len(body) // 2] if cut else body))
        return not cut


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


def parse_switch(text):
    name, _, value = text.partition("=")
    default = asdict(Switches()).get(name)
    if default is None:
        raise argparse.ArgumentTypeError(
            f"there is no switch '{name}': see profiles.py"
        )
    if isinstance(default, list):
        return name, value.split(",")
    return name, value if isinstance(default, str) else json.loads(value or "true")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--profile", choices=PROFILES, default="aws")
    parser.add_argument("--bucket", default="data")
    parser.add_argument("--access-key", default="testkey")
    parser.add_argument("--secret-key", default="testsecret")
    parser.add_argument(
        "--set",
        type=parse_switch,
        action="append",
        default=[],
        metavar="SWITCH[=VALUE]",
    )
    parser.add_argument("--verbose", action="store_true", help="log each request")
    args = parser.parse_args()

    with Server(("127.0.0.1", args.port), Connection) as server:
        server.store = Store(
            args.bucket, args.access_key, args.secret_key, args.profile, dict(args.set)
        )
        server.verbose = args.verbose
        server.serve_forever()


if __name__ == "__main__":
    main()
