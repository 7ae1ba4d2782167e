/*
 * staging.h - a database that is filled beside the live one, whose name it is to get.
 *
 * A function of the application that runs in a load could leave any SET ROLE of a superuser's
 * session. So the load logs in as a role of its own, which has only the rights of the owners.
 *
 * Some applications work in every database that their role owns. So until the swap the database
 * belongs to a holder, a role of which the application is a member, and only the loader and
 * superusers can enter it (fence/ha_fence/access/databases.c).
 *
 * The names of the roles and of the database follow from the application's, so that the next
 * command finds what an interrupted one has left.
 */
#ifndef HA_HACTL_APP_STAGING_H
#define HA_HACTL_APP_STAGING_H

#include "tools/hactl/app/report.h"
#include "trust/secrets/loader_login.h"

struct staging {
    const struct app *app;
    const struct sql *model; /* a session in the database whose properties this one gets */
    char name[SQL_NAME_MAX];
    char owner[SQL_NAME_MAX];
    struct sql superuser;
    struct sql loader;
    char acting[SQL_NAME_MAX]; /* the role of the loader's session */
    bool has_grants;
    struct report report; /* report_confirm() or report_print() releases it */
};

/* A setting of each staging database, with the name that it is to get. */
#define STAGING_MARK "hawser.loading_for"

/* SQL, on pg_database: the OID of the owner, or of the application in place of a holder. */
#define STAGING_OWNER                                                                              \
    "coalesce((SELECT member FROM pg_auth_members WHERE roleid = datdba"                           \
    " AND pg_get_userbyid(datdba) ~ '^" LOADER_PREFIX "'"                                          \
    " AND pg_get_userbyid(member) !~ '^" LOADER_PREFIX "' LIMIT 1), datdba)"

/* SQL: the search_path that the owner of the current database gets when it logs in. */
#define STAGING_OWNERS_PATH                                                                        \
    "coalesce((SELECT substr(setting, 13) FROM pg_db_role_setting, unnest(setconfig) setting,"     \
    " pg_database d WHERE datname = current_database() AND setting ~ '^search_path=.'"             \
    " AND setdatabase IN (0, d.oid) AND setrole IN (0, " STAGING_OWNER ")"                         \
    " ORDER BY setrole DESC, setdatabase DESC LIMIT 1), '\"$user\",public')"

/* SQL: the text `locale` is a language of ICU, which a database can have. */
#define STAGING_IS_OF_ICU(locale)                                                                  \
    "EXISTS (SELECT FROM pg_collation WHERE collname = " locale " || '-x-icu'"                     \
    " AND current_setting('server_version_num')::int >= 150000)"

/* The model's settings apply from the start. With --locale, that one replaces the model's. What an
 * earlier command has left is emptied and renamed, but not dropped (discard.h). */
void staging_begin(struct staging *staging, const struct app *app, const struct sql *model);

/* Begins again with an empty database. `locale` is JSON, with columns of pg_database and
 * "encoding_name". Returns false, and keeps the model's locale, if the server refuses that one. */
bool staging_change_locale(struct staging *staging, const char *locale);

/* Gives the loader a new session, in which the database's current settings apply. */
void staging_reconnect(struct staging *staging);

/* Takes back the session settings of a dump that change the meaning of a statement. */
void staging_reset_session(const struct staging *staging);

/* The loader acts as that role from now on, and its own role, `name`, has that role's rights. */
void staging_become(struct staging *staging, const char *role);

/* Passes on all that the loader's own role owns. */
void staging_give_to(const struct staging *staging, const char *role);

/* Copies the model's connection limit and the grants on the database, unless that is done. */
void staging_copy_grants(struct staging *staging);

/* Ends every session but the superuser's and drops the loader's role, unless that is done. */
void staging_dismiss_loader(struct staging *staging);

/* Does the two steps above, analyzes the database, and closes the last session. */
void staging_end(struct staging *staging);

/* Also after an error, which it keeps. It makes none of its own. */
void staging_remove(const struct app *app);

/* After the swap: leaves that database to staging_remove(). False if a session is using it. */
bool staging_give_up(const struct app *app, const char *database);

/* Drops each database whose name the statement returns. Each becomes the staging database first, so
 * that an interruption leaves no database that looks complete but lacks tables. */
void staging_discard_each(const struct app *app, const char *const *statement);

#endif
