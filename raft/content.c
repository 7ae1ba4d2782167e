#include "raft/content.h"

#include <arpa/inet.h>

/* A promotion skips the numbers of history files that it finds, and a force a thousand reigns. */
#define STEP_MAX ((uint64_t)1 << 20)

static bool
is_address(const char *text)
{
    struct in6_addr bytes;

    return inet_pton(AF_INET, text, &bytes) == 1 || inet_pton(AF_INET6, text, &bytes) == 1;
}

static bool
lists_addresses(const struct declaration *d)
{
    for (size_t i = 0; i < d->n_members && i < HA_MEMBERS_MAX; i++) {
        if (!is_address(d->members[i].address)) {
            return false;
        }
    }
    return true;
}

static bool
names_addresses(const struct command *c)
{
    switch (c->type) {
    case COMMAND_FOUND:
        return lists_addresses(&c->found.declaration);
    case COMMAND_DECLARE:
        return lists_addresses(&c->declare.declaration);
    case COMMAND_LIST:
        return lists_addresses(&c->list.declaration);
    case COMMAND_MEMBER_ADD:
        return is_address(c->members.spec.address);
    default:
        return true; /* apply takes no other address than one that the state has already */
    }
}

/* The first timeline is that of the data which the cluster began with. */
static bool
is_far_ahead(const struct state *own, uint32_t timeline)
{
    return own->opened_reign != 0 && timeline > state_next_timeline(own) + STEP_MAX;
}

/* The newest that a command about the other site names; 0 for all others. */
static uint32_t
site_timeline_of(const struct command *c)
{
    const struct site_history *h = &c->followed.history;

    if (c->type == COMMAND_FOLLOWED && h->n != 0) {
        return h->at[h->n - 1].timeline;
    }
    return c->type == COMMAND_SITE ? c->site.data.timeline : 0;
}

const char *
content_command_fault(const struct state *own, const struct command *command)
{
    if (!names_addresses(command)) {
        return "a member whose address is not an IP address";
    }
    if ((command->type == COMMAND_OPENED && is_far_ahead(own, command->opened.timeline)) ||
        (command->type == COMMAND_ACCEPT && is_far_ahead(own, command->accept.timeline)) ||
        is_far_ahead(own, site_timeline_of(command))) {
        return "a timeline far ahead of the cluster's";
    }
    return NULL;
}

const char *
content_state_fault(const struct state *own, const struct state *later)
{
    bool are_addresses = lists_addresses(&later->declaration);

    for (const struct member *m = later->members; m < later->members + HA_MEMBER_SLOTS; m++) {
        are_addresses = are_addresses && (m->id == 0 || is_address(m->address));
    }
    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        are_addresses =
            are_addresses && (later->expelled[i][0] == 0 || is_address(later->expelled[i]));
    }
    if (!are_addresses) {
        return "an address in it is not an IP address";
    }
    if (own->opened_reign != 0 &&
        (later->reign > own->reign + STEP_MAX || is_far_ahead(own, later->timeline))) {
        return "its reign or timeline is far ahead of the cluster's";
    }
    return NULL;
}
