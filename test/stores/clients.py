"""Access to a store that shares no code with goosefs: boto3 for buckets, curl for WebHDFS.

Each class stands for one directory of the store, and names are relative to it.
"""

import io
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from unicodedata import is_normalized
from urllib.parse import quote, urlsplit
from urllib.request import urlopen

import boto3
from boto3.s3.transfer import TransferConfig
from botocore.config import Config
from botocore.exceptions import ClientError

ENDPOINT = os.environ["ENDPOINT"]
ADMIN = (os.environ["ADMIN_KEY"], os.environ["ADMIN_SECRET"], None)
TEAM = (os.environ["TEAM_KEY"], os.environ["TEAM_SECRET"], None)
ROLE = "arn:aws:iam::123456789012:role/team"
MIB = 1 << 20


def connect(service, key):
    return boto3.client(
        service,
        endpoint_url=ENDPOINT,
        region_name="us-east-1",
        aws_access_key_id=key[0],
        aws_secret_access_key=key[1],
        aws_session_token=key[2],
        config=Config(
            s3={"addressing_style": "path"},
            # Most stores lack the trailing checksums that boto3 sends by default.
            request_checksum_calculation="when_required",
            response_checksum_validation="when_required",
        ),
    )


def prefix_policy(bucket, prefix, **principal):
    """The permissions that docs/origins.md lists for writing, limited to a prefix."""
    objects = [
        "s3:GetObject",
        "s3:PutObject",
        "s3:DeleteObject",
        "s3:AbortMultipartUpload",
        "s3:ListMultipartUploadParts",
        "s3:GetObjectTagging",
        "s3:PutObjectTagging",
    ]
    statements = [
        {
            "Action": ["s3:ListBucket"],
            "Resource": [f"arn:aws:s3:::{bucket}"],
            "Condition": {"StringLike": {"s3:prefix": [f"{prefix}*"]}},
        },
        {"Action": objects, "Resource": [f"arn:aws:s3:::{bucket}/{prefix}*"]},
    ]
    return json.dumps(
        {
            "Version": "2012-10-17",
            "Statement": [{"Effect": "Allow", **principal, **s} for s in statements],
        }
    )


class Bucket:
    page = 1000  # entries in one answer to a listing

    def __init__(self, scheme, bucket, prefix="", key=ADMIN, client=None):
        self.scheme, self.bucket, self.prefix, self.key = scheme, bucket, prefix, key
        self.s3 = client or connect("s3", key)

    def create(self):
        self.s3.create_bucket(Bucket=self.bucket)
        return self

    def below(self, name):
        prefix = f"{self.prefix}{name}/"
        return Bucket(self.scheme, self.bucket, prefix, self.key, self.s3)

    @property
    def uri(self):
        return f"{self.scheme}://{self.bucket}/{self.prefix}"

    @property
    def options(self):
        names = ["access.key", "secret.key", "session.token", "endpoint"]
        given = zip(names, [*self.key, ENDPOINT])
        return {f"goosefs.underfs.s3.{name}": value for name, value in given if value}

    def at(self, name):
        return {"Bucket": self.bucket, "Key": self.prefix + name}

    def put(self, name, data, **attributes):
        if len(data) < 8 * MIB:
            self.s3.put_object(**self.at(name), Body=data, **attributes)
            return
        config = TransferConfig(multipart_chunksize=5 * MIB, use_threads=False)
        self.s3.upload_fileobj(
            io.BytesIO(data), **self.at(name), ExtraArgs=attributes, Config=config
        )

    def put_all(self, files):
        first, *others = files
        self.put(first, files[first])  # some stores race when they make its directory
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda name: self.put(name, files[name]), others))

    def get(self, name):
        return self.s3.get_object(**self.at(name))["Body"].read()

    def delete(self, name):
        self.s3.delete_object(**self.at(name))

    def head(self, name):
        return self.s3.head_object(**self.at(name))

    def tags(self, name):
        found = self.s3.get_object_tagging(**self.at(name))["TagSet"]
        return {tag["Key"]: tag["Value"] for tag in found}

    def keys(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(
            Bucket=self.bucket, Prefix=self.prefix
        )
        found = (item["Key"] for page in pages for item in page.get("Contents", []))
        return sorted(key.removeprefix(self.prefix) for key in found)

    def names(self):
        """Of files: without the objects that only keep a directory in existence."""
        markers = ("/", "/.goosefs-new-directory")
        return [key for key in self.keys() if not f"/{key}".endswith(markers)]

    def has_directory(self, name):
        found = self.s3.list_objects_v2(
            Bucket=self.bucket, Prefix=self.prefix, Delimiter="/"
        )
        return {"Prefix": f"{self.prefix}{name}/"} in found.get("CommonPrefixes", [])

    def keep_versions(self):
        self.s3.put_bucket_versioning(
            Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"}
        )

    def retain_versions(self):
        """Makes the empty bucket anew, with a default retention."""
        self.s3.delete_bucket(Bucket=self.bucket)
        self.s3.create_bucket(Bucket=self.bucket, ObjectLockEnabledForBucket=True)
        self.s3.put_object_lock_configuration(
            Bucket=self.bucket,
            ObjectLockConfiguration={
                "ObjectLockEnabled": "Enabled",
                "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}},
            },
        )

    def count_versions(self, name):
        found = self.s3.list_object_versions(
            Bucket=self.bucket, Prefix=self.prefix + name
        )
        keys = [version["Key"] for version in found.get("Versions", [])]
        return keys.count(self.prefix + name)

    def refuses_put(self, name, header, value):
        """Whether the store rejects an upload because its condition does not hold."""
        s3 = connect("s3", self.key)
        s3.meta.events.register(
            "before-sign.s3.PutObject",
            lambda request, **_: request.headers.add_header(header, value),
        )
        try:
            s3.put_object(**self.at(name), Body=b"probe")
        except ClientError as error:
            return error.response["ResponseMetadata"]["HTTPStatusCode"] in (409, 412)
        return False

    def conditions(self, name):
        """Which uploads the store makes conditional. Overwrites the object."""
        must_be_new = {
            "If-None-Match": "*",
            "x-cos-forbid-overwrite": "true",
            "x-oss-forbid-overwrite": "true",
        }
        if not any(self.refuses_put(name, *header) for header in must_be_new.items()):
            return "none"
        return "all" if self.refuses_put(name, "If-Match", '"0"') else "new files"

    def may_write(self, name):
        try:
            self.put(name, b"probe")
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] != 403:
                raise
            return False
        return True

    def for_team(self, store):
        """The same bucket for a key that has only the prefix team/."""
        key = TEAM
        if store == "minio":  # its users need an admin API, its sessions do not
            session = connect("sts", ADMIN).assume_role(
                RoleArn=ROLE,
                RoleSessionName="team",
                Policy=prefix_policy(self.bucket, "team/"),
            )["Credentials"]
            key = tuple(
                session[k] for k in ("AccessKeyId", "SecretAccessKey", "SessionToken")
            )
        elif store in ("ceph", "versitygw"):  # the others start with such a key
            user = "arn:aws:iam:::user/team" if store == "ceph" else TEAM[0]
            policy = prefix_policy(self.bucket, "team/", Principal={"AWS": [user]})
            self.s3.put_bucket_policy(Bucket=self.bucket, Policy=policy)
        return Bucket(self.scheme, self.bucket, key=key)


