#include "agent/postgres/settings/pg_wanted.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/settings/pg_given_file.h"
#include "agent/postgres/settings/pg_judge.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_sizes.h"
#include "agent/postgres/settings/pg_syntax.h"
#include "agent/postgres/sql/pg_text.h"

#define NOBODY "" /* the address of a member for which nothing of its own is declared */
#define ROUNDS_MAX 5

static int
too_many(struct err *err)
{
    return err_set(err,
                   HA_EINVAL,
                   "too many settings: the limit is %d for each server. Remove some of them",
                   PG_USER_CONF_SETTINGS_MAX);
}

/* --- the deployment --- */

/* The setting that a refusal is about: of those that it names, the one with the longest name. */
static const struct pg_user_setting *
blamed(const struct pg_user_conf *conf, const char *refusal)
{
    const struct pg_user_setting *found = NULL;

    for (size_t i = 0; i < conf->n; i++) {
        const struct pg_user_setting *s = &conf->settings[i];

        if (strcasestr(refusal, s->name) != NULL &&
            (found == NULL || strlen(s->name) > strlen(found->name))) {
            found = s;
        }
    }
    return found;
}

static int
name_source(const struct postgres *pg, const struct pg_user_conf *conf, struct err *err)
{
    const struct pg_user_setting *s = blamed(conf, err->text);
    const char *path = pg->config.conf_file;

    if (s != NULL || path[0] == '\0') {
        return err_prefix(err, "POSTGRESQL_CONF");
    }
    return err_prefix(err,
                      "POSTGRESQL_CONF_FILE=%s%s",
                      path,
                      pg->config.extra_conf[0] == '\0' ? "" : " or POSTGRESQL_CONF");
}

/* Takes the file's settings that a refusal is about out of `conf`. False if there is none. */
static bool
blame_lines(struct pg_user_conf *conf, const char *refusal, struct err *faults)
{
    static const struct pg_user_conf NONE;
    const struct pg_user_setting *first = blamed(conf, refusal);
    char first_name[PG_USER_CONF_NAME_MAX];
    char name[PG_USER_CONF_NAME_MAX];
    char quoted[PG_USER_CONF_NAME_MAX + 16];

    if (first == NULL || first->origin != PG_ORIGIN_FILE) {
        return false;
    }
    (void)snprintf(first_name, sizeof first_name, "%s", first->name);
    for (size_t i = 0; i < conf->n;) {
        const struct pg_user_setting *s = &conf->settings[i];

        (void)snprintf(name, sizeof name, "%s", s->name);
        (void)snprintf(quoted, sizeof quoted, "parameter \"%s\"", name);
        if (s->origin == PG_ORIGIN_FILE &&
            (strcmp(name, first_name) == 0 || strcasestr(refusal, quoted))) {
            (void)err_add(faults, refusal, "line %u", s->line);
            pg_user_conf_take(conf, &NONE, name);
        } else {
            i++;
        }
    }
    return true;
}

int
pg_wanted_deployed(const struct postgres *pg, struct pg_user_conf *out, struct err *err)
{
    struct pg_user_conf variable = {0};
    struct err faults = {0};
    struct err refusal = {0};

    *err = (struct err){0};
    pg_user_conf_free(out);
    if (pg_syntax_split(pg->config.extra_conf, &variable, err) != HA_OK ||
        pg_given_file_read(pg->config.conf_file, out, &faults, err) != HA_OK) {
        pg_user_conf_free(&variable);
        return err->code;
    }
    int rc = pg_user_conf_put_all(out, &variable) ? pg_judge_conf(pg, out, true, &refusal)
                                                  : too_many(&refusal);

    pg_user_conf_free(&variable);
    /* PostgreSQL looks at the values only when it knows all names. */
    for (int i = 0; rc != HA_OK && i < ROUNDS_MAX && blame_lines(out, refusal.text, &faults); i++) {
        rc = pg_judge_conf(pg, out, true, &refusal);
    }
    if (faults.code != HA_OK) {
        *err = faults;
        return err_prefix(err, "POSTGRESQL_CONF_FILE=%s", pg->config.conf_file);
    }
    if (rc != HA_OK) {
        *err = refusal;
        return name_source(pg, out, err);
    }
    return HA_OK;
}

/* --- the document --- */

