/*
 * api_reads.h - what the cluster promises about reads on its standbys.
 */
#ifndef HA_API_READS_H
#define HA_API_READS_H

#include <jansson.h>
#include <stdint.h>

#include "agent/core/view/picture.h"

/* The word for an enum pg_reads. */
void api_reads_put_state(json_t *o, const char *key, uint8_t reads);

/* The setting on this member, and one sentence about all standbys. */
json_t *api_reads_json(const struct picture *p);

#endif
