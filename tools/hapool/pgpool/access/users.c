#include "tools/hapool/pgpool/access/users.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/envfile.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "base/system/small_file.h"
#include "base/text.h"
#include "tools/hapool/agents/page.h"
#include "tools/hapool/env.h"

#define FILE_BYTES_MAX (1024 * 1024)
#define APPS ".apps"
#define AGAIN_MS 1000
#define REFUSED_AGAIN_MS 10000 /* a refusal seldom ends within a second */

static struct users listed;

static struct {
    struct call *call;
    int64_t ask_at;
    uint64_t version;
    json_t *files;      /* role -> name of its password file; NULL = none */
    json_t *privileged; /* role -> the attribute that gives it all data */
    json_t *said;       /* role -> why it is left out, as it was logged */
} declared;

const struct users *
users_listed(void)
{
    return &listed;
}

bool
users_ask(struct hapool_agents *agents, const struct hapool_fact *fact)
{
    const struct call_result *result = declared.call == NULL ? NULL : call_result(declared.call);
    const bool is_answered = result != NULL && result->status == 200 && result->is_verified;

    if (is_answered) {
        json_decref(declared.files);
        declared.files = json_deep_copy(json_object_get(result->json, "password_files"));
        json_decref(declared.privileged);
        declared.privileged = json_deep_copy(json_object_get(result->json, "privileged"));
        declared.version = (uint64_t)int_of(result->json, "document_version");
    }
    if (result != NULL) {
        declared.ask_at = clock_ms() + (result->status > 401 ? REFUSED_AGAIN_MS : AGAIN_MS);
        call_end(declared.call);
        declared.call = NULL;
    }
    if (declared.call == NULL && fact->reign != 0 && fact->document_version != declared.version &&
        clock_ms() >= declared.ask_at) {
        declared.call = hapool_agents_get(agents, "/hawser/logins");
    }
    return is_answered;
}

