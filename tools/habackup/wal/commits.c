#include "tools/habackup/wal/commits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/require.h"
#include "base/text.h"

#define DIGITS "0123456789"
#define PREPARE_BEGINS "PREPARE gid "
#define XID_MAX 12
#define RELATION_MAX 40
#define RELATIONS_LISTED_MAX 20
#define TIME_LEN 26            /* 2027-01-31 14:29:59.000000 */
#define MESSAGE_HEADERS_MAX 64 /* bytes of a logical message's record besides prefix and payload */

/* Marks among the relations of a running transaction. */
#define CANARY "canary"
#define PREPARED "prepared"
#define UNWAITED "unwaited"

struct record {
    char manager[32];
    char xid[XID_MAX];
    char lsn[20];
    const char *what;
};

/* rmgr: Heap  len (rec/tot): 59/ 59, tx: 735, lsn: 0/03000148, prev 0/03000110, desc: INSERT ... */
static bool
parse(const char *line, struct record *r)
{
    const char *xid = strstr(line, ", tx: ");
    const char *what = strstr(line, ", desc: ");

    if (xid == NULL || what == NULL) {
        return false;
    }
    r->what = what + strlen(", desc: ");
    return sscanf(line, "rmgr: %31s", r->manager) == 1 &&
           sscanf(xid, ", tx: %11[0-9], lsn: %19[0-9A-F/]", r->xid, r->lsn) == 2;
}

static json_t *
changes_of(struct commits *c, const char *xid)
{
    if (json_object_get(c->running, xid) == NULL) {
        REQUIRE(json_object_set_new(c->running, xid, json_object()) == 0, "there is memory");
    }
    return json_object_get(c->running, xid);
}

static void
note(json_t *set, const char *key)
{
    REQUIRE(json_object_set_new(set, key, json_true()) == 0, "there is memory");
}

static void
take_change(struct commits *c, const struct record *r)
{
    const char *at = strstr(r->what, "blkref #0: rel ");
    char relation[RELATION_MAX];

    if (at != NULL && sscanf(at, "blkref #0: rel %39[0-9/]", relation) == 1) {
        note(changes_of(c, r->xid), relation);
    }
}

/* base/5/16390, or pg_tblspc/16384/PG_15_202209061/5/16390 */
static void
note_file(json_t *set, const char *path)
{
    char parts[3][XID_MAX] = {"1663"};
    char relation[RELATION_MAX];

    if (sscanf(path, "base/%11[0-9]/%11[0-9]", parts[1], parts[2]) == 2 ||
        sscanf(path, "pg_tblspc/%11[0-9]/%*[^/]/%11[0-9]/%11[0-9]", parts[0], parts[1], parts[2]) ==
            3) {
        (void)snprintf(relation, sizeof relation, "%s/%s/%s", parts[0], parts[1], parts[2]);
        note(set, relation);
    }
}

/* A commit record lists the files that DROP, TRUNCATE or a rewrite has made obsolete. */
static void
note_removed_files(json_t *changes, const char *what)
{
    const char *at = strstr(what, "; rels:");

    for (at = at == NULL ? "" : at + strlen("; rels:"); at[0] == ' '; at += strcspn(at, " ;")) {
        note_file(changes, ++at);
    }
}

/* Subtransactions write under ids of their own, which the record of their end lists. */
static json_t *
end_transaction(struct commits *c, const char *xid, const char *what)
{
    json_t *changes = json_incref(changes_of(c, xid));
    const char *at = strstr(what, "subxacts:");
    char sub[XID_MAX];

    (void)json_object_del(c->running, xid);
    for (at = at == NULL ? "" : at + strlen("subxacts:"); at[0] == ' ';) {
        const int len = (int)strspn(at + 1, DIGITS);

        (void)snprintf(sub, sizeof sub, "%.*s", len, at + 1);
        (void)json_object_update(changes, changes_of(c, sub));
        (void)json_object_del(c->running, sub);
        at += 1 + len;
    }
    return changes;
}

