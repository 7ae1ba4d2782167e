#include "tools/habackup/backup/key.h"

#include <errno.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"

#define SEED_BYTES 64

static EVP_PKEY *
read_key(void)
{
    unsigned char seed[SEED_BYTES];
    unsigned char bytes[SHA256_DIGEST_LENGTH];

    if (read(STDIN_FILENO, seed, sizeof seed) != sizeof seed) {
        return NULL;
    }
    return EVP_PKEY_new_raw_private_key(
        EVP_PKEY_ED25519, NULL, SHA256(seed, sizeof seed, bytes), sizeof bytes);
}

/* The address is the common name, because pgBackRest 2.45 does not read addresses among the
 * alternative names. No clock matters: the key serves one backup. */
static bool
sign(X509 *cert, EVP_PKEY *key, const char *address)
{
    X509_NAME *name = X509_get_subject_name(cert);
    const unsigned char *bytes = (const unsigned char *)address;

    return X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, bytes, -1, -1, 0) == 1 &&
           X509_set_issuer_name(cert, name) == 1 &&
           ASN1_INTEGER_set(X509_get_serialNumber(cert), 1) == 1 &&
           ASN1_TIME_set_string_X509(X509_getm_notBefore(cert), "19700101000000Z") == 1 &&
           ASN1_TIME_set_string_X509(X509_getm_notAfter(cert), "99991231235959Z") == 1 &&
           X509_set_pubkey(cert, key) == 1 && X509_sign(cert, key, NULL) > 0;
}

int
key_write(const struct task *task, char path[TASK_PATH_MAX], struct err *err)
{
    EVP_PKEY *key = read_key();
    X509 *cert = X509_new();
    int rc = HA_OK;

    (void)path_format(path, TASK_PATH_MAX, "%s/backup.pem", task->run_dir);
    (void)unlink(path);
    if (key == NULL || cert == NULL || !sign(cert, key, task->primary)) {
        rc = err_set(err,
                     HA_EINVAL,
                     "cannot create a key from the standard input for the backup's TLS connection. "
                     "Only Hawser's agent should run this command");
    } else {
        FILE *file = fopen(path, "wxe");
        const bool is_written = file != NULL && PEM_write_X509(file, cert) == 1 &&
                                PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1;

        if (file == NULL || fclose(file) != 0 || !is_written) {
            rc = err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
        }
    }
    X509_free(cert);
    EVP_PKEY_free(key);
    return rc;
}
