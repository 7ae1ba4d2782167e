/*
 * secrets.h - the secrets of a program: one for each purpose, in up to two generations.
 *
 * NAME, or the file in NAME_FILE, is the generation that is used. A second one, which is only
 * accepted, stands in the file NAME_OTHER_FILE; the default is NAME_FILE with ".other" appended,
 * and a file that does not exist means that there is none. A secret that is not given is derived
 * from the cluster secret, generation by generation, and that one from the superuser's password.
 * The agent and the tools share this file, so they come to the same bytes. docs/guide/security.md
 *
 * Memory: plain data of the caller, which secrets_read() keeps out of swap and core dumps.
 */
#ifndef HA_NET_SECRETS_H
#define HA_NET_SECRETS_H

#include <stdbool.h>

#include "base/err.h"
#include "trust/secrets/secret_text.h"

/* Each stands behind the one that it can be derived from. */
enum secret_purpose {
    SECRET_SUPERUSER = 0, /* POSTGRES_PASSWORD */
    SECRET_CLUSTER,       /* HA_CLUSTER_SECRET */
    SECRET_OBSERVER,      /* HA_OBSERVER_SECRET */
    SECRET_OPERATOR,      /* HA_OPERATOR_SECRET */
    SECRET_BREAKGLASS,    /* HA_BREAKGLASS_SECRET */
    SECRET_POOLER,        /* HA_POOLER_SECRET */
    SECRET_REPLICATION,   /* REPLICATION_PASSWORD */
    SECRET_PCP,           /* PCP_PASSWORD */
    SECRET_COUNT,
};

#define SECRET_BIT(purpose) (1U << (purpose))
#define SECRETS_ALL (SECRET_BIT(SECRET_COUNT) - 1)

enum secret_generation { SECRET_USED = 0, SECRET_OTHER, SECRET_GENERATIONS };

#define SECRET_PATH_MAX 256

struct secret {
    /* 0: this program does not have it; 1; 2: a rotation is under way, and the two differ. */
    unsigned n;
    struct secret_text generations[SECRET_GENERATIONS];
    /* What the used one would be if no file had a byte order mark; empty if it is the same. */
    struct secret_text unmarked;
    char paths[SECRET_GENERATIONS][SECRET_PATH_MAX]; /* "" = no file */
    bool is_given;                                   /* not derived */
};

struct secrets {
    struct secret of[SECRET_COUNT];
    unsigned wanted; /* SECRET_BIT()s */
};

/* The generation that is used. Its address stays the same when the secrets are read again. */
static inline const struct secret_text *
secrets_used(const struct secrets *secrets, enum secret_purpose purpose)
{
    return &secrets->of[purpose].generations[SECRET_USED];
}

/* getenv(), or what stands for it. An empty value counts as none. */
typedef char *(*secrets_env_fn)(const char *name);
typedef void (*secrets_warn_fn)(void *data, const char *text);

/* "HA_CLUSTER_SECRET", and "cluster". */
const char *secrets_variable(enum secret_purpose purpose);
const char *secrets_name(enum secret_purpose purpose);

/*
 * Reads the `wanted` ones (SECRET_BIT()s), and others only where a wanted one is derived from
 * them. One that is neither given nor can be derived is no error: its `n` is 0. On failure
 * `out` is wiped. First the process is guarded (key_guard_process()), unless HA_CORE_DUMPS=on.
 */
int secrets_read(struct secrets *out, unsigned wanted, secrets_env_fn env, struct err *err)
    HA_MUST_CHECK;

/*
 * Refuses a secret that is weak, or that serves two purposes. secrets_read() accepts those, because
 * a cluster that has one must run until it is rotated.
 */
int secrets_judge(const struct secrets *secrets, struct err *err) HA_MUST_CHECK;

/*
 * Reads the files again; `changed` gets the SECRET_BIT()s of those that differ now. All or nothing:
 * on failure `secrets` is as before. New values are judged, and those that it has already are not.
 */
int secrets_read_again(struct secrets *secrets, unsigned *changed, struct err *err) HA_MUST_CHECK;

/* Calls `warn` for each file that another user can read or write or whose byte order mark matters,
 * and for each secret that secrets_judge() would refuse. */
void secrets_warn(const struct secrets *secrets, secrets_warn_fn warn, void *data);

/* The SECRET_BIT()s of those that have two generations. */
unsigned secrets_rotating(const struct secrets *secrets);

/* Overwrites them. */
void secrets_wipe(struct secrets *secrets);

#endif