class MockBucket(Bucket):
    """The only bucket of the strict mock, whose settings are switches."""

    def __init__(self, scheme, _name):
        super().__init__(scheme, "data")

    @staticmethod
    def control(**order):
        urlopen(f"{ENDPOINT}/_mock", json.dumps(order).encode()).close()

    def create(self):
        self.control(reset=True)
        return self

    def keep_versions(self):
        self.control(set={"versioned": True})

    def retain_versions(self):
        self.control(set={"versioned": True, "object_lock": True})

    def for_team(self, _store):
        self.control(set={"prefix": "team/"})
        return self


class Hdfs:
    page = 3  # dfs.ls.limit of test/hdfs/hdfs.sh

    def __init__(self, scheme, path, user="root"):
        self.scheme, self.path, self.user = scheme, path, user

    def create(self):
        self.call("PUT", "", "MKDIRS")
        return self

    def below(self, name):
        return Hdfs(self.scheme, f"{self.path}/{name}", self.user)

    @property
    def uri(self):
        return f"{self.scheme}://{ENDPOINT.removeprefix('http://')}/{self.path}/"

    @property
    def options(self):
        return {"goosefs.underfs.hdfs.user": self.user}

    def url(self, name, operation):
        path = quote(f"{self.path}/{name}")
        return f"{os.environ['NAME_NODE']}/webhdfs/v1/{path}?user.name={self.user}&op={operation}"

    def call(self, method, name, operation, data=None):
        url = self.url(name, operation)
        decomposed = not is_normalized("NFC", f"{self.path}/{name}")
        if decomposed and operation.startswith(("OPEN", "CREATE")):
            # The name node's redirect would lead to the composed name.
            answer = self.curl(method, f"{url}&noredirect=true", None)
            location = urlsplit(json.loads(answer)["Location"])
            url = location._replace(path=urlsplit(url).path).geturl()
        return self.curl(method, url, data)

    @staticmethod
    def curl(method, url, data):
        body = ["-H", "Content-Type: application/octet-stream", "--data-binary", "@-"]
        body = body if data is not None else []
        command = ["curl", "-fsSL", "-X", method, *body, url]
        return subprocess.run(
            command, input=data, capture_output=True, check=True
        ).stdout

    def put(self, name, data):
        self.call("PUT", name, "CREATE&overwrite=true", data)

    def put_all(self, files):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self.put, files, files.values()))

    def get(self, name):
        return self.call("GET", name, "OPEN")

    def entries(self):
        try:
            found = json.loads(self.call("GET", "", "LISTSTATUS"))["FileStatuses"]
        except subprocess.CalledProcessError as error:
            if b"404" not in error.stderr:
                raise
            return {}  # write-back has just removed the directory
        return {e["pathSuffix"]: e["type"] for e in found["FileStatus"]}

    def names(self):
        found = []
        for name, kind in self.entries().items():
            if kind == "DIRECTORY":
                found += [f"{name}/{inner}" for inner in self.below(name).names()]
            else:
                found.append(name)
        return sorted(found)

    def has_directory(self, name):
        return self.entries().get(name) == "DIRECTORY"

    def conditions(self, name):
        """WebHDFS has only one: a rename does not replace a file."""
        self.put("other", b"other")
        answer = self.call("PUT", "other", f"RENAME&destination=/{self.path}/{name}")
        return "none" if json.loads(answer)["boolean"] else "new files"

    def may_write(self, name):
        try:
            self.put(name, b"probe")
        except subprocess.CalledProcessError as error:
            if b"403" not in error.stderr:
                raise
            return False
        return True

    def for_team(self, _store):
        """The same directory for a user who owns only team/."""
        self.below("team").create().call("PUT", "", "SETOWNER&owner=team")
        return Hdfs(self.scheme, self.path, "team")
