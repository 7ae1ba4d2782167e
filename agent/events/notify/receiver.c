#include "agent/events/notify/receiver.h"

#include <ctype.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/require.h"
#include "base/system/url.h"
#include "base/text.h"

#define MAIL_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+-=@"
#define ESCAPES "in a password, write / ? # % as %2F %3F %23 %25"

static const struct {
    const char *prefix; /* stands before "+https://" */
    const char *title;
    const char *domains[4]; /* of the hosted service, whose URLs need no prefix */
} FORMATS[FORMAT_COUNT] = {
    [FORMAT_JSON] = {"json", "JSON", {NULL}},
    [FORMAT_SLACK] = {"slack", "Slack", {"hooks.slack.com"}},
    [FORMAT_DISCORD] = {"discord", "Discord", {"discord.com", "discordapp.com"}},
    [FORMAT_TEAMS] = {"teams",
                      "Teams",
                      {"logic.azure.com", "api.powerplatform.com", "webhook.office.com"}},
    [FORMAT_TELEGRAM] = {"telegram", "Telegram", {"api.telegram.org"}},
    [FORMAT_NTFY] = {"ntfy", "ntfy", {"ntfy.sh"}},
    [FORMAT_MAIL] = {NULL, "mail", {NULL}},
    [FORMAT_HEARTBEAT] = {"heartbeat", "heartbeat", {"hc-ping.com"}},
};

static enum receiver_format
format_of_host(const char *host)
{
    const size_t len = strlen(host);

    for (enum receiver_format i = 0; i < FORMAT_COUNT; i++) {
        for (const char *const *domain = FORMATS[i].domains; *domain != NULL; domain++) {
            const size_t n = strlen(*domain);

            if (len >= n && strcasecmp(host + len - n, *domain) == 0 &&
                (len == n || host[len - n - 1] == '.')) {
                return i;
            }
        }
    }
    return FORMAT_JSON;
}

static bool
are_mail_addresses(const char *list)
{
    do {
        const size_t len = strspn(list, MAIL_BYTES);
        const char *sign = memchr(list, '@', len);

        if (sign == NULL || sign == list || sign == list + len - 1 ||
            (list[len] != 0 && list[len] != ',')) {
            return false;
        }
        list += len;
    } while (*list++ == ',');
    return true;
}

static bool
is_mail(const char *line)
{
    return text_begins(line, "smtp://") || text_begins(line, "smtps://");
}

/* People write an email address as a user name, and paste a password as it is. libcurl would end a
 * login at its first @, and a mail's password at a semicolon, so these two are encoded before it
 * sees the URL, except in its own ;AUTH=. False if the result is too long. */
static bool
encode_login(const char *line, char out[RECEIVER_URL_MAX])
{
    const char *slashes = strstr(line, "://");
    const char *login = slashes != NULL ? slashes + 3 : "";
    const char *end = memrchr(login, '@', strcspn(login, "/?#"));
    size_t len = 0;

    for (const char *c = line; *c != 0; c++) {
        const char *code = *c == '@' ? "%40" : *c == ';' ? "%3B" : NULL;
        const bool is_kept = code == NULL || end == NULL || c >= end ||
                             (is_mail(line) && strncasecmp(c, ";AUTH=", strlen(";AUTH=")) == 0);
        const size_t n = is_kept ? 1 : strlen(code);

        if (len + n >= RECEIVER_URL_MAX) {
            return false;
        }
        memcpy(out + len, is_kept ? c : code, n);
        len += n;
    }
    out[len] = 0;
    return true;
}

static const char *
read_mail(const struct url *url, struct receiver *r)
{
    char *login = r->url + strlen(url->scheme) + strlen("://");

    r->format = FORMAT_MAIL;
    if (!url_query_get(url->query, "to", false, r->to, sizeof r->to) ||
        !url_query_get(url->query, "from", false, r->from, sizeof r->from) ||
        !are_mail_addresses(r->to) || !are_mail_addresses(r->from) || strchr(r->from, ',')) {
        return "an email URL needs ?from=ADDRESS&to=ADDRESS; separate several recipients with "
               "commas";
    }
    login[strcspn(login, "/?")] = 0; /* curl would send a path as this machine's name */
    return NULL;
}

static const char *
read_telegram(const struct url *url, struct receiver *r)
{
    const char *method = strrchr(url->path, '/');
    bool is_complete = method != NULL && strcmp(method, "/sendMessage") == 0 &&
                       url_query_get(url->query, "chat_id", false, r->to, sizeof r->to) &&
                       r->to[0] != 0;

    for (const char *c = r->to; *c != 0; c++) {
        is_complete &= *c >= ' ' && *c <= '~';
    }
    return !is_complete
               ? "Telegram needs https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT"
               : NULL;
}

static const char *
read_web(const struct url *url, struct receiver *r)
{
    const char *plus = strchr(url->scheme, '+');
    const char *scheme = plus == NULL ? url->scheme : plus + 1;
    const char *unprefixed = r->url + (scheme - url->scheme);

    r->format = plus == NULL ? format_of_host(url->host) : FORMAT_COUNT;
    for (enum receiver_format i = 0; plus != NULL && i < FORMAT_COUNT; i++) {
        const char *prefix = FORMATS[i].prefix;

        if (prefix != NULL && text_begins(url->scheme, prefix) &&
            url->scheme + strlen(prefix) == plus) {
            r->format = i;
        }
    }
    if (r->format == FORMAT_COUNT ||
        (strcmp(scheme, "https") != 0 && strcmp(scheme, "http") != 0)) {
        return "unknown kind of URL. Begin it with https://, smtp:// or smtps://. Before https://, "
               "you can put one of slack+, discord+, teams+, telegram+, ntfy+, json+, heartbeat+";
    }
    memmove(r->url, unprefixed, strlen(unprefixed) + 1);
    if (r->format == FORMAT_NTFY && strcmp(url->path, "/") == 0) {
        return "ntfy needs a topic: https://HOST/TOPIC";
    }
    return r->format == FORMAT_TELEGRAM ? read_telegram(url, r) : NULL;
}

