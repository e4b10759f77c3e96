"""Protocol buffers, CRDs and the chart's values."""

import re
import subprocess
from collections import defaultdict

import yaml

# FieldDescriptorProto.Type in google/protobuf/descriptor.proto, from 1.
TYPES = [
    "double",
    "float",
    "int64",
    "uint64",
    "int32",
    "fixed64",
    "fixed32",
    "bool",
    "string",
    "group",
    "message",
    "bytes",
    "uint32",
    "enum",
    "sfixed32",
    "sfixed64",
    "sint32",
    "sint64",
]


def decode(data):
    """{field number: values} of a descriptor, which has varints and byte strings only."""
    fields, stream = defaultdict(list), iter(data)

    def varint(byte):
        return byte if byte < 128 else byte - 128 + (varint(next(stream)) << 7)

    for first in stream:
        key, value = varint(first), varint(next(stream))
        if key & 7 == 2:
            value = bytes(next(stream) for _ in range(value))
        fields[key >> 3].append(value)
    return fields


def text(fields, number):
    return b"".join(fields[number]).decode()


def enum_entries(scope, enum):
    for value in map(decode, enum[2]):
        yield f"proto {scope}.{text(enum, 1)}.{text(value, 1)} = {value[2][0]}"


def message_entries(scope, message):
    name = f"{scope}.{text(message, 1)}"
    yield f"proto {name}"
    for field in map(decode, message[2]):
        kind = text(field, 6).lstrip(".") or TYPES[field[5][0] - 1]
        repeated = "repeated " if field[4] == [3] else ""
        yield f"proto {name}.{text(field, 1)} {repeated}{kind}"
        yield f"wire {name}.{text(field, 1)} = {field[3][0]}"
    for nested in map(decode, message[3]):
        yield from message_entries(name, nested)
    for enum in map(decode, message[4]):
        yield from enum_entries(name, enum)


def proto_entries(tree):
    names = sorted(p.name for p in tree.glob("proto/*.proto") if p.name != "test.proto")
    argv = ["protoc", "--descriptor_set_out=/dev/stdout", *names]
    output = subprocess.run(
        argv, cwd=tree / "proto", stdout=subprocess.PIPE, check=True
    )
    for file in map(decode, decode(output.stdout)[1]):
        package = text(file, 2)
        for message in map(decode, file[4]):
            yield from message_entries(package, message)
        for enum in map(decode, file[5]):
            yield from enum_entries(package, enum)
        for service in map(decode, file[6]):
            for method in map(decode, service[2]):
                request, response = (
                    ("stream " if method[flag] == [1] else "")
                    + text(method, n).lstrip(".")
                    for n, flag in ((2, 5), (3, 6))
                )
                name = f"{package}.{text(service, 1)}/{text(method, 1)}"
                yield f"rpc {name} ({request}) {response}"


def schema_entries(kind, path, schema):
    if path:
        types = [x["type"] for x in schema.get("anyOf", [schema]) if "type" in x]
        if schema.get("x-kubernetes-int-or-string"):
            types = ["integer", "string"]
        yield from (f"crd {kind} {path} {x}" for x in types)
        yield from (f"crd {kind} {path} = {x!r}" for x in schema.get("enum", []))
        if schema.get("x-kubernetes-preserve-unknown-fields"):
            yield f"crd {kind} {path} any"
    members = dict(schema.get("properties", {}))
    if isinstance(schema.get("additionalProperties"), dict):
        members["*"] = schema["additionalProperties"]
    for name, member in members.items():
        yield from schema_entries(kind, f"{path}.{name}".lstrip("."), member)
    if "items" in schema:
        yield from schema_entries(kind, f"{path}[]", schema["items"])


def crd_entries(tree):
    for path in tree.glob("deploy/crds/*.yaml"):
        spec = yaml.safe_load(path.read_text())["spec"]
        for version in spec["versions"]:
            kind = f"{spec['names']['kind']}/{version['name']}"
            yield from schema_entries(kind, "", version["schema"]["openAPIV3Schema"])
            for name in [spec["names"]["plural"], *spec["names"].get("shortNames", [])]:
                yield f"resource {kind} {name}"
            for name in version.get("subresources", {}):
                yield f"subresource {kind} {name}"
            for column in version.get("additionalPrinterColumns", []):
                yield f"column {kind} {column['name']}"


def chart_entries(tree):
    """A value counts if a template reads it."""
    for path in tree.glob("deploy/chart/fluid/templates/*"):
        for name in re.findall(r"\.Values\.([\w.]+)", path.read_text()):
            yield f"chart {name}"


def entries(tree):
    return {*proto_entries(tree), *crd_entries(tree), *chart_entries(tree)}