static bool
has_user(const struct users *users, const char *name)
{
    for (unsigned i = 0; i < users->n; i++) {
        if (strcmp(users->at[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool
is_name(const char *name)
{
    return name[0] != 0 && strlen(name) < HAPOOL_NAME_MAX && strchr(name, '"') == NULL &&
           !text_has_control(name);
}

/* What is wrong with it, or NULL when it was added. */
static const char *
add_user(struct users *users, const char *name, const char *password)
{
    if (!is_name(name)) {
        return "a name of 1 to 63 bytes without double quotes";
    }
    if (password[0] == 0 || strlen(password) >= USER_PASSWORD_MAX ||
        strpbrk(password, "\r\n") != NULL) {
        return "a password of 1 to 124 bytes in one line";
    }
    if (has_user(users, name)) {
        return "each role once";
    }
    if (users->n == USERS_MAX) {
        return "at most 1024 roles";
    }
    memcpy(users->at[users->n].name, name, strlen(name));
    memcpy(users->at[users->n++].password, password, strlen(password));
    return NULL;
}

/* `role` gets the words for the role of a wrong line. One without a colon may be a password. */
static const char *
add_line(struct users *users, char *line, char role[HAPOOL_NAME_MAX + 16])
{
    const char *fault;
    char *colon;

    line += strspn(line, " \t");
    if (line[0] == 0 || line[0] == '#') {
        return NULL;
    }
    colon = strchr(line, ':');
    if (colon == NULL) {
        return "the form ROLE:PASSWORD";
    }
    size_t len = (size_t)(colon - line);

    while (len > 0 && isblank((unsigned char)line[len - 1])) {
        len--;
    }
    line[len] = 0;
    fault = add_user(users, line, colon + 1);
    if (fault != NULL && is_name(line)) {
        (void)snprintf(role, HAPOOL_NAME_MAX + 16, " (role %.63s)", line);
    }
    return fault;
}

/* Any of these can be the role's true password, so the line counts as it stands. */
static void
warn_of_near_miss(const struct user *user, unsigned line)
{
    static const struct {
        const char *pattern;
        const char *what;
    } MISSES[] = {
        {"@([[:blank:]]|\302\240)*", "a space follows the colon"},
        {"*@([[:blank:]]|\302\240)", "the line ends with a space"},
        {"@(TEXT|AES)?*", "it looks like a line of pool_passwd"},
        {"@(md5????????????????????????????????|SCRAM-SHA-256$*)",
         "the password looks like a hash"},
        {"[0-9*]*:*:*:*", "it looks like a line of .pgpass"},
        {"@(\"*\"|'*'|\342\200[\230\234\236]*)", "the password is in quotes"},
        {"*[[:blank:]]#*", "the line seems to end with a comment"},
    };

    for (size_t i = 0; i < HA_COUNT_OF(MISSES); i++) {
        if (fnmatch(MISSES[i].pattern, user->password, FNM_EXTMATCH) == 0) {
            (void)fprintf(stderr,
                          "hapool: warning: PGPOOL_USERS_FILE: line %u (role %s): %s; everything "
                          "after the first colon is taken as the password\n",
                          line,
                          user->name,
                          MISSES[i].what);
            return;
        }
    }
}

/* The file is read again and again, and its warnings are due only when it has changed. */
static bool
has_changed(const char *text)
{
    static uint8_t last[SHA256_DIGEST_LENGTH];
    uint8_t digest[SHA256_DIGEST_LENGTH];

    if (SHA256((const uint8_t *)text, strlen(text), digest) == NULL ||
        memcmp(digest, last, sizeof last) == 0) {
        return false;
    }
    memcpy(last, digest, sizeof last);
    return true;
}

static int
add_lines(struct users *users, char *text, struct err *err)
{
    const bool should_warn = has_changed(text);
    struct err faults = {0};

    for (unsigned n = 1; text != NULL; n++) {
        char role[HAPOOL_NAME_MAX + 16] = "";
        char advice[96];
        const unsigned n_before = users->n;
        const char *fault = add_line(users, strsep(&text, "\n"), role);

        if (fault != NULL) {
            (void)snprintf(advice, sizeof advice, "use %s", fault);
            (void)err_add(&faults, advice, "line %u%s", n, role);
        } else if (should_warn && users->n > n_before) {
            warn_of_near_miss(&users->at[n_before], n);
        }
    }
    return faults.code == HA_OK ? HA_OK : err_set(err, HA_EINVAL, "%s", faults.text);
}

static int
add_file(struct users *users, const char *path, struct err *err)
{
    char *const text = MUST(malloc(FILE_BYTES_MAX + 1));

    const ssize_t len = small_file_read(text, FILE_BYTES_MAX + 1, "%s", path);
    int rc = len < 0 ? err_set(err, HA_EINVAL, "%s", strerror(errno))
             : len == FILE_BYTES_MAX
                 ? err_set(err, HA_EINVAL, "the file is too long. Shorten it to less than 1 MB")
                 : envfile_clean(text, (size_t)len, err);

    rc = rc == HA_OK ? add_lines(users, text, err) : rc;
    OPENSSL_cleanse(text, len < 0 ? 0 : (size_t)len);
    free(text);
    return rc == HA_OK ? HA_OK : err_prefix(err, "PGPOOL_USERS_FILE=%s", path);
}

static const char *
role_secrets_dir(void)
{
    const char *dir = env_get("HA_ROLE_SECRETS_DIR");

    return dir != NULL ? dir : "/run/secrets/roles";
}

static int
add_secret(
    struct users *users, const char *role, const char *dir, const char *file, struct err *err)
{
    struct secret_text password;
    char path[3 * HAPOOL_PATH_MAX];
    const char *fault;

    if (file == NULL || strchr(file, '/') != NULL) {
        return err_set(
            err, HA_EINVAL, "the agent did not report a valid name for its password file");
    }
    (void)PATH_FORMAT(path, "%s/%s", dir, file);
    if (secret_text_read("password", NULL, path, &password, err) != HA_OK) {
        return HA_EINVAL;
    }
    (void)secret_text_unmark(&password);
    fault = add_user(users, role, password.bytes);
    OPENSSL_cleanse(&password, sizeof password);
    return fault == NULL ? HA_OK
                         : err_set(err, HA_EINVAL, "for Pgpool-II's password file, use %s", fault);
}

/* One that is left out still logs in as all other roles do. */
static void
add_declared(struct users *users, bool is_strict)
{
    json_t *faults = json_object();
    const char *role;
    json_t *file;

    json_object_foreach(declared.files, role, file)
    {
        const char *attribute = text_of(declared.privileged, role);
        struct err err = {0};

        if (has_user(users, role)) {
            continue;
        }
        if (is_strict && attribute[0] != 0) {
            (void)err_set(&err,
                          HA_EREFUSED,
                          "it has the attribute %s, and is not listed in PGPOOL_USERS_FILE",
                          attribute);
        } else if (add_secret(users, role, role_secrets_dir(), json_string_value(file), &err) ==
                   HA_OK) {
            continue;
        }
        if (strcmp(text_of(declared.said, role), err.text) != 0) {
            hapool_say("users",
                       "the role %s can log in through Pgpool-II only with TLS, and not with "
                       "SCRAM: %s. No action is needed if its clients use TLS",
                       role,
                       err.text);
        }
        (void)json_object_set_new_nocheck(faults, role, json_string_nocheck(err.text));
    }
    json_decref(declared.said);
    declared.said = faults;
}

/* The roles of `deploy/hawser app add`, each in a file of its name. A role that the operator has
 * given a password in another way keeps that one. */
static int
add_apps(struct users *users, struct err *err)
{
    char dir[2 * HAPOOL_PATH_MAX];
    struct dirent **files = NULL;
    int rc = HA_OK;

    (void)PATH_FORMAT(dir, "%s/" APPS, role_secrets_dir());
    const int n = scandir(dir, &files, NULL, alphasort);

    for (int i = 0; i < n; i++) {
        const char *role = files[i]->d_name;

        if (rc == HA_OK && role[0] != '.' && !has_user(users, role)) {
            rc = add_secret(users, role, dir, role, err);
        }
        free(files[i]);
    }
    free(files);
    return rc;
}

int
users_read(const struct hapool_config *config, bool *is_new, struct err *err)
{
    static struct users next;
    const char *path = env_get("PGPOOL_USERS_FILE");
    int rc = path == NULL ? HA_OK : add_file(&next, path, err);

    if (rc == HA_OK && !config->looks_up) {
        add_declared(&next, config->is_strict);
        rc = add_apps(&next, err);
    }
    if (rc == HA_OK &&
        (next.n != listed.n || memcmp(next.at, listed.at, next.n * sizeof *next.at) != 0)) {
        listed = next;
        *is_new = true;
    }
    OPENSSL_cleanse(next.at, next.n * sizeof *next.at);
    next.n = 0;
    return rc;
}
