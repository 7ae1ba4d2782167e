#include "trust/files.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/envfile.h"

#define SECURITY_LEVEL 2 /* Debian's: 112 bits, so no RSA below 2048 and no SHA-1 */

/* Reads the text of one file into its part of a material. */
typedef int (*parse_fn)(const char *text, size_t len, struct trust_material *out, struct err *err);

STACK_OF(X509) * trust_certs_parse(const char *text, size_t len)
{
    BIO *bio = len > TRUST_FILE_MAX ? NULL : BIO_new_mem_buf(text, (int)len);
    STACK_OF(X509) *certs = sk_X509_new_null();
    char no_password[] = ""; /* without one, OpenSSL would ask the terminal */
    X509 *cert = NULL;

    ERR_clear_error();
    if (bio != NULL && certs != NULL) {
        do {
            cert = PEM_read_bio_X509(bio, NULL, NULL, no_password);
        } while (cert != NULL && sk_X509_push(certs, cert) > 0);
    }
    if (sk_X509_num(certs) <= 0 || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        sk_X509_pop_free(certs, X509_free);
        certs = NULL;
    }
    X509_free(cert);
    BIO_free(bio);
    ERR_clear_error();
    return certs;
}

static int
parse_cas(const char *text, size_t len, struct trust_material *out, struct err *err)
{
    out->cas = trust_certs_parse(text, len);
    if (out->cas == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "the file contains no certificate, or a damaged one. Use a file with CA "
                       "certificates in PEM format");
    }
    for (int i = 0; i < sk_X509_num(out->cas); i++) {
        if (X509_check_ca(sk_X509_value(out->cas, i)) == 0) {
            return err_set(err,
                           HA_EINVAL,
                           "certificate %d in the file is not a CA certificate. Use a file with "
                           "only CA certificates, in PEM format",
                           i + 1);
        }
    }
    return HA_OK;
}

static int
parse_cert(const char *text, size_t len, struct trust_material *out, struct err *err)
{
    out->chain = trust_certs_parse(text, len);
    if (out->chain == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "the file contains no certificate, or a damaged one. Use a certificate in "
                       "PEM format, followed by any intermediate CAs");
    }
    out->cert = sk_X509_shift(out->chain);
    return HA_OK;
}

static int
parse_key(const char *text, size_t len, struct trust_material *out, struct err *err)
{
    BIO *bio = BIO_new_mem_buf(text, (int)len);
    char no_password[] = "";

    out->key = bio == NULL ? NULL : PEM_read_bio_PrivateKey(bio, NULL, NULL, no_password);
    BIO_free(bio);
    if (out->key == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "the file contains no usable private key. Use a key in PEM format without a "
                       "passphrase");
    }
    if (X509_check_private_key(out->cert, out->key) != 1) {
        return err_set(err,
                       HA_EINVAL,
                       "the private key does not match the certificate. Use the key that the "
                       "certificate was issued for");
    }
    return HA_OK;
}

/* OpenSSL would pass over a certificate that follows a byte order mark in the middle of a file. */
static int
parse_text(char *text, size_t len, parse_fn parse, struct trust_material *out, struct err *err)
{
    text[len] = '\0';
    if (envfile_clean(text, len, err) != HA_OK) {
        (void)err_prefix(err, "not a PEM file");
        return HA_EINVAL;
    }
    return parse(text, strlen(text), out, err);
}

static int
load(const char *path, parse_fn parse, struct trust_material *out, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* a FIFO would block */
    struct stat st;
    int rc;

    if (fd < 0) {
        return err_set(err,
                       HA_EIO,
                       "%s. Use a file that exists, and that the agent can read",
                       strerror(errno));
    }
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > TRUST_FILE_MAX) {
        rc = err_set(
            err, HA_EINVAL, "not a regular file, or too large. Use a PEM file of up to 1 MB");
    } else {
        const size_t size = (size_t)st.st_size + 1;
        char *text = OPENSSL_malloc(size);
        const ssize_t len = text == NULL ? -1 : read(fd, text, size - 1);

        rc = len < 0 ? err_set(err,
                               HA_EIO,
                               "%s. Use a file that exists, and that the agent can read",
                               strerror(errno))
                     : parse_text(text, (size_t)len, parse, out, err);
        OPENSSL_clear_free(text, size);
    }
    (void)close(fd);
    return rc;
}

