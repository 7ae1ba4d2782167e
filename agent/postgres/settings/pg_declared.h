/*
 * pg_declared.h - puts the operator's settings in force, at a start and in a running server.
 *
 * Whatever changes (the document, POSTGRESQL_CONF_FILE) is first judged by this node's PostgreSQL
 * in another thread, for both roles, so that a promotion never waits for a judge. What passes
 * becomes pg->user_conf, and the server reloads. See decision 25.
 *
 * Threads: the loop's.
 */
#ifndef HA_POSTGRES_PG_DECLARED_H
#define HA_POSTGRES_PG_DECLARED_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/pg_facts.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "base/err.h"

#define PG_DECLARED_ROLES 2 /* arrays by role: [0] as a standby, [1] as the primary */

struct document;
struct pg_text;
struct postgres;

/* What this node's PostgreSQL has accepted, and what it has not. */
struct pg_judged {
    uint64_t version; /* of the document */
    struct pg_user_conf deployed;
    struct pg_user_conf accepted[PG_DECLARED_ROLES];
    char refused[PG_FAULTY_MAX]; /* names */
    struct err refusal;          /* why */
    struct err file_fault;
    char left_out[PG_FAULTY_MAX]; /* declared libraries that do not load here */
};

struct pg_declared {
    uint64_t version; /* of the document, and its settings for this member: */
    struct pg_user_conf of_document[PG_DECLARED_ROLES];
    struct pg_judged judged;
    bool is_due; /* something has changed that is not judged yet */
    bool is_file_due;
    bool is_judging;

    bool is_stale;   /* pg->user_conf is not made of `judged` yet */
    bool is_primary; /* the role that it is for */
    char set_aside[PG_FAULTY_MAX];
    uint64_t version_in_force;
    uint64_t serial;     /* see PG_USER_CONF_SERIAL */
    uint64_t generation; /* grows with every change of the above */
};

/* Reads and judges the deployment's settings before anything else is done. Blocks. */
int pg_declared_read_deployed(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* The document has changed. It is not used after the call. */
void pg_declared_follow(struct postgres *pg, const struct document *doc);

/* Reads POSTGRESQL_CONF_FILE again, if there is one. */
void pg_declared_read_file(struct postgres *pg);

/*
 * Judges a change before it is proposed. `done` runs once, later, unless `pg` is closed first; with
 * HA_OK its text is a warning, or empty. The documents are copied.
 */
void pg_declared_judge(struct postgres *pg,
                       const struct document *before,
                       const struct document *after,
                       void (*done)(void *data, int rc, const char *text),
                       void *data);

/* Chooses the settings of the start that is under way. False: ask again, they are being judged. */
bool pg_declared_begin_start(struct postgres *pg);

/* After a start that failed. True: other settings are written, and worth a start. */
bool pg_declared_try_next(struct postgres *pg);

/* Gives a running server the settings of its role, or of the one that it is being promoted to. */
void pg_declared_put_in_force(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_declared_init(struct postgres *pg);
void pg_declared_on_look(struct postgres *pg);
void pg_declared_add_settings(const struct postgres *pg, struct pg_text *text);
void pg_declared_free(struct postgres *pg);

#endif