/* It stands before the first " UTC". */
static void
read_time(const char *what, char out[COMMITS_TIME_MAX])
{
    out[0] = '\0';
    for (const char *at = what; out[0] == '\0' && (at = strstr(at, " UTC")) != NULL; at++) {
        if (at - what >= TIME_LEN && strspn(at - TIME_LEN, DIGITS "-:. ") > TIME_LEN) {
            (void)snprintf(out, COMMITS_TIME_MAX, "%.10sT%.15sZ", at - TIME_LEN, at - 15);
        }
    }
}

static void
count(struct commits *c, const struct record *r, const char *kind, json_t *changes)
{
    json_t *relations = json_array();

    for (void *i = json_object_iter(changes); i != NULL; i = json_object_iter_next(changes, i)) {
        const char *key = json_object_iter_key(i);
        const json_int_t n = json_integer_value(json_object_get(c->relations, key));

        (void)json_object_set_new(c->relations, key, json_integer(n + 1));
        if (json_array_size(relations) < RELATIONS_LISTED_MAX) {
            (void)json_array_append_new(relations, json_string(key));
        }
    }
    read_time(r->what, c->last_time);
    if (c->n++ == 0) {
        memcpy(c->first_time, c->last_time, sizeof c->first_time);
    }
    c->last_lsn = c->record_lsn;
    c->digest = crc32c(c->digest, &c->last_lsn, sizeof c->last_lsn);
    c->digest = crc32c(c->digest, c->last_time, strlen(c->last_time));
    if (json_array_size(c->listed) < COMMITS_LISTED_MAX) {
        /* clang-format off */
        (void)json_array_append_new(c->listed, json_pack("{s:I, s:s, s:s, s:s, s:O}",
            "xid", (json_int_t)strtoll(r->xid, NULL, 10), "lsn", r->lsn, "time", c->last_time,
            "kind", kind, "relations", relations));
        /* clang-format on */
    }
    json_decref(relations);
}

static void
take_end(struct commits *c, struct record *r)
{
    const bool is_prepare = text_begins(r->what, "PREPARE");
    const bool is_commit = text_begins(r->what, "COMMIT");

    if (!is_prepare && !is_commit && !text_begins(r->what, "ABORT")) {
        return;
    }
    (void)sscanf(r->what, "%*[A-Z]_PREPARED %11[0-9]", r->xid);
    json_t *changes = end_transaction(c, r->xid, r->what);
    /* The mark follows the changes, so it is in any WAL that shows one of them. */
    const bool is_marked = json_object_del(changes, UNWAITED) == 0;
    const bool is_canary = json_object_del(changes, CANARY) == 0 && json_object_size(changes) == 0;
    const bool is_counted = json_object_del(changes, PREPARED) == 0;
    const bool has_waited =
        !is_marked && json_object_size(changes) > 0 && text_begins(r->what, "COMMIT ");

    note_removed_files(changes, r->what);
    if (c->record_lsn < c->from_lsn) {
        if (is_prepare) {
            (void)json_object_update(changes_of(c, r->xid), changes);
        }
    } else if (is_prepare) {
        count(c, r, "prepare", changes);
        note(changes_of(c, r->xid), PREPARED);
    } else if (is_commit && !is_canary && !is_counted) {
        count(c, r, "commit", changes);
        c->n_waited += has_waited;
    }
    json_decref(changes);
}

/* PostgreSQL 13 shows no prefix. */
static bool
is_canary_message(const char *what)
{
    return text_begins(what, "MESSAGE transactional, prefix \"hawser\"; payload (0 bytes)") ||
           text_begins(what, "MESSAGE transactional message size 0 bytes");
}

/* The module's own, which needs no transaction. */
static bool
is_canary_record(const char *what)
{
    return text_begins(what, "MESSAGE non-transactional, prefix \"hawser\"; payload (0 bytes)") ||
           text_begins(what, "MESSAGE nontransactional message size 0 bytes");
}

