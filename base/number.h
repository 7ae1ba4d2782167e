/*
 * number.h - a number in a text that comes from outside.
 */
#ifndef HA_BASE_NUMBER_H
#define HA_BASE_NUMBER_H

#include <stdbool.h>
#include <stdint.h>

/* True if the text is decimal digits and nothing else (no sign, no space), and their value is at
 * most `max`. Otherwise `out` is not touched. */
bool number_parse(const char *text, uint64_t max, uint64_t *out);

#endif
