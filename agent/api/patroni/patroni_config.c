#include "agent/api/patroni/patroni_config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/api/patroni/patroni_keys.h"
#include "agent/api/patroni/patroni_node.h"
#include "agent/api/settings/api_document.h"
#include "store/document/document_mask.h"
#include "store/state/pins.h"
#include "store/state/sync.h"

#define KEY_MAX 64
#define MODE "synchronous_mode"
#define STRICT "synchronous_mode_strict"

/* ---- the view ---- */

/* Walks over the entries of one section that are for all members. */
static bool
next_entry(const struct document *doc, uint8_t section, size_t *at, struct document_entry *out)
{
    while (doc != NULL && document_next(doc, at, out)) {
        if (out->section == section && strcmp(out->scope, DOCUMENT_SCOPE_ALL) == 0) {
            return true;
        }
    }
    return false;
}

static const char *
declared(const struct document *doc, const char *variable)
{
    struct document_entry e;

    for (size_t at = 0; next_entry(doc, DOCUMENT_AGENT, &at, &e);) {
        if (strcmp(e.name, variable) == 0) {
            return e.value;
        }
    }
    return NULL;
}

/* The declaration follows the document a moment later, so the document is asked first. */
static uint64_t
declared_number(const struct document *doc, const char *variable, uint64_t deployed)
{
    const char *text = declared(doc, variable);
    uint64_t number;

    return text != NULL && patroni_parse_bytes(text, &number) ? number : deployed;
}

static void
put_declaration(json_t *config, const struct state *state, const struct document *doc)
{
    const struct declaration deployed = pins_deployed(state);
    const struct declaration d = pins_resolve(state, &(struct pins){0}, &deployed);
    const char *pinned = declared(doc, "HA_SYNC");
    const char *mode = pinned != NULL ? pinned : sync_mode_text(d.sync);
    const bool is_on = strcmp(mode, "off") != 0;
    const bool is_quorum = strcmp(mode, "quorum") == 0;
    const uint64_t count = declared_number(doc, "HA_SYNC_COUNT", is_on ? d.sync_count : 0);
    const uint64_t safe = sync_count_safe(state);

    put_u64(config, "ttl", (declared_number(doc, "HA_LEASE_MS", d.lease_ms) + 999) / 1000);
    put_u64(config, "maximum_lag_on_failover", declared_number(doc, "HA_MAX_LAG", d.max_lag));
    (void)json_object_set_new(config, MODE, is_quorum ? json_string(mode) : json_boolean(is_on));
    put_bool(config, STRICT, is_quorum || strcmp(mode, "strict") == 0);
    put_u64(
        config, "synchronous_node_count", count == 0 || (is_quorum && count < safe) ? safe : count);
    put_bool(config, "pause", state->is_paused);
}

static void
put_section(json_t *postgresql, const char *key, const struct document *doc, uint8_t section)
{
    const bool is_list = document_section_is_ordered(section);
    json_t *values = is_list ? json_array() : json_object();
    char shown[DOCUMENT_SHOWN_MAX];
    struct document_entry e;

    for (size_t at = 0; next_entry(doc, section, &at, &e);) {
        document_mask_value(&e, shown);
        if (is_list) {
            (void)json_array_append_new(values, json_string(shown));
        } else {
            put_text(values, e.name, shown);
        }
    }
    if (!is_list || json_array_size(values) > 0) {
        (void)json_object_set(postgresql, key, values);
    }
    json_decref(values);
}

static void
put_document(json_t *config, const struct document *doc)
{
    const char *rewind = declared(doc, "HA_REWIND");
    const uint64_t slot_ttl = declared_number(doc, "HA_SLOT_TTL", 0);
    json_t *postgresql = json_object();

    if (slot_ttl != 0) {
        put_u64(config, "member_slots_ttl", slot_ttl);
    }
    put_bool(postgresql, "use_slots", true);
    if (rewind != NULL) {
        put_bool(postgresql, "use_pg_rewind", strcmp(rewind, "off") != 0);
    }
    put_section(postgresql, "parameters", doc, DOCUMENT_POSTGRES);
    put_section(postgresql, "pg_hba", doc, DOCUMENT_HBA);
    put_section(postgresql, "pg_ident", doc, DOCUMENT_IDENT);
    (void)json_object_set_new(config, "postgresql", postgresql);
}

