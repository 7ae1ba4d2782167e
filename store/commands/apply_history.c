#include "store/commands/apply_history.h"

#include <string.h>

static void
forget(struct state *s, uint32_t i)
{
    s->n_history--;
    memmove(&s->history[i], &s->history[i + 1], (s->n_history - i) * sizeof s->history[0]);
    memset(&s->history[s->n_history], 0, sizeof s->history[0]);
}

/* The oldest row without a timeline, else the oldest. */
static uint32_t
least_needed(const struct state *s)
{
    for (uint32_t i = 0; i < s->n_history; i++) {
        if (s->history[i].timeline == 0) {
            return i;
        }
    }
    return 0;
}

struct reign_row *
history_append(struct state *s, uint64_t reign)
{
    struct reign_row *row;

    if (s->n_history == HA_HISTORY_MAX) {
        forget(s, least_needed(s));
    }
    row = &s->history[s->n_history++];
    memset(row, 0, sizeof *row);
    row->reign = reign;
    return row;
}