static uint8_t
origin_of(const char *scope)
{
    if (strcmp(scope, DOCUMENT_SCOPE_ALL) == 0) {
        return PG_ORIGIN_ALL;
    }
    return strcmp(scope, DOCUMENT_SCOPE_PRIMARY) == 0 || strcmp(scope, DOCUMENT_SCOPE_STANDBY) == 0
               ? PG_ORIGIN_ROLE
               : PG_ORIGIN_MEMBER;
}

bool
pg_wanted_declared(const struct document *doc,
                   struct document_place place,
                   struct pg_user_conf *out)
{
    struct document_entry e;
    bool is_whole = true;

    for (size_t at = 0; document_next_at(doc, DOCUMENT_POSTGRES, place, &at, &e);) {
        const struct pg_user_setting setting = {e.name, e.value, origin_of(e.scope), 0};

        is_whole = pg_user_conf_put(out, &setting) && is_whole;
    }
    return is_whole;
}

/* Names first: an agent of another version may have declared what this one owns. */
static int
judge(const struct postgres *pg, const struct pg_user_conf *conf, bool is_for_here, struct err *err)
{
    for (size_t i = 0; i < conf->n; i++) {
        const char *fault = pg_user_conf_fault(conf->settings[i].name, conf->settings[i].value);

        if (fault != NULL) {
            return err_set(err, HA_EINVAL, "%s: %s", conf->settings[i].name, fault);
        }
    }
    return pg_judge_conf(pg, conf, is_for_here, err);
}

/* Gives `conf` those libraries of a refused list that load. */
static void
sift_libraries(const struct postgres *pg,
               struct pg_user_conf *conf,
               const struct pg_user_setting *list,
               char left_out[PG_FAULTY_MAX])
{
    struct pg_user_conf trial = {0};
    char *names = strdup(list->value);
    char *rest = names;
    bool has_one = false;

    pg_user_conf_copy(&trial, conf);
    for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
        struct pg_user_setting longer = *list;
        struct pg_text value = {0};
        struct err err = {0};

        name += strspn(name, " ");
        pg_text_add(&value,
                    "%s%s%s",
                    has_one ? pg_user_conf_get(conf, list->name) : "",
                    has_one ? "," : "",
                    name);
        longer.value = value.data;
        if (value.len != 0 && pg_user_conf_put(&trial, &longer) &&
            judge(pg, &trial, true, &err) == HA_OK) {
            has_one |= pg_user_conf_put(conf, &longer);
        } else if (strstr(left_out, name) == NULL) {
            pg_user_conf_list_name(left_out, PG_FAULTY_MAX, name);
        }
        pg_text_free(&value);
    }
    pg_user_conf_free(&trial);
    free(names);
}

int
pg_wanted_sift(const struct postgres *pg,
               struct pg_user_conf *conf,
               const struct pg_user_conf *wanted,
               char left_out[PG_FAULTY_MAX],
               struct err *err)
{
    struct pg_user_conf base = {0};
    struct err later = {0};
    const char *name;

    if (pg_user_conf_equals(conf, wanted) || judge(pg, wanted, true, err) == HA_OK) {
        pg_user_conf_copy(conf, wanted);
        return HA_OK;
    }
    pg_user_conf_copy(&base, conf);
    for (size_t at = 0; (name = pg_user_conf_difference(wanted, &base, &at)) != NULL;) {
        pg_user_conf_take(conf, wanted, name);
        if (judge(pg, conf, true, &later) != HA_OK) {
            const struct pg_user_setting *refused = pg_user_conf_find(wanted, name);

            pg_user_conf_take(conf, &base, name);
            if (refused != NULL && strstr(name, "_preload_libraries") != NULL) {
                sift_libraries(pg, conf, refused, left_out);
            }
        }
    }
    pg_user_conf_free(&base);
    return pg_user_conf_equals(conf, wanted) ? HA_OK : HA_EINVAL;
}

/* --- a change of the document --- */

struct change {
    const struct postgres *pg;
    const struct pg_user_conf *deployed;
    const struct document *before;
    const struct document *after;
    bool only_removes;
    struct pg_user_conf accepted; /* judged last: most places have the same settings */
};

