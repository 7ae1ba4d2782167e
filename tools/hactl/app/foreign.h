/*
 * foreign.h - what is to be done with each item of another server's dump.
 *
 * Whatever is run, runs without a superuser's rights, unless the code that runs it checks more.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_HACTL_APP_FOREIGN_H
#define HA_HACTL_APP_FOREIGN_H

#include "base/err.h"
#include "tools/hactl/app/cluster_dump.h"

#define FOREIGN_LAST_COMMENT "-- PostgreSQL database dump complete"

enum foreign_verdict {
    FOREIGN_LEAVE_OUT, /* also with an error */
    FOREIGN_NAME,      /* it is left out, and the user is told */
    FOREIGN_NEEDED,    /* without it the rows or the access could differ, so it counts as failed */
    FOREIGN_ROLE,      /* it would create a role, so it counts as failed */
    FOREIGN_RUN,
    FOREIGN_CLEAN,   /* it is run, but its object may be missing */
    FOREIGN_SESSION, /* a setting, which this server may not know */
    FOREIGN_EXTENSION,
    FOREIGN_LOCALE,   /* CREATE DATABASE */
    FOREIGN_DATABASE, /* a setting or the comment of the database */
    FOREIGN_CONNECT,  /* psql would open a new session, in which those settings apply */
    FOREIGN_ACCESS,   /* it names roles (access.h) */
};

/* Begins zeroed, except for `cluster`. */
struct foreign {
    bool is_of_cluster; /* pg_dumpall has written it */
    struct cluster_dump cluster;
    bool has_statement;
    bool has_entry;     /* before the first one stands what pg_dump --clean drops */
    bool awaits_end;    /* pg_dump's comments have been seen, but not its last one */
    bool has_ended;     /* that last comment has been seen, and no statement after it */
    unsigned n_of_text; /* lines that are not SQL */
};

enum foreign_verdict
foreign_judge(struct foreign *dump, enum script_item item, struct script *s, struct err *err);

/* Whether the owners must be in place before this statement runs. pg_dump writes no such statement
 * before the last of the rows. */
bool foreign_needs_owners(enum foreign_verdict verdict, const struct script *s);

/* The position of the role in SET ROLE, or in SET SESSION AUTHORIZATION if it is no string; behind
 * the end for RESET. STATEMENT_NOWHERE for other statements. */
size_t foreign_find_actor(const struct script *s);

/* The position of the role in ALTER ... OWNER TO, or STATEMENT_NOWHERE. */
size_t foreign_find_owner(const struct script *s);

#endif
