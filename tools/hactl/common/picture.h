/*
 * picture.h - the cluster as the agents' answers to /hawser/status tell it.
 *
 * Memory: borrowed from the answers.
 */
#ifndef HA_TOOLS_PICTURE_H
#define HA_TOOLS_PICTURE_H

#include "tools/hactl/common/client.h"

/*
 * The best of the pictures: that of the newest reign; of those, one that knows a live lease; of
 * those, that of the agent that leads Raft. NULL when nobody answered.
 */
const json_t *picture_best(const struct answers *answers);

/* Asks all; the best picture, or NULL after it has told why not. The answers are to be freed.
 * In stranger.c. */
const json_t *picture_ask(const struct context *c, struct answers *answers);

/* Why writes wait, in the words of whoever knows best. */
void picture_reason(const struct answers *answers, const json_t *best, char *out, size_t size);

/* The picture of the agent that appoints, or NULL: the newest Raft leader that answered. */
const json_t *picture_governor(const struct answers *answers);

/* "" or 0 for what is not there; `path` is "reign" or "declaration.primary". */
const char *picture_text(const json_t *json, const char *path);
int64_t picture_int(const json_t *json, const char *path);
bool picture_bool(const json_t *json, const char *path);

/* For tables and sentences: "?" for a key that is not there, which an agent of another version may
 * leave out; "" for null. A number is in one of several buffers that are used in turn. */
const char *picture_word(const json_t *json, const char *path);

/* A suggested command as it is shown: the agent's "shown_KEY" if there is one, or else KEY. */
const char *picture_command(const json_t *o, const char *key);
const char *picture_number(const json_t *json, const char *path);

/* The first key that a page of /hawser/status lacks and hactl goes by; NULL = it has all. */
const char *picture_lacks(const json_t *json);

/* The address of who takes writes; "" while nobody does, or lets no client in yet. */
const char *picture_leader(const json_t *picture);

/* The same, or the standby leader of a cluster that follows another one. */
const char *picture_head(const json_t *picture);

/* The object `agent` in the answer of that very agent; NULL if it has not answered. */
json_t *picture_primary_agent(const struct answers *answers);

/* The member with that name or address, or NULL. */
const json_t *picture_member(const json_t *picture, const char *who);

/* For a message about `who`, which names no member: see nearest_hint(). */
const char *picture_member_hint(const json_t *picture, const char *who);

/* The standby to read from: it streams and has the most WAL; NULL when there is none. */
const json_t *picture_standby_to_read(const json_t *picture);

/* The byte position behind "0/3000060"; 0 for anything else. */
uint64_t picture_lsn_bytes(const char *text);

/* A reader that sends no status to the agent of this picture: nothing is known of it there. */
bool picture_is_unwatched(const json_t *member);

#endif
