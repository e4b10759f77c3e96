#include "rights.h"

#define FS     "/goosefs.v1.FileSystemMaster/"
#define LOAD   "/goosefs.v1.LoadMaster/"
#define META   "/goosefs.v1.MetaMaster/"
#define WORKER "/goosefs.v1.WorkerMaster/"
#define SDK    "/com.qcloud.cos.goosefs.grpc."

#define ALL     (GFS_RPC_MASTER | GFS_RPC_WORKER | GFS_RPC_CLIENT | GFS_RPC_ADMIN | GFS_RPC_LOADER)
#define CALLER  (GFS_RPC_CLIENT | GFS_RPC_ADMIN)
#define LOADER  (GFS_RPC_LOADER | GFS_RPC_ADMIN)
#define ANYBODY (CALLER | GFS_RPC_GUEST)

/* A method that is missing here is refused to everybody, and a test fails. */
const struct gfs_rpc_right gfsi_master_rights[] = {
    {FS "GetStatus", CALLER | GFS_RPC_WORKER},
    {FS "Lookup", CALLER},
    {FS "ListStatus", CALLER},
    {FS "Count", CALLER},
    {FS "LoadMetadata", GFS_RPC_ADMIN},
    {FS "Mount", GFS_RPC_ADMIN},
    {FS "Unmount", GFS_RPC_ADMIN},
    {FS "ListMounts", GFS_RPC_ADMIN},
    {FS "Create", CALLER},
    {FS "OpenWrite", CALLER | GFS_RPC_WORKER}, /* for GooseFS's own clients */
    {FS "WriteProgress", CALLER | GFS_RPC_WORKER},
    {FS "Remove", CALLER},
    {FS "Rename", CALLER},
    {FS "Link", CALLER},
    {FS "SetAttributes", CALLER},
    {FS "SetXattr", CALLER},
    {FS "GetXattr", CALLER},
    {FS "GetUnsaved", GFS_RPC_ADMIN},
    {FS "Freeze", GFS_RPC_ADMIN},
    {FS "TryWrites", GFS_RPC_ADMIN},
    {FS "Persist", CALLER},
    {FS "Lock", CALLER},
    {FS "KeepLocks", CALLER},
    {FS "Lease", CALLER},
    {FS "Delegate", CALLER},
    {FS "Batch", CALLER},

    {LOAD "StartLoad", LOADER},
    {LOAD "GetLoads", LOADER},
    {LOAD "StopLoad", LOADER},
    {LOAD "Pin", GFS_RPC_ADMIN},
    {LOAD "SetTtl", GFS_RPC_ADMIN},
    {LOAD "GetPolicies", CALLER},

    {META "GetMasterInfo", ALL}, /* who leads */
    {META "GetQuorumInfo", GFS_RPC_ADMIN},
    {META "TransferLeadership", GFS_RPC_ADMIN},
    {META "RemoveQuorumServer", GFS_RPC_ADMIN},
    {META "AddQuorumServer", GFS_RPC_ADMIN},
    {META "PromoteQuorumServer", GFS_RPC_ADMIN},
    {META "RejoinQuorum", GFS_RPC_MASTER},
    {META "FoundQuorum", GFS_RPC_ADMIN},
    {META "Checkpoint", GFS_RPC_ADMIN},
    {META "Backup", GFS_RPC_ADMIN},
    {META "GetPage", GFS_RPC_MASTER | GFS_RPC_ADMIN},

    {WORKER "Heartbeat", GFS_RPC_WORKER},
    {WORKER "ListWorkers", CALLER | GFS_RPC_WORKER},
    {WORKER "Free", GFS_RPC_ADMIN},
    {WORKER "Decommission", GFS_RPC_ADMIN},
    {WORKER "Orphans", GFS_RPC_ADMIN},
    {WORKER "PinVersion", GFS_RPC_WORKER},
    {WORKER "ReportUpload", GFS_RPC_WORKER},
    {WORKER "FindCached", GFS_RPC_WORKER},
    {WORKER "LoadWork", GFS_RPC_WORKER},
    {WORKER "FindBlock", GFS_RPC_WORKER},

    /* GooseFS's own clients; goosefs/sdk looks who they are. */
    {SDK "sasl.SaslAuthenticationService/authenticate", ANYBODY},
    {SDK "version.ServiceVersionClientService/getServiceVersion", ANYBODY},
    {SDK "block.WorkerManagerMasterClientService/GetWorkerInfoList", ANYBODY},
    {SDK "metric.MetricsMasterClientService/MetricsHeartbeat", ANYBODY},
    {SDK "file.FileSystemMasterClientService/GetStatus", ANYBODY},
    {SDK "file.FileSystemMasterClientService/ListStatus", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CreateDirectory", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CreateFile", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CompleteFile", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CommitLocation", ANYBODY},
    {SDK "file.FileSystemMasterClientService/RemoveBlocks", ANYBODY},
    {SDK "file.FileSystemMasterClientService/Remove", ANYBODY},
    {SDK "file.FileSystemMasterClientService/Rename", ANYBODY},
    {SDK "file.FileSystemMasterClientService/ScheduleAsyncPersistence", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CheckAccess", ANYBODY},
    {SDK "file.FileSystemMasterClientService/SetAttribute", ANYBODY},
    {SDK "file.FileSystemMasterClientService/Free", ANYBODY},
    {SDK "file.FileSystemMasterClientService/GetMountTable", ANYBODY},
    {SDK "file.FileSystemMasterClientService/Mount", ANYBODY},
    {SDK "file.FileSystemMasterClientService/Unmount", ANYBODY},
    {SDK "file.FileSystemMasterClientService/UpdateMount", ANYBODY},
    {SDK "file.FileSystemMasterClientService/SetAcl", ANYBODY},
    {SDK "file.FileSystemMasterClientService/GetStatusBatch", ANYBODY},
    {SDK "file.FileSystemMasterClientService/CreateSymlink", ANYBODY},
    {SDK "file.FileSystemMasterClientService/GetLinkTarget", ANYBODY},
    {SDK "file.FileSystemMasterClientService/StartSync", ANYBODY},
    {SDK "file.FileSystemMasterClientService/StopSync", ANYBODY},
    {SDK "file.FileSystemMasterClientService/GetDelegationToken", ANYBODY},

    {"/goosefs.v1.RaftTransport/Connect", GFS_RPC_MASTER}, /* the journal port */
    {NULL, 0},
};
