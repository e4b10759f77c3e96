"""Requests, answers and the contents of objects."""

import hashlib
from dataclasses import dataclass, field
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

XML_START = '<?xml version="1.0" encoding="UTF-8"?>\n'


class Request:
    def __init__(self, method, target, headers, body):
        url = urlsplit(target)
        self.method = method
        self.raw_path = url.path
        self.query = dict(parse_qsl(url.query, keep_blank_values=True))
        self.headers = headers  # names in lower case
        self.body = body
        host = headers.get("host", "").partition(":")[0]
        path = unquote(url.path, errors="surrogateescape")[1:]
        if host.endswith(".localhost"):
            self.bucket, self.key = host.removesuffix(".localhost"), path
        else:
            self.bucket, _, self.key = path.partition("/")
        self.operation = self._operation()

    def _operation(self):
        method, query = self.method, self.query
        copies = "x-amz-copy-source" in self.headers
        if not self.key:
            if method == "GET" and "versions" in query:
                return "ListObjectVersions"
            if method == "GET" and "object-lock" in query:
                return "GetObjectLockConfiguration"
            if method == "GET" and "uploads" in query:
                return "ListMultipartUploads"
            if method == "POST" and "delete" in query:
                return "DeleteObjects"
            names = {"GET": "ListObjects", "HEAD": "HeadBucket", "PUT": "CreateBucket"}
        elif "uploadId" in query:
            names = {
                "PUT": "UploadPartCopy" if copies else "UploadPart",
                "GET": "ListParts",
                "POST": "CompleteMultipartUpload",
                "DELETE": "AbortMultipartUpload",
            }
        elif "uploads" in query:
            names = {"POST": "CreateMultipartUpload"}
        elif "tagging" in query:
            names = {"GET": "GetObjectTagging"}
        elif "restore" in query:
            names = {"POST": "RestoreObject"}
        else:
            names = {
                "GET": "GetObject",
                "HEAD": "HeadObject",
                "PUT": "CopyObject" if copies else "PutObject",
                "DELETE": "DeleteObject",
            }
        return names.get(method, "Unknown")


@dataclass
class Answer:
    status: int = 200
    headers: dict = field(default_factory=dict)
    body: bytes = b""


def element(name, *children):
    """Children are texts, which are escaped, or lists of elements."""
    inner = "".join(
        "".join(c) if isinstance(c, list) else escape(str(c)) for c in children
    )
    return f"<{name}>{inner}</{name}>"


def fields(**values):
    return [element(name, value) for name, value in values.items()]


def xml_answer(root, children, status=200):
    body = XML_START + element(root, children)
    return Answer(
        status, {"Content-Type": "application/xml"}, body.encode(errors="replace")
    )


class Refusal(Exception):
    def __init__(self, status, code, message):
        super().__init__(message)
        self.answer = xml_answer("Error", fields(Code=code, Message=message), status)


def not_implemented(what):
    return Refusal(501, "NotImplemented", f"{what} is not implemented by this store.")


class Content:
    """Pieces of bytes. A number stands for that many zeros, so an object of GiB costs nothing."""

    def __init__(self, pieces):
        self.pieces = [piece for piece in pieces if piece]
        self.size = sum(self._length(piece) for piece in self.pieces)

    @staticmethod
    def _length(piece):
        return piece if isinstance(piece, int) else len(piece)

    def cut(self, first, end):
        pieces, at = [], 0
        for piece in self.pieces:
            start, stop = max(first - at, 0), min(end - at, self._length(piece))
            if start < stop:
                pieces.append(
                    stop - start if isinstance(piece, int) else piece[start:stop]
                )
            at += self._length(piece)
        return Content(pieces)

    def read(self):
        if any(isinstance(piece, int) and piece > 1 << 28 for piece in self.pieces):
            raise Refusal(
                500, "InternalError", "The mock sends no more than 256 MiB of zeros."
            )
        return b"".join(bytes(piece) for piece in self.pieces)

    def without_zeros(self):
        return b"".join(piece for piece in self.pieces if not isinstance(piece, int))

    def md5(self):
        """Of the bytes, unless there are runs of zeros."""
        digest = hashlib.md5()
        for piece in self.pieces:
            digest.update(str(piece).encode() if isinstance(piece, int) else piece)
        return digest.hexdigest()
