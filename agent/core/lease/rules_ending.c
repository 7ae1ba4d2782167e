/*
 * A PostgreSQL that shall end and does not. A kill is over in a fraction of a second, whoever asked
 * for it; what is still there after a lease waits in the kernel, as for a disk that does not
 * answer, and no signal reaches it. Its holder asks for no lease any more: the last one runs out,
 * the fence refuses whatever that server would still write, and another may take over. The reign is
 * not given back before the server is dead (INV-5).
 */
#include "agent/core/lease/rules_ending.h"

#include <string.h>

#include "agent/core/view/effects.h"

#define END_MS_MIN 1500   /* after a clean end the last children have a second for their own */
#define ARCHIVER_MS 10000 /* half of the time that a clean stop has */

/* A clean stop keeps its lease: the last WAL leaves under it. Its own time is in server.c. */
static bool
is_ending(const struct core *core)
{
    return core->server.is_killing ||
           (core->pg.run == PG_RUN_STOPPING && core->server.op != PG_OP_STOP_FAST);
}

/* A server that no kill ends may still write: the holder asks for no lease then, and its lease runs
 * out. */
static bool
is_overdue(const struct core *core)
{
    const int64_t lease = core->state.declaration.lease_ms;

    return core->ending.since.ms != 0 &&
           mono_sub(core->now, core->ending.since) > (lease > END_MS_MIN ? lease : END_MS_MIN);
}

/* The successor has the last record; where none is named, every member that streams from here. */
static bool
is_last_record_delivered(const struct core *core)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];
        const bool is_owed = core->state.handover != 0
                                 ? p->status.id == core->state.handover
                                 : peer_is_fresh(core, p) && p->status.pg.is_streaming &&
                                       strcmp(p->status.pg.upstream, core->config.address) == 0;

        if (p->address[0] != 0 && is_owed && p->status.pg.lsn <= core->pg.lingers_lsn) {
            return false;
        }
    }
    return true;
}

/* After a demotion no next primary archives what this one leaves. */
static bool
waits_for_archiver(const struct core *core)
{
    return state_is_demoting(&core->state) && core->pg.unarchived.lsn != 0 &&
           mono_sub(core->now, core->server.op_at) < ARCHIVER_MS;
}

void
rules_ending(struct core *core, struct effect_list *fx)
{
    const bool was_stuck = core->ending.is_stuck;

    if (core->server.op == PG_OP_STOP_FAST && core->pg.lingers_lsn != 0 &&
        is_last_record_delivered(core) && !waits_for_archiver(core)) {
        (void)effect_push(fx, EFFECT_PG_CUT_STOP);
    }
    if (!is_ending(core)) {
        core->ending.since = (struct mono){0};
    } else if (core->ending.since.ms == 0) {
        core->ending.since = core->now;
    }
    core->ending.is_stuck = is_overdue(core);
    if (core->ending.is_stuck && !was_stuck) {
        effect_log(
            fx,
            LOG_LEVEL_ERROR,
            RULE_KILL_HANGS,
            "no_end",
            "PostgreSQL was killed but does not exit: it is blocked in the kernel, probably by a "
            "disk that does not respond. This member cannot accept writes until the process is "
            "gone. Check this machine's disks; if they are healthy, restart the machine");
    }
}

/* True while it lasts. An agent that is asked to stop does so: the end of the container kills what
 * can be killed. */
bool
ending_step(struct core *core, struct effect_list *fx)
{
    if (!core->ending.is_stuck) {
        return false;
    }
    core_explain(core, fx, RULE_KILL_HANGS);
    if (core_is_stopping(core)) {
        effect_exit(core, fx, 1, "shutdown requested; PostgreSQL was killed but does not exit");
    }
    return true;
}

void
ending_excuse(struct core *core)
{
    core->ending.since = (struct mono){0};
}
