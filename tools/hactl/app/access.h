/*
 * access.h - the owners, grants and policies of another server's dump.
 *
 * Who gets an object depends on the whole dump (owners.h). So the application creates everything at
 * first, and the changes of owners wait in a temporary file until a statement depends on them
 * (foreign_needs_owners). From then on, each statement runs when it is read.
 */
#ifndef HA_HACTL_APP_ACCESS_H
#define HA_HACTL_APP_ACCESS_H

#include "tools/hactl/app/owners.h"
#include "tools/hactl/app/properties.h"

struct access {
    /* NULL after access_apply(). It also has the session settings on which its statements rely. */
    FILE *waiting;
    struct owners owners;
    struct runner *runner;
    struct properties *properties;
    struct err *err;
    char owner[STATEMENT_VALUE_MAX];   /* of the objects of the next grants; "" = not known */
    char grantor[STATEMENT_VALUE_MAX]; /* as which the dump acts; "" = it has chosen no role */
    bool has_chosen_role;              /* at any time */
    bool has_warned;
    FILE *own_tables; /* for owners_check_row_security() */
    char *own_tables_text;
    size_t own_tables_len;
};

/* Refuses a role of --owner that cannot be an owner. */
void access_begin(struct access *a, struct runner *r, struct properties *properties);

void access_note_roles(struct access *a, const struct script *statement);
void access_note_comment(struct access *a, const char *text);

/* For the runner's statement. The first does nothing after access_apply(). */
void access_keep(struct access *a);
void access_keep_or_run(struct access *a);

/* Decides the owners, and runs the waiting statements. It changes the session's settings. */
void access_apply(struct access *a);

/* Makes the loader act as the role that the dump has chosen, and returns whether it does. If the
 * dump may not act as that role, that counts as a failed statement. */
bool access_act_as_chosen(const struct access *a);

/* After access_apply(). Checks the row-level security, and releases `a`. */
void access_end(struct access *a);

#endif
