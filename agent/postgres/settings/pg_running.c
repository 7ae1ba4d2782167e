#include "agent/postgres/settings/pg_running.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_altered.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_fit.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/settings/pg_sizes.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "fence/pulse_page.h"

#define UNREAD_MS 5000 /* a reload takes milliseconds; after this long it is said, and repeated */
#define LIBRARIES "shared_preload_libraries"
#define READS "ha_fence.reads"

struct pg_running {
    char *list; /* of the pulse page, with names in lower case; NULL = there is none */
    size_t len;
    uint64_t sum;
    struct pg_user_conf altered;  /* postgresql.auto.conf */
    struct pg_file_mark marks[2]; /* pg->owned->judged, when that was read */
    bool has_other_libraries;     /* the next start would load other ones */
    uint64_t generation;          /* of pg->declared, when the facts were made */
    bool is_following;            /* another site, when the facts were made */
    uint8_t imposed;              /* by ALTER SYSTEM on the primary; outlasts the server */
    bool is_told;
    uint64_t unread_since_ms; /* 0 = the server has read what was written */
    bool is_unread_for_long;
    struct server_fit fit;
};

/* --- the server's list --- */

static bool
next_setting(const struct pg_running *r, size_t *at, struct pulse_entry *out)
{
    return pulse_page_next_setting(r->list, r->len, at, out);
}

static const char *
running_value(const struct pg_running *r, const char *name)
{
    struct pulse_entry s;

    for (size_t at = 0; next_setting(r, &at, &s);) {
        if (strcmp(s.name, name) == 0) {
            return s.value;
        }
    }
    return NULL;
}

/* True when there is a new one. */
static bool
read_list(struct postgres *pg)
{
    struct pg_running *r = pg->running;
    struct pulse_entry s;
    char *list;

    if (pg->look.beats == 0 || pg->look.settings_bytes == 0 ||
        (r->list != NULL && r->sum == pg->look.settings_sum) ||
        (list = pg->hooks.read_settings(pg)) == NULL) {
        return false;
    }
    free(r->list);
    r->list = list;
    r->len = pg->look.settings_bytes;
    r->sum = pg->look.settings_sum;
    for (size_t at = 0; next_setting(r, &at, &s);) {
        for (char *c = list + (s.name - list); *c != '\0'; c++) {
            *c = (char)tolower((unsigned char)*c);
        }
    }
    return true;
}

/* pg_owned_care() watches both files of the data directory. True when one has changed. */
static bool
read_altered(struct postgres *pg)
{
    struct pg_running *r = pg->running;

    if (r->is_told && memcmp(r->marks, pg->owned->judged, sizeof r->marks) == 0) {
        return false;
    }
    memcpy(r->marks, pg->owned->judged, sizeof r->marks);
    (void)pg_altered_read(pg, &r->altered); /* PostgreSQL names a wrong line */
    return true;
}

/* --- what is pending --- */

static const char *
configured_value(const struct postgres *pg, const char *name)
{
    const char *altered = pg_user_conf_get(&pg->running->altered, name);

    return altered != NULL ? altered : pg_user_conf_get(pg->user_conf, name);
}

static bool
has_other_libraries(const struct postgres *pg)
{
    const char *running = running_value(pg->running, LIBRARIES);
    struct pg_text next = {0};
    bool differs;

    pg_adopt_add_libraries(pg, &next);
    differs = running != NULL && next.data != NULL &&
              strncmp(running, next.data, PULSE_VALUE_MAX - 1) != 0;
    pg_text_free(&next);
    return differs;
}

/* By ALTER SYSTEM on the primary. Where this server has such a value too, the operator may have
 * lowered both. */
static bool
is_imposed(const struct pg_running *r, const char *name)
{
    return (r->imposed >> pg_least_index(name) & 1) != 0 &&
           pg_user_conf_get(&r->altered, name) == NULL;
}

