#include "trust/material.h"

#include <openssl/pem.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

void
trust_material_free(struct trust_material *material)
{
    X509_free(material->cert);
    sk_X509_pop_free(material->chain, X509_free);
    EVP_PKEY_free(material->key);
    sk_X509_pop_free(material->cas, X509_free);
    *material = (struct trust_material){0};
}

int
trust_material_add_ca(struct trust_material *material, X509 *ca)
{
    const int flags = X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP;

    if (material->cas == NULL) {
        material->cas = sk_X509_new_null();
    }
    return material->cas != NULL && X509_add_cert(material->cas, ca, flags) == 1 ? HA_OK
                                                                                 : HA_ENOMEM;
}

X509_STORE *
trust_material_store(const struct trust_material *material)
{
    X509_STORE *store = X509_STORE_new();

    for (int i = 0; store != NULL && i < sk_X509_num(material->cas); i++) {
        if (X509_STORE_add_cert(store, sk_X509_value(material->cas, i)) != 1) {
            X509_STORE_free(store);
            return NULL;
        }
    }
    return store;
}

int
trust_material_use(const struct trust_material *material, SSL *ssl)
{
    X509_STORE *store = trust_material_store(material);
    const bool is_ok =
        store != NULL && SSL_set1_verify_cert_store(ssl, store) == 1 &&
        SSL_use_cert_and_key(ssl, material->cert, material->key, material->chain, 1) == 1;

    X509_STORE_free(store);
    return is_ok ? HA_OK : HA_EFAILED;
}

static time_t
expiry_of(const X509 *cert)
{
    struct tm end;

    return ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) == 1 ? timegm(&end) : 0;
}

time_t
trust_material_expiry(const struct trust_material *material)
{
    time_t first = expiry_of(material->cert);

    for (int i = 0; i < sk_X509_num(material->chain); i++) {
        const time_t end = expiry_of(sk_X509_value(material->chain, i));

        first = end < first ? end : first;
    }
    return first;
}

static bool
write_certs(BIO *to, const STACK_OF(X509) * certs)
{
    for (int i = 0; i < sk_X509_num(certs); i++) {
        if (PEM_write_bio_X509(to, sk_X509_value(certs, i)) != 1) {
            return false;
        }
    }
    return true;
}

char *
trust_material_pem(const struct trust_material *material, unsigned parts)
{
    BIO *bio = BIO_new(BIO_s_mem()); /* wipes what it frees */
    bool is_ok = bio != NULL;
    char *text = NULL;

    if (is_ok && (parts & TRUST_PEM_CERT) != 0) {
        is_ok = PEM_write_bio_X509(bio, material->cert) == 1 && write_certs(bio, material->chain);
    }
    if (is_ok && (parts & TRUST_PEM_KEY) != 0) {
        is_ok = PEM_write_bio_PrivateKey(bio, material->key, NULL, NULL, 0, NULL, NULL) == 1;
    }
    if (is_ok && (parts & TRUST_PEM_PUBLIC_KEY) != 0) {
        is_ok = PEM_write_bio_PUBKEY(bio, material->key) == 1;
    }
    if (is_ok && (parts & TRUST_PEM_CAS) != 0) {
        is_ok = write_certs(bio, material->cas);
    }
    if (is_ok) {
        char *bytes = NULL;
        const long len = BIO_get_mem_data(bio, &bytes);

        text = len > 0 ? strndup(bytes, (size_t)len) : NULL;
    }
    BIO_free(bio);
    return text;
}

void
trust_text_free(char *text)
{
    if (text != NULL) {
        OPENSSL_cleanse(text, strlen(text));
        free(text);
    }
}
