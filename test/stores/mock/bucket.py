"""One bucket: a method for each S3 operation. The caller holds a lock."""

import gzip
import hashlib
import re
import time
import uuid
from dataclasses import dataclass, field, replace
from email.utils import formatdate
from itertools import pairwise
from urllib.parse import parse_qsl, quote, unquote
from xml.etree import ElementTree

from batch import delete_objects
from messages import (
    Answer,
    Content,
    Refusal,
    element,
    fields,
    not_implemented,
    xml_answer,
)
from profiles import IGNORE, REFUSE

METADATA = re.compile(
    "x-amz-meta-.*|content-(type|encoding|language|disposition)|cache-control|expires"
)
PLACEMENT = re.compile(
    "x-amz-storage-class|x-amz-website-redirect-location"
    "|x-amz-server-side-encryption(-aws-kms-key-id|-bucket-key-enabled)?"
)
METADATA_MAX = 2048


@dataclass
class Object:
    content: Content
    etag: str  # without quotes
    headers: dict
    tags: dict
    restored: bool = False
    modified: float = field(default_factory=time.time)
    version: str = field(default_factory=lambda: uuid.uuid4().hex)

    @property
    def storage_class(self):
        return self.headers.get("x-amz-storage-class", "STANDARD")

    def described(self):
        modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(self.modified))
        return fields(LastModified=modified, ETag=f'"{self.etag}"')


@dataclass
class Upload:
    key: str
    headers: dict
    tags: dict
    parts: dict = field(default_factory=dict)


def selected(headers, pattern):
    return {name: value for name, value in headers.items() if pattern.fullmatch(name)}


def precondition_failed():
    return Refusal(
        412, "PreconditionFailed", "A condition of the request does not hold."
    )


