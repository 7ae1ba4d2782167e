#include "store/state/position.h"

#include "base/level.h"
#include "store/state/site.h"

void
position_raise(struct state *s, uint64_t lsn, bool is_required)
{
    struct position *p = &s->position;

    /* The WAL of a cluster that follows is the other site's, which keeps it. */
    if (s->level < LEVEL_POSITION || s->opened_reign == 0 || state_is_following(s)) {
        return;
    }
    if (lsn > p->written_lsn) {
        p->written_lsn = lsn;
    }
    if (is_required && lsn > p->required_lsn) {
        p->required_lsn = lsn;
        p->generation = s->generation;
    }
}

void
position_confirm(struct state *s, uint64_t lsn)
{
    struct position *p = &s->position;

    if (s->level >= LEVEL_CONFIRMED && lsn > p->confirmed_lsn && lsn <= p->written_lsn) {
        p->confirmed_lsn = lsn;
    }
}

void
position_begin(struct state *s, uint64_t lsn)
{
    s->position = (struct position){0};
    position_raise(s, lsn, false);
}

/* The holder of a reign that was never opened names a position only if its own WAL ends before the
 * one that it was appointed with. */
void
position_on_vacancy(struct state *s)
{
    if (s->final_lsn != 0 && (s->is_opened || s->final_lsn < s->position.appointed_lsn)) {
        position_raise(s, s->final_lsn + 1, true);
    }
}
