#include "agent/api/api_answer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"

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

void
api_answer_error(struct api_answer *out, int status, const char *fmt, ...)
{
    json_t *o = json_object();
    char text[256];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    put_int(o, "code", status == 404 ? HA_ENOTFOUND : HA_EINVAL);
    put_text(o, "text", text);
    api_answer_json(out, status, o);
}

void
api_answer_plain(struct api_answer *out, int status, const char *fmt, ...)
{
    char text[PLAIN_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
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
