#include "store/state/position.h"

#include "base/level.h"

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

int
position_apply(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_POSITION || s->opened_reign == 0 || c->position.reign != s->reign ||
        c->position.sysid != s->sysid || c->position.timeline != s->timeline) {
        return HA_EREFUSED;
    }
    position_raise(s, c->position.lsn, c->position.is_required);
    return HA_OK;
}

void
position_put(struct codec_writer *w, const struct position *p)
{
    codec_put_u64(w, p->written_lsn);
    codec_put_u64(w, p->required_lsn);
    codec_put_u64(w, p->generation);
    codec_put_u64(w, p->appointed_lsn);
}

void
position_get(struct codec_reader *r, struct position *p)
{
    p->written_lsn = codec_get_u64(r);
    p->required_lsn = codec_get_u64(r);
    p->generation = codec_get_u64(r);
    p->appointed_lsn = codec_get_u64(r);
}

void
position_put_command(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->position.reign);
    codec_put_u64(w, c->position.sysid);
    codec_put_u64(w, c->position.lsn);
    codec_put_u32(w, c->position.timeline);
    codec_put_bool(w, c->position.is_required);
}

void
position_get_command(struct codec_reader *r, struct command *c)
{
    c->position.reign = codec_get_u64(r);
    c->position.sysid = codec_get_u64(r);
    c->position.lsn = codec_get_u64(r);
    c->position.timeline = codec_get_u32(r);
    c->position.is_required = codec_get_bool(r);
}
