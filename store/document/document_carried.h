/*
 * document_carried.h - what became of the settings that another cluster's data have brought along.
 *
 * The outcome is an entry of the document, so all members agree on it, and the settings are taken
 * only once. agent/postgres/access/pg_carried.h describes how they get there.
 */
#ifndef HA_STORE_DOCUMENT_CARRIED_H
#define HA_STORE_DOCUMENT_CARRIED_H

#include "store/document/document.h"

/* A tag for all members that has no effect (agent/api/schedule/schedule.h). */
#define CARRIED_ENTRY "scheduled restore of settings"
#define CARRIED_SUPPLIED_CODE "supplied"

enum carried_outcome {
    CARRIED_UNDECIDED = 0,
    CARRIED_TAKEN,
    CARRIED_ONLY_RULES,
    CARRIED_ABSENT,     /* the backup is from before 0.7.0 */
    CARRIED_AWAITED,    /* HA_RESTORE_SETTINGS=supplied */
    CARRIED_UNREADABLE, /* or PostgreSQL refuses the rules */
    CARRIED_SUPPLIED,   /* the owner has provided the rules; also any code of a later version */
};

enum carried_outcome carried_outcome_of(const struct document *doc);

/* The value of the entry. */
const char *carried_outcome_code(enum carried_outcome outcome);
enum carried_outcome carried_outcome_of_code(const char *code);

/* For the status; "" where there is nothing to say. */
const char *carried_outcome_text(enum carried_outcome outcome);

/* Only the superuser may log in, until the owner has provided the rules. */
static inline bool
carried_awaits_owner(enum carried_outcome outcome)
{
    return outcome == CARRIED_AWAITED || outcome == CARRIED_UNREADABLE;
}

#endif
