/*
 * patroni_config.h - Patroni's /config, as a view of the declaration and the declared document.
 *
 * A change is translated into the body of a POST /hawser/document, and is judged, recorded and
 * replicated like one. Only entries for all members have a place in the view; no change through it
 * touches the others. Pure, like api.h; no answer has a secret (store/document/document_mask.h).
 */
#ifndef HA_NET_PATRONI_CONFIG_H
#define HA_NET_PATRONI_CONFIG_H

#include <jansson.h>

#include "agent/api/api.h"

#define PATRONI_CONFIG_PATH "/config"

/* What a PATCH or a PUT comes to: a change of the document, or else a pause or its end. */
struct patroni_change {
    char *changes; /* for api_edit_parse(), from malloc(); NULL = `is_pause` counts */
    bool is_pause;
};

/*
 * A new reference. Unless `is_complete`, it has only what /hawser/status shows to anybody. `doc`
 * may be NULL.
 */
json_t *
patroni_config_json(const struct state *state, const struct document *doc, bool is_complete);

/* Reads an admitted change. False: `refusal` is the answer, and `out` owns nothing. */
bool patroni_config_read(const struct state *state,
                         const struct document *doc,
                         const struct http_request *request,
                         struct patroni_change *out,
                         struct api_answer *refusal) HA_MUST_CHECK;

/* The answer when `doc` has become the document. `warning` may be "". */
void patroni_config_done(const struct state *state,
                         const struct document *doc,
                         const char *warning,
                         struct api_answer *out);

/* The answer when the cluster has agreed to a pause, or to its end. */
void patroni_config_paused(const struct state *state,
                           const struct document *doc,
                           bool is_pause,
                           struct api_answer *out);

#endif
