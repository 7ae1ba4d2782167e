/*
 * api_json.h - members of a JSON object, by type; and the object in a request.
 */
#ifndef HA_NET_API_JSON_H
#define HA_NET_API_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct http_request;

/* A new reference to the body, which may be empty; NULL when it is not a JSON object. */
json_t *api_request_object(const struct http_request *request);

/* A text that is not UTF-8 becomes "?". */
void put_text(json_t *object, const char *key, const char *text);
void put_text_or_null(json_t *object, const char *key, const char *text);
void put_int(json_t *object, const char *key, int64_t value);
void put_u64(json_t *object, const char *key, uint64_t value);
void put_bool(json_t *object, const char *key, bool value);
void put_lsn(json_t *object, const char *key, uint64_t lsn);
void put_id(json_t *object, const char *key, uint64_t id); /* 16 hex digits, or null for 0 */

/* Sets a command that begins with "hactl ", or appends it with && to the one that is there. With
 * HAWSER_COMMAND, the key "shown_KEY" gets the same command with that name. "" changes nothing. */
void add_command(json_t *object, const char *key, const char *command);

/* "" unless the object has a text under that key. */
const char *get_text(const json_t *object, const char *key);

#endif
