#include "agent/core/view/machine.h"

#include "agent/core/view/effects.h"
#include "base/require.h"

static const struct machine_row *
row_of(const struct machine_table *table, uint8_t state)
{
    REQUIRE(state < table->n, "a machine is in a state of its table");
    return &table->rows[state];
}

void
machine_move(const struct machine_table *table,
             struct machine *machine,
             struct effect_list *fx,
             uint8_t to,
             struct mono now)
{
    const struct machine_row *from = row_of(table, machine->state);

    REQUIRE((from->next & MACHINE_BIT(to)) != 0, "a machine moves as its table allows");
    if (to != machine->state) {
        effect_log(fx,
                   LOG_LEVEL_DEBUG,
                   0,
                   "machine_moved",
                   "%s: %s -> %s",
                   table->name,
                   from->name,
                   row_of(table, to)->name);
    }
    machine->n_late = to == machine->state ? machine->n_late : 0;
    machine->state = to;
    machine->since = now;
}

bool
machine_expire(const struct machine_table *table,
               struct machine *machine,
               struct effect_list *fx,
               struct mono now)
{
    const struct machine_row *row = row_of(table, machine->state);
    const uint32_t n_late = machine->n_late + 1;

    if (row->at_most_ms == 0 || mono_sub(now, machine->since) < (int64_t)row->at_most_ms) {
        return false;
    }
    machine_move(table, machine, fx, row->then, now);
    if (row->rule != 0) {
        machine->n_late = n_late;
    }
    if (row->rule != 0 && n_late == 1) {
        effect_log(
            fx, rule_level(row->rule), row->rule, "deadline_passed", "%s", rule_text(row->rule));
    }
    return true;
}

void
machine_excuse(struct machine *machine, int64_t ms)
{
    machine->since = mono_add(machine->since, ms);
}