static bool
has_second_url(const char *line)
{
    for (const char *at = line; (at = strpbrk(at, ",;|")) != NULL;) {
        at++;
        if (text_begins(at + strspn(at, "\"'+abcdefghijklmnopqrstuvwxyz"), "://")) {
            return true;
        }
    }
    return false;
}

/* Returns the probable mistake in a usable line, or NULL. Release 0.4.0 accepted all these lines,
 * so they must neither block an update nor stop notifications. */
static const char *
find_mistake(const char *line, const struct url *url, const struct receiver *r)
{
    if (strchr(line, '#') != NULL) {
        return "what follows a # is never sent; remove it, or write %23";
    }
    if (has_second_url(line)) {
        return "put each URL on its own line; inside a URL, write , ; | as %2C %3B %7C";
    }
    if (r->format == FORMAT_NTFY && strchr(url->path, '@') != NULL) {
        return "an ntfy topic cannot contain @; " ESCAPES;
    }
    if (r->format == FORMAT_MAIL && strcmp(url->path, "/") != 0) {
        return "an email URL cannot have a path; " ESCAPES;
    }
    if (r->format == FORMAT_MAIL && strchr(url->query, '&') != strrchr(url->query, '&')) {
        return "an email URL allows only from= and to=, once each; separate several recipients "
               "with commas";
    }
    if (r->format == FORMAT_TELEGRAM &&
        strstr(strstr(url->query, "chat_id="), "&chat_id=") != NULL) {
        return "a Telegram URL allows only one chat_id; put each chat on its own line";
    }
    return NULL;
}

/* NULL, or what is wrong with the line. */
static const char *
read_line(const char *line, struct url *url, struct receiver *r)
{
    for (const char *at = line; *at != 0; at++) {
        if (*at <= ' ' || *at > '~') {
            return "a URL must be ASCII and cannot contain spaces; put each URL on its own line";
        }
    }
    if (!encode_login(line, r->url)) {
        return "it is too long";
    }
    if (!url_parse(r->url, url)) {
        return "it is not a URL with a host; " ESCAPES;
    }
    return is_mail(line) ? read_mail(url, r) : read_web(url, r);
}

/* False for a URL that is there already. */
static bool
name_it(const struct receivers *all, const char *line, struct receiver *r)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    unsigned number = 1;

    (void)SHA256((const unsigned char *)line, strlen(line), digest);
    for (size_t i = 0; i < sizeof r->id / 2; i++) {
        (void)snprintf(r->id + 2 * i, 3, "%02x", digest[i]);
    }
    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->at[i].id, r->id) == 0) {
            return false;
        }
        number += all->at[i].format == r->format;
    }
    (void)snprintf(r->name, sizeof r->name, "%s %u", FORMATS[r->format].title, number);
    if (number == 1) {
        r->name[strlen(FORMATS[r->format].title)] = 0;
    }
    return true;
}

static const char *
take_line(const char *text, size_t len, unsigned number, struct receivers *out)
{
    struct receiver r = {0};
    struct url url;
    char line[RECEIVER_URL_MAX];

    if (len >= 2 && (text[0] == '"' || text[0] == '\'') && text[len - 1] == text[0]) {
        text++;
        len -= 2;
    }
    if (len >= sizeof line) {
        return "it is too long; use less than 1024 characters";
    }
    (void)snprintf(line, sizeof line, "%.*s", (int)len, text);
    const char *fault = read_line(line, &url, &r);

    if (fault == NULL && name_it(out, line, &r)) {
        if (out->n < RECEIVERS_MAX) {
            const char *mistake = find_mistake(line, &url, &r);

            if (mistake != NULL) {
                (void)snprintf(r.mistake, sizeof r.mistake, "line %u: %s", number, mistake);
            }
            out->at[out->n++] = r;
        } else {
            fault = "too many URLs; the maximum is 8";
        }
    }
    explicit_bzero(line, sizeof line);
    explicit_bzero(&url, sizeof url);
    explicit_bzero(&r, sizeof r);
    return fault;
}

int
receivers_parse(const char *text, struct receivers *out, struct err *err)
{
    int rc = HA_OK;

    out->n = 0;
    for (unsigned number = 1; *text != 0; number++) {
        const char *end = text + strcspn(text, "\r\n");
        const char *next = end + (text_begins(end, "\r\n") ? 2 : *end != 0);

        text += strspn(text, " \t");
        while (end > text && isspace((unsigned char)end[-1])) {
            end--;
        }
        const char *fault =
            end > text && *text != '#' ? take_line(text, (size_t)(end - text), number, out) : NULL;

        if (fault != NULL && rc == HA_OK) {
            rc = err_set(err, HA_EINVAL, "line %u: %s", number, fault);
        }
        text = next;
    }
    return rc;
}
