/*
 * pg_slots_lost.h - the slots of users that a promotion, new data or a full disk have cost.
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
        int64_t since_s;  /* Unix time; 0 = it is lost if the next server lacks it */
        bool is_given_up; /* to save this disk; the primary may still have such a slot */
        bool is_going;    /* the server may still have it, and is being made to end it */
    } at[USER_SLOTS_MAX];
    char news[PG_PENDING_MAX];
    bool is_news_given_up;
    uint32_t n_news;
};

/* Lost unless the server that runs next, or now, has it. */
void lost_slots_suspect(struct postgres *pg, struct lost_slots *lost, const char *name);

/* The same for those on this disk that are not the primary's: a standby's own. */
void lost_slots_suspect_own(struct postgres *pg,
                            struct lost_slots *lost,
                            const struct known_slots *known);

/* The slot is being ended, until lost_slots_settle(). False if that was tried before. */
bool lost_slots_give_up(struct postgres *pg, struct lost_slots *lost, const char *name);
void lost_slots_settle(struct lost_slots *lost);
bool lost_slots_was_given_up(const struct lost_slots *lost, const char *name);

/* With a server that is up: judges the suspects, forgets, and brings the facts up to date. */
void lost_slots_care(struct postgres *pg, struct lost_slots *lost, const struct known_slots *known);

#endif