static int
judge_place(struct change *c, struct document_place place, struct err *err)
{
    const bool is_for_here =
        strcmp(place.address, NOBODY) == 0 || strcmp(place.address, c->pg->config.self) == 0;
    struct pg_user_conf before = {0};
    struct pg_user_conf after = {0};
    struct err of_before = {0};
    int rc = HA_OK;

    pg_user_conf_copy(&before, c->deployed);
    pg_user_conf_copy(&after, c->deployed);
    (void)pg_wanted_declared(c->before, place, &before);
    if (!pg_wanted_declared(c->after, place, &after)) {
        rc = too_many(err);
    } else if (!pg_user_conf_equals(&after, &before) &&
               !pg_user_conf_equals(&after, &c->accepted)) {
        rc = judge(c->pg, &after, is_for_here, err);
        if (rc == HA_OK && is_for_here && !c->only_removes) {
            rc = pg_judge_new_sizes(c->pg, &before, &after, err);
        }
        pg_user_conf_copy(&c->accepted, &after);
    }
    /* After an upgrade two names may be unknown, and one must be able to remove the first. */
    if (rc != HA_OK && c->only_removes && judge(c->pg, &before, is_for_here, &of_before) != HA_OK) {
        rc = HA_OK;
    }
    pg_user_conf_free(&before);
    pg_user_conf_free(&after);
    return rc;
}

static int
judge_member(struct change *c, const char *address, struct err *err)
{
    const int rc = judge_place(c, (struct document_place){address, true}, err);

    return rc == HA_OK ? judge_place(c, (struct document_place){address, false}, err) : rc;
}

/* The members that `doc` has settings for. Entries are sorted by their scope. */
static int
judge_members(struct change *c, const struct document *doc, struct err *err)
{
    struct document_entry e;
    const char *last = NOBODY;
    int rc = HA_OK;

    for (size_t at = 0; rc == HA_OK && document_next(doc, &at, &e);) {
        if (e.section == DOCUMENT_POSTGRES && origin_of(e.scope) == PG_ORIGIN_MEMBER &&
            strcmp(e.scope, last) != 0) {
            last = e.scope;
            rc = judge_member(c, last, err);
        }
    }
    return rc;
}

/* What can be said of the new entries without PostgreSQL. */
static int
judge_entries(struct change *c, struct err *warning, struct err *err)
{
    struct err faults = {0};
    struct document_entry e;

    for (size_t at = 0; document_next(c->after, &at, &e);) {
        if (e.section != DOCUMENT_POSTGRES || document_has(c->before, &e)) {
            continue;
        }
        const char *fault = pg_user_conf_fault(e.name, e.value);
        const char *risk = pg_user_conf_risk(e.name, e.value);
        char too_large[PG_SIZES_RISK_MAX];
        const size_t len = strlen(warning->text);

        c->only_removes = false;
        risk = risk != NULL ? risk : pg_sizes_risk(e.name, e.value, too_large);
        if (fault == NULL && origin_of(e.scope) != PG_ORIGIN_ALL && pg_least_is_shared(e.name)) {
            fault = "this setting must be the same on all members, because a standby needs its "
                    "primary's value and any member may become the primary. Set it without --on "
                    "and --role";
        }
        if (fault != NULL) {
            (void)err_add(&faults, fault, "%s", e.name);
        }
        if (risk != NULL) {
            (void)snprintf(warning->text + len,
                           sizeof warning->text - len,
                           "%swith %s=%s %s",
                           len == 0 ? "" : "; ",
                           e.name,
                           e.value,
                           risk);
        }
    }
    return faults.code == HA_OK ? HA_OK : err_set(err, HA_EINVAL, "%s", faults.text);
}

int
pg_wanted_judge_change(const struct postgres *pg,
                       const struct pg_user_conf *deployed,
                       const struct document *before,
                       const struct document *after,
                       struct err *err)
{
    struct change c = {
        .pg = pg, .deployed = deployed, .before = before, .after = after, .only_removes = true};
    struct err warning = {0};
    int rc = judge_entries(&c, &warning, err);

    if (rc == HA_OK) {
        rc = judge_member(&c, NOBODY, err);
    }
    if (rc == HA_OK) {
        rc = judge_members(&c, after, err);
    }
    pg_user_conf_free(&c.accepted);
    if (rc == HA_OK) {
        *err = warning;
    }
    return rc;
}
