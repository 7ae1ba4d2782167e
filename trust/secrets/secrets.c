#include "trust/secrets/secrets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "trust/secrets/key.h"
#include "trust/secrets/secret_derive.h"
#include "trust/secrets/secret_strength.h"

/* A guess of a key can be tried against one recorded message, at the speed of a hash. A guess of a
 * password costs a login, or scrypt. */
#define KEY_BITS 80
#define PASSWORD_BITS 40
#define VARIABLE_MAX 48
#define SOURCE_MAX (VARIABLE_MAX + SECRET_PATH_MAX)
#define IF_IN_USE ". If your cluster already uses this secret, rotate it (docs/guide/security.md)"

static const struct {
    const char *name;
    const char *variable;
    unsigned least_bits;
} PURPOSES[SECRET_COUNT] = {
    [SECRET_SUPERUSER] = {"superuser", "POSTGRES_PASSWORD", PASSWORD_BITS},
    [SECRET_CLUSTER] = {"cluster", "HA_CLUSTER_SECRET", KEY_BITS},
    [SECRET_OBSERVER] = {"observer", "HA_OBSERVER_SECRET", KEY_BITS},
    [SECRET_OPERATOR] = {"operator", "HA_OPERATOR_SECRET", KEY_BITS},
    [SECRET_BREAKGLASS] = {"breakglass", "HA_BREAKGLASS_SECRET", KEY_BITS},
    [SECRET_POOLER] = {"pooler", "HA_POOLER_SECRET", KEY_BITS},
    [SECRET_REPLICATION] = {"replication", "REPLICATION_PASSWORD", PASSWORD_BITS},
    [SECRET_PCP] = {"pcp", "PCP_PASSWORD", KEY_BITS}, /* PCP sends an MD5 hash of it */
};

static const char *const SUFFIXES[SECRET_GENERATIONS] = {"", "_OTHER"};

const char *
secrets_variable(enum secret_purpose purpose)
{
    return PURPOSES[purpose].variable;
}

const char *
secrets_name(enum secret_purpose purpose)
{
    return PURPOSES[purpose].name;
}

static bool
is_same(const struct secret_text *a, const struct secret_text *b)
{
    return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* How a message names one generation: the variable, and the file if there is one. */
static const char *
source_of(const struct secrets *s, unsigned p, unsigned g, char out[SOURCE_MAX])
{
    const char *path = s->of[p].paths[g];

    (void)snprintf(out,
                   SOURCE_MAX,
                   "%s%s%s%s",
                   PURPOSES[p].variable,
                   SUFFIXES[g],
                   path[0] != 0 ? "_FILE=" : "",
                   path);
    return out;
}

/* ---- what the environment says ---- */

static const char *
get(secrets_env_fn env, const char *name, const char *suffix)
{
    char variable[VARIABLE_MAX];

    (void)snprintf(variable, sizeof variable, "%s%s", name, suffix);
    const char *value = env(variable);
    return value == NULL || value[0] == 0 ? NULL : value;
}

static int
guard_process(secrets_env_fn env, struct err *err)
{
    const char *value = get(env, "HA_CORE_DUMPS", "");

    if (value == NULL || strcasecmp(value, "off") == 0) {
        key_guard_process();
    } else if (strcasecmp(value, "on") != 0) {
        return err_set(err, HA_EINVAL, "HA_CORE_DUMPS=%.40s: unknown value. Use off or on", value);
    }
    return HA_OK;
}

static int
find(struct secret *secret, const char *variable, secrets_env_fn env, struct err *err)
{
    static const char OTHER[] = ".other";
    const size_t longest = SECRET_PATH_MAX - sizeof OTHER;
    const char *value = get(env, variable, "");
    const char *path = get(env, variable, "_FILE");
    const char *other = get(env, variable, "_OTHER_FILE");

    if ((path != NULL && strlen(path) > longest) || (other != NULL && strlen(other) > longest)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s_FILE or %s_OTHER_FILE: too long. Use a path of at most %zu characters",
                       variable,
                       variable,
                       longest);
    }
    if (path != NULL) {
        (void)snprintf(secret->paths[SECRET_USED], SECRET_PATH_MAX, "%s", path);
        (void)snprintf(secret->paths[SECRET_OTHER], SECRET_PATH_MAX, "%s%s", path, OTHER);
    }
    if (other != NULL) {
        (void)snprintf(secret->paths[SECRET_OTHER], SECRET_PATH_MAX, "%s", other);
    }
    secret->is_given = value != NULL || path != NULL;
    return value == NULL
               ? HA_OK
               : secret_text_read(variable, value, path, &secret->generations[SECRET_USED], err);
}

