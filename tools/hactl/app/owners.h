/*
 * owners.h - decides which role of this cluster gets the objects of each owner in a dump.
 *
 * Code in a dump can act as every role that owns one of its objects. So a role keeps its objects
 * only if it has no rights outside this application's database.
 */
#ifndef HA_HACTL_APP_OWNERS_H
#define HA_HACTL_APP_OWNERS_H

#include "tools/hactl/app/staging.h"
#include "tools/hactl/app/statement.h"

struct owners {
    json_t *successors; /* each owner in the dump, and later the role that gets its objects */
    json_t *users;      /* each role with rights in the dump; true if it has some on a table */
    bool has_unnamed_objects;       /* the dump names their owner, but not the objects */
    char main[STATEMENT_VALUE_MAX]; /* the only owner apart from superusers, or "" */
    bool has_other_users;           /* so the application may not have logged in as the owner */
};

/* Returns "" if the dump may act as that role, and otherwise the reason. To be freed. */
char *owners_objection(const struct staging *staging, const char *role);

/* Decides for the owners that have no successor yet. Reports each one that is replaced. */
void owners_decide(struct owners *o, struct staging *staging);

/* The role that stands for `role` in grants and policies. */
const char *owners_translate(const struct owners *o, const char *role);

/* Refuses if the application has become the owner of a table with row-level security. It was the
 * owner of the tables in `own_tables`, in which the byte 1 follows each name. */
void owners_check_row_security(const struct owners *o, struct staging *s, const char *own_tables);

#endif