/* With the version, a monitor that only hashes the open page notices every change. */
json_t *
patroni_config_json(const struct state *state, const struct document *doc, bool is_complete)
{
    json_t *config = json_object();
    json_t *own = json_object();

    put_declaration(config, state, doc);
    if (is_complete) {
        put_document(config, doc);
    }
    put_u64(own, "document_version", doc == NULL ? 0 : doc->version);
    put_bool(own, "is_complete", is_complete);
    (void)json_object_set_new(config, "hawser", own);
    return config;
}

void
patroni_config_done(const struct state *state,
                    const struct document *doc,
                    const char *warning,
                    struct api_answer *out)
{
    json_t *config = patroni_config_json(state, doc, true);

    if (warning[0] != '\0') {
        api_edit_put_masked(json_object_get(config, "hawser"), "warning", warning);
    }
    api_answer_json(out, 200, config);
}

void
patroni_config_paused(const struct state *state,
                      const struct document *doc,
                      bool is_pause,
                      struct api_answer *out)
{
    json_t *config = patroni_config_json(state, doc, true);

    put_bool(config, "pause", is_pause);
    api_answer_json(out, 200, config);
}

/* ---- a change ---- */

struct translation {
    const struct document *doc;
    const json_t *shown; /* the complete view before the change */
    bool is_put;         /* what the body leaves out is removed */
    json_t *changes;
    json_t *taken; /* keeps alive what take() has returned */
    struct err err;
    struct err rest; /* all keys without a counterpart */
};

/* Takes a key out of the body, so that unknown ones are left. NULL: a PATCH does not name it. */
static json_t *
take(const struct translation *t, json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key);

    (void)json_array_append(t->taken, value);
    (void)json_object_del(object, key);
    return value == NULL && (t->is_put || json_is_null(object)) ? json_null() : value;
}

/* A value of NULL removes it. */
static void
set(const struct translation *t, uint8_t section, const char *name, const char *value)
{
    (void)json_array_append_new(t->changes,
                                json_pack("{s:s, s:s, s:s, s:s*}",
                                          "op",
                                          value == NULL ? "unset" : "set",
                                          "section",
                                          document_section_name(section),
                                          "name",
                                          name,
                                          "value",
                                          value));
}

static int
refuse(struct translation *t, const char *key, const char *allowed)
{
    return err_set(&t->err, HA_EINVAL, "%.64s must be %s, or null", key, allowed);
}

static int
refuse_size(struct translation *t, const char *key)
{
    return err_set(&t->err,
                   HA_EINVAL,
                   "%s has too many entries: the cluster stores at most %d settings and access "
                   "rules in total. Remove some of them",
                   key,
                   DOCUMENT_ENTRIES_MAX);
}

/* A value that holds already is not declared, so that a later deployment can still change it. */
static int
translate_number(struct translation *t, const struct patroni_number *n, const json_t *value)
{
    const json_int_t number = json_integer_value(value);
    char text[PATRONI_NUMBER_MAX];

    if (value == NULL || json_equal(value, json_object_get(t->shown, n->key))) {
        return HA_OK;
    }
    /* The page leaves out a 0 that means "never": to send the page back does not remove that. */
    if (t->is_put && json_is_null(value) && json_object_get(t->shown, n->key) == NULL) {
        return HA_OK;
    }
    if (json_is_null(value)) {
        set(t, DOCUMENT_AGENT, n->variable, NULL);
        return HA_OK;
    }
    if (!json_is_integer(value) || number < n->least || number > INT64_MAX / n->factor) {
        return refuse(t, n->key, n->least == 0 ? "a whole number" : "a whole number above 0");
    }
    (void)snprintf(text, sizeof text, "%lld", patroni_number_value(n, number));
    set(t, DOCUMENT_AGENT, n->variable, text);
    return HA_OK;
}

