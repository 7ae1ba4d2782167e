#include "agent/shell/settings/adoption.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/view/picture.h"
#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/settings/pg_altered.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_running.h"
#include "agent/shell/settings/document.h"
#include "agent/shell/settings/document_edit.h"
#include "base/level.h"
#include "base/memory.h"

#define EVERY_MS 1000

/* All of it begins again with each start of the server, whose data may have been replaced. */
static struct {
    bool is_begun;
    bool is_over;
    bool is_one_by_one; /* a change was refused, and the setting at fault is not known */
    struct mono at;
    char last[PG_USER_CONF_NAME_MAX]; /* the last setting of the newest change */
    struct pg_user_conf staying;      /* settings that cannot be adopted */
} adoption;

static void
leave(const char *name, const char *why)
{
    (void)pg_user_conf_put(&adoption.staying, &(struct pg_user_setting){.name = name, .value = ""});
    log_write(LOG_LEVEL_WARN,
              "setting_not_adopted",
              "%s stays in postgresql.auto.conf, where it applies only to this server: %s. To set "
              "it on all servers, use hactl settings set, and then run ALTER SYSTEM RESET here",
              name,
              why);
}

/* Takes out of `values` what cannot be adopted. */
static void
sift(const struct agent *agent, struct pg_user_conf *values)
{
    static const struct pg_user_conf NONE;

    for (size_t i = values->n; i > 0; i--) {
        const struct pg_user_setting *s = &values->settings[i - 1];
        const bool is_known = pg_user_conf_find(&adoption.staying, s->name) != NULL;
        const char *obstacle = agent->config.backup.repository[0] != '\0' && pg_backup_owns(s->name)
                                   ? "Hawser manages WAL archiving while HA_BACKUP is set"
                                   : pg_altered_obstacle(agent->postgres, s);

        if (!is_known && obstacle != NULL) {
            leave(s->name, obstacle);
        }
        if (is_known || obstacle != NULL) {
            pg_user_conf_take(values, &NONE, s->name);
        }
    }
}

/* A member that has yet to copy the data must still find the values in the file. */
static bool
are_all_up(const struct picture *p)
{
    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        if (m->kind != MEMBER_WITNESS && !m->is_unwatched &&
            (!m->is_fresh || m->status.pg.run != PG_RUN_UP)) {
            return false;
        }
    }
    return p->self != NULL;
}

/* --- the change of the document --- */

/* The entry by which a member says that it has a value. A setting that must be the same everywhere
 * cannot be declared for one member, so it gets an entry without an effect (schedule.h). */
static struct document_entry
entry_of(const struct pg_user_setting *s, const char *address, char name[DOCUMENT_NAME_MAX])
{
    if (!pg_least_is_shared(s->name)) {
        return (struct document_entry){DOCUMENT_POSTGRES, address, s->name, s->value};
    }
    (void)snprintf(name, DOCUMENT_NAME_MAX, "scheduled adoption of %s on %s", s->name, address);
    return (struct document_entry){DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, name, s->value};
}

static bool
is_declared(const struct document *doc, const char *address, const struct pg_user_setting *s)
{
    for (int is_primary = 0; is_primary <= 1; is_primary++) {
        const struct document_place place = {address, is_primary != 0};
        const char *value = document_value(doc, DOCUMENT_POSTGRES, place, s->name);

        if (value == NULL || strcmp(value, s->value) != 0) {
            return false;
        }
    }
    return true;
}

/* An entry for a role would outrank the entry for all. */
static bool
is_common(const struct picture *p, const struct document *doc, const struct pg_user_setting *s)
{
    char name[DOCUMENT_NAME_MAX];
    struct document_entry e;

    for (size_t at = 0; document_next(doc, &at, &e);) {
        if (e.section == DOCUMENT_POSTGRES && strcmp(e.name, s->name) == 0 &&
            (strcmp(e.scope, DOCUMENT_SCOPE_PRIMARY) == 0 ||
             strcmp(e.scope, DOCUMENT_SCOPE_STANDBY) == 0)) {
            return false;
        }
    }
    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        e = entry_of(s, m->address, name);
        if (m->kind != MEMBER_WITNESS && !m->is_self && !document_has(doc, &e)) {
            return false;
        }
    }
    return true;
}

