#include "store/commands/command_appoint.h"

#include "base/level.h"

void
command_appoint_put(struct codec_writer *w, const struct command *c, uint8_t level)
{
    codec_put_u64(w, c->appoint.reign);
    codec_put_u64(w, c->appoint.holder);
    codec_put_u64(w, c->appoint.epoch);
    codec_put_u64(w, c->appoint.wall_ms);
    codec_put_text(w, c->appoint.why);
    if (level >= LEVEL_MILE) {
        codec_put_u64(w, c->appoint.mile.end_lsn);
        codec_put_u64(w, c->appoint.mile.carried_bytes);
    }
    if (level >= LEVEL_POSITION) {
        codec_put_u64(w, c->appoint.lsn);
    }
}

void
command_appoint_get(struct codec_reader *r, struct command *c)
{
    c->appoint.reign = codec_get_u64(r);
    c->appoint.holder = codec_get_u64(r);
    c->appoint.epoch = codec_get_u64(r);
    c->appoint.wall_ms = codec_get_u64(r);
    codec_get_text(r, c->appoint.why, sizeof c->appoint.why);
    if (c->level >= LEVEL_MILE) {
        c->appoint.mile.end_lsn = codec_get_u64(r);
        c->appoint.mile.carried_bytes = codec_get_u64(r);
    }
    if (c->level >= LEVEL_POSITION) {
        c->appoint.lsn = codec_get_u64(r);
    }
}
