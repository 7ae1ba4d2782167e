#include "agent/config/config_live.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config_internal.h"
#include "agent/config/config_tags.h"
#include "agent/config/spelling.h"
#include "base/envfile.h"
#include "base/memory.h"
#include "base/system/small_file.h"
#include "base/text.h"
#include "store/state/pins.h"
#include "store/state/sync.h"

#define FILE_BYTES_MAX 65536
#define DECLARED_MAX 64 /* more than there are variables that can change */

/* The document's value of a variable at one place. */
struct declared {
    const struct config_variable *variable;
    const char *value;
    bool is_left_out;
};

struct sources {
    const struct config_file *file;
    size_t n;
    struct declared declared[DECLARED_MAX]; /* those for the whole cluster first */
};

/* The row of a variable that can change, or NULL and why not. */
static const struct config_variable *
find_live(const char *name, size_t len, struct err *err)
{
    size_t n;
    const struct config_variable *all = config_variables(&n);
    const char *like = NULL;
    size_t best = 3;

    for (const struct config_variable *v = all; v < all + n; v++) {
        const size_t distance = text_distance(name, len, v->name);

        if (distance == 0 && v->live != LIVE_NEVER) {
            return v;
        }
        if (distance == 0 && v->is_removed) {
            (void)err_set(err, HA_EINVAL, "%s: this variable was removed. %s", v->name, v->help);
            return NULL;
        }
        if (distance == 0) {
            (void)err_set(err,
                          HA_EINVAL,
                          "%s cannot be changed while the agent runs. Set it as an environment "
                          "variable, then deploy again",
                          v->name);
            return NULL;
        }
        if (distance < best && !v->is_removed) {
            best = distance;
            like = v->name;
        }
    }
    (void)err_set(err,
                  HA_EINVAL,
                  "%.*s: unknown variable; %s%s%suse one of the variables that haagent --help "
                  "marks as changeable",
                  (int)(len < 64 ? len : 64),
                  name,
                  like == NULL ? "" : "did you mean ",
                  like == NULL ? "" : like,
                  like == NULL ? "" : "? ");
    return NULL;
}

/* ---- the file ---- */

static const char *
file_value(const struct config_file *file, const char *name)
{
    const size_t len = strlen(name);

    for (size_t at = 0; at < file->len; at += strlen(file->lines + at) + 1) {
        if (strncmp(file->lines + at, name, len) == 0 && file->lines[at + len] == '=') {
            return file->lines + at + len + 1;
        }
    }
    return NULL;
}

static int
add_line(struct config_file *file, const struct envfile *line, struct err *err)
{
    const struct config_variable *v =
        variable_find(CONFIG_VARIABLES, line->name, strlen(line->name));
    const size_t room = sizeof file->lines - file->len;

    if ((v == NULL || !v->is_removed) &&
        (v = find_live(line->name, strlen(line->name), err)) == NULL) {
        return HA_EINVAL;
    }
    if (envfile_unquote(line->value, envfile_is_verbatim(v->name), err) != HA_OK) {
        return err_prefix(err, "%s", v->name);
    }
    if (line->value[0] == 0 && !v->is_removed) {
        return err_set(err, HA_EINVAL, "the value is empty; to use the default, remove the line");
    }
    if (v->live == LIVE_CLUSTER) {
        return err_set(err,
                       HA_EINVAL,
                       "%s must be the same on all members, so set it with: hactl settings set",
                       v->name);
    }
    if (file_value(file, v->name) != NULL) {
        return err_set(err, HA_EINVAL, "%s is set twice; remove one of the two lines", v->name);
    }
    const size_t len =
        (size_t)snprintf(file->lines + file->len, room, "%s=%s", v->name, line->value);

    if (len >= room) {
        return err_set(err,
                       HA_EINVAL,
                       "the file is too long. It must contain less than %zu bytes of settings",
                       sizeof file->lines);
    }
    file->len += len + 1;
    return HA_OK;
}