/* Backwards, so that what a secret is derived from is known to be wanted when its turn comes. */
static int
find_all(struct secrets *s, secrets_env_fn env, struct err *err)
{
    int rc = HA_OK;

    for (unsigned p = SECRET_COUNT; rc == HA_OK && p-- > 0;) {
        if ((s->wanted & SECRET_BIT(p)) == 0) {
            continue;
        }
        rc = find(&s->of[p], PURPOSES[p].variable, env, err);
        if (!s->of[p].is_given) {
            s->wanted |= SECRET_BIT(p > SECRET_CLUSTER ? SECRET_CLUSTER : SECRET_SUPERUSER);
        }
    }
    return rc;
}

/* ---- reading and judging ---- */

/* The file is usually absent, so whoever may create one in its directory could choose a secret. */
static int
check_owner_of_other(const struct secret *secret, const char *name, struct err *err)
{
    const char *path = secret->paths[SECRET_OTHER];
    struct stat other;
    struct stat used;

    if (lstat(path, &other) != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s_FILE=%s: %s. Make that file readable, or remove it",
                       name,
                       path,
                       strerror(errno));
    }
    if (other.st_uid == 0 || other.st_uid == geteuid() ||
        (stat(secret->paths[SECRET_USED], &used) == 0 && used.st_uid == other.st_uid)) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "%s_FILE=%s: the file belongs to user id %u, so it is not trusted. Use chown to "
                   "give it to root, or to the owner of the main file of this secret",
                   name,
                   path,
                   (unsigned)other.st_uid);
}

/* Afterwards the generation is what was given, or empty. */
static int
load(struct secret *secret, unsigned p, unsigned g, struct err *err)
{
    const char *path = secret->paths[g];
    char name[VARIABLE_MAX];
    struct stat st;

    if (g == SECRET_USED && secret->is_given && path[0] == 0) {
        return HA_OK; /* the value of a variable cannot change */
    }
    key_wipe(&secret->generations[g], sizeof secret->generations[g]);
    if (path[0] == 0 || (g == SECRET_OTHER && stat(path, &st) != 0 && errno == ENOENT)) {
        return HA_OK;
    }
    (void)snprintf(name, sizeof name, "%s%s", PURPOSES[p].variable, SUFFIXES[g]);
    if (g == SECRET_OTHER && check_owner_of_other(secret, name, err) != HA_OK) {
        return HA_EINVAL;
    }
    return secret_text_read(name, NULL, path, &secret->generations[g], err);
}

static bool
has_value(const struct secrets *s, unsigned p, const struct secret_text *text)
{
    const struct secret_text *values = s->of[p].generations;

    return text->len > 0 &&
           (is_same(text, &values[SECRET_USED]) || is_same(text, &values[SECRET_OTHER]));
}

/* A fault that `known` has too is not reported; it may be NULL. */
static int
judge(const struct secrets *s, const struct secrets *known, unsigned p, unsigned g, struct err *err)
{
    const struct secret_text *text = &s->of[p].generations[g];
    const bool is_derived = !s->of[p].is_given && s->of[p].paths[g][0] == 0;
    const bool is_known = known != NULL && has_value(known, p, text);
    /* A gateway cannot tell whether it has been given that password; the agents can. */
    const bool may_be_password = p == SECRET_PCP && s->of[SECRET_SUPERUSER].n == 0;
    const unsigned least_bits = may_be_password ? PASSWORD_BITS : PURPOSES[p].least_bits;
    char source[SOURCE_MAX];

    /* Stacks from migasfree-swarm give PCP the superuser's password. */
    if (text->len == 0 || is_derived || (p == SECRET_PCP && has_value(s, SECRET_SUPERUSER, text))) {
        return HA_OK;
    }
    if (!is_known && secret_strength_bits(text->bytes) < least_bits) {
        return err_set(err,
                       HA_EINVAL,
                       "%s: too weak, so an attacker could guess it. Use a random text with at "
                       "least %u bits of entropy, such as the output of `openssl rand -hex "
                       "24`" IF_IN_USE,
                       source_of(s, p, g, source),
                       least_bits);
    }
    for (unsigned before = 0; before < p; before++) {
        if (has_value(s, before, text) && !(is_known && has_value(known, before, text))) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: the same as %s. Use a separate secret for each purpose" IF_IN_USE,
                           source_of(s, p, g, source),
                           PURPOSES[before].variable);
        }
    }
    return HA_OK;
}

