/*
 * pg_source.h - questions to the server that a job copies from (job->from), and how programs reach
 * that server. Both log in as the replication role, over the network.
 */
#ifndef HA_POSTGRES_PG_SOURCE_H
#define HA_POSTGRES_PG_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct pg_job;

/* Its answer to IDENTIFY_SYSTEM. */
struct pg_source {
    uint64_t sysid;
    unsigned timeline;
    const char *lsn;
    bool is_diverged_kept; /* the commits here that its history lacks: see pg_diverged.h */
    bool has_other_wal;    /* within a timeline, where pg_rewind sees no fork */
};

/*
 * The first contact: writes the passfile, which the job's clean_up removes. Refuses a source of
 * another major version, or of another system than `own`, the data that lie here (0 = there are
 * none). The session takes replication commands afterwards.
 */
int pg_source_identify(struct pg_job *job, uint64_t own, struct pg_source *out) HA_MUST_CHECK;

/* From now on the job's session takes SQL. */
int pg_source_connect(struct pg_job *job) HA_MUST_CHECK;

/* HA_OK only with a good job->answer. */
int pg_source_ask(struct pg_job *job, const char *sql) HA_MUST_CHECK;

/* A connection string for pg_basebackup and pg_rewind. No password in it: a passfile is named. */
const char *pg_source_conninfo(struct pg_job *job, const char *database);

/* The same for primary_conninfo, of which PostgreSQL silently uses only the first 1023 bytes. It
 * leaves out the settings of pg_pins.h, because a WAL receiver runs no SQL. */
const char *pg_source_receiver_conninfo(struct pg_job *job);

/* Lets pg_basebackup or pg_rewind sync once instead of each file; NULL where they cannot. */
const char *pg_source_sync_option(const struct pg_job *job);

#endif
