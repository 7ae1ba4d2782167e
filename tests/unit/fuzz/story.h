/*
 * story.h - commands that are accepted: the seeds of what is made of commands.
 *
 * Each command is a compare-and-set, and a fuzzer never guesses what the state holds. Here it says
 * which fields are to be the state's, and leaves the others as the bytes have them.
 */
#ifndef HA_TESTS_FUZZ_STORY_H
#define HA_TESTS_FUZZ_STORY_H

#include "store/commands/command.h"

/* Which fields of a command story_fit() takes from the state. */
#define STORY_COUNTERS 1U /* reign, generations, epoch, era */
#define STORY_MEMBER 2U   /* the member that it is about: entry `pick`, or the holder */
#define STORY_LEDGER 4U   /* system identifier, timeline, lineage */
#define STORY_ALL 7U

void story_fit(struct command *c, const struct state *s, unsigned fields, unsigned pick);

/*
 * Command n of the life of one cluster, in which every kind comes, and what to fit it with. False
 * behind the last.
 */
bool story_command(unsigned n, struct command *c, unsigned *pick);

/* The state behind the first n of them, each accepted. False when there are fewer. */
bool story_state(unsigned n, struct state *out);

#endif
