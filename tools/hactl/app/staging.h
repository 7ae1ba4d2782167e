/*
 * staging.h - a database that is filled beside the live one, whose name it is to get.
 *
 * A function of the application that runs in a load could leave any SET ROLE of a superuser's
 * session. So the load logs in as a role of its own, which has only the rights of the owners.
 * The names of that role and of the database follow from the application's, so that the next
 * command finds what an interrupted one has left.
 */
#ifndef HA_HACTL_APP_STAGING_H
#define HA_HACTL_APP_STAGING_H

#include "tools/hactl/app/app.h"

struct staging {
    const struct app *app;
    const struct sql *model; /* a session in the database whose properties this one gets */
    char name[SQL_NAME_MAX];
    char owner[SQL_NAME_MAX];
    struct sql superuser;
    struct sql loader;
    bool is_handed_over;
};

/* SQL: the text `locale` is a language of ICU, which a database can have. */
#define STAGING_IS_OF_ICU(locale)                                                                  \
    "EXISTS (SELECT FROM pg_collation WHERE collname = " locale " || '-x-icu'"                     \
    " AND current_setting('server_version_num')::int >= 150000)"

/* Refuses if a member has no room for `bytes`, of which this command has `loaded` some already. */
void staging_check_room(const struct app *app, int64_t bytes, int64_t loaded);

/* With --locale, that one takes the place of the model's. */
void staging_begin(struct staging *staging, const struct app *app, const struct sql *model);

/* The loader acts as that role from now on. */
void staging_become(const struct staging *staging, const char *role);

/* Until then the application cannot enter. */
void staging_hand_over(struct staging *staging);

/* Analyzes the database, gives it the model's settings and grants, and closes the sessions. */
void staging_end(struct staging *staging);

/* Also after an error, which it keeps. It makes none of its own. */
void staging_remove(const struct app *app);

#endif