class Bucket:
    def __init__(self, name, switches):
        self.name = name
        self.switches = switches
        self.objects = {}
        self.history = []  # of a versioned bucket: (key, Object, or None for a delete marker)
        self.uploads = {}
        self.directories = set()  # that outlive their objects

    def answer(self, request):
        name = re.sub("(?<!^)([A-Z])", r"_\1", request.operation).lower()
        if request.operation == "Unknown":
            raise not_implemented("This request")
        if len(request.key.encode(errors="surrogateescape")) > 1024:
            raise Refusal(400, "KeyTooLongError", "A key has at most 1024 bytes.")
        return getattr(self, name)(request)

    # ---- what the operations share ----

    def new_object(self, content, headers, tags, etag=None):
        etag = etag or (
            uuid.uuid4().hex if self.switches.random_etags else content.md5()
        )
        return Object(
            content,
            etag.upper() if self.switches.upper_case_etags else etag,
            headers,
            tags,
        )

    def store(self, key, new):
        self.objects[key] = new
        if self.switches.versioned:
            self.history.append((key, new))
        if self.switches.directories_stay:
            self.directories.update(key[: m.end()] for m in re.finditer("/", key))

    def find(self, key):
        if key in self.objects:
            return self.objects[key]
        if self.switches.missing_is_403 and self.switches.prefix:
            raise Refusal(403, "AccessDenied", "The key may not list the bucket.")
        raise Refusal(404, "NoSuchKey", "The key does not exist.")

    def readable(self, key):
        found = self.find(key)
        if found.storage_class in self.switches.archive_classes and not found.restored:
            raise Refusal(
                403, "InvalidObjectState", "The object's storage class forbids this."
            )
        return found

    def check_conditions(self, request, mode):
        match, none = (
            request.headers.get("if-match"),
            request.headers.get("if-none-match"),
        )
        there = self.objects.get(request.key)
        if mode == REFUSE and (match or none):
            raise not_implemented("A conditional header")
        forbids = request.headers.get(self.switches.forbid_header) == "true"
        if forbids and there and not self.switches.versioned:
            raise Refusal(
                409, "FileAlreadyExists", "The object may not be overwritten."
            )
        if mode == IGNORE:
            return
        if none not in (None, "*"):
            raise not_implemented("If-None-Match with an ETag")
        deleted = any(key == request.key for key, _ in self.history)
        if none and (there or (deleted and self.switches.delete_marker_exists)):
            raise precondition_failed()
        if match and not there:
            raise Refusal(404, "NoSuchKey", "The key does not exist.")
        if (
            match
            and (match if self.switches.unquoted_if_match else match.strip('"'))
            != there.etag
        ):
            raise precondition_failed()

    def check_checksum(self, request):
        if self.switches.object_lock and "content-md5" not in request.headers:
            raise Refusal(
                400, "InvalidRequest", "Object Lock requires the header Content-MD5."
            )

    def headers_of(self, request, metadata=None):
        headers = selected(request.headers, METADATA) if metadata is None else metadata
        user = [(n, v) for n, v in headers.items() if n.startswith("x-amz-meta-")]
        if sum(len(n) - len("x-amz-meta-") + len(v) for n, v in user) > METADATA_MAX:
            raise Refusal(400, "MetadataTooLarge", "The metadata exceed 2 KB.")
        storage_class = request.headers.get("x-amz-storage-class", "STANDARD")
        if storage_class not in self.switches.storage_classes:
            raise Refusal(400, "InvalidStorageClass", "There is no such storage class.")
        placement = selected(request.headers, PLACEMENT)
        return {"content-type": "binary/octet-stream", **headers, **placement}

    def check_tagging(self):
        if self.switches.tags == "refuse":
            raise not_implemented("Tagging")
        if "Tagging" in self.switches.deny:
            raise Refusal(403, "AccessDenied", "The key may not use tags.")

    def tags_of(self, request):
        if "x-amz-tagging" not in request.headers or self.switches.tags == "ignore":
            return {}
        self.check_tagging()
        return dict(parse_qsl(request.headers["x-amz-tagging"], keep_blank_values=True))

    def source_of(self, request):
        source = unquote(request.headers["x-amz-copy-source"], errors="surrogateescape")
        bucket, _, key = source.lstrip("/").partition("/")
        if bucket != self.name or not key.startswith(self.switches.prefix):
            raise Refusal(403, "AccessDenied", "The key may not read the source.")
        found = self.readable(key)
        if self.switches.source_replaced:
            self.store(key, replace(found, etag=uuid.uuid4().hex))
            return self.objects[key]
        mismatch = self.switches.multipart_source_mismatch and "-" in found.etag
        if mismatch and "x-amz-copy-source-if-match" in request.headers:
            raise precondition_failed()
        if (
            request.headers.get("x-amz-copy-source-if-match", found.etag).strip('"')
            != found.etag
        ):
            raise precondition_failed()
        return found

    def upload_of(self, request):
        upload = self.uploads.get(request.query["uploadId"])
        if upload is None or upload.key != request.key:
            raise Refusal(404, "NoSuchUpload", "The upload does not exist.")
        return upload

    # ---- the bucket ----

    def head_bucket(self, _request):
        return Answer()

    def create_bucket(self, _request):
        return Answer()

    def list_objects(self, request):
        query = request.query
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter", "")
        encode = (
            (lambda key: quote(key, errors="surrogateescape"))
            if "encoding-type" in query
            else str
        )
        names = {}
        directories = self.directories - {prefix, prefix + "/"} if delimiter else []
        for key in [*self.objects, *(directories)]:
            if key.startswith(prefix):
                head, found, _ = key[len(prefix) :].partition(delimiter or "\0")
                names[prefix + head + found] = None if found else self.objects[key]
        after = query.get("marker") or query.get("start-after") or ""
        after = bytes.fromhex(query.get("continuation-token", "")) or after.encode()
        order = sorted((name.encode(errors="surrogateescape"), name) for name in names)
        left = [entry for entry in order if entry[0] > after]
        page = left[: min(int(query.get("max-keys", 1000)), self.switches.page_keys)]
        more = 0 < len(page) < len(left)

        result = fields(
            Name=self.name, Prefix=encode(prefix), IsTruncated=str(more).lower()
        )
        if "encoding-type" in query:
            result += fields(EncodingType="url")
        if more and "list-type" in query:
            result += fields(NextContinuationToken=page[-1][0].hex())
        elif more:
            result += fields(NextMarker=encode(page[-1][1]))
        for _, name in page:
            if found := names[name]:
                row = fields(
                    Key=encode(name),
                    Size=found.content.size,
                    StorageClass=found.storage_class,
                )
                result.append(element("Contents", row + found.described()))
        result += [
            element("CommonPrefixes", fields(Prefix=encode(name)))
            for _, name in page
            if not names[name]
        ]
        return xml_answer("ListBucketResult", result)

    def list_object_versions(self, request):
        rows = [
            element("Version", fields(Key=key, VersionId=was.version) + was.described())
            if was
            else element("DeleteMarker", fields(Key=key))
            for key, was in reversed(self.history)
            if key.startswith(request.query.get("prefix", ""))
        ]
        return xml_answer("ListVersionsResult", rows)

    def list_multipart_uploads(self, _request):
        rows = [
            element("Upload", fields(Key=u.key, UploadId=n))
            for n, u in self.uploads.items()
        ]
        return xml_answer("ListMultipartUploadsResult", rows)

    # ---- objects ----

    def represent(self, request, found):
        """The headers of an answer, and a body if that is not the stored bytes."""
        headers = {
            **{
                n: v for n, v in found.headers.items() if v != "STANDARD" or "meta" in n
            },
            "ETag": f'"{found.etag}"',
            "Last-Modified": formatdate(found.modified, usegmt=True),
        }
        if (
            found.tags
            and self.switches.tag_count
            and "Tagging" not in self.switches.deny
        ):
            headers["x-amz-tagging-count"] = len(found.tags)
        if self.switches.versioned:
            headers["x-amz-version-id"] = found.version
        if request.headers.get("if-match", found.etag).strip('"') != found.etag:
            raise precondition_failed()
        accepts = "gzip" in request.headers.get("accept-encoding", "")
        packed = headers.get("content-encoding") == "gzip"
        if self.switches.decompress and packed and not accepts:
            del headers["content-encoding"]
            body = gzip.decompress(found.content.read())
        elif self.switches.compress and accepts and not packed:
            headers["content-encoding"] = "gzip"
            body = gzip.compress(found.content.read())
        else:
            return headers, None
        return {**headers, "ETag": f'W/"{found.etag}"'}, body

    def get_object_lock_configuration(self, _request):
        if not self.switches.object_lock:
            raise Refusal(404, "ObjectLockConfigurationNotFoundError", "There is none.")
        rule = b"<Rule><DefaultRetention><Days>1</Days></DefaultRetention></Rule>"
        return Answer(
            200, {}, b"<ObjectLockConfiguration>%s</ObjectLockConfiguration>" % rule
        )

    def head_object(self, request):
        marker = self.objects.get(request.key + "/")
        if marker and self.switches.head_finds_marker and self.switches.versioned:
            return Answer(
                200,
                {"ETag": f'"{marker.etag}"', "Content-Type": "httpd/unix-directory"},
            )
        found = self.find(request.key)
        headers, body = self.represent(request, found)
        size = found.content.size if body is None else len(body)
        return Answer(200, {**headers, "Content-Length": size})

    def get_object(self, request):
        found = self.readable(request.key)
        headers, body = self.represent(request, found)
        wanted = re.fullmatch(r"bytes=(\d+)-(\d*)", request.headers.get("range", ""))
        if body is not None or not wanted:
            return Answer(200, headers, found.content.read() if body is None else body)
        size = found.content.size
        first, last = int(wanted[1]), min(int(wanted[2] or size), size - 1)
        if first >= size:
            raise Refusal(416, "InvalidRange", "The range lies beyond the object.")
        headers["Content-Range"] = f"bytes {first}-{last}/{size}"
        body = found.content.cut(first, last + 1).read()
        return Answer(self.switches.range_status, headers, body)

    def get_object_tagging(self, request):
        if self.switches.tags == "ignore":
            return Answer(
                200, {}, self.find(request.key).content.cut(0, 1 << 20).read()
            )
        self.check_tagging()
        tags = self.find(request.key).tags.items()
        rows = [element("Tag", fields(Key=key, Value=value)) for key, value in tags]
        return xml_answer("Tagging", [element("TagSet", rows)])

    def restore_object(self, request):
        self.find(request.key).restored = True
        return Answer(202)

    def put_object(self, request):
        key = request.key
        if key.endswith("/") and self.switches.markers == "refuse":
            raise Refusal(400, "InvalidArgument", "A key may not end in a slash.")
        if key.endswith("/") and self.switches.markers == "file":
            if any(other.startswith(key) for other in self.objects):
                raise Refusal(500, "InternalError", "This is a directory.")
            key = key[:-1]
        self.check_checksum(request)
        self.check_conditions(request, self.switches.put_conditions)
        headers, tags = self.headers_of(request), self.tags_of(request)
        self.store(key, self.new_object(Content([request.body]), headers, tags))
        return Answer(200, {"ETag": f'"{self.objects[key].etag}"'})

    def copy_object(self, request):
        if not self.switches.copy:
            raise not_implemented("CopyObject")
        if self.switches.copy_source_ignored:
            return self.put_object(request)
        source = self.source_of(request)
        if 0 < self.switches.copy_max < source.content.size:
            raise Refusal(
                400, "InvalidRequest", "The source is too large for one copy."
            )
        self.check_conditions(request, self.switches.copy_conditions)
        replaces = request.headers.get("x-amz-metadata-directive") == "REPLACE"
        headers = self.headers_of(
            request, None if replaces else selected(source.headers, METADATA)
        )
        retags = request.headers.get("x-amz-tagging-directive") == "REPLACE"
        new = self.new_object(
            source.content, headers, self.tags_of(request) if retags else source.tags
        )
        self.store(request.key, new)
        return xml_answer("CopyObjectResult", new.described())

    def delete_object(self, request):
        self.check_conditions(request, self.switches.delete_conditions)
        self.remove(request.key)
        return Answer(204)

    def delete_objects(self, request):
        return delete_objects(self, request)

    def remove(self, key):
        self.objects.pop(key, None)
        if self.switches.versioned:
            self.history.append((key, None))
        elif not any(
            n != key and n.startswith(key) for n in [*self.objects, *self.directories]
        ):
            self.directories.discard(key)

    # ---- uploads in parts ----

    def create_multipart_upload(self, request):
        name = f"{uuid.uuid4().hex}+/="  # it has to be encoded
        self.uploads[name] = Upload(
            request.key, self.headers_of(request), self.tags_of(request)
        )
        result = fields(Bucket=self.name, Key=request.key, UploadId=name)
        return xml_answer("InitiateMultipartUploadResult", result)

    def store_part(self, request, content):
        upload, number = self.upload_of(request), int(request.query["partNumber"])
        if not 1 <= number <= 10000:
            raise Refusal(
                400, "InvalidArgument", "A part has a number from 1 to 10000."
            )
        if selected(request.headers, PLACEMENT):
            raise Refusal(
                400, "InvalidArgument", "A part takes its attributes from the upload."
            )
        upload.parts[number] = self.new_object(content, {}, {})
        return upload.parts[number]

    def upload_part(self, request):
        self.upload_of(request)
        self.check_checksum(request)
        return Answer(
            200, {"ETag": f'"{self.store_part(request, Content([request.body])).etag}"'}
        )

    def upload_part_copy(self, request):
        if self.switches.part_copy == "empty":
            return self.upload_part(request)
        if self.switches.part_copy == "refuse" or not self.switches.copy:
            raise not_implemented("UploadPartCopy")
        content = self.source_of(request).content
        wanted = request.headers.get("x-amz-copy-source-range")
        if wanted and self.switches.part_copy != "whole":
            first, last = map(int, wanted.removeprefix("bytes=").split("-"))
            if last >= content.size or content.size <= 5 << 20:
                raise Refusal(
                    400, "InvalidArgument", "The range does not suit the source."
                )
            content = content.cut(first, last + 1)
        return xml_answer(
            "CopyPartResult", self.store_part(request, content).described()
        )

    def list_parts(self, request):
        after = int(request.query.get("part-number-marker", 0))
        left = sorted(
            item for item in self.upload_of(request).parts.items() if item[0] > after
        )
        page = left[
            : min(int(request.query.get("max-parts", 1000)), self.switches.page_keys)
        ]
        rows = [
            element(
                "Part",
                fields(PartNumber=number, Size=part.content.size) + part.described(),
            )
            for number, part in page
        ]
        more = str(len(page) < len(left)).lower()
        return xml_answer("ListPartsResult", fields(IsTruncated=more) + rows)

    def parts_named(self, request, upload):
        try:
            rows = ElementTree.fromstring(request.body).findall("{*}Part")
            named = [
                (int(r.findtext("{*}PartNumber")), r.findtext("{*}ETag")) for r in rows
            ]
        except (ElementTree.ParseError, TypeError, ValueError):
            named = []
        if not named:
            raise Refusal(400, "MalformedXML", "The body is not a list of parts.")
        if any(a[0] >= b[0] for a, b in pairwise(named)):
            raise Refusal(
                400, "InvalidPartOrder", "The parts are not in ascending order."
            )
        if any(
            n not in upload.parts or upload.parts[n].etag != e.strip('"')
            for n, e in named
        ):
            raise Refusal(
                400, "InvalidPart", "A part was not uploaded, or has another ETag."
            )
        parts = [upload.parts[number] for number, _ in named]
        sizes = {part.content.size for part in parts[:-1]}
        if sizes and min(sizes) < self.switches.part_min:
            raise Refusal(
                400, "EntityTooSmall", "A part other than the last is too small."
            )
        if self.switches.equal_parts and len(sizes) > 1:
            raise Refusal(
                400, "InvalidPart", "All parts but the last need the same size."
            )
        return parts

    def complete_multipart_upload(self, request):
        if "x-www-form-urlencoded" in request.headers.get("content-type", ""):
            raise Refusal(
                403, "SignatureDoesNotMatch", "The body was taken for a web form."
            )
        upload = self.upload_of(request)
        parts = self.parts_named(request, upload)
        self.check_conditions(request, self.switches.complete_conditions)
        digest = hashlib.md5(
            b"".join(bytes.fromhex(part.etag) for part in parts)
        ).hexdigest()
        content = Content([piece for part in parts for piece in part.content.pieces])
        new = self.new_object(
            content, upload.headers, upload.tags, f"{digest}-{len(parts)}"
        )
        self.store(request.key, new)
        del self.uploads[request.query["uploadId"]]
        result = fields(Bucket=self.name, Key=request.key, ETag=f'"{new.etag}"')
        return xml_answer("CompleteMultipartUploadResult", result)

    def abort_multipart_upload(self, request):
        self.upload_of(request)
        del self.uploads[request.query["uploadId"]]
        return Answer(204)
