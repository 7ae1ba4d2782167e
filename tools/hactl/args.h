/*
 * args.h - the command line of hactl.
 */
#ifndef HA_TOOLS_ARGS_H
#define HA_TOOLS_ARGS_H

#include "tools/hactl/common/hactl.h"

/* Reads the command line. "VERB --help" becomes "help VERB". */
int args_parse(int argc, char **argv, struct options *out, struct err *err) HA_MUST_CHECK;

/* By name; NULL when there is none. */
const struct verb *args_verb(const char *name);

/* The i-th entry of verbs.def, which may be a group; NULL behind the last. */
const struct verb *args_verb_at(size_t i);

/* Fails for a word that is no verb, and names the nearest one. */
int args_check_verb(const char *word, struct err *err) HA_MUST_CHECK;

#endif
