/*
 * users.h - the roles whose passwords Pgpool has, so that they can log in by SCRAM: those of
 * PGPOOL_USERS_FILE, and declared ones whose password file is in HA_ROLE_SECRETS_DIR.
 * With PGPOOL_SCRAM=all, there are only the first.
 *
 * Errors: they name the line or the role, never a password, and leave the list as it was.
 */
#ifndef HA_HAPOOL_PGPOOL_USERS_H
#define HA_HAPOOL_PGPOOL_USERS_H

#include "tools/hapool/agents/agents.h"

#define USERS_MAX 1024
#define USER_PASSWORD_MAX 125 /* with its NUL; Pgpool reads 128 bytes, of which 4 are "TEXT" */

struct user {
    char name[HAPOOL_NAME_MAX];
    char password[USER_PASSWORD_MAX];
};

struct users {
    unsigned n;
    struct user at[USERS_MAX];
};

/* As `ask` and `read_secrets` of driver.h. */
bool users_ask(struct hapool_agents *agents, const struct hapool_fact *fact);
int users_read(const struct hapool_config *config, bool *is_new, struct err *err) HA_MUST_CHECK;

/* What was read last. */
const struct users *users_listed(void);

#endif
