/*
 * app.h - what the parts of `hactl app` share: an application's database on the primary.
 *
 * Errors: as in sql.h; all sessions of one command share `err`.
 */
#ifndef HA_HACTL_APP_APP_H
#define HA_HACTL_APP_APP_H

#include "tools/hactl/app/sql.h"
#include "tools/hactl/common/change.h"

struct app {
    const char *name; /* of the database */
    struct change change;
    struct sql_server primary;
    struct sql control; /* in the database postgres; its lock keeps a second command out */
    struct err err;
    char done[768];
};

#endif
