/*
 * pg_suspect.h - a place in the data that may be damaged, and how a server's message names it.
 *
 * Pure; every text is a valid input.
 */
#ifndef HA_POSTGRES_PG_SUSPECT_H
#define HA_POSTGRES_PG_SUSPECT_H

#include <stdbool.h>
#include <stdint.h>

#include "fence/note_layout.h"

#define PG_SUSPECT_NAME_MAX 80

struct pg_suspect {
    char kind;           /* an enum note_kind that is a hint of damage */
    uint32_t database;   /* its OID; 0 = all databases share the relation */
    uint32_t tablespace; /* these two are of a path */
    uint32_t filenode;
    uint32_t block; /* counted from the beginning of the relation */
    /* The path of a relation's first file, the name of an index, or "" for a whole database. */
    char name[PG_SUSPECT_NAME_MAX];
};

/* From a note: its kind, the session's database, a blank and the message. False if it names no
 * place that holds rows, such as a temporary table or a free space map. */
bool pg_suspect_parse(const char *note, struct pg_suspect *out);

bool pg_suspect_equals(const struct pg_suspect *a, const struct pg_suspect *b);

#endif
