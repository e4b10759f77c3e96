/* The table itself. docs/reference/mount-properties.md is written from it (props_test.cc). */
#include "props.h"

#include <gfs/ufs/ufs.h>

#define PORT_MAX        65535
#define CONNECTIONS_MAX 256

static const struct gfsi_ufs_prop rows[] = {
    /* ---- all mounts ---- */
    {"", "goosefs.user.file.metadata.sync.interval", GFSI_PROP_INTERVAL,
     .help =
         "what the masters know of the origin's names is compared with it after so long; 0: each "
         "time, -1: never; default: as the masters have it. While the origin does not answer, "
         "what is known is served"},

    {"", "goosefs.user.file.replication.durable", GFSI_PROP_NUMBER, NULL, 1, 8,
     .help = "workers that keep a written file until the origin has it; default: as the masters "
             "have it"},

    {"", "goosefs.user.file.writetype.default", GFSI_PROP_CHOICE, NULL,
     .choices = "ASYNC_THROUGH CACHE_THROUGH THROUGH MUST_CACHE",
     .help = "when the origin gets written files; default: as the masters have it"},

    {"", "goosefs.user.file.persistence.conflict", GFSI_PROP_CHOICE, "keep-both",
     .choices = "keep-both overwrite fail",
     .help = "where somebody else has changed what was written here, the written file gets another "
             "name, or replaces it, or waits for an operator"},

    /* Masters check and apply these: goosefs/master/origin/default_access.c. */
    {"", "goosefs.underfs.s3.default.mode goosefs.underfs.default.mode", GFSI_PROP_TEXT,
     .help = "octal mode of files whose origin stores none; default: 0444, on a writable dataset "
             "0666, or 0644 with a default uid or under `goosefs up` without `--allow-other`"},
    {"", "goosefs.underfs.default.directory.mode", GFSI_PROP_TEXT,
     .help = "the same for directories; default: the mode of files, with x wherever it has r"},
    {"", "goosefs.underfs.default.uid", GFSI_PROP_NUMBER, NULL, 0, UINT32_MAX - 1,
     .help = "owner of files whose origin stores none; default: `goosefs.fuse.uid`, or the caller "
             "of sudo"},
    {"", "goosefs.underfs.default.gid", GFSI_PROP_NUMBER, NULL, 0, UINT32_MAX - 1,
     .help = "their group; default: `goosefs.fuse.gid`"},

    {"local", GFS_UFS_VOLUME, GFSI_PROP_TEXT,
     .help =
         "mount point of the directory's volume, without which reads fail and write-back waits; "
         "`/`: no check; default: the masters record it for a writable mount. It outlasts "
         "restarts; an empty value in `fs updateMount` records it anew. Needs Linux 5.8"},

    /* ---- web servers ---- */
    {"web", "goosefs.underfs.web.user", GFSI_PROP_SECRET,
     .help = "user name, instead of the one in the URL"},
    {"web", "goosefs.underfs.web.password", GFSI_PROP_SECRET,
     .help = "password, instead of the one in the URL"},
    {"web", "goosefs.underfs.web.titles", GFSI_PROP_TEXT, "Index of,Directory listing for",
     .help = "how the titles of index pages begin, comma-separated"},
    {"web", "goosefs.underfs.web.parent.names", GFSI_PROP_TEXT, "Parent Directory,..,../",
     .help = "texts of the link to the parent directory, comma-separated"},
    {"web", "goosefs.underfs.web.etag.enabled", GFSI_PROP_BOOL, "true",
     .help =
         "false: versions from date and size, for mirrors whose servers answer different ETags"},
    /* GooseFS spells it with three n. */
    {"web", "goosefs.underfs.web.connnection.timeout goosefs.underfs.web.connection.timeout",
     GFSI_PROP_DURATION, .help = "until a connection is made, and a directory is listed"},
    {"web", "goosefs.underfs.web.stall.timeout", GFSI_PROP_DURATION,
     .help = "a transfer without a byte for so long fails"},
    {"web", "goosefs.underfs.web.connections", GFSI_PROP_NUMBER, NULL, 1, CONNECTIONS_MAX,
     .help = "most connections of one process at the same time"},
    {"web", "goosefs.underfs.web.ca.file", GFSI_PROP_TEXT,
     .help = "PEM file with the certificates of authorities, instead of the system's"},
    {"web", "goosefs.underfs.web.redirect.hosts", GFSI_PROP_TEXT,
     .help = "hosts that redirects may lead to even at private addresses, comma-separated"},
    {"web", "goosefs.underfs.web.header.last.modified", .kind = GFSI_PROP_UNUSED},

    /* ---- object stores ---- */
    {"s3",
     "goosefs.underfs.s3.access.key aws.accessKeyId s3a.accessKeyId fs.s3a.access.key "
     "fs.cos.accessKeyId fs.cos.access.key fs.cosn.userinfo.secretId fs.oss.accessKeyId "
     "fs.gcs.accessKeyId",
     GFSI_PROP_SECRET,
     .help = "id of the access key; without a key and a provider, requests are not signed"},
    {"s3",
     "goosefs.underfs.s3.secret.key aws.secretKey s3a.secretKey fs.s3a.secret.key "
     "fs.cos.accessKeySecret fs.cos.secret.key fs.cosn.userinfo.secretKey fs.oss.accessKeySecret "
     "fs.gcs.secretAccessKey",
     GFSI_PROP_SECRET, .help = "secret of the access key"},
    {"s3",
     "goosefs.underfs.s3.session.token aws.sessionToken s3a.sessionToken fs.s3a.session.token "
     "fs.cosn.userinfo.sessionToken fs.oss.securityToken",
     GFSI_PROP_SECRET, .help = "token that belongs to a temporary access key"},
    {"s3",
     "goosefs.underfs.s3.credentials.provider fs.s3a.aws.credentials.provider "
     "fs.cosn.credentials.provider fs.oss.credentials.provider",
     GFSI_PROP_TEXT,
     .help = "where keys come from without an access key, comma-separated: Default, Environment, "
             "WebIdentity, Profile, Container, InstanceProfile, CVMInstance, AssumedRole, "
             "Anonymous, or Hadoop's class names for these"},
    {"s3", "fs.s3a.assumed.role.arn", GFSI_PROP_TEXT,
     .help = "the role that the provider AssumedRole assumes"},
    {"s3", "fs.s3a.assumed.role.credentials.provider", GFSI_PROP_TEXT, "Simple,Environment",
     .help = "providers of the keys that assume the role, if the mount has no access key"},
    {"s3", "fs.s3a.assumed.role.session.name", GFSI_PROP_TEXT, "goosefs",
     .help = "name of the role's session"},
    {"s3", "fs.s3a.assumed.role.session.duration", GFSI_PROP_TEXT,
     .help = "lifetime of the role's keys, from 15m to 12h; default: as STS has it"},
    {"s3", "fs.s3a.assumed.role.external.id", GFSI_PROP_SECRET,
     .help = "external id that the role's trust policy requires"},
    {"s3", "fs.s3a.assumed.role.policy", GFSI_PROP_TEXT,
     .help = "policy in JSON that narrows the session's permissions"},
    {"s3", "fs.s3a.assumed.role.sts.endpoint", GFSI_PROP_TEXT,
     .help = "host of STS, with port and scheme if needed; default: that of AWS, by region"},
    {"s3", "fs.s3a.assumed.role.sts.endpoint.region", GFSI_PROP_TEXT,
     .help = "region of STS; default: the endpoint's, AWS_REGION, or the bucket's"},
    {"s3",
     "goosefs.underfs.s3.endpoint fs.s3a.endpoint fs.cos.endpoint "
     "fs.cosn.userinfo.endpoint_suffix fs.cosn.bucket.endpoint_suffix fs.oss.endpoint",
     GFSI_PROP_TEXT,
     .help = "host, with port and scheme if needed; default: that of the cloud, by region"},
    {"s3",
     "goosefs.underfs.s3.region goosefs.underfs.s3.endpoint.region aws.region "
     "fs.s3a.endpoint.region fs.cos.region fs.cosn.userinfo.region fs.cosn.bucket.region "
     "fs.oss.region",
     GFSI_PROP_TEXT, .help = "region of the bucket; S3 tells it where it is not set"},
    {"s3", "goosefs.underfs.s3.read.attributes", GFSI_PROP_CHOICE, "auto",
     .choices = "auto always never",
     .help = "which listed objects get a HEAD for their link target, mode, owner and time; auto: a "
             "sample of each directory, and all if the sample has such metadata"},
    {"s3", "goosefs.underfs.s3.disable.dns.buckets fs.s3a.path.style.access", GFSI_PROP_BOOL,
     .help = "true: the bucket is in the path, false: in the host name; default: in the host name "
             "at AWS, COS and OSS"},
    {"s3",
     "goosefs.underfs.s3.secure.http.enabled fs.s3a.connection.ssl.enabled fs.cosn.useHttps "
     "fs.oss.connection.secure.enabled",
     GFSI_PROP_BOOL, "true", .help = "whether an endpoint without a scheme is https"},
    {"s3", "fs.cosn.userinfo.appid fs.cos.app.id", GFSI_PROP_TEXT,
     .help = "added to the name of a COS bucket that does not end in it"},
    {"s3",
     "goosefs.underfs.s3.encryption.algorithm fs.s3a.server-side-encryption-algorithm "
     "fs.s3a.encryption.algorithm fs.cosn.server-side-encryption.algorithm "
     "fs.oss.server-side-encryption-algorithm",
     GFSI_PROP_TEXT,
     .help = "how the store encrypts what is written: AES256, SSE-KMS or SSE-C, which needs its "
             "key for "
             "reading, too; default: as the bucket says"},
    {"s3", "goosefs.underfs.s3.server.side.encryption.enabled", GFSI_PROP_BOOL, "false",
     .help = "true: the same as the algorithm AES256"},
    {"s3",
     "goosefs.underfs.s3.encryption.key fs.s3a.server-side-encryption.key fs.s3a.encryption.key "
     "fs.cosn.server-side-encryption.key",
     GFSI_PROP_SECRET,
     .help = "the key of SSE-C, 32 bytes in base64; for SSE-KMS the id of a key that is not the "
             "bucket's"},
    {"s3", "goosefs.underfs.s3.requester.pays.enabled fs.s3a.requester.pays.enabled",
     GFSI_PROP_BOOL, "false", .help = "agree to pay for requests to buckets of others"},
    {"s3", "goosefs.underfs.s3.ca.file", GFSI_PROP_TEXT,
     .help = "PEM file with the certificates of authorities, instead of the system's"},
    {"s3", "goosefs.underfs.s3.proxy.host fs.s3a.proxy.host fs.oss.proxy.host", GFSI_PROP_TEXT,
     .help = "HTTP proxy"},
    {"s3", "goosefs.underfs.s3.proxy.port fs.s3a.proxy.port fs.oss.proxy.port", GFSI_PROP_NUMBER,
     "8080", 1, PORT_MAX, .help = "port of the proxy"},
    {"s3", "goosefs.underfs.s3.proxy.username fs.s3a.proxy.username fs.oss.proxy.username",
     GFSI_PROP_TEXT, .help = "user name for the proxy"},
    {"s3", "goosefs.underfs.s3.proxy.password fs.s3a.proxy.password fs.oss.proxy.password",
     GFSI_PROP_SECRET, .help = "password for the proxy"},
    {"s3", "goosefs.underfs.s3.connect.timeout", GFSI_PROP_DURATION,
     .help = "until a connection is made"},
    {"s3", "goosefs.underfs.s3.socket.timeout", GFSI_PROP_DURATION,
     .help = "a transfer without a byte for so long fails"},
    {"s3", "goosefs.underfs.s3.request.timeout", GFSI_PROP_DURATION,
     .help = "for one page of a listing, or the look at one object"},
    {"s3", "goosefs.underfs.s3.connections", GFSI_PROP_NUMBER, "64", 1, CONNECTIONS_MAX,
     .help = "most connections of one process at the same time"},

    /* What Hadoop, Alluxio and GooseFS know and data sets carry along. */
    {"s3",
     "fs.s3a.impl fs.s3a.acl.* fs.s3a.assumed.* fs.s3a.attempts.* fs.s3a.audit.* "
     "fs.s3a.block.* fs.s3a.buffer.* "
     "fs.s3a.bulk.* fs.s3a.change.* fs.s3a.committer.* fs.s3a.connection.* fs.s3a.create.* "
     "fs.s3a.cross.* fs.s3a.directory.* fs.s3a.downgrade.* fs.s3a.encryption.c* fs.s3a.etag.* "
     "fs.s3a.executor.* "
     "fs.s3a.experimental.* fs.s3a.fast.* fs.s3a.input.* fs.s3a.list.* fs.s3a.max.* "
     "fs.s3a.metadatastore.* fs.s3a.multiobjectdelete.* fs.s3a.multipart.* fs.s3a.optimized.* "
     "fs.s3a.paging.* fs.s3a.proxy.domain fs.s3a.proxy.workstation fs.s3a.readahead.* "
     "fs.s3a.retry.* fs.s3a.s3guard.* fs.s3a.security.* fs.s3a.signing-algorithm fs.s3a.socket.* "
     "fs.s3a.ssl.* fs.s3a.threads.* fs.s3a.user.* fs.s3a.vectored.* fs.s3a.write.*",
     .kind = GFSI_PROP_UNUSED},
    {"s3",
     "fs.cosn.impl fs.cosn.block.* fs.cosn.buffer.* fs.cosn.copy* fs.cosn.crc32c.* "
     "fs.cosn.customer.* fs.cosn.delete.* fs.cosn.flush.* "
     "fs.cosn.list.* fs.cosn.map* fs.cosn.max* fs.cosn.posix_bucket.* fs.cosn.ranger.* "
     "fs.cosn.read.* fs.cosn.retry.* fs.cosn.tmp.* fs.cosn.traffic.* fs.cosn.trsf.* "
     "fs.cosn.upload*",
     .kind = GFSI_PROP_UNUSED},
    {"s3",
     "fs.oss.impl fs.oss.acl.* fs.oss.assumed.* fs.oss.attempts.* fs.oss.block.* fs.oss.buffer.* "
     "fs.oss.connection.* fs.oss.fast.* fs.oss.max.* "
     "fs.oss.multipart.* fs.oss.paging.* fs.oss.server-side-* fs.oss.upload.* fs.oss.user.*",
     .kind = GFSI_PROP_UNUSED},
    {"s3",
     "goosefs.underfs.s3.admin.* goosefs.underfs.s3.bulk.* goosefs.underfs.s3.default.* "
     "goosefs.underfs.s3.directory.* goosefs.underfs.s3.inherit.* "
     "goosefs.underfs.s3.intermediate.* goosefs.underfs.s3.list.* goosefs.underfs.s3.max.* "
     "goosefs.underfs.s3.multipart.* goosefs.underfs.s3.owner.* "
     "goosefs.underfs.s3.server.side.* goosefs.underfs.s3.signer.* "
     "goosefs.underfs.s3.streaming.* goosefs.underfs.s3.threads.* goosefs.underfs.s3.upload.* "
     "goosefs.underfs.cleanup.* goosefs.underfs.listing.* goosefs.underfs.object.*",
     .kind = GFSI_PROP_UNUSED},

    /* ---- HDFS: those of Hadoop reach the driver as they are ---- */
    {"hdfs", "goosefs.underfs.hdfs.user", GFSI_PROP_TEXT,
     .help = "who reads, instead of the user in the URL"},
    {"hdfs", "goosefs.underfs.hdfs.delegation.token", GFSI_PROP_SECRET,
     .help = "instead of a user; a file is read again when the token is refused"},
    {"hdfs", "dfs.nameservices", GFSI_PROP_TEXT,
     .help = "names that stand in URLs for services instead of hosts, comma-separated"},
    {"hdfs", "dfs.ha.namenodes.SERVICE", GFSI_PROP_TEXT,
     .help = "the ids of the service's name nodes, comma-separated"},
    {"hdfs",
     "dfs.namenode.http-address.SERVICE.ID dfs.namenode.https-address.SERVICE.ID "
     "dfs.namenode.rpc-address.SERVICE.ID",
     GFSI_PROP_TEXT, .help = "where that name node is; without an id when the service has one"},
    {"hdfs", "dfs.namenode.http-address dfs.namenode.https-address", GFSI_PROP_TEXT,
     .help = "has the port for hdfs://HOST/; default: 9870, with TLS 9871"},
    {"hdfs", "dfs.http.policy", GFSI_PROP_TEXT, .help = "HTTPS_ONLY: hdfs:// uses TLS"},
    {"hdfs", "goosefs.underfs.hdfs.ca.file", GFSI_PROP_TEXT,
     .help = "PEM file with the certificates of authorities, instead of the system's"},
    {"hdfs", "goosefs.underfs.hdfs.redirect.hosts goosefs.underfs.web.redirect.hosts",
     GFSI_PROP_TEXT,
     .help = "data nodes at private addresses that a name node at a public one may lead to, "
             "comma-separated"},
    {"hdfs",
     "goosefs.underfs.hdfs.configuration goosefs.underfs.hdfs.impl goosefs.underfs.hdfs.prefixes "
     "goosefs.underfs.hdfs.remote goosefs.underfs.version",
     .kind = GFSI_PROP_UNUSED},
};

static const struct gfsi_ufs_prop_table table = {rows, sizeof(rows) / sizeof(rows[0])};

static const struct gfsi_ufs_prop_table *const tables[] = {
    &table,
    &gfsi_hub_props,
    &gfsi_azure_props,
    &gfsi_gcs_props,
};

const struct gfsi_ufs_prop *gfsi_ufs_prop_at(size_t i)
{
    for (size_t t = 0; t < sizeof(tables) / sizeof(tables[0]); t++) {
        if (i < tables[t]->count) {
            return &tables[t]->rows[i];
        }
        i -= tables[t]->count;
    }
    return NULL;
}