/* HA_SYNC for Patroni's two keys; NULL for a mode that Patroni has not. */
static const char *
sync_word(const json_t *mode, const json_t *strict)
{
    if (patroni_is_quorum(mode)) {
        return "quorum";
    }
    if (json_is_true(mode)) {
        return json_is_true(strict) ? "strict" : "on";
    }
    return json_is_false(mode) || json_is_null(mode) ? "off" : NULL;
}

static int
translate_sync(struct translation *t, const json_t *mode, const json_t *strict)
{
    const json_t *old_mode = json_object_get(t->shown, MODE);
    const json_t *old_strict = json_object_get(t->shown, STRICT);
    /* In a page that was edited, the key that was left alone does not contradict the other. */
    const bool is_left = t->is_put && !json_equal(mode, old_mode) && json_equal(strict, old_strict);
    const char *word =
        sync_word(mode != NULL ? mode : old_mode, strict != NULL ? strict : old_strict);
    const char *old_word = sync_word(old_mode, old_strict);

    if (word == NULL) {
        return refuse(t, MODE, "true, false, \"quorum\"");
    }
    if (strict != NULL && !json_is_boolean(strict) && !json_is_null(strict)) {
        return refuse(t, STRICT, "true, false");
    }
    if (!is_left && json_is_true(strict) && strcmp(word, "off") == 0) {
        return err_set(&t->err, HA_EINVAL, STRICT " needs " MODE ": send both");
    }
    if (!is_left && json_is_false(strict) && strcmp(word, "quorum") == 0) {
        return err_set(&t->err,
                       HA_EINVAL,
                       "the mode quorum is always strict. To let commits continue without a "
                       "standby, also set " MODE " to true");
    }
    if (json_is_null(mode)) {
        set(t, DOCUMENT_AGENT, "HA_SYNC", NULL);
    } else if (old_word == NULL || strcmp(word, old_word) != 0) {
        set(t, DOCUMENT_AGENT, "HA_SYNC", word);
    }
    if (mode != NULL && strcmp(word, "off") == 0) {
        set(t, DOCUMENT_AGENT, "HA_SYNC_COUNT", NULL);
    }
    return HA_OK;
}

/* A value that comes back as it was shown, with its secret masked, stands for the declared one. */
static const char *
unmask(const struct document *doc, uint8_t section, const char *name, const char *value)
{
    const char *found = NULL;
    char shown[DOCUMENT_SHOWN_MAX];
    struct document_entry e;

    for (size_t at = 0;
         strstr(value, DOCUMENT_MASK) != NULL && next_entry(doc, section, &at, &e);) {
        if (strcasecmp(e.name, name) != 0) {
            continue;
        }
        document_mask_value(&e, shown);
        if (strcmp(shown, value) == 0 && found != NULL && strcmp(found, e.value) != 0) {
            return value; /* two lines differ in their secrets alone: the mask is refused */
        }
        found = strcmp(shown, value) == 0 ? e.value : found;
    }
    return found != NULL ? found : value;
}

static int
translate_parameter(struct translation *t, const char *name, const json_t *value)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text(name, value, number);

    if (text != NULL) {
        text = unmask(t->doc, DOCUMENT_POSTGRES, name, text);
    } else if (!json_is_null(value)) {
        return refuse(t, name, "a string, a number, true, false");
    }
    set(t, DOCUMENT_POSTGRES, name, text);
    return HA_OK;
}

