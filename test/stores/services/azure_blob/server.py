"""A storage account with a hierarchical namespace, after Azure's REST reference. Azurite has no such account.

    server.py DIR PORT

The account is $ADMIN_KEY, with the keys $ADMIN_SECRET and $TEAM_SECRET.

The Blob service listens on PORT. The DFS service, which only renames, listens on PORT + 1. DIR/requests gets a line for
each request. While DIR/hold exists, block lists are answered with 503. If DIR/lose exists, the next change of a
file's metadata is made and renames it to DIR/busy; while that exists, every answer is 503.
"""

import base64
import hashlib
import os
import re
import sys
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

from authorization import Account, Refusal, require
from namespace import Container, Node, new_etag

CONTENT_HEADERS = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-md5",
    "content-type",
]
META = "x-ms-meta-"
XML = '\ufeff<?xml version="1.0" encoding="utf-8"?>'

DIR = Path(sys.argv[1])
PORT = int(sys.argv[2])
ACCOUNT = Account(
    os.environ["ADMIN_KEY"], map(os.getenv, ["ADMIN_SECRET", "TEAM_SECRET"])
)
CONTAINERS = {}
LOCK = threading.Lock()


def element(name, text):
    return f"<{name}>{text}</{name}>"


def locate(path):
    """The container's name and the key. The service changes backslashes, and drops dots that end a name."""
    container, _, key = unquote(path).removeprefix("/").partition("/")
    return container, re.sub(r"\.+(?=/|$)", "", key.replace("\\", "/")).rstrip("/")


def cut(data, wanted):
    first, last = re.fullmatch(r"bytes=(\d+)-(\d*)", wanted).groups()
    require(int(first) < len(data), 416, "InvalidRange")
    return int(first), data[int(first) : int(last or len(data)) + 1]


def entry(key, node, as_prefix):
    properties = {
        "Last-Modified": node.modified,
        "Etag": node.etag.strip('"'),
        "ResourceType": "directory" if node.directory else "file",
        "Content-Length": len(node.data),
        "BlobType": node.kind,
    }
    metadata = {name: escape(value) for name, value in node.shown_metadata().items()}
    text = element("Name", escape(key) + "/" * as_prefix)
    for name, values in (("Properties", properties), ("Metadata", metadata)):
        text += element(name, "".join(element(*pair) for pair in values.items()))
    return element("BlobPrefix" if as_prefix else "Blob", text)


