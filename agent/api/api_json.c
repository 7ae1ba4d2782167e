#include "agent/api/api_json.h"

#include <stdio.h>
#include <string.h>

#include "agent/net/http/http.h"
#include "base/command_name.h"
#include "base/lsn.h"
#include "base/text.h"

json_t *
api_request_object(const struct http_request *request)
{
    json_t *body = request->body_len == 0
                       ? json_object()
                       : json_loadb(request->body, request->body_len, JSON_REJECT_DUPLICATES, NULL);

    if (body != NULL && !json_is_object(body)) {
        json_decref(body);
        return NULL;
    }
    return body;
}

static json_t *
text_json(const char *text)
{
    json_t *json = json_string(text);

    return json != NULL ? json : json_string("?");
}

void
put_text(json_t *object, const char *key, const char *text)
{
    (void)json_object_set_new(object, key, text_json(text));
}

void
put_text_or_null(json_t *object, const char *key, const char *text)
{
    (void)json_object_set_new(
        object, key, text == NULL || text[0] == 0 ? json_null() : text_json(text));
}

void
put_int(json_t *object, const char *key, int64_t value)
{
    (void)json_object_set_new(object, key, json_integer(value));
}

void
put_u64(json_t *object, const char *key, uint64_t value)
{
    put_int(object, key, value > INT64_MAX ? INT64_MAX : (int64_t)value);
}

void
put_bool(json_t *object, const char *key, bool value)
{
    (void)json_object_set_new(object, key, json_boolean(value));
}

void
put_lsn(json_t *object, const char *key, uint64_t lsn)
{
    char text[LSN_TEXT_MAX];

    lsn_format(lsn, text);
    put_text_or_null(object, key, lsn == 0 ? NULL : text);
}

void
put_id(json_t *object, const char *key, uint64_t id)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%016llx", (unsigned long long)id);
    put_text_or_null(object, key, id == 0 ? NULL : text);
}

const char *
get_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

static void
chain(json_t *object, const char *key, const char *program, const char *words)
{
    const char *before = get_text(object, key);

    (void)json_object_set_new(
        object,
        key,
        json_sprintf("%s%s%s%s", before, before[0] != '\0' ? " && " : "", program, words));
}

void
add_command(json_t *object, const char *key, const char *command)
{
    char shown_key[64];

    if (command[0] == '\0') {
        return;
    }
    chain(object, key, "", command);
    if (strcmp(command_name(), "hactl") != 0 && text_begins(command, UNNAMED("hactl "))) {
        (void)snprintf(shown_key, sizeof shown_key, "shown_%s", key);
        chain(object, shown_key, command_name(), command + strlen("hactl"));
    }
}
