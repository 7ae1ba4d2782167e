/*
 * pg_sizes.h - defaults for memory and WAL that follow the machine (docs/guide/sizing.md).
 *
 * A new cluster gets hawser.sizing in its postgresql.conf, which copies, backups and upgrades take
 * along. The sizes stand in the agent's own file, so each member has its own.
 */
#ifndef HA_POSTGRES_PG_SIZES_H
#define HA_POSTGRES_PG_SIZES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct pg_text;
struct postgres;

enum {
    PG_SIZE_BUFFERS,
    PG_SIZE_CACHE,
    PG_SIZE_MAINTENANCE,
    PG_SIZE_MAX_WAL,
    PG_SIZE_MIN_WAL,
    PG_SIZE_COUNT
};

/* As found before the server's start. */
struct pg_sizes {
    bool is_on;                   /* by the files of the data directory */
    bool is_seen[PG_SIZE_COUNT];  /* in those files */
    bool is_given[PG_SIZE_COUNT]; /* there, and not by initdb */
    uint64_t memory_mb;           /* 0 = unknown, as are the next two */
    uint64_t disk_mb;
    uint64_t shm_mb;
};

struct pg_size {
    char value[24]; /* "" = initdb's stays */
    char why[64];
};

/* Turns sizing on in a data directory that initdb has just made. */
int pg_sizes_turn_on(const struct postgres *pg, const char *pgdata, struct err *err) HA_MUST_CHECK;

/* Before a start: each line of the data directory's files, in order, and then the machine. */
void pg_sizes_take_line(struct pg_sizes *sizes, const char *name, const char *value);
void pg_sizes_measure(struct postgres *pg, struct pg_sizes *sizes);

/* The same measurement without a line in the log, for any thread. */
void pg_sizes_read_machine(const struct postgres *pg, struct pg_sizes *sizes);

bool pg_sizes_is_given(const struct pg_sizes *sizes, const char *name);

#define PG_SIZES_RISK_MAX 160
#define PG_SIZES_RESOURCE_MAX 48

/* What a setting of `mb` would take all of, such as "512 MB of memory". Gives `out` or NULL. */
const char *pg_sizes_exceeded(const struct pg_sizes *sizes,
                              const char *name,
                              uint64_t mb,
                              char out[PG_SIZES_RESOURCE_MAX]);

/* As pg_user_conf_risk(), for a size that is too large for this machine. Gives `out` or NULL. */
const char *pg_sizes_risk(const char *name, const char *value, char out[PG_SIZES_RISK_MAX]);

/* Either of the two, for a value with its unit, and by the last measurement. */
const char *pg_sizes_misfit(const struct pg_sizes *sizes,
                            const char *name,
                            const char *value,
                            char out[PG_SIZES_RISK_MAX]);

/* False for a setting that is not left to sizing. */
bool pg_sizes_get(const struct postgres *pg,
                  const struct pg_sizes *sizes,
                  const char *name,
                  struct pg_size *out);

void pg_sizes_add_defaults(const struct postgres *pg,
                           const struct pg_sizes *sizes,
                           struct pg_text *text);

#endif