/* Any user chooses the prefix of a logical message, and pg_waldump prints its line feeds as they
 * are. The record's length tells how much of the output still belongs to it. */
static int64_t
rest_of_message(const char *line)
{
    const char *lengths = strstr(line, "(rec/tot):");
    const char *prefix = strstr(line, ", prefix \"");

    if (lengths == NULL || prefix == NULL) {
        return 0;
    }
    return strtoll(lengths + strlen("(rec/tot):"), NULL, 10) - MESSAGE_HEADERS_MAX -
           (int64_t)strlen(prefix + strlen(", prefix \""));
}

static void
take_record(struct commits *c, const char *line)
{
    struct record r;

    if (c->running == NULL) {
        c->listed = json_array();
        c->relations = json_object();
        c->created = json_object();
        c->running = json_object();
    }
    if (c->message_rest > 0) {
        c->message_rest -= (int64_t)strlen(line);
        return;
    }
    if (!parse(line, &r) || !pg_lsn_parse(r.lsn, &c->record_lsn)) {
        return;
    }
    c->message_rest = strcmp(r.manager, "LogicalMessage") == 0 ? rest_of_message(line) : 0;
    if (strcmp(r.manager, "Transaction") == 0) {
        take_end(c, &r);
    } else if (strcmp(r.manager, "Storage") == 0 && text_begins(r.what, "CREATE ")) {
        if (c->record_lsn >= c->from_lsn) {
            note_file(c->created, r.what + strlen("CREATE "));
        }
    } else if (strcmp(r.manager, "LogicalMessage") == 0 && is_canary_message(r.what)) {
        note(changes_of(c, r.xid), CANARY);
    } else if (strcmp(r.manager, "LogicalMessage") == 0 && is_canary_record(r.what)) {
        if (strcmp(r.xid, "0") != 0) {
            note(changes_of(c, r.xid), UNWAITED); /* fence/ha_fence/lease/commit.c */
        } else {
            c->canary_lsn = c->record_lsn;
            c->restart_lsn = 0;
        }
    } else if (strcmp(r.manager, "XLOG") == 0 && text_begins(r.what, "CHECKPOINT_SHUTDOWN")) {
        c->restart_lsn = c->restart_lsn != 0 ? c->restart_lsn : c->record_lsn;
    } else if (text_begins(r.manager, "Heap") && strcmp(r.xid, "0") != 0) {
        take_change(c, &r);
    }
}

/* Any user chooses the name of a prepared transaction, and pg_waldump prints it as it is, also with
 * lines that look like records. Only the WAL tells where the name ends, and it is left out. */
void
commits_take_line(struct commits *c, const char *line, const struct pg_wal_pages *wal)
{
    struct record r;
    uint64_t lsn;

    if (c->prepare == NULL && c->message_rest <= 0 && text_begins(line, "rmgr: Transaction") &&
        parse(line, &r) && text_begins(r.what, PREPARE_BEGINS) && pg_lsn_parse(r.lsn, &lsn)) {
        const char *name = r.what + strlen(PREPARE_BEGINS);

        c->prepare = MUST(strndup(line, (size_t)(name - line)));
        c->name_rest = pg_wal_prepared_name_len(wal, lsn);
        line = name;
    }
    if (c->prepare == NULL) {
        take_record(c, line);
    } else if (strlen(line) <= c->name_rest) {
        c->name_rest -= strlen(line);
    } else {
        char *whole;

        REQUIRE(asprintf(&whole, "%s%s", c->prepare, line + c->name_rest) >= 0, "there is memory");
        take_record(c, whole);
        free(whole);
        free(c->prepare);
        c->prepare = NULL;
    }
}

void
commits_free(struct commits *c)
{
    json_decref(c->listed);
    json_decref(c->relations);
    json_decref(c->created);
    json_decref(c->running);
    free(c->prepare);
    *c = (struct commits){0};
}
