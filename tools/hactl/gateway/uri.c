#include "tools/hactl/gateway/uri.h"

#include <stdlib.h>
#include <string.h>

#include "base/level.h"
#include "base/system/address.h"
#include "tools/hactl/common/picture.h"

#define UNRESERVED "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"
#define TIMEOUT_S "2" /* drivers try the servers in turn, and one may be a black hole */
#define LIBPQ_PREFERS_STANDBY 14
#define LIBPQ_BALANCES 16

static const struct ssl_mode {
    const char *name;
    const char *npgsql;
} SSL_MODES[] = {
    {"disable", "Disable"},
    {"prefer", "Prefer"},
    {"require", "Require"},
    {"verify-ca", "VerifyCA"},
    {"verify-full", "VerifyFull"},
};

struct uri {
    const struct uri_options *options;
    const char *hosts;
    const struct ssl_mode *ssl_mode;
    int64_t libpq;
    bool is_read_only;
};

static void
put_encoded(const char *before, const char *text, const char *allowed, FILE *to)
{
    (void)fputs(before, to);
    for (; *text != 0; text++) {
        (void)fprintf(to, strchr(allowed, *text) != NULL ? "%c" : "%%%02X", (unsigned char)*text);
    }
}

/* libpq and JDBC agree on these. */
static void
put_ssl(const struct uri *u, FILE *to)
{
    (void)fprintf(to, "&sslmode=%s", u->ssl_mode->name);
    if (u->options->ca_file != NULL) {
        put_encoded("&sslrootcert=", u->options->ca_file, UNRESERVED "/", to);
    }
}

static void
write_libpq(const struct uri *u, FILE *to)
{
    const char *reader = u->libpq >= LIBPQ_PREFERS_STANDBY ? "prefer-standby" : "any";

    put_encoded("postgres://", u->options->user, UNRESERVED, to);
    (void)fprintf(to, "@%s", u->hosts);
    put_encoded("/", u->options->database, UNRESERVED, to);
    (void)fprintf(to,
                  "?target_session_attrs=%s&connect_timeout=" TIMEOUT_S,
                  u->is_read_only ? reader : "read-write");
    if (u->is_read_only && u->libpq >= LIBPQ_BALANCES) {
        (void)fputs("&load_balance_hosts=random", to);
    }
    put_ssl(u, to);
}

static void
write_jdbc(const struct uri *u, FILE *to)
{
    (void)fprintf(to, "jdbc:postgresql://%s", u->hosts);
    put_encoded("/", u->options->database, UNRESERVED, to);
    put_encoded("?user=", u->options->user, UNRESERVED, to);
    (void)fprintf(to,
                  "&targetServerType=%s&connectTimeout=" TIMEOUT_S "&hostRecheckSeconds=1",
                  u->is_read_only ? "preferSecondary&loadBalanceHosts=true" : "primary");
    put_ssl(u, to);
}

/* As in ADO.NET: between double quotes, which are doubled inside. */
static void
put_quoted(const char *before, const char *text, FILE *to)
{
    const char *quote = text[strspn(text, UNRESERVED "/")] == 0 ? "" : "\"";

    (void)fprintf(to, "%s%s", before, quote);
    for (; *text != 0; text++) {
        (void)fprintf(to, "%s%c", *text == '"' ? "\"" : "", *text);
    }
    (void)fputs(quote, to);
}

static void
write_npgsql(const struct uri *u, FILE *to)
{
    (void)fprintf(to, "Host=%s", u->hosts);
    put_quoted(";Database=", u->options->database, to);
    put_quoted(";Username=", u->options->user, to);
    if (strchr(u->hosts, ',') != NULL) { /* Npgsql refuses them for a single host */
        (void)fprintf(to,
                      ";Target Session Attributes=%s;Host Recheck Seconds=1",
                      u->is_read_only ? "prefer-standby;Load Balance Hosts=true" : "primary");
    }
    (void)fprintf(to, ";Timeout=" TIMEOUT_S ";SSL Mode=%s", u->ssl_mode->npgsql);
    if (u->options->ca_file != NULL) {
        put_quoted(";Root Certificate=", u->options->ca_file, to);
    }
}

