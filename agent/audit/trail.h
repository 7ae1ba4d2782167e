/*
 * trail.h - the newest records of the audit, in memory and in files.
 *
 * Each source has a journal of its own size, so nobody's records displace those of another. A
 * thread appends and syncs them; the caller never waits for the disk, and what could not be
 * written is tried again for as long as it is in memory.
 *
 * Threads: one caller.
 */
#ifndef HA_AUDIT_TRAIL_H
#define HA_AUDIT_TRAIL_H

#include <stdbool.h>

#include "agent/audit/record.h"
#include "store/disk/fs.h"

#define AUDIT_KEPT_MANY 1000
#define AUDIT_KEPT_FEW 200
#define AUDIT_PAGE_MAX ((2 * AUDIT_KEPT_MANY + 3 * AUDIT_KEPT_FEW + 1) * AUDIT_LINE_MAX)

enum audit_source {
    AUDIT_AGENT = 0, /* keeps many */
    AUDIT_OPERATOR,  /* keeps many */
    AUDIT_BREAKGLASS,
    AUDIT_CLIENTS, /* observers and gateways */
    AUDIT_STRANGERS,
    AUDIT_SOURCE_COUNT,
};

struct audit_file {
    const char *name;
    size_t kept;   /* records */
    bool can_wait; /* for its write, so that a flood does not keep the disk of Raft's log busy */
};

struct audit_trail;

/* Reads the files audit-SOURCE.jsonl in `dir`, and blocks for that. Damaged lines are skipped and
 * counted. Nothing here keeps an agent from starting. */
struct audit_trail *audit_trail_open(struct fs *fs, const char *dir, size_t *n_damaged);

/* The same for other records than the audit's, in at most AUDIT_SOURCE_COUNT files. `files` is
 * borrowed until the trail is closed. */
struct audit_trail *audit_trail_open_files(
    struct fs *fs, const char *dir, const struct audit_file *files, size_t n, size_t *n_damaged);

/* Waits that long at most for the last records to be written. */
void audit_trail_close(struct audit_trail *trail, unsigned patience_s);

/* Gives the record its number. */
void
audit_trail_add(struct audit_trail *trail, enum audit_source source, struct audit_record *record);

/* The number of the newest record; 0 = there is none. */
uint64_t audit_trail_newest(const struct audit_trail *trail);

/* Adds a line of JSON from malloc() to one of the files. Its "number" must be the next one. */
void audit_trail_add_line(struct audit_trail *trail, size_t file, char *take_line);

/* {"agent": address, "records": [those above `after`, in order]}, from malloc(). */
char *audit_trail_page(const struct audit_trail *trail, const char *address, uint64_t after);

/* Why records are only in memory, or "". Valid until the next call. */
const char *audit_trail_problem(struct audit_trail *trail);

#endif