class Request:
    """Each operation returns its status, headers and body."""

    def __init__(self, method, target, headers, body):
        url = urlsplit(target)
        self.method, self.path, self.body = method, url.path, body
        self.query = dict(parse_qsl(url.query, keep_blank_values=True))
        self.headers = {name.lower(): value for name, value in headers.items()}
        self.metadata = {
            name[len(META) :]: value
            for name, value in headers.items()
            if name.lower().startswith(META)
        }
        self.name, self.key = locate(url.path.removeprefix(f"/{ACCOUNT.name}"))

    @property
    def container(self):
        require(self.name in CONTAINERS, 404, "ContainerNotFound")
        return CONTAINERS[self.name]

    def authorize(self, permission, key=None):
        authorization = self.headers.get("authorization", "")
        if "sig" in self.query:
            ACCOUNT.check_sas(self.query, self.name, key or self.key, permission)
        elif authorization.startswith("Bearer "):
            ACCOUNT.check_token(authorization)
        elif authorization:
            ACCOUNT.check_key(self.method, self.path, self.query, self.headers)
        else:
            public = self.name in CONTAINERS and self.container.public
            require(public and permission in "rl", 401, "NoAuthenticationInformation")

    def operation(self, dfs):
        if dfs:
            return self.rename
        of_container = self.query.get("restype") == "container"
        return {
            ("PUT", None, True): self.create_container,
            ("GET", "list", True): self.list_blobs,
            ("GET", None, False): self.get_blob,
            ("HEAD", None, False): self.get_blob,
            ("PUT", None, False): self.put_blob,
            ("DELETE", None, False): self.delete_blob,
            ("PUT", "metadata", False): self.set_metadata,
            ("PUT", "block", False): self.put_block,
            ("PUT", "blocklist", False): self.put_block_list,
            ("GET", "blocklist", False): self.get_block_list,
        }.get((self.method, self.query.get("comp"), of_container), self.unsupported)

    @staticmethod
    def unsupported():
        raise Refusal(400, "InvalidQueryParameterValue")

    def create_container(self):
        self.authorize("none")
        CONTAINERS[self.name] = Container("x-ms-blob-public-access" in self.headers)
        return 201, {}, b""

    def list_blobs(self):
        prefix, flat = self.query.get("prefix", ""), "delimiter" not in self.query
        self.authorize("l", prefix)
        start = base64.b64decode(self.query.get("marker", "")).decode().split("/")
        keys = [
            k for k in self.container.entries(prefix, flat) if k.split("/") >= start
        ]
        count = int(self.query.get("maxresults", 5000))
        nodes = ((key, self.container.nodes[key]) for key in keys[:count])
        text = "".join(entry(k, n, n.directory and not flat) for k, n in nodes)
        marker = base64.b64encode("".join(keys[count : count + 1]).encode()).decode()
        text = element("Blobs", text) + element("NextMarker", marker)
        text = element("Prefix", escape(prefix)) + text
        return 200, {}, XML + element("EnumerationResults", text)

    def get_blob(self):
        self.authorize("r")
        node = self.container.find(self.key)
        self.container.check_conditions(self.key, self.headers)
        headers = {
            "ETag": node.etag,
            "Last-Modified": node.modified,
            "x-ms-blob-type": node.kind,
            "x-ms-resource-type": "directory" if node.directory else "file",
            **node.headers,
            **{META + name: value for name, value in node.shown_metadata().items()},
        }
        wanted = self.headers.get("x-ms-range", self.headers.get("range"))
        if not wanted:
            return 200, headers, node.data
        first, data = cut(node.data, wanted)
        last = first + len(data) - 1
        headers["Content-Range"] = f"bytes {first}-{last}/{len(node.data)}"
        return 206, headers, data

    def content(self):
        """The body, or the bytes of a copy's source. The request's own credentials do not open the source."""
        if "x-ms-copy-source" not in self.headers:
            md5 = base64.b64encode(hashlib.md5(self.body).digest()).decode()
            require(self.headers.get("content-md5", md5) == md5, 400, "Md5Mismatch")
            return self.body
        names = {
            "x-ms-copy-source-authorization": "authorization",
            "x-ms-source-if-match": "if-match",
            "x-ms-source-range": "range",
        }
        headers = {names[n]: v for n, v in self.headers.items() if n in names}
        try:
            source = Request("GET", self.headers["x-ms-copy-source"], headers, b"")
            return source.get_blob()[2]
        except Refusal as refusal:
            require(refusal.status != 412, 412, "SourceConditionNotMet")
            raise Refusal(refusal.status, "CannotVerifyCopySource") from None

    def store(self, data, kind="BlockBlob"):
        require("x-ms-tags" not in self.headers, 400, "FeatureNotYetSupported")
        self.container.check_conditions(self.key, self.headers)
        directory = self.metadata.pop("hdi_isfolder", "") == "true"
        given = {
            name: self.headers.get(f"x-ms-blob-{name}") for name in CONTENT_HEADERS
        }
        given["content-type"] = given["content-type"] or "application/octet-stream"
        given["x-ms-access-tier"] = self.headers.get("x-ms-access-tier", "Hot")
        if "x-ms-access-tier" not in self.headers:
            given["x-ms-access-tier-inferred"] = "true"
        headers = {name: value for name, value in given.items() if value}
        node = Node(data, directory, kind, headers, self.metadata)
        self.container.put(self.key, node)
        return 201, {"ETag": node.etag, "Last-Modified": node.modified}, b""

    def put_blob(self):
        self.authorize("w")
        require("x-ms-blob-type" in self.headers, 400, "MissingRequiredHeader")
        return self.store(self.content(), self.headers["x-ms-blob-type"])

    def delete_blob(self):
        self.authorize("d")
        self.container.find(self.key)
        self.container.check_conditions(self.key, self.headers)
        self.container.delete(self.key)
        return 202, {}, b""

    def set_metadata(self):
        self.authorize("w")
        node = self.container.find(self.key)
        self.container.check_conditions(self.key, self.headers)
        require("hdi_isfolder" not in self.metadata, 400, "InvalidMetadata")
        node.metadata, node.etag = self.metadata, new_etag()
        if (DIR / "lose").exists() and "/.goosefs-" not in f"/{self.key}":
            (DIR / "lose").rename(DIR / "busy")
            raise Refusal(503, "ServerBusy")
        return 200, {"ETag": node.etag, "Last-Modified": node.modified}, b""

    def put_block(self):
        self.authorize("w")
        self.container.check_kind(self.key)
        blocks = self.container.blocks.setdefault(self.key, {})
        blocks[self.query["blockid"]] = self.content()
        return 201, {}, b""

    def put_block_list(self):
        self.authorize("w")
        require(not (DIR / "hold").exists(), 503, "ServerBusy")
        blocks = self.container.blocks.get(self.key, {})
        ids = re.findall(r"<Latest>(.*?)</Latest>", self.body.decode())
        require(all(name in blocks for name in ids), 400, "InvalidBlockList")
        return self.store(b"".join(blocks[name] for name in ids))

    def get_block_list(self):
        self.authorize("r")
        self.container.check_kind(self.key)
        blocks = self.container.blocks.get(self.key, {})
        require(blocks or self.key in self.container.nodes, 404, "BlobNotFound")
        text = "".join(
            element("Block", element("Name", name) + element("Size", len(data)))
            for name, data in blocks.items()
        )
        return 200, {}, XML + element("BlockList", element("UncommittedBlocks", text))

    def rename(self):
        self.authorize("m")
        require("x-ms-rename-source" in self.headers, 400, "MissingRequiredHeader")
        url = urlsplit(self.headers["x-ms-rename-source"])
        container, source = locate(url.path)
        require(container == self.name, 400, "InvalidSourceUri")
        if "sig" in self.query:
            query = dict(parse_qsl(url.query))
            require("sig" in query, 403, "AuthenticationFailed")
            ACCOUNT.check_sas(query, container, source, "m")
        self.container.rename(source, self.key, self.headers)
        return 201, {}, b""


