#include "trust/subject.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SEPARATORS ", "
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define DNS_NAME_MAX 253

static const char *const UNITS[] = {
    [TRUST_AGENT] = "hawser agent",
    [TRUST_CLIENT] = "hawser client",
    [TRUST_POSTGRES] = "hawser postgres",
    [TRUST_GATEWAY] = "hawser gateway",
};

/* Takes the next name off a list; false at its end. */
static bool
next_name(const char **list, char name[TRUST_NAMES_MAX])
{
    size_t len;

    if (*list == NULL) {
        return false;
    }
    *list += strspn(*list, SEPARATORS);
    len = strcspn(*list, SEPARATORS);
    (void)snprintf(name, TRUST_NAMES_MAX, "%.*s", (int)len, *list);
    *list += len;
    return len > 0;
}

static bool
is_address(const char *name)
{
    struct in6_addr bytes;

    return inet_pton(AF_INET, name, &bytes) == 1 || inet_pton(AF_INET6, name, &bytes) == 1;
}

/* libpq compares a host's address with DNS names too, so nothing that reads as one is a name. */
static bool
is_dns_name(const char *name)
{
    const size_t len = strlen(name);
    struct in_addr bytes;

    return len <= DNS_NAME_MAX && strspn(name, NAME_CHARACTERS) == len && name[0] != '.' &&
           name[len - 1] != '.' && strstr(name, "..") == NULL && inet_aton(name, &bytes) == 0;
}

int
trust_names_check(const char *names, enum trust_kind kind, struct err *err)
{
    const char *allowed = kind == TRUST_GATEWAY ? "DNS names" : "addresses, and DNS names";
    char name[TRUST_NAMES_MAX];
    unsigned n = 0;

    if (names != NULL && strlen(names) >= TRUST_NAMES_MAX) {
        return err_set(err,
                       HA_EINVAL,
                       "too many names for one certificate. Use at most %d bytes in total",
                       TRUST_NAMES_MAX - 1);
    }
    for (; next_name(&names, name); n++) {
        if (!is_dns_name(name) && (kind == TRUST_GATEWAY || !is_address(name))) {
            name[strspn(name, NAME_CHARACTERS ":*/")] = '\0'; /* the rest may be hostile */
            return err_set(
                err,
                HA_EINVAL,
                "name %u (%.80s) cannot be in the certificate. Use only %s without wildcards",
                n + 1,
                name,
                allowed);
        }
    }
    if (n == 0 && kind == TRUST_GATEWAY) {
        return err_set(
            err, HA_EINVAL, "no name is given for the certificate. Use one or more DNS names");
    }
    return HA_OK;
}

/* Docker's names for the gateways have no dot, begin with "tasks.", or are in the network
 * STACK-apps (tools/hadeploy/gateway/local.c). */
static bool
is_internal(const char *name)
{
    const char *domain = strrchr(name, '.');

    return domain == NULL || strcmp(name, "tasks.pgpool") == 0 ||
           strcmp(name, "tasks.pgbouncer") == 0 ||
           (strlen(domain) > 5 && strcmp(domain + strlen(domain) - 5, "-apps") == 0);
}

static bool
is_listed(const char *name, const char *list)
{
    char listed[TRUST_NAMES_MAX];

    while (next_name(&list, listed)) {
        if (strcasecmp(listed, name) == 0) {
            return true;
        }
    }
    return false;
}

void
trust_names_sift(const char *names,
                 const char *listed,
                 char allowed[TRUST_NAMES_MAX],
                 char refused[TRUST_NAMES_MAX])
{
    char name[TRUST_NAMES_MAX];

    allowed[0] = refused[0] = '\0';
    while (next_name(&names, name)) {
        char *to = is_internal(name) || is_listed(name, listed) ? allowed : refused;
        const size_t len = strlen(to);

        (void)snprintf(to + len, TRUST_NAMES_MAX - len, "%s%.253s", len > 0 ? "," : "", name);
    }
}

