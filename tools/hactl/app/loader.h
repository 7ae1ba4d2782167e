/*
 * loader.h - fills the staging database from a dump.
 */
#ifndef HA_HACTL_APP_LOADER_H
#define HA_HACTL_APP_LOADER_H

#include "tools/hactl/app/staging.h"

/*
 * `dump` is the output of pg_dump --use-set-session-authorization for the model, which has
 * `total_bytes`. Each object is made and filled with the rights of its owner.
 */
void loader_run(struct staging *staging, FILE *dump, int64_t total_bytes);

/* `dump` is any server's. All of it runs with the rights of the database's owner. */
void loader_run_foreign(struct staging *staging, FILE *dump);

#endif
