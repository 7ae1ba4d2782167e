#include "agent/postgres/replication/pg_slots_known.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/sql/pg_text.h"

static void
known_path(const struct postgres *pg, char out[PG_PATH_MAX + 16])
{
    (void)snprintf(out, PG_PATH_MAX + 16, "%s/slots", pg->config.state_dir);
}

bool
user_slot_is_name(const char *name)
{
    const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");

    return len > 0 && len < PG_SLOT_NAME_MAX && name[len] == '\0';
}

/* Lines of "p NAME" and "l NAME", and "own" where they are this server's. */
void
known_slots_load(const struct postgres *pg, struct known_slots *s)
{
    char path[PG_PATH_MAX + 16];
    char *text;
    char *rest;
    char *line;

    s->is_loaded = true;
    known_path(pg, path);
    if (pg_file_read(path, &text, NULL) != HA_OK) {
        return;
    }
    for (rest = text; (line = strtok_r(rest, "\n", &rest)) != NULL;) {
        s->is_own = s->is_own || strcmp(line, "own") == 0;
        if (s->n < USER_SLOTS_MAX && (line[0] == 'p' || line[0] == 'l') && line[1] == ' ' &&
            user_slot_is_name(line + 2)) {
            struct user_slot *k = &s->at[s->n++];

            memset(k, 0, sizeof *k);
            k->is_logical = line[0] == 'l';
            (void)snprintf(k->name, sizeof k->name, "%s", line + 2);
        }
    }
    free(text);
}

static void
known_save(struct postgres *pg, const struct known_slots *s)
{
    char path[PG_PATH_MAX + 16];
    struct pg_text text = {0};

    known_path(pg, path);
    pg_text_add(&text, "%s", s->is_own ? "own\n" : "");
    for (size_t i = 0; i < s->n; i++) {
        pg_text_add(&text, "%c %s\n", s->at[i].is_logical ? 'l' : 'p', s->at[i].name);
    }
    pg_file_write_later(pg, path, &text);
}

const struct user_slot *
user_slot_find(const struct user_slot *list, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i].name, name) == 0) {
            return &list[i];
        }
    }
    return NULL;
}

void
known_slots_set(
    struct postgres *pg, struct known_slots *s, const struct user_slot *list, size_t n, bool is_own)
{
    bool is_same = n == s->n && is_own == s->is_own;

    for (size_t i = 0; is_same && i < n; i++) {
        const struct user_slot *k = user_slot_find(s->at, s->n, list[i].name);

        is_same = k != NULL && k->is_logical == list[i].is_logical;
    }
    memcpy(s->at, list, n * sizeof *list);
    s->n = n;
    s->is_own = is_own;
    if (!is_same) {
        known_save(pg, s);
    }
}
