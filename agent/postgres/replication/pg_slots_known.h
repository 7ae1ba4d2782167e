/*
 * pg_slots_known.h - the slots that people made, as the last primary had them; also in a file.
 */
#ifndef HA_POSTGRES_PG_SLOTS_KNOWN_H
#define HA_POSTGRES_PG_SLOTS_KNOWN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/postgres/common/pg_slot_name.h"

#define USER_SLOTS_MAX 64

struct postgres;

struct user_slot {
    char name[PG_SLOT_NAME_MAX];
    bool is_logical;
    bool is_failover; /* PostgreSQL copies it to the standbys; not in the file */
    uint64_t lsn;     /* 0 = it reserves nothing */
};

struct known_slots {
    bool is_loaded;
    bool is_own; /* the last primary was this server: its slots are here until dropped */
    size_t n;
    struct user_slot at[USER_SLOTS_MAX];
};

bool user_slot_is_name(const char *name);

/* NULL if it is not among them. */
const struct user_slot *user_slot_find(const struct user_slot *list, size_t n, const char *name);

void known_slots_load(const struct postgres *pg, struct known_slots *s);

/* Writes the file if the names have changed. */
void known_slots_set(struct postgres *pg,
                     struct known_slots *s,
                     const struct user_slot *list,
                     size_t n,
                     bool is_own);

#endif