/* True if `doc` has changed. */
static bool
declare(const struct picture *p, const struct pg_user_setting *s, struct document *doc)
{
    const bool is_for_all = is_common(p, doc, s);
    char name[DOCUMENT_NAME_MAX];
    struct document_entry e =
        is_for_all
            ? (struct document_entry){DOCUMENT_POSTGRES, DOCUMENT_SCOPE_ALL, s->name, s->value}
            : entry_of(s, p->self->address, name);
    struct err err = {0};

    if (is_declared(doc, p->self->address, s) || (!is_for_all && document_has(doc, &e))) {
        return false;
    }
    if (document_set(doc, &e, &err) != HA_OK) {
        leave(s->name, err.text);
        return false;
    }
    for (size_t i = 0; is_for_all && i < p->n; i++) {
        e = entry_of(s, p->members[i].address, name);
        (void)document_unset(doc, &e);
    }
    return true;
}

static void
on_edited(struct agent *agent, const struct err *outcome)
{
    (void)agent;
    if (outcome->code != HA_EINVAL && outcome->code != HA_ETOOBIG) {
        return; /* the next look decides again, from the document as it is then */
    }
    if (adoption.is_one_by_one) {
        leave(adoption.last, outcome->text);
    }
    adoption.is_one_by_one = true;
}

/* False if nothing is left to declare. */
static bool
propose(struct agent *agent, const struct picture *p, const struct pg_user_conf *values)
{
    struct document *doc = MUST(malloc(sizeof *doc));
    bool is_changed = false;

    document_copy(doc, agent_document(agent));
    for (size_t i = 0; i < values->n && !(is_changed && adoption.is_one_by_one); i++) {
        if (declare(p, &values->settings[i], doc)) {
            (void)snprintf(adoption.last, sizeof adoption.last, "%s", values->settings[i].name);
            is_changed = true;
        }
    }
    if (is_changed) {
        document_edit_as_agent(agent, doc, "adopted from postgresql.auto.conf", on_edited);
    }
    free(doc);
    return is_changed;
}

/* --- the steps --- */

static void
adopt(struct agent *agent, const struct pg_user_conf *values)
{
    const struct core *core = &agent->core;
    const struct document *doc = agent_document(agent);
    bool has_declared = false;
    struct picture p;
    struct err err = {0};

    picture_of_core(&p, core, core->now, core->wall_ms);
    if (!are_all_up(&p) || propose(agent, &p, values)) {
        return;
    }
    for (size_t i = 0; i < values->n; i++) {
        has_declared = has_declared || is_declared(doc, p.self->address, &values->settings[i]);
    }
    if (has_declared && core->pg.settings.is_read && core->pg.settings.version == doc->version &&
        pg_running_drop_adopted(agent->postgres, values, &err) != HA_OK) {
        log_write(LOG_LEVEL_ERROR, "settings", "%s", err.text);
        adoption.is_over = true;
    }
}

/* Below LEVEL_DEFAULTS the cluster can return to a release that allows ALTER SYSTEM SET, so the
 * adoption is not recorded yet. */
void
agent_adoption_follow(struct agent *agent)
{
    const struct core *core = &agent->core;

    if (agent->postgres == NULL || core->pg.run != PG_RUN_UP) {
        adoption.is_begun = false;
        return;
    }
    if (!adoption.is_begun) {
        pg_user_conf_free(&adoption.staying);
        adoption.is_begun = true;
        adoption.is_one_by_one = false;
        adoption.is_over = pg_altered_is_adopted(agent->postgres);
    } else if (mono_sub(core->now, adoption.at) < EVERY_MS) {
        return;
    }
    if (adoption.is_over || agent->edit != NULL || agent->is_ending) {
        return;
    }
    struct pg_user_conf values = {0};
    const bool is_read = pg_altered_read(agent->postgres, &values);

    adoption.at = core->now;
    sift(agent, &values);
    if (values.n > 0) {
        adopt(agent, &values);
    } else if (is_read && core->state.level >= LEVEL_DEFAULTS) {
        pg_altered_record_adoption(agent->postgres);
        adoption.is_over = true;
    }
    pg_user_conf_free(&values);
}
