#include "store/state/declaration_codec.h"

void
declaration_fields(struct codec io, struct declaration *d)
{
    codec_u64(io, &d->number);
    codec_text(io, d->primary, sizeof d->primary);
    codec_u32(io, &d->lease_ms);
    codec_u64(io, &d->max_lag);
    codec_u8(io, &d->failover);
    codec_u8(io, &d->sync);
    codec_u8(io, &d->sync_count);
    codec_u8(io, &d->n_members);
    for (size_t i = 0; codec_check(io, d->n_members <= HA_MEMBERS_MAX) && i < d->n_members; i++) {
        codec_text(io, d->members[i].address, sizeof d->members[i].address);
        codec_u8(io, &d->members[i].kind);
    }
}
