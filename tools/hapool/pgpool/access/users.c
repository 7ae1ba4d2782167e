#include "tools/hapool/pgpool/access/users.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/envfile.h"
#include "base/memory.h"
#include "base/system/small_file.h"
#include "base/text.h"
#include "tools/hapool/env.h"

#define FILE_BYTES_MAX (1024 * 1024)

static struct users listed;

const struct users *
users_listed(void)
{
    return &listed;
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

int
users_read(bool *is_new, struct err *err)
{
    static struct users next;
    const char *path = env_get("PGPOOL_USERS_FILE");
    const int rc = path == NULL ? HA_OK : add_file(&next, path, err);

    if (rc == HA_OK &&
        (next.n != listed.n || memcmp(next.at, listed.at, next.n * sizeof *next.at) != 0)) {
        listed = next;
        *is_new = true;
    }
    OPENSSL_cleanse(next.at, next.n * sizeof *next.at);
    next.n = 0;
    return rc;
}