/* Of what is on its command line the server cannot know what the next start will have there. */
static bool
is_pending(const struct postgres *pg, const struct pulse_entry *s)
{
    const size_t least = pg_least_index(s->name);
    const char *configured = configured_value(pg, s->name);

    if (strcmp(s->name, LIBRARIES) == 0) {
        return pg->running->has_other_libraries;
    }
    if (strcmp(s->name, READS) == 0) {
        configured = pg_user_conf_get(pg->user_conf, READS);
        return pg_user_conf_is_off(s->value) !=
               (configured == NULL || pg_user_conf_is_off(configured));
    }
    if (least < PG_LEAST_COUNT && pg->least->raised[least] != 0) {
        /* No restart here lowers the value of the other site, or of the primary. */
        if (pg->running->is_following || is_imposed(pg->running, s->name)) {
            return configured != NULL && strtoul(configured, NULL, 0) > pg->least->raised[least];
        }
        return configured == NULL || strtoul(configured, NULL, 0) != pg->least->raised[least];
    }
    return s->is_pending && !pg_user_conf_is_owned(s->name);
}

/* Where a value was unset, the next one is known to PostgreSQL alone: it may be greater. */
static bool
is_lowered(const struct postgres *pg, const struct pulse_entry *s)
{
    const size_t least = pg_least_index(s->name);
    const char *configured = configured_value(pg, s->name);

    if (least == PG_LEAST_COUNT) {
        return false;
    }
    return configured == NULL ? pg->least->raised[least] != 0
                              : strtoul(configured, NULL, 0) < strtoul(s->value, NULL, 10);
}

static bool
has_read_all(const struct postgres *pg)
{
    const char *serial = running_value(pg->running, PG_USER_CONF_SERIAL);

    if (pg->running->list == NULL) {
        return pg->look.beats == 0 || pg->look.settings_bytes == 0; /* nobody will ever tell */
    }
    return (serial == NULL ? 0 : strtoull(serial, NULL, 10)) == pg->declared->serial;
}

/* --- the facts --- */

static void
report(struct postgres *pg, const struct pg_settings_facts *settings)
{
    struct pg_facts facts;

    memcpy(&facts, &pg->facts, sizeof facts);
    memcpy(&facts.settings, settings, sizeof *settings);
    pg_report_take(pg, &facts);
    pg_report_tell(pg);
}

/* A weak synchronous_commit matters only with HA_SYNC, and has a rule of its own there. */
static bool
is_unsafe(const struct pulse_entry *s)
{
    return strcmp(s->name, "synchronous_commit") != 0 &&
           pg_user_conf_risk(s->name, s->value) != NULL;
}

static void
take_fault(const struct postgres *pg, struct pg_settings_facts *f)
{
    const struct pg_declared *d = pg->declared;
    struct pulse_entry s;

    if (d->set_aside[0] != '\0') {
        f->fault = PG_SETTINGS_SET_ASIDE;
        memcpy(f->faulty, d->set_aside, sizeof f->faulty);
    } else if (d->judged.refused[0] != '\0') {
        f->fault = PG_SETTINGS_REFUSED;
        memcpy(f->faulty, d->judged.refused, sizeof f->faulty);
    } else if (d->judged.file_fault.code != HA_OK) {
        f->fault = PG_SETTINGS_FILE;
    } else if (pg->running->is_unread_for_long) {
        f->fault = PG_SETTINGS_UNREAD;
    } else {
        for (size_t at = 0; next_setting(pg->running, &at, &s);) {
            if (is_unsafe(&s)) {
                f->fault = PG_SETTINGS_UNSAFE;
                pg_user_conf_list_name(f->faulty, sizeof f->faulty, s.name);
            }
        }
    }
}

static void
take_least(struct postgres *pg, struct pg_settings_facts *f)
{
    static const char *const NAMES[PG_LEAST_COUNT] = PG_LEAST_NAMES;
    uint8_t explained = 0;

    for (size_t i = 0; i < PG_LEAST_COUNT; i++) {
        const char *configured = configured_value(pg, NAMES[i]);

        if (pg_user_conf_get(&pg->running->altered, NAMES[i]) != NULL) {
            f->altered |= (uint8_t)(1U << i);
        }
        if (is_imposed(pg->running, NAMES[i]) ||
            (configured != NULL && strtoul(configured, NULL, 0) == pg->least->raised[i])) {
            explained |= (uint8_t)(1U << i);
        }
    }
    pg_least_explain(pg, explained);
}

