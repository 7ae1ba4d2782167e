/*
 * message_mile.h - the bytes of what agents say about the last mile.
 */
#ifndef HA_CORE_MESSAGE_MILE_H
#define HA_CORE_MESSAGE_MILE_H

#include "agent/core/io/message.h"
#include "base/codec.h"

/* Its fields of a status. */
void message_mile_put_status(struct codec_writer *w, const struct status *s);
void message_mile_get_status(struct codec_reader *r, struct status *s);

/* By m->type, which is MESSAGE_MILE_ASK or MESSAGE_MILE_PIECE. A fault fails the reader. */
void message_mile_put(struct codec_writer *w, const struct message *m);
void message_mile_get(struct codec_reader *r, struct message *m);

#endif
