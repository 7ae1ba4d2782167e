/*
 * again.h - the agent begins again in the same process: as a new member, or with other programs.
 *
 * Reading the configuration wipes the secrets from the environment, and the next run needs them. So
 * the environment is kept as it was given: in a file in memory, which no child inherits.
 */
#ifndef HA_SHELL_AGAIN_H
#define HA_SHELL_AGAIN_H

/* Before the configuration is read. */
void again_keep_environment(void);

/* With that HA_PG_MAJOR, unless it is 0. Returns only if it fails, with errno. */
void again_exec(char **argv, unsigned major);

#endif