static const struct format {
    const char *name;
    void (*write)(const struct uri *u, FILE *to);
} FORMATS[] = {{"libpq", write_libpq}, {"jdbc", write_jdbc}, {"npgsql", write_npgsql}};

/* The first one for NULL. */
static const struct format *
find_format(const char *name)
{
    for (size_t i = 0; i < HA_COUNT_OF(FORMATS); i++) {
        if (name == NULL || strcmp(FORMATS[i].name, name) == 0) {
            return &FORMATS[i];
        }
    }
    return NULL;
}

static const struct ssl_mode *
find_ssl_mode(const char *name)
{
    for (size_t i = 0; i < HA_COUNT_OF(SSL_MODES); i++) {
        if (strcmp(SSL_MODES[i].name, name) == 0) {
            return &SSL_MODES[i];
        }
    }
    return NULL;
}

int
uri_check(const struct uri_options *o, struct err *err)
{
    if (find_format(o->format) == NULL) {
        return err_set(err, HA_EINVAL, "--format %s: allowed: libpq, jdbc, npgsql", o->format);
    }
    if (o->sslmode != NULL && find_ssl_mode(o->sslmode) == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "--sslmode %s: allowed: disable, prefer, require, verify-ca, verify-full",
                       o->sslmode);
    }
    if (o->libpq != NULL && (strlen(o->libpq) != 2 || strspn(o->libpq, "0123456789") != 2)) {
        return err_set(
            err, HA_EINVAL, "--libpq %s: allowed: a major version, such as 16", o->libpq);
    }
    return HA_OK;
}

/* "host:port,host:port". Anything but an address could add parameters of its own. */
static char *
list_hosts(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    const long long port = picture_int(picture, "port_database");
    const char *before = "";
    char *text = NULL;
    size_t len = 0;
    FILE *to = open_memstream(&text, &len);

    REQUIRE(to != NULL, "there is memory");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        char address[HA_ADDRESS_MAX];

        if (strcmp(picture_text(m, "kind"), "database") == 0 &&
            address_normalise(picture_text(m, "address"), address)) {
            (void)fprintf(to,
                          strchr(address, ':') != NULL ? "%s[%s]:%lld" : "%s%s:%lld",
                          before,
                          address,
                          port);
            before = ",";
        }
    }
    (void)fclose(to);
    return text;
}

/* An older libpq refuses a parameter that it does not know, so the guess is the servers' major. */
static int64_t
guess_libpq(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    int64_t major = 0;

    for (size_t i = 0; i < json_array_size(members) && major <= 0; i++) {
        major = picture_int(json_array_get(members, i), "postgres");
    }
    return major > 0 ? major : LIBPQ_PREFERS_STANDBY;
}

char *
uri_make(const json_t *picture, const struct uri_options *o, bool is_read_only)
{
    const bool has_tls = picture_int(picture, "level.in_force") >= LEVEL_VERIFIED;
    const char *usual = o->ca_file != NULL ? "verify-full" : has_tls ? "require" : "prefer";
    const struct format *format = find_format(o->format);
    char *hosts = list_hosts(picture);
    const struct uri u = {.options = o,
                          .hosts = hosts,
                          .ssl_mode = find_ssl_mode(o->sslmode != NULL ? o->sslmode : usual),
                          .libpq =
                              o->libpq != NULL ? strtol(o->libpq, NULL, 10) : guess_libpq(picture),
                          .is_read_only = is_read_only};
    char *text = NULL;
    size_t len = 0;

    REQUIRE(format != NULL && u.ssl_mode != NULL, "the options are checked");
    if (hosts[0] != 0) {
        FILE *to = open_memstream(&text, &len);

        REQUIRE(to != NULL, "there is memory");
        format->write(&u, to);
        (void)fclose(to);
    }
    free(hosts);
    return text;
}
