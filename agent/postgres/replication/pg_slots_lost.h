/*
 * pg_slots_lost.h - slots that people made, and that a promotion or new data have lost.
 *
 * One is reported until it exists again, or for a day: nobody may want it any more. A file keeps
 * the list. Blocks for that file, and for the few entries of pg_replslot.
 */
#ifndef HA_POSTGRES_PG_SLOTS_LOST_H
#define HA_POSTGRES_PG_SLOTS_LOST_H

#include "agent/core/io/pg_facts.h"
#include "agent/postgres/replication/pg_slots_known.h"

/* Begins as zeroes. */
struct lost_slots {
    bool is_loaded;
    size_t n;
    struct {
        char name[PG_SLOT_NAME_MAX];
        int64_t since_s; /* Unix time; 0 = it is lost if the next server lacks it */
    } at[USER_SLOTS_MAX];
    char news[PG_PENDING_MAX];
    uint32_t n_news;
};

/* Lost unless the server that runs next, or now, has it. */
void lost_slots_suspect(struct postgres *pg, struct lost_slots *lost, const char *name);

/* The same for those on this disk that are not the primary's: a standby's own. */
void lost_slots_suspect_own(struct postgres *pg,
                            struct lost_slots *lost,
                            const struct known_slots *known);

/* With a server that is up: judges the suspects, forgets, and brings the facts up to date. */
void lost_slots_care(struct postgres *pg, struct lost_slots *lost, const struct known_slots *known);

#endif
