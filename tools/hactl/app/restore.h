/*
 * restore.h - hactl app restore: sets one database back, while the others run on.
 */
#ifndef HA_HACTL_APP_RESTORE_H
#define HA_HACTL_APP_RESTORE_H

#include "tools/hactl/app/app.h"

void restore_database(struct app *app);
void restore_undo(struct app *app);
void restore_finish(struct app *app);

#endif