static void
tell(struct postgres *pg)
{
    struct pg_running *r = pg->running;
    struct pg_settings_facts f;
    struct pulse_entry s;
    bool only_lowers = true;

    memset(&f, 0, sizeof f); /* with its padding: facts are compared as bytes */
    f.is_read = has_read_all(pg);
    f.version = f.is_read ? pg->declared->version_in_force : pg->facts.settings.version;
    r->is_unread_for_long = r->is_unread_for_long && !f.is_read;
    for (size_t at = 0; next_setting(r, &at, &s);) {
        if (is_pending(pg, &s)) {
            pg_user_conf_list_name(f.pending, sizeof f.pending, s.name);
            only_lowers = only_lowers && is_lowered(pg, &s);
        }
    }
    take_least(pg, &f);
    f.only_lowers = only_lowers && f.pending[0] != '\0';
    take_fault(pg, &f);
    if (r->list != NULL) {
        pg_fit_read(pg, r->list, r->len, &r->altered, &r->fit);
    }
    if (f.pending[0] != '\0' && strcmp(f.pending, pg->facts.settings.pending) != 0) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "pending_restart",
               "PostgreSQL needs a restart to apply %s. At a convenient time, run: hactl restart "
               "--pending",
               f.pending);
    }
    r->generation = pg->declared->generation;
    r->is_told = true;
    report(pg, &f);
}

/* PostgreSQL ignores a whole reload when one of its files has a syntax error or an unknown name.
 * True when the reload was just repeated. */
static bool
repeat_unread(struct postgres *pg)
{
    struct pg_running *r = pg->running;
    const uint64_t now = uv_now(pg->config.loop);

    if (pg->facts.settings.is_read || r->list == NULL) {
        r->unread_since_ms = 0;
        return false;
    }
    if (r->unread_since_ms == 0) {
        r->unread_since_ms = now;
    }
    if (now - r->unread_since_ms < UNREAD_MS) {
        return false;
    }
    r->unread_since_ms = now;
    r->is_unread_for_long = true;
    (void)!pg_settings_write(pg, NULL); /* the first failure is in the log */
    pg_postmaster_reload(pg);
    return true;
}

void
pg_running_on_look(struct postgres *pg)
{
    struct pg_running *r = pg->running;
    const bool had_list = r->list != NULL;
    const bool has_new_list = read_list(pg);
    const bool has_new_sources = read_altered(pg) || r->generation != pg->declared->generation ||
                                 r->is_following != pg->settings.is_following;

    r->is_following = pg->settings.is_following;
    /* This reads files: not for each of the agent's own reloads. */
    if (has_new_sources || (has_new_list && !had_list)) {
        r->has_other_libraries = has_other_libraries(pg);
        pg_adopt_read_wal(pg);
    }
    if (has_new_list || has_new_sources || repeat_unread(pg)) {
        tell(pg);
    }
    if (pg_tls_take_retry(pg)) {
        pg_postmaster_reload(pg);
    }
}

void
pg_running_set_imposed(struct postgres *pg, uint8_t imposed)
{
    pg->running->imposed = imposed;
    pg->running->is_told = false;
}

/* --- for the operator --- */

static const char *
source_of(const struct postgres *pg, const char *name, const struct pulse_entry *s)
{
    static const char *const ORIGINS[] = {[PG_ORIGIN_FILE] = "POSTGRESQL_CONF_FILE",
                                          [PG_ORIGIN_VARIABLE] = "POSTGRESQL_CONF",
                                          [PG_ORIGIN_ALL] = "declared",
                                          [PG_ORIGIN_ROLE] = "declared for this role",
                                          [PG_ORIGIN_MEMBER] = "declared for this node"};
    const struct pg_user_setting *given = pg_user_conf_find(pg->user_conf, name);

    if (pg_user_conf_get(&pg->running->altered, name) != NULL) {
        return "set on this node only";
    }
    if (!pg_user_conf_agree(
            pg->user_conf, &pg->declared->judged.accepted[pg->declared->is_primary], name) &&
        pg->declared->set_aside[0] != '\0') {
        return "last start that worked";
    }
    if (given != NULL) {
        return ORIGINS[given->origin];
    }
    if (s == NULL || pg_user_conf_is_owned(name) || strcmp(name, LIBRARIES) == 0 ||
        strcmp(name, READS) == 0 || strcmp(s->file, pg->paths.settings) == 0) {
        return s != NULL && is_pending(pg, s) ? "default" : "hawser";
    }
    return s->file[0] == '\0' || s->is_pending ? "default" : "postgresql.conf";
}

