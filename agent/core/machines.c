/*
 * No state lasts for ever, whatever the rules of the machine think of: its time is over here, for
 * all machines alike.
 */
#include "agent/core/machines.h"

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/bootstrap/rules_survey.h"
#include "agent/core/lease/rules_vacate.h"
#include "agent/core/membership/rules_recover.h"
#include "agent/core/switchover/rules_handover.h"
#include "agent/core/switchover/rules_restart.h"
#include "agent/core/switchover/rules_stop.h"
#include "agent/core/view/machine.h"
#include "agent/core/view/server.h"

const struct machine_table *const MACHINES[MACHINES_COUNT] = {
    &HANDOVER_MACHINE,
    &RESTART_MACHINE,
    &REBUILD_MACHINE,
    &SURVEY_MACHINE,
    &VACATE_MACHINE,
    &STOP_MACHINE,
    &RECOVER_MACHINE,
    &SERVER_MACHINE,
};

static struct machine *
machine_of(struct core *core, const struct machine_table *table)
{
    return (void *)((char *)core + table->at);
}

void
rules_machines(struct core *core, struct effect_list *fx)
{
    for (size_t i = 0; i < MACHINES_COUNT; i++) {
        const struct machine_table *table = MACHINES[i];
        struct machine *machine = machine_of(core, table);
        const uint8_t from = machine->state;

        if (machine_expire(table, machine, fx, core->now) && table->on_late != NULL) {
            table->on_late(core, fx, from);
        }
    }
}

void
machines_excuse(struct core *core, int64_t ms)
{
    for (size_t i = 0; i < MACHINES_COUNT; i++) {
        machine_excuse(machine_of(core, MACHINES[i]), ms);
    }
}
