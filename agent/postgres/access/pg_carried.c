#include "agent/postgres/access/pg_carried.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/pg_access.h"
#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/path.h"

#define FILE_NAME "hawser.settings"
#define PATH_BYTES (PG_PATH_MAX + 32)
#define RETRY_MS 60000
#define NEVER UINT64_MAX

struct pg_carried {
    char cluster[17]; /* "" = not known yet */
    enum carried_outcome outcome;
    bool has_own_rules;
    char *own; /* the file as this cluster writes it */
    uint64_t write_at_ms;
    json_t *found; /* another cluster's file in the data of the newest server; or NULL */

    /* While the task runs, these belong to the other thread. */
    struct pg_task task;
    struct pg_text writing;
    struct err err;
};

static const char *
text_at(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

/* A section of a later version counts as unreadable, because it might restrict access. */
static bool
read_entry(json_t *row, struct document_entry *e)
{
    const char *section;

    if (json_unpack(row, "[ssss]", &section, &e->scope, &e->name, &e->value) != 0) {
        return false;
    }
    e->section = document_section_of(section);
    return e->section != DOCUMENT_SECTION_COUNT && document_entry_check(e, NULL) == HA_OK;
}

/* NULL if the file is missing, which `rc` tells, or is not valid. */
static json_t *
load(const char *path, int *rc)
{
    struct document_entry e;
    char *text = NULL;

    *rc = pg_file_read(path, &text, NULL);
    json_t *file = *rc == HA_OK ? json_loads(text, 0, NULL) : NULL;
    const json_t *entries = json_object_get(file, "entries");
    bool is_valid = json_is_array(entries);

    for (size_t i = 0; is_valid && i < json_array_size(entries); i++) {
        is_valid = read_entry(json_array_get(entries, i), &e);
    }
    free(text);
    if (!is_valid) {
        json_decref(file);
    }
    return is_valid ? file : NULL;
}

int
pg_carried_mark_restored(const struct postgres *pg, const char *data, struct err *err)
{
    char path[PATH_BYTES];
    char kept[PATH_BYTES];
    struct pg_text text = {0};
    int rc;

    (void)PATH_FORMAT(path, "%s/" FILE_NAME, data);
    (void)PATH_FORMAT(kept, "%s/" FILE_NAME ".unreadable", data);
    json_t *file = load(path, &rc);
    enum carried_outcome proposal = CARRIED_TAKEN;

    if (file == NULL && rename(path, kept) != 0 && errno != ENOENT) {
        return err_set(
            err, HA_EFAILED, "cannot rename the unreadable %s: %s", path, strerror(errno));
    }
    if (file == NULL) {
        proposal = rc == HA_ENOTFOUND ? CARRIED_ABSENT : CARRIED_UNREADABLE;
        file = MUST(json_pack("{s:[]}", "entries"));
    } else if (carried_awaits_owner(carried_outcome_of_code(text_at(file, "restore")))) {
        proposal = CARRIED_UNREADABLE; /* the backup's own cluster had no rules yet */
    }
    proposal = pg->config.variables.has_supplied_settings ? CARRIED_AWAITED : proposal;
    (void)json_object_set_new(file, "restore", json_string(carried_outcome_code(proposal)));
    char *json = MUST(json_dumps(file, JSON_COMPACT));

    pg_text_add(&text, "%s\n", json);
    free(json);
    json_decref(file);
    return pg_file_write(pg, path, &text, err);
}

/* ---- another cluster's file ---- */

static bool
has_rules(const json_t *file)
{
    const json_t *entries = json_object_get(file, "entries");
    struct document_entry e;
    bool has = false;

    for (size_t i = 0; i < json_array_size(entries); i++) {
        has |= read_entry(json_array_get(entries, i), &e) && e.section == DOCUMENT_HBA;
    }
    return has;
}

/* A second site and an import get only the rules, and only if they have none of their own. */
enum carried_outcome
pg_carried_proposal(const struct postgres *pg)
{
    const struct pg_carried *c = pg->carried;
    const enum carried_outcome of_restore = carried_outcome_of_code(text_at(c->found, "restore"));

    if (c->outcome != CARRIED_UNDECIDED) {
        return CARRIED_UNDECIDED;
    }
    return of_restore == CARRIED_UNDECIDED && has_rules(c->found) && !c->has_own_rules
               ? CARRIED_ONLY_RULES
               : of_restore;
}

static bool
awaits_rules(const struct postgres *pg)
{
    const enum carried_outcome proposal = pg_carried_proposal(pg);

    return carried_awaits_owner(pg->carried->outcome) || carried_awaits_owner(proposal) ||
           (proposal != CARRIED_UNDECIDED && has_rules(pg->carried->found));
}

/* A command could write to the original's archive, or call its services. */
static bool
runs_command(const struct document_entry *e)
{
    const size_t len = strlen(e->name);

    return e->section == DOCUMENT_POSTGRES &&
           ((len > 8 && strcmp(e->name + len - 8, "_command") == 0) ||
            strcmp(e->name, "archive_library") == 0);
}

int
pg_carried_add_entries(const struct postgres *pg,
                       enum carried_outcome outcome,
                       struct document *doc,
                       struct err *err)
{
    static struct document_draft draft;
    const json_t *entries = json_object_get(pg->carried->found, "entries");
    const bool is_copy = strcmp(text_at(pg->carried->found, "stack"), pg->config.stack) != 0;
    const struct document_place anywhere = {.address = ""};
    struct document_entry e;
    int rc = HA_OK;

    document_draft_open(&draft, doc);
    for (size_t i = 0; rc == HA_OK && i < json_array_size(entries); i++) {
        REQUIRE(read_entry(json_array_get(entries, i), &e), "load() has checked the entries");
        if (document_section_is_ordered(e.section)
                ? !pg->carried->has_own_rules
                : outcome == CARRIED_TAKEN && !(is_copy && runs_command(&e)) &&
                      (strcmp(e.scope, DOCUMENT_SCOPE_ALL) != 0 ||
                       document_value(doc, e.section, anywhere, e.name) == NULL)) {
            rc = document_draft_put(&draft, &e, 0, err);
        }
    }
    return rc;
}

void
pg_carried_read(struct postgres *pg)
{
    struct pg_carried *c = pg->carried;
    char path[PATH_BYTES];
    int rc;

    (void)PATH_FORMAT(path, "%s/" FILE_NAME, pg->config.pgdata);
    json_decref(c->found);
    c->found = c->cluster[0] != '\0' ? load(path, &rc) : NULL;
    if (json_object_get(c->found, "restore") == NULL &&
        strcmp(text_at(c->found, "cluster"), c->cluster) == 0) {
        json_decref(c->found);
        c->found = NULL;
    }
    c->write_at_ms = 0;
    if (awaits_rules(pg)) {
        pg_hba_set_superuser_only(pg, true);
        pg_access_report_closed(pg);
    }
}

/* ---- this cluster's file ---- */

/* The data have the roles and databases themselves. Tags and a member's own settings belong to
 * machines that a restored cluster may not have. */
static bool
is_carried(const struct document_entry *e)
{
    return e->section != DOCUMENT_ROLE && e->section != DOCUMENT_DATABASE &&
           e->section != DOCUMENT_TAG &&
           names_contain(DOCUMENT_SCOPE_ALL " " DOCUMENT_SCOPE_PRIMARY " " DOCUMENT_SCOPE_STANDBY,
                         e->scope);
}

void
pg_carried_follow(struct postgres *pg, const struct document *doc, uint64_t cluster_id)
{
    struct pg_carried *c = pg->carried;
    json_t *entries = json_array();
    struct document_entry e;

    if (cluster_id != 0) {
        (void)snprintf(c->cluster, sizeof c->cluster, "%016llx", (unsigned long long)cluster_id);
    }
    c->outcome = carried_outcome_of(doc);
    c->has_own_rules = false;
    for (size_t at = 0; document_next(doc, &at, &e);) {
        c->has_own_rules |= e.section == DOCUMENT_HBA;
        if (is_carried(&e)) {
            (void)json_array_append_new(
                entries,
                json_pack("[ssss]", document_section_name(e.section), e.scope, e.name, e.value));
        }
    }
    json_t *file = MUST(json_pack(
        "{s:s,s:s,s:o}", "cluster", c->cluster, "stack", pg->config.stack, "entries", entries));
    char *own = MUST(json_dumps(file, JSON_COMPACT));

    c->write_at_ms = c->own != NULL && strcmp(own, c->own) == 0 ? c->write_at_ms : 0;
    free(c->own);
    c->own = own;
    json_decref(file);
}

/* The data directory may be on a slow disk, so this runs off the loop. */
static void
write_if_different(struct postgres *pg)
{
    struct pg_carried *c = pg->carried;
    char path[PATH_BYTES];
    char *had = NULL;

    (void)PATH_FORMAT(path, "%s/" FILE_NAME, pg->config.pgdata);
    c->err = (struct err){0};
    if (pg_file_read(path, &had, NULL) != HA_OK || strcmp(had, c->writing.data) != 0) {
        c->err.code = pg_file_write(pg, path, &c->writing, &c->err);
    }
    pg_text_free(&c->writing);
    free(had);
}

static void
on_written(struct postgres *pg)
{
    struct pg_carried *c = pg->carried;

    if (c->err.code != HA_OK && pg->facts.run == PG_RUN_UP) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "settings",
               "backups lack the newest settings and access rules: %s. Hawser retries every minute",
               c->err.text);
    }
    if (c->err.code != HA_OK && c->write_at_ms == NEVER) {
        c->write_at_ms = uv_now(pg->config.loop) + RETRY_MS;
    }
}