static int
judge_all(const struct secrets *s, const struct secrets *known, struct err *err)
{
    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        for (unsigned g = 0; g < SECRET_GENERATIONS; g++) {
            if (judge(s, known, p, g, err) != HA_OK) {
                return HA_EINVAL;
            }
        }
    }
    return HA_OK;
}

int
secrets_judge(const struct secrets *secrets, struct err *err)
{
    return judge_all(secrets, NULL, err);
}

/* `before` saves the time of scrypt where the password has not changed; it may be NULL. */
static int
derive_cluster(struct secrets *s, const struct secrets *before, unsigned g)
{
    const struct secret_text *passwords = s->of[SECRET_SUPERUSER].generations;
    struct secret *cluster = &s->of[SECRET_CLUSTER];

    if (cluster->is_given || passwords[g].len == 0) {
        return HA_OK;
    }
    if (g == SECRET_USED && before != NULL &&
        is_same(&passwords[g], &before->of[SECRET_SUPERUSER].generations[g])) {
        cluster->generations[g] = before->of[SECRET_CLUSTER].generations[g];
        return HA_OK;
    }
    return secret_derive_cluster(&passwords[g], &cluster->generations[g]);
}

static int
derive(struct secrets *s, const struct secrets *before, unsigned p, unsigned g)
{
    const struct secret_text *cluster = &s->of[SECRET_CLUSTER].generations[g];

    if (p == SECRET_SUPERUSER || s->of[p].generations[g].len > 0) {
        return HA_OK;
    }
    if (p == SECRET_CLUSTER) {
        return derive_cluster(s, before, g);
    }
    return s->of[p].is_given || cluster->len == 0
               ? HA_OK
               : secret_derive_purpose(cluster, PURPOSES[p].name, &s->of[p].generations[g]);
}

static int
derive_unmarked(struct secrets *s, unsigned p)
{
    const struct secret_text *from =
        &s->of[p > SECRET_CLUSTER ? SECRET_CLUSTER : SECRET_SUPERUSER].unmarked;
    struct secret_text *out = &s->of[p].unmarked;

    *out = s->of[p].generations[SECRET_USED];
    if (s->of[p].is_given && secret_text_unmark(out)) {
        return HA_OK;
    }
    key_wipe(out, sizeof *out);
    if (s->of[p].is_given || from->len == 0) {
        return HA_OK;
    }
    if (p != SECRET_CLUSTER) {
        return secret_derive_purpose(from, PURPOSES[p].name, out);
    }
    return secret_derive_cluster(from, out);
}

static int
fill(struct secrets *s, const struct secrets *before, struct err *err)
{
    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        struct secret *secret = &s->of[p];
        const struct secret_text *used = &secret->generations[SECRET_USED];
        struct secret_text *other = &secret->generations[SECRET_OTHER];

        for (unsigned g = 0; (s->wanted & SECRET_BIT(p)) != 0 && g < SECRET_GENERATIONS; g++) {
            if (load(secret, p, g, err) != HA_OK) {
                return HA_EINVAL;
            }
            if (derive(s, before, p, g) != HA_OK ||
                (g == SECRET_USED && derive_unmarked(s, p) != HA_OK)) {
                return err_set(err,
                               HA_EFAILED,
                               "%s_FILE is not set, and OpenSSL could not generate that secret "
                               "(scrypt needs 32 MB of memory). Set the variable",
                               PURPOSES[p].variable);
            }
        }
        if (used->len == 0 || is_same(used, other)) {
            key_wipe(other, sizeof *other);
        }
        secret->n = (unsigned)(used->len > 0) + (unsigned)(other->len > 0);
    }
    return HA_OK;
}

