/*
 * config_internal.h - what the files of the configuration share. Nobody else includes it.
 */
#ifndef HA_SHELL_CONFIG_INTERNAL_H
#define HA_SHELL_CONFIG_INTERNAL_H

#include "agent/config/config.h"
#include "agent/config/config_value.h"

/* ---- config_env.c ---- */

/* The value of a variable in its canonical spelling, or NULL when it is not set or empty. REQUIREs
 * that the table has it. */
const char *config_env(const char *name);

/* The same, but the default of its row when it is not set. */
const char *config_env_or_default(const char *name);

/* Until it is called with NULL, config_env() asks `look_up` first. NULL from there: the environment
 * counts; "": the variable is not set. */
typedef const char *(*config_overlay_fn)(const void *data, const struct config_variable *v);
void config_env_overlay(config_overlay_fn look_up, const void *data);

/* secrets_read() from this environment. */
int config_env_secrets(struct secrets *out, unsigned wanted, struct err *err) HA_MUST_CHECK;

void config_warn(struct config *config, const char *fmt, ...) HA_PRINTF(2, 3);

/* Adds a warning for each removed variable in the environment, and for each span whose unit is
 * almost certainly a mistake. */
void config_env_warn_of_values(struct config *config);

/* Copies a text that must fit. `fallback` stands in when the variable is not set. */
int config_text(const char *name, const char *fallback, char *out, size_t size, struct err *err)
    HA_MUST_CHECK;

/* Reads a variable that has a type into its field. */
int config_read_value(const char *name, struct config *out, struct err *err) HA_MUST_CHECK;

/* HA_NOTIFY_FILE, or NULL. Unlike the other secrets, that one has several lines. */
const char *config_notify_file(void);

/* A secret from NAME, or from the file that NAME_FILE names; its length is 0 without either. */
int config_secret_text(const char *name, struct secret_text *out, struct err *err) HA_MUST_CHECK;

/* Refuses a variable that looks like the agent's and is not, and one that is set twice. */
int config_env_check_names(struct err *err) HA_MUST_CHECK;

/* Whether the first `len` bytes of `name` name a variable of Hawser or of libpq. */
bool config_env_is_reserved(const char *name, size_t len);

/* The value of a variable of another program; NULL if it is empty. */
const char *config_env_foreign(const char *name);

/* Whether a variable of another program is set, and whether PATH has a program. */
bool config_env_has(const char *name);
bool config_env_finds(const char *program);

/* Sets a variable for children. False if it has another value already. */
bool config_env_add(const char *name, const char *value);

/* Nothing that the agent starts inherits its secrets, or what people set for psql. */
void config_env_clean(void);

/* ---- config.c ---- */

/* variables.def, and then a row without a name. */
extern const struct config_variable CONFIG_VARIABLES[];

enum config_rows {
    ROWS_OF_ALL,      /* what every member judges */
    ROWS_OF_DATABASE, /* `.is_of_database` */
    ROWS_LIVE,        /* what can change while the agent runs */
};

/* Reads the typed values of these rows, and runs their THEN(). */
int config_read_rows(enum config_rows which, struct config *out, struct err *err) HA_MUST_CHECK;

/* ---- what the rows name ---- */

/* config_members.c: the lists of members, POSTGRES_PRIMARY_NODE, NODE_IP. */
int config_read_members(struct config *out, config_self_fn ask, struct err *err) HA_MUST_CHECK;

/* config_members.c: HA_LISTEN. */
int config_read_listen(struct config *out, struct err *err) HA_MUST_CHECK;

/* config_backup.c: what can change of HA_BACKUP_*; and the rest, which needs config_read_host(). */
int config_read_backup_plan(struct config *out, struct err *err) HA_MUST_CHECK;
int config_read_backup(struct config *out, struct err *err) HA_MUST_CHECK;

/* config_passed.c: HA_SERVER_ENV, HA_INITDB_ENV, HA_ENV_DIR; needs the secrets. */
int config_read_passed(struct config *out, struct err *err) HA_MUST_CHECK;

/* config_secret.c: all secrets; needs the member's kind. */
int config_read_secrets(struct config *out, struct err *err) HA_MUST_CHECK;

/* config_tls.c: HA_TLS_*; needs the member's address and name. */
int config_read_tls(struct config *out, struct err *err) HA_MUST_CHECK;

/* config_find.c: programs, the fence, the user to run PostgreSQL as. */
int config_read_host(struct config *out, struct err *err) HA_MUST_CHECK;

#endif
