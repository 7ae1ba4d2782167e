/*
 * form.h - how every durable file of a member begins: what it is, in the form of which level
 * (base/level.h), and which version of Hawser wrote it.
 *
 * These bytes are the same in every level, with a CRC of their own: a program can say of a file
 * that it cannot read who wrote it, and what the operator is to start.
 */
#ifndef HA_STORE_FORM_H
#define HA_STORE_FORM_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define FORM_BYTES 40
#define FORM_KIND_BYTES 7

/* `kind`: FORM_KIND_BYTES characters. Writes FORM_BYTES; the version is that of this program. */
void form_encode(const char *kind, uint8_t level, uint8_t *out);

/*
 * HA_OK with the level. HA_ECORRUPT, without a text: these are not the first bytes of such a file.
 * HA_EVERSION: this program does not speak its level; the text names `path`, both versions, both
 * levels, and what to do.
 */
int form_decode(const char *kind,
                const uint8_t *bytes,
                size_t len,
                const char *path,
                uint8_t *level,
                struct err *err) HA_MUST_CHECK;

/*
 * Says that `what` is of a level that this program does not speak. `version`: who wrote it; NULL
 * where nobody knows. Returns HA_EVERSION.
 */
int form_refuse(const char *what, uint8_t level, const char *version, struct err *err);

#endif
