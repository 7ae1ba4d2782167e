/*
 * options.h - the table of hactl's options, which the parser, --help and the completion all read.
 */
#ifndef HA_TOOLS_HACTL_OPTIONS_H
#define HA_TOOLS_HACTL_OPTIONS_H

#include "tools/hactl/common/hactl.h"

#define OPTIONS_MAX 96

struct option_row {
    const char *name;
    char letter; /* 0 = none. It may mean another option to another verb. */
    /* NULL = none; "a|b" is completed to these, NODE to a member and FILE to a file. In brackets it
     * is a number that may be left out. */
    const char *arg;
    /* NULL = every verb takes it. Else those do whose row in verbs.def has the name and then this
     * text, which is "" unless several rows have the name. */
    const char *variant;
    size_t offset; /* in struct options: of a bool without `arg`, else of a text */
    int (*take)(const char *text, struct options *out, struct err *err); /* instead of `offset` */
    const char *help; /* NULL: another spelling of the row before, which is not shown */
};

/* The i-th row, or NULL behind the last. */
const struct option_row *options_row(size_t i);

/* `verb` is NULL while none has been named. */
bool options_is_for(const struct option_row *row, const struct verb *verb);

/* Stores an option. `text` is its argument, which is borrowed, or NULL. */
int options_take(const struct option_row *row,
                 const char *text,
                 struct options *out,
                 struct err *err) HA_MUST_CHECK;

#endif
