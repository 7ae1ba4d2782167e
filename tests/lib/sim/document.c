/*
 * The replicated document: a person changes it through any agent, each member remembers the newest
 * that it has applied, as agent/shell/settings/document.c does, and takes its settings from there.
 * What must hold: one version is one document, and an answer to that person is true.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/level.h"
#include "tests/lib/sim/sim.h"

static bool
is_of_era(const struct sim_node *n, const struct state *state)
{
    return n->core.durable.era == n->sim->era && state->era == n->sim->era;
}

static void
check_version(struct sim_node *n, const struct document_store *store)
{
    const struct document *doc = &store->current;
    struct document_revision revision;
    struct sim_version seen = {.crc = crc32c(0, doc->bytes, doc->len)};

    REQUIRE(doc->version < SIM_VERSIONS_MAX, "the table of versions is large enough");
    struct sim_version *known = &n->sim->versions[doc->version];

    if (!document_store_revision(store, doc->version, &revision)) {
        sim_violation(n->sim, n, "its history lacks the newest change of the document");
        return;
    }
    seen.change = (unsigned)strtoul(revision.note, NULL, 10);
    if (known->change != 0 && (known->change != seen.change || known->crc != seen.crc)) {
        sim_violation(n->sim, n, "has another document than others as one version");
    }
    if (n->sim->is_refused_change[seen.change]) {
        sim_violation(n->sim, n, "applies a change of the document that was refused");
    }
    *known = seen;
}

static void
read_settings(struct sim_node *n)
{
    const struct document_place place = {.address = n->address};

    for (size_t i = 0; i < SIM_LEAST_COUNT; i++) {
        const char *value =
            document_value(&n->document.known, DOCUMENT_POSTGRES, place, SIM_LEAST_NAMES[i]);

        n->declared.at[i] = value == NULL ? 0 : (uint32_t)strtoul(value, NULL, 10);
    }
}

void
document_on_applied(void *node, const struct state *state, const struct document_store *store)
{
    struct sim_node *n = node;
    struct sim_document *d = &n->document;
    const struct document *doc = &store->current;

    if (doc->version != state->document_version) {
        sim_violation(n->sim, n, "its document is not of the version that its state names");
    }
    if (doc->version != 0 && is_of_era(n, state)) {
        check_version(n, store);
    }
    if (state->era > d->era || (state->era == d->era && doc->version > d->known.version)) {
        d->era = state->era;
        memcpy(&d->known, doc, offsetof(struct document, bytes) + doc->len);
        read_settings(n);
    }
}

void
document_forget(struct sim_node *n)
{
    n->document.era = 0;
    n->document.known.version = 0;
    n->document.known.len = 0;
    read_settings(n);
}

void
document_change(struct sim_node *n, const struct sim_node *only, size_t setting, uint32_t value)
{
    struct sim *sim = n->sim;
    struct sim_document *d = &n->document;
    struct event e = {.type = EVENT_REQUEST};
    char text[16];
    const struct document_entry entry = {.section = DOCUMENT_POSTGRES,
                                         .scope = only == NULL ? DOCUMENT_SCOPE_ALL : only->address,
                                         .name = SIM_LEAST_NAMES[setting],
                                         .value = text};
    struct err err = {0};

    if (!n->is_on || d->asked_life == n->life || n->core.state.level < LEVEL_DOCUMENT ||
        n->agent_frozen_until > sim->now || n->node_frozen_until > sim->now) {
        return;
    }
    (void)snprintf(text, sizeof text, "%u", value);
    sim_trace(sim, n, "hactl settings set %s=%s, for %s", entry.name, text, entry.scope);
    document_copy(&d->candidate, &d->known);
    const int rc = document_set(&d->candidate, &entry, &err);

    REQUIRE(rc == HA_OK && sim->n_changes < SIM_PLAN_MAX, "the change is small, and planned");
    d->asked_life = n->life;
    d->asked_era = d->era;
    d->change = ++sim->n_changes;
    d->command = (struct command){.type = COMMAND_DOCUMENT,
                                  .document = {.replaces = d->known.version,
                                               .wall_ms = (uint64_t)(sim->now / SIM_MS),
                                               .bytes = d->candidate.bytes,
                                               .len = d->candidate.len,
                                               .who = "sim"}};
    (void)snprintf(d->command.document.note, HA_WHY_MAX, "%u", d->change);
    e.request.type = REQUEST_DOCUMENT;
    e.request.token = SIM_TOKEN_DOCUMENT;
    e.request.command = &d->command;
    agent_give(n, &e);
}

void
document_on_reply(struct sim_node *n, int rc)
{
    struct sim *sim = n->sim;
    struct sim_document *d = &n->document;
    const uint64_t version = d->command.document.replaces + 1;
    const struct sim_version *made = &sim->versions[version];
    const uint32_t crc = crc32c(0, d->candidate.bytes, d->candidate.len);

    d->asked_life = 0;
    if (d->asked_era != sim->era || !is_of_era(n, &n->core.state)) {
        return;
    }
    if (rc == HA_OK) {
        sim->acked_version = version > sim->acked_version ? version : sim->acked_version;
        if (made->change != 0 && (made->change != d->change || made->crc != crc)) {
            sim_violation(sim, n, "acknowledges a change that the document does not have");
        }
    } else if (rc != HA_EUNKNOWN) {
        sim->is_refused_change[d->change] = true;
        if (made->change == d->change) {
            sim_violation(sim, n, "refuses a change of the document that was made");
        }
    }
}

bool
document_is_everywhere(const struct sim *sim, char why[160])
{
    const struct document *first = &sim->nodes[sim->live_node].document.known;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        const struct document *own = &n->document.known;

        if (sim->is_member[n->self] &&
            (own->version < sim->acked_version || own->version != n->core.state.document_version ||
             own->len != first->len || memcmp(own->bytes, first->bytes, own->len) != 0)) {
            (void)snprintf(why, 160, "node%u does not have the newest document", n->self + 1U);
            return false;
        }
    }
    return true;
}