static int
explain_dates(const X509_STORE_CTX *check, time_t now, struct err *err)
{
    const X509 *cert = X509_STORE_CTX_get_current_cert(check);
    const bool is_past = X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_HAS_EXPIRED;
    char limit[32] = "?";
    char here[32] = "?";
    struct tm tm;

    if (ASN1_TIME_to_tm(is_past ? X509_get0_notAfter(cert) : X509_get0_notBefore(cert), &tm) == 1) {
        (void)strftime(limit, sizeof limit, "%F %T", &tm);
    }
    if (gmtime_r(&now, &tm) != NULL) {
        (void)strftime(here, sizeof here, "%F %H:%M", &tm);
    }
    return err_set(err,
                   HA_EINVAL,
                   "%s %s %s UTC, and this machine's clock shows %s. Replace the certificate, or "
                   "correct the clock",
                   X509_STORE_CTX_get_error_depth(check) == 0 ? "the certificate"
                                                              : "the certificate's CA",
                   is_past ? "expired at" : "is not valid before",
                   limit,
                   here);
}

/* As the other end will: what it would refuse must not come into force. */
static int
judge_chain(const struct trust_files *files,
            const struct trust_material *m,
            time_t now,
            struct err *err)
{
    X509_STORE *store = trust_material_store(m);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int fault = X509_V_ERR_OUT_OF_MEM;
    int rc = HA_OK;

    if (store != NULL && check != NULL &&
        X509_STORE_CTX_init(check, store, m->cert, m->chain) == 1 &&
        X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_SERVER) == 1) {
        X509_STORE_CTX_set_time(check, 0, now);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), SECURITY_LEVEL);
        fault = X509_verify_cert(check) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(check);
    }
    if (fault == X509_V_ERR_CERT_HAS_EXPIRED || fault == X509_V_ERR_CERT_NOT_YET_VALID) {
        rc = explain_dates(check, now, err);
    } else if (fault != X509_V_OK) {
        rc = err_set(
            err,
            HA_EINVAL,
            "%s. Use a TLS server certificate whose chain ends at a root CA in HA_TLS_CA_FILE=%s",
            X509_verify_cert_error_string(fault),
            files->ca);
    }
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    return rc;
}

static int
judge(const struct trust_files *files, const struct trust_material *m, time_t now, struct err *err)
{
    int digest = NID_undef;

    if (files->address != NULL && X509_check_ip_asc(m->cert, files->address, 0) != 1) {
        return err_set(err,
                       HA_EINVAL,
                       "the certificate does not include this member's IP address. Use a "
                       "certificate with subjectAltName IP:%s",
                       files->address);
    }
    if (X509_get_signature_info(m->cert, &digest, NULL, NULL, NULL) != 1 || digest == NID_undef) {
        return err_set(err,
                       HA_EINVAL,
                       "the certificate's signature algorithm does not work with PostgreSQL's "
                       "channel binding. Use a certificate that is signed with ECDSA or RSA");
    }
    return judge_chain(files, m, now, err);
}

static int
load_all(const struct trust_files *files, time_t now, struct trust_material *out, struct err *err)
{
    if (load(files->ca, parse_cas, out, err) != HA_OK) {
        (void)err_prefix(err, "HA_TLS_CA_FILE=%s", files->ca);
        return HA_EINVAL;
    }
    if (files->cert[0] == '\0') {
        return HA_OK;
    }
    if (load(files->cert, parse_cert, out, err) != HA_OK || judge(files, out, now, err) != HA_OK) {
        (void)err_prefix(err, "%s_CERT_FILE=%s", files->prefix, files->cert);
        return HA_EINVAL;
    }
    if (load(files->key, parse_key, out, err) != HA_OK) {
        (void)err_prefix(err, "%s_KEY_FILE=%s", files->prefix, files->key);
        return HA_EINVAL;
    }
    return HA_OK;
}

int
trust_files_load(const struct trust_files *files,
                 time_t now,
                 struct trust_material *out,
                 struct err *err)
{
    int rc;

    *out = (struct trust_material){0};
    rc = load_all(files, now, out, err);
    if (rc != HA_OK) {
        trust_material_free(out);
    }
    ERR_clear_error(); /* the next SSL_get_error() of this thread would take it for its own */
    return rc;
}

uint64_t
trust_files_stamp(const struct trust_files *files)
{
    const char *const paths[] = {files->ca, files->cert, files->key};
    const uint64_t prime = 1099511628211ULL;
    uint64_t stamp = 0;

    for (size_t i = 0; i < HA_COUNT_OF(paths); i++) {
        struct stat st;

        if (paths[i][0] != '\0' && stat(paths[i], &st) == 0) {
            stamp = (stamp ^ st.st_ino) * prime;
            stamp = (stamp ^ (uint64_t)st.st_size) * prime;
            stamp = (stamp ^ (uint64_t)st.st_ctim.tv_sec) * prime;
            stamp = (stamp ^ (uint64_t)st.st_ctim.tv_nsec) * prime;
        }
    }
    return stamp;
}