static bool
add_name(GENERAL_NAMES *to, int type, const char *text)
{
    GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, type, text, 0);

    if (name == NULL || sk_GENERAL_NAME_push(to, name) <= 0) {
        GENERAL_NAME_free(name);
        return false;
    }
    return true;
}

static bool
add_names(GENERAL_NAMES *to, const char *list)
{
    char name[TRUST_NAMES_MAX];

    while (next_name(&list, name)) {
        if (!add_name(to, is_address(name) ? GEN_IPADD : GEN_DNS, name)) {
            return false;
        }
    }
    return true;
}

static bool
add_field(X509 *cert, int nid, const char *text)
{
    return X509_NAME_add_entry_by_NID(
               X509_get_subject_name(cert), nid, MBSTRING_ASC, (const uint8_t *)text, -1, -1, 0) ==
           1;
}

static bool
add_member(const struct trust_subject *subject, X509 *cert, GENERAL_NAMES *names)
{
    return add_field(cert, NID_commonName, subject->address) &&
           add_name(names, GEN_IPADD, subject->address) &&
           add_names(names, "127.0.0.1 ::1 localhost") &&
           /* Before version 15, libpq looks for an address among the DNS names only. */
           (subject->kind != TRUST_POSTGRES || add_name(names, GEN_DNS, subject->address));
}

static int
write_client(const char *name, X509 *cert, struct err *err)
{
    /* OpenSSL refuses a common name that is empty or too long. */
    if (name[strspn(name, NAME_CHARACTERS "@")] != '\0' || is_address(name) ||
        !add_field(cert, NID_organizationalUnitName, UNITS[TRUST_CLIENT]) ||
        !add_field(cert, NID_commonName, name)) {
        return err_set(err,
                       HA_EINVAL,
                       "invalid name for a client certificate. Use 1 to 64 letters, digits and "
                       "-_.@, but not an IP address");
    }
    return HA_OK;
}

int
trust_subject_write(const struct trust_subject *subject, X509 *cert, struct err *err)
{
    GENERAL_NAMES *names;
    bool is_ok;

    REQUIRE(subject->kind != TRUST_OTHER, "an issued certificate is of a kind");
    if (subject->kind == TRUST_CLIENT) {
        return write_client(subject->names, cert, err);
    }
    if (trust_names_check(subject->names, subject->kind, err) != HA_OK) {
        return HA_EINVAL;
    }
    names = GENERAL_NAMES_new();
    is_ok = names != NULL && add_field(cert, NID_organizationalUnitName, UNITS[subject->kind]) &&
            (subject->kind == TRUST_GATEWAY ? add_field(cert, NID_commonName, UNITS[TRUST_GATEWAY])
                                            : add_member(subject, cert, names)) &&
            add_names(names, subject->names) &&
            X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1;
    GENERAL_NAMES_free(names);
    return is_ok ? HA_OK : err_set(err, HA_EFAILED, "OpenSSL cannot write a certificate's names");
}

enum trust_kind
trust_kind_of(const X509 *cert)
{
    const X509_NAME *name = X509_get_subject_name(cert);

    /* Of several units, the one that may do least counts. */
    for (enum trust_kind kind = TRUST_GATEWAY; kind != TRUST_OTHER; kind--) {
        const size_t len = strlen(UNITS[kind]);

        for (int i = -1;
             (i = X509_NAME_get_index_by_NID(name, NID_organizationalUnitName, i)) >= 0;) {
            const ASN1_STRING *unit = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i));

            if (ASN1_STRING_length(unit) == (int)len &&
                memcmp(ASN1_STRING_get0_data(unit), UNITS[kind], len) == 0) {
                return kind;
            }
        }
    }
    return TRUST_OTHER;
}

int
trust_verify_agent(int is_verified, X509_STORE_CTX *store)
{
    const enum trust_kind kind = trust_kind_of(X509_STORE_CTX_get0_cert(store));

    if (is_verified == 1 && (kind == TRUST_POSTGRES || kind == TRUST_GATEWAY)) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_INVALID_PURPOSE);
        return 0;
    }
    return is_verified;
}