void
pg_carried_on_look(struct postgres *pg)
{
    struct pg_carried *c = pg->carried;
    const uint64_t now = uv_now(pg->config.loop);

    if (awaits_rules(pg) || (pg_hba_is_superuser_only(pg) && pg_access_has_declared_rules(pg))) {
        pg_hba_set_superuser_only(pg, awaits_rules(pg));
        pg_access_report_closed(pg);
    }
    if (now >= c->write_at_ms && c->cluster[0] != '\0' && pg->facts.run == PG_RUN_UP &&
        pg_carried_proposal(pg) == CARRIED_UNDECIDED && !carried_awaits_owner(c->outcome) &&
        !pg_task_is_running(&c->task)) {
        pg_text_add(&c->writing, "%s", c->own);
        pg_task_start(pg, &c->task);
        c->write_at_ms = NEVER;
        json_decref(c->found);
        c->found = NULL;
    }
}

void
pg_carried_init(struct postgres *pg)
{
    pg->carried = pg_parts_new_state(pg, sizeof *pg->carried);
    pg->carried->task =
        (struct pg_task){.run = write_if_different, .done = on_written, .may_hang = true};
}

void
pg_carried_free(struct postgres *pg)
{
    json_decref(pg->carried->found);
    free(pg->carried->own);
    pg_text_free(&pg->carried->writing);
}
