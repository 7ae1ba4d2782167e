/*
 * pg_limits.h - how long paths and texts of this folder may be.
 */
#ifndef HA_POSTGRES_PG_LIMITS_H
#define HA_POSTGRES_PG_LIMITS_H

#define PG_PATH_MAX 1024
#define PG_SOCKET_PATH_MAX 90 /* of the directory: the whole must fit sockaddr_un */
#define PG_TEXT_MAX 2048
#define PG_RESERVED_FOR_ROLES_SINCE 16 /* major version: reserved_connections */

#endif
