/*
 * api_answer.h - a whole answer: status, type and text.
 */
#ifndef HA_NET_API_ANSWER_H
#define HA_NET_API_ANSWER_H

#include <jansson.h>

#include "agent/api/api.h"
#include "base/reason.h"

/* Takes the reference. */
void api_answer_json(struct api_answer *out, int status, json_t *take_json);

/* Takes a malloc()ed text; NULL: there was no memory for it. */
void api_answer_text(struct api_answer *out, int status, const char *content_type, char *take_text);
void api_answer_empty(struct api_answer *out, int status);

/* {"code", "reason", "text"} for a request that is malformed (400), goes nowhere (404, 405), or has
 * a wrong value (422): the status says the reason. */
void api_answer_error(struct api_answer *out, int status, const char *fmt, ...) HA_PRINTF(3, 4);

/* The same for every other refusal. */
void api_answer_refuse(struct api_answer *out, int status, enum reason reason, const char *fmt, ...)
    HA_PRINTF(4, 5);

/* api_reply() with more keys, or with another "text". */
void api_reply_with(const struct err *outcome, json_t *take_fields, struct api_answer *out);

/* api_reply() for HA_EBUSY: the client asks the next agent. */
void api_reply_busy(enum reason reason, const char *text, struct api_answer *out);

/* A sentence and nothing else, as Patroni answers a request. */
void api_answer_plain(struct api_answer *out, int status, const char *fmt, ...) HA_PRINTF(3, 4);

/* Answers the request with it, and frees it. */
void api_answer_send(struct http_exchange *exchange, struct api_answer *take_answer);

/* The status, and the sentence or the "text" if the answer has one. */
void api_answer_summarize(const struct api_answer *answer, char *out, size_t size);

#endif