/* A value whose bounds depend on no other variable is judged here, where its line is known. */
static int
check_value(const struct envfile *line, struct err *err)
{
    const struct config_variable *v =
        variable_find(CONFIG_VARIABLES, line->name, strlen(line->name));
    uint64_t number;

    return v->by == NULL && v->type >= VARIABLE_NUMBER && v->type <= VARIABLE_CHOICE
               ? variable_read(v,
                               line->value,
                               &number,
                               (struct variable_field){.size = sizeof number},
                               NULL,
                               err)
               : HA_OK;
}

void
config_live_warn_of_file(const struct config_file *file, struct err *warnings)
{
    for (const struct config_variable *v = CONFIG_VARIABLES; v->name != NULL; v++) {
        spelling_warn(v->name, file_value(file, v->name), warnings);
        (void)variable_note_removed(v, file_value(file, v->name), warnings);
    }
}

int
config_live_refuse_removed(const struct config *config, struct err *err)
{
    struct err faults = {0};

    for (const struct config_variable *v = CONFIG_VARIABLES; v->name != NULL; v++) {
        if (!variable_note_removed(v, config_env_foreign(v->name), &faults)) {
            (void)variable_note_removed(v, file_value(&config->file, v->name), &faults);
        }
    }
    return faults.code == HA_OK ? HA_OK : err_set(err, HA_EINVAL, "%s", faults.text);
}

int
config_live_read_file(const char *path, struct config_file *out, struct err *err)
{
    char *const text = MUST(malloc(FILE_BYTES_MAX + 1));
    struct err faults = {0};
    struct err fault;

    const ssize_t len = small_file_read(text, FILE_BYTES_MAX + 1, "%s", path);

    if (len < 0 || len == FILE_BYTES_MAX) {
        const char *why =
            len < 0 ? strerror(errno) : "the file is too long. It must be smaller than 64 kB";

        free(text);
        return err_set(err, HA_EINVAL, "HA_SETTINGS_FILE=%s: %s", path, why);
    }
    struct envfile line = {.at = text, .end = text + len};

    out->len = 0;
    for (int rc; (rc = envfile_next(&line, &fault)) != HA_ENOTFOUND;) {
        if (rc != HA_OK || add_line(out, &line, &fault) != HA_OK ||
            check_value(&line, &fault) != HA_OK) {
            (void)err_add(&faults, fault.text, "line %u", line.line);
        }
    }
    free(text);
    return faults.code == HA_OK
               ? HA_OK
               : err_set(err, HA_EINVAL, "HA_SETTINGS_FILE=%s, %s", path, faults.text);
}

/* ---- what holds ---- */

static void
add_declared(struct sources *to,
             enum config_live kind,
             const struct document *doc,
             struct document_place place)
{
    for (const struct config_variable *v = CONFIG_VARIABLES; doc != NULL && v->name != NULL; v++) {
        const char *value =
            v->live == kind ? document_value(doc, DOCUMENT_AGENT, place, v->name) : NULL;

        if (value != NULL) {
            REQUIRE(to->n < DECLARED_MAX, "there is room for every variable that can change");
            to->declared[to->n++] = (struct declared){.variable = v, .value = value};
        }
    }
}

static struct sources
sources_at(const struct config_file *file, const struct document *doc, struct document_place place)
{
    struct sources all = {.file = file};

    add_declared(&all, LIVE_CLUSTER, doc, place);
    add_declared(&all, LIVE_NODE, doc, place);
    add_declared(&all, LIVE_TAG, doc, place);
    return all;
}

static const char *
declared(const struct sources *from, const char *name)
{
    for (const struct declared *d = from->declared; d < from->declared + from->n; d++) {
        if (!d->is_left_out && strcmp(d->variable->name, name) == 0) {
            return d->value;
        }
    }
    return NULL;
}