int
secrets_read(struct secrets *out, unsigned wanted, secrets_env_fn env, struct err *err)
{
    int rc;

    memset(out, 0, sizeof *out);
    key_lock(out, sizeof *out);
    out->wanted = wanted;
    if ((rc = guard_process(env, err)) != HA_OK || (rc = find_all(out, env, err)) != HA_OK ||
        (rc = fill(out, NULL, err)) != HA_OK) {
        secrets_wipe(out);
    }
    return rc;
}

int
secrets_read_again(struct secrets *secrets, unsigned *changed, struct err *err)
{
    struct secrets next = *secrets;
    int rc = fill(&next, secrets, err);

    if (rc == HA_OK) {
        rc = judge_all(&next, secrets, err);
    }
    *changed = 0;
    for (unsigned p = 0; rc == HA_OK && p < SECRET_COUNT; p++) {
        for (unsigned g = 0; g < SECRET_GENERATIONS; g++) {
            if (!is_same(&next.of[p].generations[g], &secrets->of[p].generations[g])) {
                *changed |= SECRET_BIT(p);
            }
        }
    }
    if (*changed != 0) {
        *secrets = next;
    }
    secrets_wipe(&next);
    return rc;
}

/* The agent is root where PostgreSQL is not: what PostgreSQL's user can read, SQL can. */
static bool
is_exposed(const struct stat *st)
{
    const bool is_open = (st->st_mode & (S_IRGRP | S_IWGRP | S_IROTH | S_IWOTH)) != 0;

    return is_open || (st->st_uid != 0 && st->st_uid != geteuid());
}

/* Requests are accepted with the mark and without it, and SCRAM drops it from a password. */
static bool
has_mark_that_matters(const struct secrets *s, unsigned p)
{
    return s->of[p].is_given && s->of[p].unmarked.len > 0 &&
           (p == SECRET_CLUSTER || p == SECRET_POOLER || p == SECRET_PCP ||
            (p == SECRET_SUPERUSER && !s->of[SECRET_CLUSTER].is_given));
}

void
secrets_warn(const struct secrets *secrets, secrets_warn_fn warn, void *data)
{
    char source[SOURCE_MAX];
    char text[SOURCE_MAX + 256];
    struct stat st;
    struct err fault;

    if (has_value(secrets, SECRET_SUPERUSER, secrets_used(secrets, SECRET_PCP))) {
        warn(data,
             "PCP_PASSWORD (for managing Pgpool-II) is the same as the superuser's password. The "
             "gateways store it, and its MD5 hash is sent without TLS, so use a separate secret. "
             "See docs/guide/security.md");
    }
    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        if (has_mark_that_matters(secrets, p)) {
            (void)snprintf(text,
                           sizeof text,
                           "%s: the secret begins with an invisible byte order mark, which members "
                           "and gateways treat as part of it. Give all of them the same file, or "
                           "rotate the secret",
                           source_of(secrets, p, SECRET_USED, source));
            warn(data, text);
        }
        for (unsigned g = 0; g < SECRET_GENERATIONS; g++) {
            if (judge(secrets, NULL, p, g, &fault) != HA_OK) {
                warn(data, fault.text);
            }
            if (stat(secrets->of[p].paths[g], &st) == 0 && is_exposed(&st)) {
                (void)snprintf(text,
                               sizeof text,
                               "%s: other users can read or write this secret file (mode %04o, "
                               "owner %u), possibly even through SQL. Set its mode to 0400, and "
                               "its owner to the user that starts this program",
                               source_of(secrets, p, g, source),
                               (unsigned)st.st_mode & 0777,
                               (unsigned)st.st_uid);
                warn(data, text);
            }
        }
    }
}

unsigned
secrets_rotating(const struct secrets *secrets)
{
    unsigned bits = 0;

    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        bits |= secrets->of[p].n > 1 ? SECRET_BIT(p) : 0;
    }
    return bits;
}

void
secrets_wipe(struct secrets *secrets)
{
    key_wipe(secrets, sizeof *secrets);
}
