"""A directory of a bucket through Google's Python client. It acts like clients.Bucket."""

import itertools
import json
import os
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from urllib.request import urlopen

from clients import ENDPOINT
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from google.api_core.exceptions import Forbidden, PreconditionFailed
from google.auth.credentials import AnonymousCredentials
from google.auth.transport.requests import Request
from google.cloud import storage
from google.oauth2 import credentials, service_account

SECRETS = Path(os.environ["GOOSEFS_SECRETS_DIR"])
SCOPE = "https://www.googleapis.com/auth/devstorage.full_control"
TOKEN_URL = f"{ENDPOINT}/token"
KEY_PROPERTY = "goosefs.underfs.gcs.credentials"
NUMBERS = itertools.count(1)
# The names that cases.py has for attributes, and those of the client.
ATTRIBUTES = {
    "ContentType": "content_type",
    "ContentEncoding": "content_encoding",
    "CacheControl": "cache_control",
    "ContentDisposition": "content_disposition",
    "StorageClass": "storage_class",
    "Metadata": "metadata",
}


def control(**order):
    with urlopen(f"{ENDPOINT}/_mock", json.dumps(order).encode()) as answer:
        return json.load(answer)


def new_key(account, known=True):
    """A service account's key file. With `known`, gcs-strict gets its public half."""
    key, pem = rsa.generate_private_key(65537, 2048), serialization.Encoding.PEM
    key_id, email = f"key{next(NUMBERS)}", f"{account}@test.iam.gserviceaccount.com"
    public = key.public_key().public_bytes(
        pem, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    private = key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    if known:
        control(key={"id": key_id, "email": email, "pem": public.decode()})
    return {
        "type": "service_account",
        "private_key_id": key_id,
        "private_key": private.decode(),
        "client_email": email,
        "token_uri": TOKEN_URL,
    }


def secret(name, value):
    """Writes a Secret's file in one step, as kubelet does, and returns its reference."""
    text = value if isinstance(value, str) else json.dumps(value, indent=2)
    (SECRETS / ".new").write_text(text)
    (SECRETS / ".new").replace(SECRETS / name)
    return f"${{file:{SECRETS / name}}}"


@cache
def connect(account):
    """A client, and the options that give a mount the same account. None: anonymous."""
    identity, options = AnonymousCredentials(), {}
    if account:
        key = new_key(account)
        options = {KEY_PROPERTY: secret(account, key)}
        # Only the token: the library's service accounts also call other APIs of Google.
        signer = service_account.Credentials.from_service_account_info(
            key, scopes=[SCOPE]
        )
        signer.refresh(Request())
        identity = credentials.Credentials(signer.token)
    client = storage.Client("test", identity, client_options={"api_endpoint": ENDPOINT})
    return client, options


def new_origin(store, name, storage_class=None):
    origin = Origin("admin" if store == "gcs-strict" else None, name)
    if storage_class:
        origin.api.storage_class = storage_class
    origin.client.create_bucket(origin.api)
    return origin


class Origin:
    page = 1000

    def __init__(self, account, bucket, prefix=""):
        self.account, self.bucket, self.prefix = account, bucket, prefix
        self.client, key = connect(account)
        self.api = self.client.bucket(bucket)
        self.uri = f"gs://{bucket}/{prefix}"
        self.keyless = {"goosefs.underfs.gcs.endpoint": ENDPOINT}
        self.options = self.keyless | key

    def below(self, name):
        return Origin(self.account, self.bucket, f"{self.prefix}{name}/")

    def for_team(self, _store):
        return Origin("team", self.bucket)

    def blob(self, name, **settings):
        return self.api.blob(self.prefix + name, **settings)

    def put(self, name, data, kms_key=None, **attributes):
        blob = self.blob(name, kms_key_name=kms_key)
        for attribute, value in attributes.items():
            setattr(blob, ATTRIBUTES[attribute], value)
        blob.chunk_size = 1 << 28  # the strict server takes only one chunk
        blob.upload_from_string(data, blob.content_type or "application/octet-stream")

    def put_all(self, files):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self.put, files, files.values()))

    def get(self, name):
        return self.blob(name).download_as_bytes(raw_download=True)

    def delete(self, name):
        self.blob(name).delete()

    def head(self, name):
        blob = self.api.get_blob(self.prefix + name)
        found = {ours: getattr(blob, theirs) for ours, theirs in ATTRIBUTES.items()}
        found |= {"Metadata": blob.metadata or {}, "KmsKey": blob.kms_key_name}
        return {name: value for name, value in found.items() if value is not None}

    def keys(self, **query):
        found = self.client.list_blobs(self.api, prefix=self.prefix, **query)
        return sorted(blob.name.removeprefix(self.prefix) for blob in found)

    def names(self):
        """Of files. The parts of uploads count, so none may stay."""
        markers = ("/", "/.goosefs-new-directory")
        return [key for key in self.keys() if not f"/{key}".endswith(markers)]

    def has_directory(self, name):
        return bool(self.below(name).keys())

    def keep_versions(self):
        self.api.versioning_enabled = True
        self.api.patch()

    def count_versions(self, name):
        return self.keys(versions="true").count(name)  # the emulator ignores "True"

    def refuses_put(self, name, generation):
        try:
            self.blob(name).upload_from_string(b"probe", if_generation_match=generation)
        except PreconditionFailed:
            return True
        return False

    def conditions(self, name):
        if not self.refuses_put(name, 0):
            return "none"
        return "all" if self.refuses_put(name, 1) else "new files"

    def may_write(self, name):
        try:
            self.put(name, b"probe")
        except Forbidden:
            return False
        return True
