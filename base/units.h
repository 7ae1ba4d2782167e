/*
 * units.h - a size or a span of time, as people type it: "4g", "1.5 GB", "30m", "2 weeks", "1h30m".
 *
 * A size counts in powers of 1024, as PostgreSQL and Docker do, and needs no unit for bytes. A span
 * needs a unit unless it is 0. Pure.
 */
#ifndef HA_BASE_UNITS_H
#define HA_BASE_UNITS_H

#include <stdbool.h>
#include <stdint.h>

#define UNITS_TEXT_MAX 24
#define UNITS_WORDS_MAX 40

/* UNITS_MILLISECONDS takes the units of UNITS_SECONDS, and also "500ms" and "1.5s". */
enum units_kind { UNITS_BYTES, UNITS_SECONDS, UNITS_MILLISECONDS };

/* False, and `out` is not touched, for any other text and for more than 2^50. */
bool units_parse(enum units_kind kind, const char *text, uint64_t *out);

/* Writes the value as it is stored and passed on: a whole number with kB, MB or GB, or with s, min,
 * h or d. False if `text` has that form already, or is no such value. */
bool units_respell(enum units_kind kind, const char *text, char out[UNITS_TEXT_MAX]);

/* Writes a span for a message, in the largest unit that divides it: "1 minute", "90 seconds". */
void units_describe_ms(uint64_t ms, char out[UNITS_WORDS_MAX]);

#endif