static int
translate_parameters(struct translation *t, json_t *parameters)
{
    const bool is_replaced = t->is_put || json_is_null(parameters);
    struct document_entry e;
    const char *name;
    json_t *value;

    if (parameters != NULL && !json_is_object(parameters) && !json_is_null(parameters)) {
        return refuse(t, "postgresql.parameters", "an object");
    }
    if (json_object_size(parameters) > DOCUMENT_ENTRIES_MAX) {
        return refuse_size(t, "postgresql.parameters");
    }
    for (size_t at = 0; is_replaced && next_entry(t->doc, DOCUMENT_POSTGRES, &at, &e);) {
        set(t, DOCUMENT_POSTGRES, e.name, NULL);
    }
    json_object_foreach(parameters, name, value)
    {
        if (translate_parameter(t, name, value) != HA_OK) {
            return HA_EINVAL;
        }
    }
    return HA_OK;
}

/* A list replaces the whole list, also in a PATCH. */
static int
translate_lines(struct translation *t, const char *key, uint8_t section, const json_t *lines)
{
    const char *name = document_section_name(section);
    struct document_entry e;

    if (lines == NULL ||
        json_equal(lines, json_object_get(json_object_get(t->shown, "postgresql"), key))) {
        return HA_OK;
    }
    if (!json_is_array(lines) && !json_is_null(lines)) {
        return refuse(t, key, "a list of strings");
    }
    if (json_array_size(lines) > DOCUMENT_ENTRIES_MAX) {
        return refuse_size(t, key);
    }
    for (size_t at = 0; next_entry(t->doc, section, &at, &e);) {
        (void)json_array_append_new(
            t->changes, json_pack("{s:s, s:s, s:i}", "op", "remove", "section", name, "line", 1));
    }
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const char *line = json_string_value(json_array_get(lines, i));

        if (line == NULL) {
            return refuse(t, key, "a list of strings");
        }
        line = unmask(t->doc, section, "", line + strspn(line, " \t"));
        if (line[0] == '\0' || line[0] == '#') {
            continue;
        }
        (void)json_array_append_new(
            t->changes, json_pack("{s:s, s:s, s:s}", "op", "add", "section", name, "value", line));
    }
    return HA_OK;
}

/* The keys that are left have no counterpart. null removes what is not there, so it passes. */
static void
check_rest(struct translation *t, const char *prefix, json_t *object)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        const char *why = "docs/reference/patroni-api.md lists the supported keys";
        bool passes = json_is_null(value);
        char key[KEY_MAX];

        (void)snprintf(key, sizeof key, "%s%s", prefix, name);
        for (size_t i = 0; i < HA_COUNT_OF(PATRONI_FIXED); i++) {
            if (strcmp(PATRONI_FIXED[i].key, key) == 0) {
                why = named_text(PATRONI_FIXED[i].why);
                passes |= json_typeof(value) == PATRONI_FIXED[i].passes;
            }
        }
        if (!passes) {
            (void)err_add(&t->rest, why, "%s has no equivalent in Hawser", key);
        }
    }
}

static int
translate_postgresql(struct translation *t, json_t *postgresql)
{
    if (postgresql == NULL) {
        return HA_OK;
    }
    if (!json_is_object(postgresql) && !json_is_null(postgresql)) {
        return refuse(t, "postgresql", "an object");
    }
    const json_t *rewind = patroni_switch(take(t, postgresql, "use_pg_rewind"));

    if (json_is_boolean(rewind)) {
        set(t, DOCUMENT_AGENT, "HA_REWIND", json_is_true(rewind) ? "on" : "off");
    } else if (json_is_null(rewind)) {
        set(t, DOCUMENT_AGENT, "HA_REWIND", NULL);
    } else if (rewind != NULL) {
        return refuse(t, "postgresql.use_pg_rewind", "true, false");
    }
    if (translate_parameters(t, take(t, postgresql, "parameters")) != HA_OK ||
        translate_lines(t, "pg_hba", DOCUMENT_HBA, take(t, postgresql, "pg_hba")) != HA_OK ||
        translate_lines(t, "pg_ident", DOCUMENT_IDENT, take(t, postgresql, "pg_ident")) != HA_OK) {
        return HA_EINVAL;
    }
    check_rest(t, "postgresql.", postgresql);
    return HA_OK;
}

