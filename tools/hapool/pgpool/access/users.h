/*
 * users.h - the roles of PGPOOL_USERS_FILE, whose passwords Pgpool has in pool_passwd.
 *
 * Errors: they name the line or the role, never a password, and leave the list as it was.
 */
#ifndef HA_HAPOOL_PGPOOL_USERS_H
#define HA_HAPOOL_PGPOOL_USERS_H

#include "tools/hapool/hapool.h"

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

/* As `read_secrets` of driver.h. */
int users_read(bool *is_new, struct err *err) HA_MUST_CHECK;

/* What was read last. */
const struct users *users_listed(void);

#endif
