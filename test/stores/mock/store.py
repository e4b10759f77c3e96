"""The store around the bucket: who may do what, injected faults, and the control interface."""

import threading
from dataclasses import dataclass, field
from urllib.parse import parse_qsl

from bucket import Bucket
from messages import Answer, Content, Refusal
from profiles import switches_of
from signature import check_body, check_signature

READS = {"GetObject", "HeadObject", "ListObjects", "HeadBucket"}
REQUESTS_KEPT = 10000
BODY_SHOWN = 1 << 16


@dataclass
class Fault:
    # ---- which requests ----
    operation: str = ""  # "": any
    key: str = ""  # "": any
    skip: int = 0  # matching requests that pass first
    times: int = 1  # -1: for ever

    # ---- what happens ----
    objects: dict = field(
        default_factory=dict
    )  # another writer changes these just before
    applied: bool = True  # the request has its effect
    status: int = 0  # of the answer that is sent instead; 0: the real answer
    headers: dict = field(default_factory=dict)
    body: str = ""
    cut: str = ""  # the connection ends "before" the answer, or in its "body"
    truncate: bool = False  # half of the body, with a length that fits
    blanks: int = 0  # sent after the status, `pause` seconds apart
    pause: float = 0

    def hits(self, request):
        if self.times == 0 or self.operation not in ("", request.operation):
            return False
        if self.key not in ("", request.key):
            return False
        self.skip -= 1
        self.times -= self.skip < 0
        return self.skip < 0


class Store:
    def __init__(self, bucket, access_key, secret_key, profile, changes):
        self.lock = threading.Lock()
        self.keys = (access_key, secret_key)
        self.bucket = Bucket(bucket, switches_of(profile, changes))
        self.profile, self.changes = profile, changes
        self.faults, self.requests = [], []

    def authorize(self, request):
        switches = self.bucket.switches
        if "authorization" in request.headers:
            check_signature(request, *self.keys)
        elif not switches.public or request.operation not in READS:
            raise Refusal(403, "AccessDenied", "The request is not signed.")
        check_body(request)
        if request.bucket != self.bucket.name:
            raise Refusal(404, "NoSuchBucket", "The bucket does not exist.")
        subject = request.key or request.query.get("prefix", "")
        if request.operation == "DeleteObjects":
            subject = switches.prefix  # each key is judged by itself
        if request.operation in switches.deny or not subject.startswith(
            switches.prefix
        ):
            raise Refusal(
                403, "AccessDenied", f"No policy allows {request.operation} here."
            )

    def answer(self, request):
        """The answer, and the fault that spoils it on its way or None."""
        with self.lock:
            fault = next((fault for fault in self.faults if fault.hits(request)), None)
            answer = Answer()
            if fault:
                self.write_objects(fault.objects)
            if not fault or fault.applied:
                try:
                    self.authorize(request)
                    answer = self.bucket.answer(request)
                except Refusal as refusal:
                    answer = refusal.answer
            if fault and fault.status:
                answer = Answer(fault.status, dict(fault.headers), fault.body.encode())
            self.requests.append(
                {
                    "operation": request.operation,
                    "key": request.key,
                    "headers": request.headers,
                    "status": answer.status,
                }
            )
            del self.requests[:-REQUESTS_KEPT]
            return answer, fault

    def write_objects(self, objects):
        bucket = self.bucket
        for key, given in objects.items():
            if given is None:
                bucket.objects.pop(key, None)
            elif "copy_of" in given:
                was = bucket.objects[given["copy_of"]]
                bucket.store(key, bucket.new_object(was.content, was.headers, was.tags))
            else:
                body = (
                    bytes.fromhex(given.get("hex", ""))
                    or given.get("body", "").encode()
                )
                pieces = [body, given.get("zeros", 0), given.get("tail", "").encode()]
                tags = dict(parse_qsl(given.get("tags", ""), keep_blank_values=True))
                headers, etag = given.get("headers", {}), given.get("etag")
                bucket.store(
                    key, bucket.new_object(Content(pieces), headers, tags, etag)
                )

    def configure(self, order):
        with self.lock:
            profile = order.get("profile", self.profile)
            changes = {
                **({} if order.get("reset") else self.changes),
                **order.get("set", {}),
            }
            self.bucket.switches = switches_of(profile, changes)
            self.profile, self.changes = profile, changes
            if order.get("reset"):
                self.bucket = Bucket(self.bucket.name, self.bucket.switches)
                self.faults = []
            self.write_objects(order.get("objects", {}))
            if "faults" in order:
                self.faults = [Fault(**fault) for fault in order["faults"]]
            self.requests = []

    def state(self):
        with self.lock:
            return {
                "objects": {
                    key: {
                        "size": found.content.size,
                        "body": found.content.without_zeros()[:BODY_SHOWN].decode(
                            "latin-1"
                        ),
                        "etag": f'"{found.etag}"',
                        "headers": found.headers,
                        "tags": found.tags,
                    }
                    for key, found in self.bucket.objects.items()
                },
                "directories": sorted(self.bucket.directories),
                "uploads": [upload.key for upload in self.bucket.uploads.values()],
                "requests": list(self.requests),
            }
