/*
 * args.h - the command line of hactl, and its help.
 */
#ifndef HA_TOOLS_ARGS_H
#define HA_TOOLS_ARGS_H

#include "tools/hactl/common/hactl.h"

/* Reads the command line. out->verb is NULL only with --help. */
int args_parse(int argc, char **argv, struct options *out, struct err *err) HA_MUST_CHECK;

/* By name, or the i-th of the table; NULL when there is none. */
const struct verb *args_verb(const char *name);
const struct verb *args_verb_at(size_t i);

void args_help(FILE *to);
void args_verb_help(FILE *to, const struct verb *verb);

#endif