static void
visit_name(const struct postgres *pg,
           const char *name,
           const struct pulse_entry *s,
           pg_running_fn visit,
           void *data)
{
    struct pg_size size;
    struct pg_running_row row = {.name = name,
                                 .value = s == NULL ? NULL : s->value,
                                 .configured = configured_value(pg, name),
                                 .source = source_of(pg, name, s),
                                 .is_pending = s != NULL && is_pending(pg, s)};

    if (row.configured == NULL && pg_sizes_get(pg, &pg->adopted->sizes, name, &size)) {
        row.source = size.why;
        row.configured = size.value[0] == '\0' ? NULL : size.value;
    }
    visit(data, &row);
}

void
pg_running_walk(const struct postgres *pg, pg_running_fn visit, void *data)
{
    const struct pg_running *r = pg->running;
    struct pulse_entry s;

    for (size_t at = 0; next_setting(r, &at, &s);) {
        if (strcmp(s.name, PG_USER_CONF_SERIAL) != 0) {
            visit_name(pg, s.name, &s, visit, data);
        }
    }
    for (size_t i = 0; i < pg->user_conf->n + r->altered.n; i++) {
        const bool is_altered = i >= pg->user_conf->n;
        const char *name = is_altered ? r->altered.settings[i - pg->user_conf->n].name
                                      : pg->user_conf->settings[i].name;

        if (running_value(r, name) == NULL &&
            !(is_altered && pg_user_conf_get(pg->user_conf, name) != NULL)) {
            visit_name(pg, name, NULL, visit, data);
        }
    }
}

const struct server_fit *
pg_running_fit(const struct postgres *pg)
{
    return &pg->running->fit;
}

const char *
pg_running_refusal(const struct postgres *pg)
{
    const struct pg_judged *j = &pg->declared->judged;

    return j->refused[0] != '\0' ? j->refusal.text : j->file_fault.text;
}

int
pg_running_drop_adopted(struct postgres *pg, const struct pg_user_conf *only, struct err *err)
{
    const struct pg_user_conf *altered = &pg->running->altered;
    struct pg_user_conf adopted = {0};
    int rc = HA_OK;

    if (pg->facts.run != PG_RUN_UP) {
        return err_set(err, HA_EREFUSED, "PostgreSQL is not running on this member");
    }
    pg_owned_care(pg);
    (void)read_altered(pg);
    for (size_t i = 0; i < pg->user_conf->n; i++) {
        const struct pg_user_setting *s = &pg->user_conf->settings[i];

        if (s->origin >= PG_ORIGIN_ALL && pg_user_conf_agree(pg->user_conf, altered, s->name) &&
            (only == NULL || pg_user_conf_find(only, s->name) != NULL)) {
            (void)pg_user_conf_put(&adopted, s);
        }
    }
    if (adopted.n > 0) {
        rc = pg_owned_drop(pg, &adopted, err);
        pg_owned_care(pg);
        (void)read_altered(pg);
        pg_postmaster_reload(pg);
    }
    pg_user_conf_free(&adopted);
    pg->running->is_told = false; /* the next look must not miss what was read here */
    return rc;
}

/* --- life --- */

void
pg_running_start(struct postgres *pg)
{
    struct pg_running *r = pg->running;
    const uint8_t imposed = r->imposed;
    struct pg_settings_facts none;

    free(r->list);
    pg_user_conf_free(&r->altered);
    memset(r, 0, sizeof *r);
    r->imposed = imposed;
    memset(&none, 0, sizeof none);
    report(pg, &none);
}

void
pg_running_free(struct postgres *pg)
{
    free(pg->running->list);
    pg_user_conf_free(&pg->running->altered);
}

void
pg_running_init(struct postgres *pg)
{
    pg->running = pg_parts_new_state(pg, sizeof *pg->running);
}
