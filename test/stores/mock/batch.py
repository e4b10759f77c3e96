"""DeleteObjects: one request, and a result for each key."""

from xml.etree import ElementTree

from messages import Refusal, element, fields, not_implemented, xml_answer
from profiles import ENFORCE, REFUSE

KEYS_MAX = 1000


def objects_named(request, mode):
    if "content-md5" not in request.headers:
        raise Refusal(400, "InvalidRequest", "The header Content-MD5 is missing.")
    try:
        rows = ElementTree.fromstring(request.body).findall("{*}Object")
    except ElementTree.ParseError:
        rows = []
    named = [(row.findtext("{*}Key"), row.findtext("{*}ETag")) for row in rows]
    if not 0 < len(named) <= KEYS_MAX or not all(key for key, _ in named):
        raise Refusal(400, "MalformedXML", "The body is not a list of objects.")
    if mode == REFUSE and any(etag for _, etag in named):
        raise Refusal(400, "MalformedXML", "An object has no element ETag.")
    return named


def error_of(bucket, key, etag):
    switches = bucket.switches
    if "DeleteObject" in switches.deny or not key.startswith(switches.prefix):
        return "AccessDenied"
    if etag and key not in bucket.objects:
        return "NoSuchKey"
    if etag and etag.strip('"') != bucket.objects[key].etag:
        return "PreconditionFailed"
    return None


def delete_objects(bucket, request):
    if not bucket.switches.batch_delete:
        raise not_implemented("DeleteObjects")
    mode = bucket.switches.batch_conditions or bucket.switches.delete_conditions
    results = []
    for key, etag in objects_named(request, mode):
        if code := error_of(bucket, key, etag if mode == ENFORCE else None):
            results.append(element("Error", fields(Key=key, Code=code)))
        else:
            bucket.remove(key)
            results.append(element("Deleted", fields(Key=key)))
    return xml_answer("DeleteResult", results)