/* A page that comes back says which version it was made from, and whether it had everything. */
static int
check_origin(struct translation *t, const json_t *own)
{
    const json_t *version = json_object_get(own, "document_version");

    if (t->is_put && json_is_false(json_object_get(own, "is_complete"))) {
        return err_set(&t->err,
                       HA_EINVAL,
                       "nothing was changed: this configuration was read without a login, so it "
                       "lacks the cluster's settings, and a PUT would remove them all. Log in, GET "
                       "/config again, and edit that response");
    }
    if (json_is_integer(version) && (uint64_t)json_integer_value(version) != t->doc->version) {
        return err_set(&t->err,
                       HA_EEXIST,
                       "nothing was changed: this change is for version %lld of the configuration, "
                       "but this agent has version %llu. GET /config again, and repeat the change",
                       (long long)json_integer_value(version),
                       (unsigned long long)t->doc->version);
    }
    return HA_OK;
}

static int
translate(struct translation *t, json_t *body)
{
    const json_t *mode = patroni_switch(take(t, body, MODE));
    const json_t *strict = patroni_switch(take(t, body, STRICT));
    int rc = check_origin(t, take(t, body, "hawser"));

    if (rc == HA_OK) {
        rc = translate_sync(t, mode, strict);
    }
    for (size_t i = 0; rc == HA_OK && i < HA_COUNT_OF(PATRONI_NUMBERS); i++) {
        rc = translate_number(t, &PATRONI_NUMBERS[i], take(t, body, PATRONI_NUMBERS[i].key));
    }
    if (rc == HA_OK) {
        rc = translate_postgresql(t, take(t, body, "postgresql"));
    }
    if (rc == HA_OK) {
        check_rest(t, "", body);
        t->err = t->rest;
    }
    return t->err.code;
}

/* The pause is no part of the document, and two commands could not be made all or none. */
static int
read_body(struct translation *t, json_t *body, bool is_paused, struct patroni_change *out)
{
    const json_t *pause = json_object_get(body, "pause");

    if (pause != NULL && !json_is_boolean(pause) && !json_is_null(pause)) {
        return refuse(t, "pause", "true, false");
    }
    if (pause != NULL && !t->is_put && json_object_size(body) == 1) {
        out->is_pause = json_is_true(pause);
        return HA_OK;
    }
    if (pause != NULL && json_is_true(pause) != is_paused) {
        return err_set(
            &t->err, HA_EINVAL, "to change pause, send a PATCH that contains no other key");
    }
    (void)take(t, body, "pause");
    const int rc = translate(t, body);

    if (rc == HA_OK) {
        json_t *request = json_pack("{s:O}", "changes", t->changes);

        out->changes = json_dumps(request, JSON_COMPACT);
        json_decref(request);
        REQUIRE(out->changes != NULL, "there is memory");
    }
    return rc;
}

bool
patroni_config_read(const struct state *state,
                    const struct document *doc,
                    const struct http_request *request,
                    struct patroni_change *out,
                    struct api_answer *refusal)
{
    json_t *body = api_request_object(request);
    json_t *shown = patroni_config_json(state, doc, true);
    struct translation t = {.doc = doc,
                            .shown = shown,
                            .is_put = request->method == HTTP_METHOD_PUT,
                            .changes = json_array(),
                            .taken = json_array()};

    *out = (struct patroni_change){0};
    *refusal = (struct api_answer){0};
    if (!t.is_put && request->method != HTTP_METHOD_PATCH) {
        api_answer_error(
            refusal,
            405,
            "this HTTP method is not supported. Use GET, PATCH or PUT with " PATRONI_CONFIG_PATH);
    } else if (json_object_size(body) == 0) {
        api_answer_error(
            refusal,
            400,
            "nothing was changed, because the body is not a JSON object with at least one key");
    } else if (read_body(&t, body, state->is_paused, out) != HA_OK) {
        api_edit_refuse(&t.err, refusal);
    }
    json_decref(t.taken);
    json_decref(t.changes);
    json_decref(shown);
    json_decref(body);
    return refusal->http.status == 0;
}