static const char *
look_up(const void *data, const struct config_variable *v)
{
    const struct sources *from = data;
    const char *value = declared(from, v->name);
    const char *sync = strcmp(v->name, "HA_SYNC_COUNT") == 0 ? declared(from, "HA_SYNC") : NULL;

    if (value == NULL && sync != NULL && strcmp(sync, "off") == 0) {
        return ""; /* the environment's count went with the environment's mode */
    }
    return value != NULL ? value : file_value(from->file, v->name);
}

static int
read_rows(const struct config *running,
          const struct sources *from,
          struct config *out,
          struct err *err)
{
    memset(out, 0, sizeof *out);
    out->core = running->core;
    out->is_fence_off = running->is_fence_off;
    config_env_overlay(look_up, from);
    const int rc = config_read_rows(ROWS_LIVE, out, err);

    config_env_overlay(NULL, NULL);
    return rc;
}

/* Pins hold for the whole cluster, so no conflict on this member takes one away. False for a value
 * that this program cannot read. */
static bool
read_pins(const struct sources *from, struct config *out)
{
    uint8_t mask = 0;
    bool is_read = true;

    config_env_overlay(look_up, from);
    for (unsigned pin = 0; pin < PIN_COUNT; pin++) {
        if (declared(from, pin_variable(pin)) != NULL) {
            mask |= PIN_BIT(pin);
            is_read &= config_read_value(pin_variable(pin), out, NULL) == HA_OK;
        }
    }
    config_env_overlay(NULL, NULL);
    out->core.pins = pins_take(&out->core.declaration, mask);
    return is_read;
}

/* Takes the declared values one by one, as long as one more fits. Some fit only after another. */
static int
read_what_fits(const struct config *running, struct sources from, struct config *out)
{
    struct declared *const end = from.declared + from.n;
    bool has_grown = true;

    for (struct declared *d = from.declared; d < end; d++) {
        d->is_left_out = true;
    }
    while (has_grown) {
        has_grown = false;
        for (struct declared *d = from.declared; d < end; d++) {
            if (d->is_left_out) {
                d->is_left_out = false;
                d->is_left_out = read_rows(running, &from, out, NULL) != HA_OK;
                has_grown |= !d->is_left_out;
            }
        }
    }
    return read_rows(running, &from, out, NULL);
}

int
config_live_read(const struct config *running,
                 const struct config_file *file,
                 const struct document *doc,
                 struct document_place place,
                 struct config *out,
                 struct err *err)
{
    const struct sources from = sources_at(file, doc, place);
    const int rc = read_rows(running, &from, out, err);

    out->core.has_pins = read_pins(&from, out) && doc != NULL;
    out->core.declaration = running->core.declaration;
    return rc;
}

bool
config_live_salvage(const struct config *running,
                    const struct document *doc,
                    struct document_place place,
                    struct config *out)
{
    const struct sources from = sources_at(&running->file, doc, place);
    const char *reads = declared(&from, "HA_STANDBY_READS");
    const int rc = read_what_fits(running, from, out);

    /* The core takes a standby out of the read address if it cannot give these. */
    out->core.has_fresh_reads |=
        reads != NULL && strcmp(spelling_canonical("HA_STANDBY_READS", reads), "fresh") == 0;
    out->core.has_pins = read_pins(&from, out) && doc != NULL;
    out->core.declaration = running->core.declaration;
    return rc == HA_OK;
}

void
config_live_copy(enum config_live kind, const struct config *from, struct config *to)
{
    for (const struct config_variable *v = CONFIG_VARIABLES; v->name != NULL; v++) {
        if (v->live == kind) {
            memcpy(
                (char *)to + v->field.offset, (const char *)from + v->field.offset, v->field.size);
        }
    }
}

