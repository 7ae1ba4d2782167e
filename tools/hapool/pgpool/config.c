/*
 * The variables that only Pgpool has.
 */
#include "tools/hapool/pgpool/pgpool.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/hapool/env.h"

/* Why `line` gives no user, who is in `out` otherwise. What stands behind the first colon is the
 * password. No text shows a part of the line: it may be a password that has lost its name. */
static const char *
parse_user(char *line, struct hapool_user *out)
{
    char *colon = strchr(line, ':');

    if (colon == NULL) {
        return "no colon";
    }
    *colon = 0;
    if (line[0] == 0 || line[0] == ' ' || line[0] == '\t' || colon[-1] == ' ' ||
        colon[-1] == '\t') {
        return "no name, or a blank next to it, before the colon";
    }
    if (strlen(line) >= HAPOOL_NAME_MAX) {
        return "a name of more than 63 bytes";
    }
    if (colon[1] == 0 || strlen(colon + 1) >= HAPOOL_SECRET_MAX) {
        return colon[1] == 0 ? "no password behind the colon"
                             : "a password of more than 1023 bytes";
    }
    memcpy(out->name, line, strlen(line) + 1);
    memcpy(out->password, colon + 1, strlen(colon + 1) + 1);
    return NULL;
}

/* Puts the user of a line behind those that are known; why not. */
static const char *
add_user(struct hapool_config *config, char *line)
{
    static struct hapool_user user;
    const char *why;

    line[strcspn(line, "\r\n")] = 0;
    if (line[0] == 0 || line[0] == '#') {
        return NULL;
    }
    why = parse_user(line, &user);
    for (unsigned i = 1; why == NULL && i < config->n_users; i++) {
        why = strcmp(config->users[i].name, user.name) == 0 ? "a role that an earlier line has"
                                                            : NULL;
    }
    if (why == NULL && config->n_users == HAPOOL_USERS_MAX) {
        why = "too many roles: a gateway supports 63 and the superuser";
    }
    /* The superuser's password is that of POSTGRES_PASSWORD, whatever stands here. */
    if (why == NULL && strcmp(config->users[0].name, user.name) != 0) {
        config->users[config->n_users++] = user;
    }
    OPENSSL_cleanse(&user, sizeof user);
    return why;
}

static int
read_users_file(struct hapool_config *out, struct err *err)
{
    const char *path = env_get("PGPOOL_USERS_FILE");
    char line[HAPOOL_NAME_MAX + HAPOOL_SECRET_MAX + 3]; /* the longest, its end, and one more */
    const char *why = NULL;
    unsigned n = 0;
    FILE *f;

    if (path == NULL) {
        return HA_OK;
    }
    f = fopen(path, "re");
    if (f == NULL) {
        return err_set(err, HA_EINVAL, "PGPOOL_USERS_FILE=%s: %s", path, strerror(errno));
    }
    while (why == NULL && fgets(line, sizeof line, f) != NULL) {
        n++;
        why = strlen(line) == sizeof line - 1 ? "too long" : add_user(out, line);
    }
    OPENSSL_cleanse(line, sizeof line);
    (void)fclose(f);
    return why == NULL
               ? HA_OK
               : err_set(
                     err,
                     HA_EINVAL,
                     "PGPOOL_USERS_FILE=%s: line %u: %s; allowed: a line ROLE:PASSWORD for each "
                     "role, and comments that begin with #",
                     path,
                     n,
                     why);
}

int
pgpool_config_read(struct hapool_config *out, struct err *err)
{
    struct hapool_user *super = &out->users[0];

    out->n_users = 1;
    if (env_port("PGPOOL_PORT", 9999, &out->port, err) != HA_OK ||
        env_port("PGPOOL_PCP_PORT", 9898, &out->port_pcp, err) != HA_OK ||
        env_number("PGPOOL_NUM_INIT_CHILDREN", 32, 10000, &out->n_children, err) != HA_OK ||
        env_number("PGPOOL_MAX_POOL", 4, 1000, &out->max_pool, err) != HA_OK ||
        env_name("POSTGRES_USER", "postgres", super->name, err) != HA_OK ||
        env_name("POSTGRES_DB", super->name, out->database, err) != HA_OK ||
        env_name("PCP_USER", super->name, out->pcp_user, err) != HA_OK ||
        env_text("HAPOOL_PGPOOL", "/usr/sbin/pgpool", out->program, sizeof out->program, err) !=
            HA_OK ||
        env_secret("POSTGRES_PASSWORD", super->password, err) != HA_OK ||
        env_secret("PCP_PASSWORD", out->pcp_password, err) != HA_OK ||
        read_users_file(out, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (super->password[0] == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "POSTGRES_PASSWORD_FILE is not set; allowed: the path of a file with the "
                       "superuser's password");
    }
    if (out->pcp_password[0] == 0) {
        memcpy(out->pcp_password, super->password, sizeof super->password);
    }
    return HA_OK;
}
