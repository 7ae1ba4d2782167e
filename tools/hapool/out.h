/*
 * out.h - writes a file of the run directory: mode 0600, and complete or not there.
 */
#ifndef HA_HAPOOL_OUT_H
#define HA_HAPOOL_OUT_H

#include <stdio.h>

#include "tools/hapool/hapool.h"

struct out {
    FILE *f;
    char path[HAPOOL_PATH_MAX + 64];
    char next[HAPOOL_PATH_MAX + 72];
};

/* After HA_OK the caller writes to `o->f`, and calls out_close(). */
int out_open(struct out *o, const char *dir, const char *name, struct err *err) HA_MUST_CHECK;

/* Puts the file in place, unless a write has failed. */
int out_close(struct out *o, struct err *err) HA_MUST_CHECK;

/* A short text for another process; NULL removes the file. A failure is only logged. */
void out_note(const char *dir, const char *name, const char *text);
bool out_read_note(const char *dir, const char *name, char *text, size_t size);

#endif
