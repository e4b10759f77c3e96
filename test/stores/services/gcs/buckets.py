"""Buckets in memory, with the rules of the JSON API's reference for objects."""

import base64
import itertools
import json
from dataclasses import dataclass
from datetime import UTC, datetime

import google_crc32c

PAGE = 1000
COMPOSE_SOURCES = 32
REWRITE_BYTES = 16 << 20  # of one call
WRITABLE = [
    "contentType",
    "contentEncoding",
    "cacheControl",
    "contentDisposition",
    "contentLanguage",
    "customTime",
    "storageClass",
    "metadata",
]
GENERATIONS = itertools.count(1_700_000_000_000_000)


class Refusal(Exception):
    def __init__(self, status, message):
        super().__init__(message)
        self.status = status


@dataclass
class Object:
    resource: dict
    data: bytes


def crc32c(data):
    return base64.b64encode(google_crc32c.value(data).to_bytes(4, "big")).decode()


def now():
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def check_conditions(found, query, side=""):
    for name in ("Generation", "Metageneration"):
        wanted = query.get(f"if{side}{name}Match")
        if wanted not in (None, found.resource[name.lower()] if found else "0"):
            raise Refusal(412, "At least one of the pre-conditions did not hold.")


class Bucket:
    def __init__(self, name, storage_class):
        self.name, self.storage_class = name, storage_class
        self.versioned = False
        self.live = {}
        self.noncurrent = []
        self.rewrites = {}  # by token: the request, and the bytes that are done

    def get(self, name, query, side=""):
        found = self.live.get(name)
        if "generation" in query:
            wanted = (name, query["generation"])
            found = next((o for o in self.versions() if identity(o) == wanted), None)
        if not found:
            raise Refusal(404, f"No such object: {self.name}/{name}")
        check_conditions(found, query, side)
        return found

    def versions(self):
        return [*self.live.values(), *self.noncurrent]

    def retire(self, name):
        old = self.live.pop(name, None)
        if old and self.versioned:
            self.noncurrent.append(old)

    def insert(self, name, given, data, query, kms_parameter="kmsKeyName"):
        if len(name.encode()) > 1024 or set(name) & set("\r\n"):
            raise Refusal(400, "The specified object name is not valid.")
        if given.get("crc32c", crc32c(data)) != crc32c(data):
            raise Refusal(400, "Provided CRC32C doesn't match calculated CRC32C.")
        if "kmsKeyName" in given or "/cryptoKeyV" in query.get(kms_parameter, ""):
            raise Refusal(400, "Malformed Cloud KMS crypto key.")
        check_conditions(self.live.get(name), query)
        resource = {
            "kind": "storage#object",
            "bucket": self.name,
            "name": name,
            "generation": str(next(GENERATIONS)),
            "metageneration": "1",
            "size": str(len(data)),
            "crc32c": crc32c(data),
            "timeCreated": now(),
            "updated": now(),
            "storageClass": self.storage_class,
            **{field: given[field] for field in WRITABLE if given.get(field)},
        }
        if kms_parameter in query:
            resource["kmsKeyName"] = f"{query[kms_parameter]}/cryptoKeyVersions/1"
        self.retire(name)
        self.live[name] = Object(resource, data)
        return resource

    def patch(self, name, given, query):
        resource = self.get(name, query).resource
        merged = resource.get("metadata", {}) | given.pop("metadata", {})
        resource |= given
        resource["metadata"] = {k: v for k, v in merged.items() if v is not None}
        resource["metageneration"] = str(int(resource["metageneration"]) + 1)
        resource["updated"] = now()
        return resource

    def delete(self, name, query):
        found = self.get(name, query)
        if "generation" not in query:
            self.retire(name)
        elif self.live.get(name) is found:
            del self.live[name]
        else:
            self.noncurrent.remove(found)

    def compose(self, name, given, query):
        if not 1 <= len(given["sourceObjects"]) <= COMPOSE_SOURCES:
            raise Refusal(400, "The number of source components exceeds the maximum.")
        sources = [self.get(s["name"], s) for s in given["sourceObjects"]]
        classes = {source.resource["storageClass"] for source in sources}
        if len(classes) > 1:
            raise Refusal(400, "The source objects differ in their storage class.")
        wanted = given["destination"] | {"storageClass": classes.pop()}
        return self.insert(name, wanted, b"".join(s.data for s in sources), query)

    def rewrite(self, source_name, name, given, query):
        source = self.get(source_name, query, "Source")
        token = query.pop("rewriteToken", None)
        request = (identity(source), name, json.dumps(given), query)
        first, done = self.rewrites.get(token) if token else (request, 0)
        if first != request:
            raise Refusal(400, "The request is not that of its rewriteToken.")
        size = len(source.data)
        done = min(done + REWRITE_BYTES, size)
        answer = {
            "kind": "storage#rewriteResponse",
            "totalBytesRewritten": str(done),
            "objectSize": str(size),
            "done": done == size,
        }
        if done < size:
            token = f"rewrite+{len(self.rewrites)}/="
            self.rewrites[token] = (request, done)
            return answer | {"rewriteToken": token}
        given = given or {k: source.resource.get(k) for k in WRITABLE}
        made = self.insert(name, given, source.data, query, "destinationKmsKeyName")
        return answer | {"resource": made}

    def entries(self, query):
        """In order: (name, generation) and the resource, or None for a prefix."""
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter")
        markers = query.get("includeTrailingDelimiter") == "true"
        all_versions = query.get("versions", "").lower() == "true"
        entries = {}
        for found in self.versions() if all_versions else self.live.values():
            name = found.resource["name"]
            if not name.startswith(prefix):
                continue
            end = name.find(delimiter, len(prefix)) + 1 if delimiter else 0
            if end:
                entries[name[:end], ""] = None
            if not end or (markers and end == len(name)):
                entries[identity(found)] = found.resource
        return sorted(entries.items())

    def list(self, query):
        entries = self.entries(query)
        if "pageToken" in query:
            after = tuple(json.loads(base64.b64decode(query["pageToken"])))
            entries = [entry for entry in entries if entry[0] > after]
        page = entries[: min(int(query.get("maxResults", PAGE)), PAGE)]
        answer = {
            "kind": "storage#objects",
            "prefixes": [key[0] for key, resource in page if not resource],
            "items": [resource for _, resource in page if resource],
        }
        if len(page) < len(entries):
            last = json.dumps(page[-1][0]).encode()
            answer["nextPageToken"] = base64.b64encode(last).decode()
        return {name: value for name, value in answer.items() if value}


def identity(found):
    return found.resource["name"], found.resource["generation"]
