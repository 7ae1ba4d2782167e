/*
 * pg_report.h - the facts: what is known of the server, and handing it over to the core.
 *
 * The only writer of pg->facts. They are handed over at the next turn of the loop, never inside a
 * call.
 */
#ifndef HA_POSTGRES_PG_REPORT_H
#define HA_POSTGRES_PG_REPORT_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "agent/core/io/pg_facts.h"

struct postgres;

struct pg_report {
    uv_timer_t timer;
    struct pg_facts told; /* as handed over last */
    bool is_changed;
    uint64_t refused_ms; /* when facts.stream_refusal was last said */
    void (*then)(struct postgres *pg);
};

void pg_report_open(struct postgres *pg);

/* Hands the facts over at the next turn of the loop. */
void pg_report_tell(struct postgres *pg);
/* Runs `then` at the next turn of the loop, after the facts were handed over. */
void pg_report_then(struct postgres *pg, void (*then)(struct postgres *pg));

/* All facts, from a look at the server or at its data. Does not hand them over. */
void pg_report_take(struct postgres *pg, const struct pg_facts *facts);
/* They differ from what was handed over last. */
bool pg_report_is_news(const struct postgres *pg, const struct pg_facts *facts);

/* Single facts. Each is handed over, but for the version and what is pending. */
void pg_report_run(struct postgres *pg, enum pg_run run);
void pg_report_started(struct postgres *pg, bool is_standby);
void pg_report_exit(struct postgres *pg, int status);
void pg_report_upstream(struct postgres *pg, const char upstream[HA_ADDRESS_MAX]);
void pg_report_data(struct postgres *pg, enum pg_data data);
void pg_report_has_old(struct postgres *pg, bool has_old);
void
pg_report_progress(struct postgres *pg, uint64_t done_bytes, uint64_t total_bytes, uint64_t rate);
void pg_report_data_disk(struct postgres *pg, uint64_t free_bytes);
void pg_report_work(struct postgres *pg, uint64_t work, uint64_t checkpoint_work);
void pg_report_misses_wal(struct postgres *pg);
void pg_report_stream_refusal(struct postgres *pg, const char *reason);
void pg_report_detours(struct postgres *pg, uint8_t detours);

/* Whether the gateways' roles and lookup have resisted several repairs in a row, and whether
 * clients are to wait for them. */
void pg_report_gateways(struct postgres *pg, bool fails, bool prepares);
void pg_report_logins(struct postgres *pg, enum pg_logins logins);
void pg_report_waits_for_wal(struct postgres *pg, bool waits);
void pg_report_recovery(struct postgres *pg, const char recovery[PG_PENDING_MAX]);
void pg_report_lingers(struct postgres *pg, uint64_t shutdown_lsn);
void
pg_report_unarchived(struct postgres *pg, const struct pg_unarchived *unarchived, bool has_hole);
void pg_report_refused(struct postgres *pg, const char refused[PG_PENDING_MAX]);
void pg_report_held(struct postgres *pg);
void pg_report_pending(struct postgres *pg, const char pending[PG_PENDING_MAX]);
void pg_report_version(struct postgres *pg, uint32_t major);

#endif
