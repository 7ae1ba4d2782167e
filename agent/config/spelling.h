/*
 * spelling.h - the one spelling of a variable's value that is stored, compared and passed on.
 *
 * A word may be typed in any letter case, and a number with leading zeros or with any unit of
 * base/units.h. Every program removes that freedom where a value comes in, so that no later reader
 * has to know of it: not a script, Docker, libpq, or an agent of an earlier release.
 *
 * Threads: one at a time.
 */
#ifndef HA_CONFIG_SPELLING_H
#define HA_CONFIG_SPELLING_H

#include "base/err.h"

/*
 * The result lives at least as long as `value`. It is `value` itself for NULL, for free text, for a
 * word that the variable does not have, and for a name that is not in variables.def.
 */
const char *spelling_canonical(const char *name, const char *value);

/*
 * Adds a warning to `warnings`, which begins zeroed, if the value is a span that is so short that
 * its unit is almost certainly a mistake. For example, HA_SCRUB_EVERY=1m is a minute and not a
 * month. The warning shows how the span was understood. `value` may be NULL.
 */
void spelling_warn(const char *name, const char *value, struct err *warnings);

#endif
