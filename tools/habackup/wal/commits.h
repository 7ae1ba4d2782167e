/*
 * commits.h - the transactions that clients have committed in some WAL, from pg_waldump's lines.
 *
 * A prepared transaction counts as one, for its client relies on it too. The agent's canary does
 * not count.
 */
#ifndef HA_HABACKUP_COMMITS_H
#define HA_HABACKUP_COMMITS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/postgres/wal/pg_wal_end.h"

#define COMMITS_LISTED_MAX 1000
#define COMMITS_TIME_MAX 32

/* Begins as zeroes. A relation is "TABLESPACE/DATABASE/FILENODE". */
struct commits {
    uint64_t from_lsn; /* earlier records only tell what the later commits have changed */
    uint64_t n;
    uint64_t n_waited; /* of them, those that are known to have waited for the standbys */
    uint32_t digest;   /* of all of them */
    char first_time[COMMITS_TIME_MAX];
    char last_time[COMMITS_TIME_MAX];
    uint64_t last_lsn;    /* of the last commit */
    uint64_t record_lsn;  /* of the last record of any kind; 0 = there was none */
    uint64_t canary_lsn;  /* of the canary's last record; 0 = there was none */
    uint64_t restart_lsn; /* of the first shutdown checkpoint after that one; 0 = there was none */
    json_t *listed;       /* the first ones: {xid, lsn, time, kind, relations} */
    json_t *relations;    /* each with the number of commits that have changed its rows */
    json_t *created;      /* the relations that this WAL makes */
    json_t *running;      /* by transaction id: what it has changed so far */
    int64_t message_rest; /* bytes of a logical message that further lines have, at least */
    char *prepare;        /* a PREPARE record's line up to the name, while the name is skipped */
    size_t name_rest;
};

/* A line of pg_waldump with TZ=UTC and LC_ALL=C; any other is ignored. `wal` is what it reads. */
void commits_take_line(struct commits *c, const char *line, const struct pg_wal_pages *wal);
void commits_free(struct commits *c);

#endif
