/*
 * risk.h - what a change of the primary would lose, as of this moment.
 */
#ifndef HA_TOOLS_RISK_H
#define HA_TOOLS_RISK_H

#include "tools/hactl/common/client.h"

/* If a primary serves, has each agent among `answers` look afresh. True if one has: a status that
 * is read after this has the result. */
bool risk_look_afresh(const struct context *c, const struct answers *answers);

/* If that member took over; NULL: the best one. "" = nothing. */
const char *risk_text(const json_t *picture, const json_t *member);

#endif