class Connection(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        length = int(self.headers.get("Content-Length", 0))
        request = Request(
            self.command, self.path, self.headers, self.rfile.read(length)
        )
        if len(request.body) < length:
            self.close_connection = True
            return
        operation = request.operation(self.server.server_port != PORT)
        name = operation.__name__ + "_from_url" * (
            "x-ms-copy-source" in request.headers
        )
        with LOCK, open(DIR / "requests", "a") as log:
            try:
                require(not (DIR / "busy").exists(), 503, "ServerBusy")
                status, headers, body = operation()
            except Refusal as refusal:
                status, headers = refusal.status, {"x-ms-error-code": refusal.code}
                fields = element("Code", refusal.code) + element("Message", "Refused.")
                body = XML + element("Error", fields)
            print(name, status, f"{request.name}/{request.key}", file=log)
        if isinstance(body, str):
            body, headers = body.encode(), headers | {"Content-Type": "application/xml"}
        self.send_response(status)
        headers |= {"x-ms-request-id": uuid.uuid4(), "Content-Length": len(body)}
        for header in headers.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    do_GET = do_HEAD = do_PUT = do_DELETE = serve

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 256


if __name__ == "__main__":
    renames = Server(("127.0.0.1", PORT + 1), Connection)
    threading.Thread(target=renames.serve_forever, daemon=True).start()
    Server(("127.0.0.1", PORT), Connection).serve_forever()
