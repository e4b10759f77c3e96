/* What masters and workers agree on about WorkerInfo.disk_error. */
#ifndef GFS_TICKET_DISK_ERROR_H
#define GFS_TICKET_DISK_ERROR_H

/* A task that touches the disk would never end. With any other text, tasks end, and may well succeed. */
#define GFS_DISK_HANGS "it hangs"

#endif
