/*
 * pg_postmaster.h - the process of the server: started, told to read its files, gone.
 */
#ifndef HA_POSTGRES_PG_POSTMASTER_H
#define HA_POSTGRES_PG_POSTMASTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct pg_session;
struct postgres;

/* `gone` runs when all of its processes are. */
int pg_postmaster_start(struct postgres *pg,
                        const char *const argv[],
                        void (*gone)(struct postgres *pg, int status),
                        struct err *err) HA_MUST_CHECK;

/* There is one, and so it reads the files that are written. */
bool pg_postmaster_is_real(const struct postgres *pg);

/* Makes it read its files again. */
void pg_postmaster_reload(struct postgres *pg);

/* The volume's lock is ours, so what a postmaster.pid says is history. */
void pg_postmaster_remove_stale_pid_file(struct postgres *pg);

/* SQL session on the own socket as superuser. */
struct pg_session *
pg_postmaster_session(struct postgres *pg, const char *socket_dir, const char *database);

#endif
