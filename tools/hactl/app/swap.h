/*
 * swap.h - gives an application's name to another database, and keeps the one that had it.
 *
 * One transaction renames both, and nothing is committed before it. So an interruption leaves the
 * live database as it was, and a declared one is never missing. Meanwhile new sessions wait for
 * the transaction's lock (fence/ha_fence/access/databases.c).
 *
 * A kept database belongs to the superuser and admits nobody else, because an application that
 * found it would repeat old jobs, such as sending an invoice.
 */
#ifndef HA_HACTL_APP_SWAP_H
#define HA_HACTL_APP_SWAP_H

#include "tools/hactl/app/staging.h"

/* The databases that had the name $1. Only a superuser can give a database that mark. */
#define SWAP_KEPT                                                                                  \
    " FROM pg_database d JOIN pg_db_role_setting ON setdatabase = d.oid AND setrole = 0"           \
    " WHERE 'hawser.former_name=' || $1 = ANY (setconfig)"                                         \
    " AND datname ~ '" SWAP_SUFFIX "'"
#define SWAP_SUFFIX "_(before|undone)_[0-9]{8}_[0-9]{6}$"

/* Refuses a live database that cannot give its name away. */
void swap_check(const struct app *app);

/* Reports the sequences that swap_in() is going to advance. */
void swap_report_sequences(const struct sql *live, struct staging *staging);

/* `why` is "before" or "undone". Returns the live database's new name, or ""; to be freed. */
char *swap_in(const struct app *app, const char *other, const char *why);

/* Sets app->done: the application's name, `state`, and what became of the former database. */
void swap_tell(struct app *app, const char *state, char *take_former);

#endif
