/* The protocol level covers all messages between masters, workers and clients. Processes of one level
 * can be replaced one by one. No process speaks two levels. */
#ifndef GFS_BASE_PROTOCOL_LEVEL_H
#define GFS_BASE_PROTOCOL_LEVEL_H

/* Releases up to 0.3.0 name no level, which counts as level 1. */
#define GFS_PROTOCOL_LEVEL 2

#endif
