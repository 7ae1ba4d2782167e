/*
 * cause.h - why a repository fails, from the words of pgBackRest, libssh2 and the storage.
 *
 * Pure.
 */
#ifndef HA_HABACKUP_CAUSE_H
#define HA_HABACKUP_CAUSE_H

enum cause {
    CAUSE_UNKNOWN = 0,
    CAUSE_FULL,
    CAUSE_NO_NAME,
    CAUSE_OFF,
    CAUSE_LOGIN,
    CAUSE_HUNG_UP,
    CAUSE_NO_RIGHTS,
    CAUSE_EMPTY,
    CAUSE_NO_WAL,
};

/* `error` is that of a command which writes to the repository. */
enum cause cause_of(const char *error);

/* Completes "the repository ...". */
const char *cause_text(enum cause cause);

#endif
