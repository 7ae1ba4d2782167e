#include "agent/api/patroni/patroni_node.h"

#include <stdlib.h>
#include <string.h>

#include "store/state/sync.h"

#define STATE_STOPPED 12

/* The rule is always ANY n (...), so only the numbers tell whether one standby has every commit. */
enum patroni_sync
patroni_sync_of(const struct picture *p, const struct picture_member *member)
{
    const struct state *s = &p->view->core->state;

    if (member == NULL || member->id == s->holder || s->sync_count == 0 ||
        (sync_bit(s, member->id) & s->sync_set) == 0) {
        return PATRONI_ASYNC;
    }
    return s->sync_count >= sync_size(s->sync_set) + s->sync_lost ? PATRONI_SYNC : PATRONI_QUORUM;
}

const char *
patroni_state(const struct core *core)
{
    const uint8_t restart = core->restart.machine.state;

    if (core->pg.run != PG_RUN_UP && (restart == RESTART_STOP || restart == RESTART_START)) {
        return "restarting";
    }
    return picture_pg_state(&core->pg, core->server.op);
}

unsigned
patroni_state_number(const struct core *core)
{
    static const struct {
        const char *text;
        unsigned number;
    } NUMBERS[] = {{"initializing new cluster", 0},
                   {"creating replica", 4},
                   {"running", 5},
                   {"starting", 6},
                   {"restarting", 9},
                   {"stopping", 11},
                   {"crashed", 14}};
    const char *state = patroni_state(core);

    for (size_t i = 0; i < HA_COUNT_OF(NUMBERS); i++) {
        if (strcmp(NUMBERS[i].text, state) == 0) {
            return NUMBERS[i].number;
        }
    }
    return STATE_STOPPED;
}

const char *
patroni_replication_state(const struct picture *p)
{
    const struct pg_facts *pg = &p->view->core->pg;

    if (pg->run != PG_RUN_UP || !pg->is_in_recovery) {
        return "";
    }
    if (pg->is_streaming) {
        return "streaming";
    }
    return p->view->server.has_restore_command ? "in archive recovery" : "";
}

uint64_t
patroni_dcs_last_seen(const struct picture *p)
{
    const struct core *core = p->view->core;

    if (core->raft.leader != 0) {
        return p->view->wall_ms / 1000;
    }
    if (!mono_before(core->started_at, core->led_at)) {
        return 0;
    }
    return (p->view->wall_ms - (uint64_t)mono_sub(p->view->now, core->led_at)) / 1000;
}

bool
patroni_parse_bytes(const char *text, uint64_t *out)
{
    static const struct {
        const char *unit;
        unsigned shift;
    } UNITS[] = {{"", 0}, {"B", 0}, {"kB", 10}, {"MB", 20}, {"GB", 30}, {"TB", 40}};
    char *end = NULL;
    const unsigned long long number = strtoull(text, &end, 10);

    for (size_t i = 0; end != text && i < HA_COUNT_OF(UNITS); i++) {
        if (strcmp(end, UNITS[i].unit) == 0 && number < 1ULL << 20 << (40 - UNITS[i].shift)) {
            *out = number << UNITS[i].shift;
            return true;
        }
    }
    return false;
}
