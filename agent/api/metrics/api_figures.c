#include "agent/api/metrics/api_figures.h"

static void
note_margin(struct api_figures *f, struct mono now, int64_t margin_ms)
{
    if (f->margins[0].since.ms == 0 ||
        mono_sub(now, f->margins[0].since) >= API_FIGURES_PERIOD_MS) {
        f->margins[1] = f->margins[0];
        f->margins[0].since = now;
        f->margins[0].least_ms = margin_ms;
    } else if (margin_ms < f->margins[0].least_ms) {
        f->margins[0].least_ms = margin_ms;
    }
}

/* A lease that is given back loses its deadline before that has come. */
static void
observe_lease(struct api_figures *f, const struct core *core)
{
    const struct mono deadline = core->lease.deadline;

    if (f->deadline.ms != 0 && !mono_before(core->now, f->deadline)) {
        f->n_lapses++;
        note_margin(f, core->now, 0);
    } else if (f->deadline.ms != 0 && mono_before(f->deadline, deadline)) {
        note_margin(f, core->now, mono_sub(f->deadline, core->now));
    }
    f->deadline = mono_before(core->now, deadline) ? deadline : (struct mono){0};
}

void
api_figures_observe(struct api_figures *figures,
                    const struct core *core,
                    const struct event *event,
                    const struct effect_list *effects)
{
    observe_lease(figures, core);
    if (core->raft.leader != 0 && core->raft.term != figures->led_term) {
        figures->led_term = core->raft.term;
        figures->n_elections++;
    }
    if (event->type == EVENT_PROPOSED) {
        /* A command that the state machine refuses was committed all the same. */
        if (event->proposed.rc == HA_OK || event->proposed.rc == HA_EREFUSED) {
            figures->n_commits++;
            figures->commits_ms += mono_sub(core->now, figures->proposed_at);
        } else {
            figures->n_failed++;
        }
    }
    for (size_t i = 0; i < effects->n; i++) {
        if (effects->at[i].type == EFFECT_PROPOSE) { /* there is one at a time */
            figures->proposed_at = core->now;
        }
    }
}

bool
api_figures_margin(const struct api_figures *figures, struct mono now, int64_t *margin_ms)
{
    bool is_found = false;

    for (size_t i = 0; i < HA_COUNT_OF(figures->margins); i++) {
        const struct mono since = figures->margins[i].since;

        if (since.ms != 0 && mono_sub(now, since) / API_FIGURES_PERIOD_MS < 2 &&
            (!is_found || figures->margins[i].least_ms < *margin_ms)) {
            *margin_ms = figures->margins[i].least_ms;
            is_found = true;
        }
    }
    return is_found;
}
