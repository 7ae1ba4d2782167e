/*
 * The user's lines of pool_hba.conf. Pgpool starts with a wrong line and then refuses everybody, so
 * they are judged here.
 */
#include "tools/hapool/pgpool/pgpool.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORD_MAX 256

enum word { WORD_TYPE = 0, WORD_DATABASE, WORD_USER, WORD_ADDRESS, WORD_METHOD, WORD_COUNT };

/* False unless there are five. Double quotes keep blanks and # in a word. */
static bool
split(const char *at, const char *end, char words[WORD_COUNT][WORD_MAX])
{
    unsigned n = 0;

    for (; at < end && n < WORD_COUNT; n++) {
        bool is_quoted = false;
        size_t len = 0;

        for (; at < end && (is_quoted || !isblank((unsigned char)*at)); at++) {
            if (len + 1 == WORD_MAX || iscntrl((unsigned char)*at) ||
                (!is_quoted && (*at == '#' || *at == '@'))) {
                return false;
            }
            is_quoted = is_quoted != (*at == '"');
            words[n][len++] = *at;
        }
        words[n][len] = 0;
        if (len == 0 || words[n][len - 1] == ',') {
            return false;
        }
        at += strspn(at, " \t");
    }
    return at == end && n == WORD_COUNT;
}

static bool
is_network(const char *word)
{
    const bool is_v6 = strchr(word, ':') != NULL;
    char address[INET6_ADDRSTRLEN];
    char bits[4];
    uint8_t bytes[16];
    int len = 0;

    if (strcmp(word, "all") == 0 || strcmp(word, "samehost") == 0 || strcmp(word, "samenet") == 0) {
        return true;
    }
    return sscanf(word, "%45[^/]/%3[0-9]%n", address, bits, &len) == 2 && word[len] == 0 &&
           inet_pton(is_v6 ? AF_INET6 : AF_INET, address, bytes) == 1 &&
           strtol(bits, NULL, 10) <= (is_v6 ? 128 : 32);
}

/* What is wrong with a line, or NULL. */
static const char *
fault_of(const char *line, size_t len)
{
    char words[WORD_COUNT][WORD_MAX];
    const char *type = words[WORD_TYPE];

    if (!split(line, line + len, words)) {
        return "the form TYPE DATABASE USER ADDRESS METHOD, with | between lines";
    }
    if (strcmp(type, "host") != 0 && strcmp(type, "hostssl") != 0 &&
        strcmp(type, "hostnossl") != 0) {
        return "one of the types host, hostssl and hostnossl";
    }
    if (words[WORD_USER][0] == '+' || strstr(words[WORD_USER], ",+") != NULL) {
        return "role names without +, because Pgpool-II does not know the members of a group";
    }
    if (!is_network(words[WORD_ADDRESS])) {
        return "an address such as 10.0.0.0/8, or all, samehost, samenet";
    }
    if (strcmp(words[WORD_METHOD], "reject") != 0 &&
        (strcmp(words[WORD_METHOD], "password") != 0 || strcmp(type, "hostssl") != 0) &&
        (strcmp(words[WORD_METHOD], "scram-sha-256") != 0 || strcmp(type, "host") != 0)) {
        return "the method reject, password with hostssl, or scram-sha-256 with host";
    }
    return NULL;
}

int
pgpool_hba_parse(const char *text, char *out, size_t size, struct err *err)
{
    static const char BETWEEN[] = "| \t\r\n";
    size_t used = 0;

    out[0] = 0;
    for (unsigned n = 1; text != NULL && text[strspn(text, BETWEEN)] != 0; n++) {
        const char *line = text + strspn(text, BETWEEN);
        const size_t len = strcspn(line, "|\r\n");
        const char *fault = fault_of(line, len);

        if (fault != NULL) {
            return err_set(err,
                           HA_EINVAL,
                           "PGPOOL_HBA: line %u: %.*s is not supported. Use %s",
                           n,
                           len < 80 ? (int)len : 80,
                           line,
                           fault);
        }
        if (len + 1 >= size - used) {
            return err_set(
                err, HA_EINVAL, "PGPOOL_HBA: too long. Shorten it to less than %zu bytes", size);
        }
        used += (size_t)snprintf(out + used, size - used, "%.*s\n", (int)len, line);
        text = line + len;
    }
    return HA_OK;
}

/* `list` is a USER word, read as Pgpool does: `all` in quotes is a name, and "" in them a quote. */
static bool
names_role(const char *list, const char *role)
{
    while (*list != 0) {
        const bool may_be_all = *list != '"';
        bool is_quoted = false;
        char name[WORD_MAX];
        size_t len = 0;

        for (; *list != 0 && (is_quoted || *list != ','); list++) {
            if (*list != '"' || (is_quoted && list[1] == '"')) {
                list += *list == '"';
                name[len++] = *list;
            } else {
                is_quoted = !is_quoted;
            }
        }
        name[len] = 0;
        if (strcmp(name, role) == 0 || (may_be_all && strcmp(name, "all") == 0)) {
            return true;
        }
        list += *list == ',';
    }
    return false;
}

static void
put_line(FILE *f,
         const char *type,
         char words[WORD_COUNT][WORD_MAX],
         const char *role,
         const char *method)
{
    (void)fprintf(f, "%s %s ", type, words[WORD_DATABASE]);
    (void)(role != NULL ? fprintf(f, "\"%s\"", role) : fputs(words[WORD_USER], f));
    (void)fprintf(f, " %s %s\n", words[WORD_ADDRESS], method);
}

/* A client that a hostssl line rejects must not get in by turning TLS off. Neither must one that
 * such a line admits, which the last line here would allow. */
void
pgpool_hba_put_listed(FILE *f, const struct hapool_config *config, const char *role)
{
    const char *let_in = config->is_tls_required ? "hostssl" : "host";
    const char *method = role != NULL ? "scram-sha-256" : "password";
    char anybody[WORD_COUNT][WORD_MAX] = {"", "all", "all", "all"};

    if (role != NULL) {
        (void)fprintf(f, "local all \"%s\" scram-sha-256\n", role);
    }
    for (const char *line = config->hba; *line != 0; line += strcspn(line, "\n") + 1) {
        char words[WORD_COUNT][WORD_MAX];

        if (!split(line, line + strcspn(line, "\n"), words) ||
            (role != NULL && !names_role(words[WORD_USER], role))) {
            continue;
        }
        const bool is_hostssl = strcmp(words[WORD_TYPE], "hostssl") == 0;

        if (strcmp(words[WORD_METHOD], "reject") == 0) {
            put_line(f, is_hostssl ? "host" : words[WORD_TYPE], words, role, "reject");
            continue;
        }
        if (is_hostssl) {
            put_line(f, "hostnossl", words, role, "reject");
        }
        put_line(f, let_in, words, role, method);
    }
    put_line(f, let_in, anybody, role, method);
}
