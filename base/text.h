/*
 * text.h - bounded texts, for code that runs in every step: snprintf() costs ten times as much.
 *
 * Memory: `out` is the caller's and has `size` bytes, at least one. It must not overlap the rest.
 * Errors: none. What does not fit is cut off, and `out` always ends with a NUL.
 */
#ifndef HA_BASE_TEXT_H
#define HA_BASE_TEXT_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/require.h"

/* Returns the length of what is in `out` now. */
size_t text_copy(char *out, size_t size, const char *text);

/* Writes what vsnprintf() writes, and is fast where `fmt` has no conversion other than %s. */
void text_vformat(char *out, size_t size, const char *fmt, va_list args) HA_PRINTF(3, 0);

/* How many letters must be changed, added or left out to make `name` of the `len` bytes of `text`.
 * SIZE_MAX for a name of more than 63 letters. */
size_t text_distance(const char *text, size_t len, const char *name);

bool text_begins(const char *text, const char *beginning);

/* Puts '?' in place of each byte that is not printable ASCII: for a foreign text in a log line. */
void text_make_printable(char *text);

/* Whether a byte of the text is an ASCII control character. Other UTF-8 passes. */
bool text_has_control(const char *text);

#endif
