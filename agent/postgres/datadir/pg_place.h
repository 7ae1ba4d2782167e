/*
 * pg_place.h - where directories lie: what a copy would replace must hold nothing else that counts.
 *
 * PostgreSQL lets a superuser put a tablespace anywhere, also into the data directory, into what
 * the agent keeps beside it, or around both; and an administrator may mount a disk in there.
 *
 * Blocks: a few lookups of names, no reading of files but /proc/self/mountinfo.
 */
#ifndef HA_POSTGRES_PG_PLACE_H
#define HA_POSTGRES_PG_PLACE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "agent/postgres/common/pg_limits.h"
#include "base/err.h"

struct postgres;

/* True when `inner` is `outer` or below it; both absolute, and free of links and dots. */
bool pg_place_is_in(const char *inner, const char *outer);

/* What follows PGDATA's path in the link of pg_swap_link(). The dot tells it from an operator's. */
#define PG_PLACE_INIT_LINK ".new/./data"

/* True when PGDATA is that link. It leads to unfinished data, and so counts as no directory. */
bool pg_place_is_init_link(const char *pgdata);

/*
 * The directory that PGDATA names where it is a link itself, else "". The agent works in that one:
 * what is put beside PGDATA, and takes its place, is to stay on that disk.
 */
int pg_place_follow(const char *pgdata, char out[PG_PATH_MAX], struct err *err) HA_MUST_CHECK;

/*
 * How a tablespace's directory lies in the way of a copy, as a part of a sentence: "lies in
 * PGDATA". NULL when it does not.
 */
const char *pg_place_conflict(const struct postgres *pg, const char *location);

/* The next mount point that /proc/self/mountinfo names; false at its end. */
bool pg_place_next_mount(FILE *mountinfo, char out[PATH_MAX]);

bool pg_place_is_mount(const char *path);

/* A file that is mounted at the top of PGDATA, as a Docker config is, stays where it is when the
 * data around it are replaced. */
bool pg_place_is_mounted_file(const char *dir, const char *name);
bool pg_place_has_mounted_file(const struct postgres *pg);

/* The first other mount point below PGDATA; false when there is none. */
bool pg_place_has_mount(const struct postgres *pg, char *out, size_t size);

#endif