int
config_live_begin(struct config *config, struct err *err)
{
    static struct config read;
    const struct document_place place = {.address = config->core.address};
    const char *labels = config_env("HA_NODE_LABELS");
    struct err warnings = {0};

    if (labels != NULL && config_tags_judge_labels(labels, &config->core, err) != HA_OK) {
        return err_prefix(err, "the node labels database.*");
    }
    if (config_text("HA_SETTINGS_FILE", "", config->settings_path, CONFIG_PATH_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (config->settings_path[0] == 0) {
        return HA_OK;
    }
    if (config_live_read_file(config->settings_path, &config->file, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (config_live_read(config, &config->file, NULL, place, &read, err) != HA_OK) {
        return err_prefix(err, "HA_SETTINGS_FILE=%s", config->settings_path);
    }
    config_live_warn_of_file(&config->file, &warnings);
    if (warnings.text[0] != 0) {
        config_warn(config, "HA_SETTINGS_FILE: %s", warnings.text);
    }
    return HA_OK;
}

/* ---- a change of the document ---- */

static int
check_entry(const struct document_entry *entry, struct err *err)
{
    const struct config_variable *v = find_live(entry->name, strlen(entry->name), err);

    if (v == NULL) {
        return HA_EINVAL;
    }
    if (v->live == LIVE_TAG) {
        return err_set(
            err, HA_EINVAL, "%s is a tag of one member, so set it with: hactl tags set", v->name);
    }
    if (v->live == LIVE_CLUSTER && strcmp(entry->scope, DOCUMENT_SCOPE_ALL) != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s must be the same on all members, so set it without --on and --role",
                       v->name);
    }
    if (entry->value[0] == 0) {
        return err_set(
            err,
            HA_EINVAL,
            "%s: the value is empty; to return to the default, use: hactl settings unset",
            v->name);
    }
    return HA_OK;
}

int
config_live_judge(const struct config *running,
                  const struct declaration *deployed,
                  bool is_sync_suspended,
                  const struct document *before,
                  const struct document *candidate,
                  struct err *err)
{
    static struct config read;
    struct declaration d = *deployed;
    struct document_entry entry;
    uint32_t slot_ttl_ms = 0;

    for (size_t at = 0; document_next(candidate, &at, &entry);) {
        if (entry.section == DOCUMENT_AGENT && !document_has(before, &entry) &&
            check_entry(&entry, err) != HA_OK) {
            return HA_EINVAL;
        }
    }
    for (size_t i = 0; i < 2 * (size_t)d.n_members; i++) {
        const struct document_place place = {d.members[i / 2].address, i % 2 == 0};

        if (config_live_read(running, &running->file, candidate, place, &read, err) != HA_OK) {
            return HA_EINVAL;
        }
        if (read.core.slot_ttl_ms != 0 &&
            (slot_ttl_ms == 0 || read.core.slot_ttl_ms < slot_ttl_ms)) {
            slot_ttl_ms = read.core.slot_ttl_ms;
        }
    }
    pins_lay_over(&read.core.pins, &d);
    if (d.sync == SYNC_OFF && read.core.pins.sync_count != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC_COUNT=%u: it has no effect, because this cluster's commits wait "
                       "for no standby. Set HA_SYNC to on, quorum or strict too",
                       read.core.pins.sync_count);
    }
    if (is_sync_suspended && declaration_fault(&d) != NULL) {
        d = sync_suspended(&d);
    }
    if (declaration_fault(&d) != NULL) {
        return err_set(err, HA_EINVAL, "%s", declaration_fault(&d));
    }
    return config_tags_judge(before, candidate, &d, slot_ttl_ms, err);
}

void
config_live_warn_of_change(const struct document *before,
                           const struct document *candidate,
                           struct err *warnings)
{
    struct document_entry entry;

    for (size_t at = 0; document_next(candidate, &at, &entry);) {
        if (entry.section == DOCUMENT_AGENT && !document_has(before, &entry)) {
            spelling_warn(entry.name, entry.value, warnings);
        }
    }
}

void
config_live_warn_of_stored(const struct document *doc, struct err *warnings)
{
    struct document_entry entry;

    for (size_t at = 0; document_next(doc, &at, &entry);) {
        if (entry.section == DOCUMENT_AGENT) {
            (void)variable_note_removed(
                variable_find(CONFIG_VARIABLES, entry.name, strlen(entry.name)),
                entry.value,
                warnings);
        }
    }
}
