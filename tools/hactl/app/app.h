/*
 * app.h - what the parts of `hactl app` share: an application's database on the primary.
 *
 * Errors: as in sql.h; all sessions of one command share `err`.
 */
#ifndef HA_HACTL_APP_APP_H
#define HA_HACTL_APP_APP_H

#include "tools/hactl/app/sql.h"
#include "tools/hactl/common/change.h"

/* While the data of a removed application are kept, its role has this setting, which only
 * superusers can give. By that mark it is known after its secrets are gone. */
#define APP_REMOVED "hawser.removed"
#define APP_IS_REMOVED "'" APP_REMOVED "=on' = ANY (rolconfig)" /* SQL, on pg_roles */

struct app {
    const char *name; /* of the database */
    struct change change;
    struct sql_server primary;
    struct sql control; /* in the database postgres; its lock keeps a second command out */
    struct err err;
    bool has_changed; /* so that a failure from now on does not leave all as it was */
    char done[2048];  /* "" = the standard output has the result */
};

void app_confirm(struct app *app, const char *question);
void app_demand_database(const struct app *app);

/* On each one that streams, once `replayed` has a row there. Their errors are ignored. */
void app_run_on_standbys(const struct app *app,
                         const char *const *replayed,
                         const char *const *statement);

/* The actions. */
void app_add(struct app *app);
void app_alter(struct app *app);
void app_dump(struct app *app);
void app_finish(struct app *app);
void app_list(struct app *app);
void app_load(struct app *app);
void app_psql(struct app *app);
void app_remove(struct app *app);
void app_restore(struct app *app);
void app_state(struct app *app);
void app_undo(struct app *app);
void app_url(struct app *app);

#endif
