"""Checks AWS Signature Version 4 in the Authorization header, and the checksums of a body."""

import base64
import calendar
import hashlib
import hmac
import re
import time
from urllib.parse import quote, unquote_to_bytes

from messages import Refusal

AUTHORIZATION = re.compile(
    r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\d{8})/([^/]+)/s3/aws4_request, ?"
    r"SignedHeaders=([^,]+), ?Signature=([0-9a-f]{64})"
)
SKEW_MAX_S = 900


def canonical_request(request, signed):
    query = sorted(
        (quote(k, safe=""), quote(v, safe="")) for k, v in request.query.items()
    )
    return "\n".join(
        [
            request.method,
            quote(unquote_to_bytes(request.raw_path)),
            "&".join(f"{name}={value}" for name, value in query),
            *(
                f"{name}:{' '.join(request.headers.get(name, '').split())}"
                for name in signed
            ),
            "",
            ";".join(signed),
            request.headers["x-amz-content-sha256"],
        ]
    )


def check_signature(request, access_key, secret_key):
    headers = request.headers
    match = AUTHORIZATION.fullmatch(headers["authorization"])
    if (
        not match
        or "x-amz-date" not in headers
        or "x-amz-content-sha256" not in headers
    ):
        raise Refusal(
            400, "AuthorizationHeaderMalformed", "This is no signature of version 4."
        )
    key_id, day, region, names, signature = match.groups()
    signed = names.split(";")
    if key_id != access_key:
        raise Refusal(403, "InvalidAccessKeyId", "This access key does not exist.")
    sent = calendar.timegm(time.strptime(headers["x-amz-date"], "%Y%m%dT%H%M%SZ"))
    if abs(time.time() - sent) > SKEW_MAX_S:
        raise Refusal(
            403, "RequestTimeTooSkewed", "The request's time is too far from ours."
        )
    for name in headers:
        if (name == "host" or name.startswith("x-amz-")) and name not in signed:
            raise Refusal(403, "AccessDenied", f"The header {name} is not signed.")

    scope = [day, region, "s3", "aws4_request"]
    digest = hashlib.sha256(
        canonical_request(request, signed).encode("latin-1")
    ).hexdigest()
    text = "\n".join(
        ["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), digest]
    )
    key = f"AWS4{secret_key}".encode()
    for step in [*scope, text]:
        key = hmac.digest(key, step.encode(), "sha256")
    if signed != sorted(set(signed)) or key.hex() != signature:
        raise Refusal(
            403, "SignatureDoesNotMatch", "The signature is not the one calculated."
        )


def check_body(request):
    sha256 = request.headers.get("x-amz-content-sha256", "UNSIGNED-PAYLOAD")
    if (
        sha256 != "UNSIGNED-PAYLOAD"
        and sha256 != hashlib.sha256(request.body).hexdigest()
    ):
        raise Refusal(400, "XAmzContentSHA256Mismatch", "The body has another SHA-256.")
    md5 = request.headers.get("content-md5")
    if (
        md5 is not None
        and md5 != base64.b64encode(hashlib.md5(request.body).digest()).decode()
    ):
        raise Refusal(400, "BadDigest", "The body has another MD5.")
