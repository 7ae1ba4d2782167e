/*
 * api_document.h - the document over HTTP: its pages, and a request to change it.
 *
 * Pure, like api.h. No answer and no summary made here has a secret
 * (store/document/document_mask.h).
 */
#ifndef HA_NET_API_DOCUMENT_H
#define HA_NET_API_DOCUMENT_H

#include <jansson.h>

#include "agent/api/api.h"
#include "store/document/document_history.h"

#define API_DOCUMENT_PATH "/hawser/document"
#define API_DOCUMENT_HISTORY_PATH "/hawser/document/history"

/* A change as a request asks for it. Some 1 MB. */
struct api_edit {
    struct document before;
    struct document candidate; /* has the version that it would get */
    bool is_dry_run;
    bool has_stored_rules; /* it is a revert, or the request says "stored_rules" */
    char note[HA_WHY_MAX]; /* for the history */
};

/* Answers GET of one of the two paths. */
void api_document_page(const struct document_store *store,
                       const struct http_request *request,
                       struct api_answer *out);

/*
 * Reads a POST into *edit. True: the candidate is to be judged. False: `out`
 * is the answer, either a refusal or that there is nothing left to do.
 */
bool api_edit_parse(const struct state *state,
                    const struct document_store *store,
                    const struct http_request *request,
                    struct api_edit *edit,
                    struct api_answer *out) HA_MUST_CHECK;

/* The answer when the change has been made, or would be. `warning` may be "". */
void api_edit_done(const struct api_edit *edit, const char *warning, struct api_answer *out);

/* Adds a text that may quote a value to an answer, without its secrets. */
void api_edit_put_masked(json_t *object, const char *key, const char *text);

/* api_reply() for a text that may quote a value. */
void api_edit_refuse(const struct err *err, struct api_answer *out);

/* `asked` (method and path) and the differences in one line, for the audit; cut with "...". */
void api_edit_summarize(const struct api_edit *edit, const char *asked, char *out, size_t size);

#endif
