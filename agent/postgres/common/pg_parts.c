#include "agent/postgres/common/pg_parts.h"

#include <stdlib.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/memory.h"
#include "base/require.h"

#define CLIENTS_FIRST_MS 1000

void *
pg_parts_new_state(struct postgres *pg, size_t size)
{
    void *state = MUST(calloc(1, size));

    REQUIRE(pg->n_states < PG_STATES_MAX, "a part makes its state once");
    pg->states[pg->n_states++] = state;
    return state;
}

void
pg_parts_init(struct postgres *pg)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].init != NULL) {
            pg->parts[i].init(pg);
        }
    }
}

int
pg_parts_open(struct postgres *pg, struct err *err)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].open != NULL) {
            pg->parts[i].open(pg);
        } else if (pg->parts[i].open_files != NULL) {
            TRY(pg->parts[i].open_files(pg, err));
        }
    }
    return HA_OK;
}

void
pg_parts_start(struct postgres *pg)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].start != NULL) {
            pg->parts[i].start(pg);
        }
    }
}

void
pg_parts_on_look(struct postgres *pg)
{
    const bool are_clients_first =
        pg->look.promoted_ms != 0 &&
        uv_now(pg->config.loop) - pg->look.promoted_ms < CLIENTS_FIRST_MS;

    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].on_look != NULL &&
            !(are_clients_first && pg->parts[i].yields_to_clients)) {
            pg->parts[i].on_look(pg);
        }
    }
}

void
pg_parts_stop(struct postgres *pg)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].stop != NULL) {
            pg->parts[i].stop(pg);
        }
    }
}

void
pg_parts_close(struct postgres *pg)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].close != NULL) {
            pg->parts[i].close(pg);
        }
    }
}

void
pg_parts_free(struct postgres *pg)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].free != NULL) {
            pg->parts[i].free(pg);
        }
    }
    while (pg->n_states > 0) {
        free(pg->states[--pg->n_states]);
    }
}

void
pg_parts_add_defaults(const struct postgres *pg, struct pg_text *text)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].add_defaults != NULL) {
            pg->parts[i].add_defaults(pg, text);
        }
    }
}

void
pg_parts_add_settings(const struct postgres *pg, struct pg_text *text)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].add_settings != NULL) {
            pg->parts[i].add_settings(pg, text);
        }
    }
}

void
pg_parts_on_foreign_names(struct postgres *pg, bool is_empty)
{
    for (size_t i = 0; i < pg->n_parts; i++) {
        if (pg->parts[i].on_foreign_names != NULL) {
            pg->parts[i].on_foreign_names(pg, is_empty);
        }
    }
}
