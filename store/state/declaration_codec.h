/*
 * declaration_codec.h - a declaration as bytes, for commands and snapshots.
 */
#ifndef HA_STORE_DECLARATION_CODEC_H
#define HA_STORE_DECLARATION_CODEC_H

#include "base/codec_field.h"
#include "store/state/state.h"

/* Fails on a member count out of bounds. It is read into zeros. */
void declaration_fields(struct codec io, struct declaration *d);

#endif
