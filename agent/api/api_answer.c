#include "agent/api/api_answer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/command_name.h"

#define PLAIN_TYPE "text/plain; charset=utf-8"
#define PLAIN_MAX 512

void
api_answer_empty(struct api_answer *out, int status)
{
    memset(out, 0, sizeof *out);
    out->http.status = status;
}

/* Takes malloc()ed text; NULL means that there was no memory for it. */
void
api_answer_text(struct api_answer *out, int status, const char *content_type, char *take_text)
{
    api_answer_empty(out, take_text == NULL ? 500 : status);
    if (take_text != NULL) {
        out->memory = take_text;
        out->http.content_type = content_type;
        out->http.body = take_text;
        out->http.body_len = strlen(take_text);
    }
}

void
api_answer_json(struct api_answer *out, int status, json_t *take_json)
{
    api_answer_text(out,
                    status,
                    "application/json",
                    take_json == NULL ? NULL : json_dumps(take_json, JSON_COMPACT));
    json_decref(take_json);
}

static void HA_PRINTF(4, 0)
    refuse(struct api_answer *out, int status, enum reason reason, const char *fmt, va_list args)
{
    json_t *o = json_object();
    char text[256 + COMMAND_NAME_MAX];

    (void)vsnprintf(text, sizeof text, named_format(fmt), args);
    put_int(o, "code", status == 404 ? HA_ENOTFOUND : HA_EINVAL);
    put_text(o, "reason", reason_code(reason));
    put_text(o, "text", text);
    api_answer_json(out, status, o);
}

void
api_answer_error(struct api_answer *out, int status, const char *fmt, ...)
{
    const enum reason reason = status == 404   ? REASON_NOT_FOUND
                               : status == 405 ? REASON_WRONG_METHOD
                               : status == 422 ? REASON_INVALID
                                               : REASON_BAD_REQUEST;
    va_list args;

    va_start(args, fmt);
    refuse(out, status, reason, fmt, args);
    va_end(args);
}

void
api_answer_refuse(struct api_answer *out, int status, enum reason reason, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    refuse(out, status, reason, fmt, args);
    va_end(args);
}

void
api_answer_plain(struct api_answer *out, int status, const char *fmt, ...)
{
    char text[PLAIN_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, named_format(fmt), args);
    va_end(args);
    api_answer_text(out, status, PLAIN_TYPE, strdup(text));
}

void
api_answer_summarize(const struct api_answer *answer, char *out, size_t size)
{
    const bool is_plain =
        answer->memory != NULL && strcmp(answer->http.content_type, PLAIN_TYPE) == 0;
    json_t *json = answer->memory == NULL ? NULL : json_loads(answer->memory, 0, NULL);
    const char *text = is_plain ? answer->memory : json_string_value(json_object_get(json, "text"));

    (void)snprintf(out,
                   size,
                   "%d%s%s",
                   answer->http.status,
                   text == NULL ? "" : " ",
                   text == NULL ? "" : text);
    json_decref(json);
}

void
api_answer_free(struct api_answer *answer)
{
    free(answer->memory);
    memset(answer, 0, sizeof *answer);
}

void
api_answer_send(struct http_exchange *exchange, struct api_answer *take_answer)
{
    http_answer(exchange, &take_answer->http);
    api_answer_free(take_answer);
}

/* What a client makes of an outcome: hactl's exit code hangs on it. */
static int
http_status(int rc)
{
    switch ((enum ha_error)rc) {
    case HA_OK:
        return 200;
    case HA_EAUTH:
        return 401;
    case HA_EINVAL:
        return 422;
    case HA_EREFUSED:
    case HA_EEXIST:
        return 409;
    case HA_EBUSY:
    case HA_ENOTLEADER:
    case HA_EUNREACHABLE:
        return 503;
    case HA_EUNKNOWN:
    case HA_ETIMEOUT:
        return 504;
    case HA_EIO:
    case HA_ENOSPC:
    case HA_ECORRUPT:
    case HA_ENOTFOUND:
    case HA_ETOOBIG:
    case HA_ENOMEM:
    case HA_EVERSION:
    case HA_ECANCELED:
    case HA_EFAILED:
    default:
        return 500;
    }
}

void
api_reply_with(const struct err *outcome, json_t *take_fields, struct api_answer *out)
{
    json_t *o = json_object();
    char loss[HA_ERR_TEXT_MAX];

    put_int(o, "code", outcome->code);
    if (outcome->code != HA_OK) {
        put_text(o, "reason", reason_code(reason_of(outcome)));
    }
    put_text(o, "text", outcome->code == HA_OK ? "done" : outcome->text);
    if (outcome->reason == REASON_NEEDS_FORCE && err_part_text(outcome, 0, loss)) {
        put_text(o, "loss", loss);
    }
    (void)json_object_update(o, take_fields);
    json_decref(take_fields);
    api_answer_json(out, http_status(outcome->code), o);
}

void
api_reply(const struct err *outcome, struct api_answer *out)
{
    api_reply_with(outcome, NULL, out);
}

void
api_reply_busy(enum reason reason, const char *text, struct api_answer *out)
{
    struct err err;

    (void)reason_set(&err, HA_EBUSY, reason, "%s", text);
    api_reply(&err, out);
}
