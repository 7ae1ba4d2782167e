#include "trust/secrets/secret_derive.h"

#include <openssl/evp.h>
#include <stdio.h>

#include "trust/secrets/key.h"

#define SCRYPT_N 32768
#define SCRYPT_R 8
#define SCRYPT_P 1
#define SCRYPT_MEMORY_MAX (64U << 20)

/* Wipes the key. */
static void
put_hex(uint8_t key[KEY_BYTES], struct secret_text *out)
{
    static const char digits[] = "0123456789abcdef";

    out->len = 0;
    for (size_t i = 0; i < KEY_BYTES; i++) {
        out->bytes[out->len++] = digits[key[i] >> 4];
        out->bytes[out->len++] = digits[key[i] & 15];
    }
    out->bytes[out->len] = 0;
    key_wipe(key, KEY_BYTES);
}

int
secret_derive_cluster(const struct secret_text *password, struct secret_text *out)
{
    /* Members that have not met yet share nothing else that could be a salt. */
    static const unsigned char SALT[] = "hawser cluster v2";
    uint8_t key[KEY_BYTES];

    if (EVP_PBE_scrypt(password->bytes,
                       password->len,
                       SALT,
                       sizeof SALT - 1,
                       SCRYPT_N,
                       SCRYPT_R,
                       SCRYPT_P,
                       SCRYPT_MEMORY_MAX,
                       key,
                       sizeof key) != 1) {
        return HA_EFAILED;
    }
    put_hex(key, out);
    return HA_OK;
}

int
secret_derive_purpose(const struct secret_text *cluster, const char *name, struct secret_text *out)
{
    char label[64];
    uint8_t key[KEY_BYTES];
    int rc;

    (void)snprintf(label, sizeof label, "hawser %s v1", name);
    rc = key_derive((const uint8_t *)cluster->bytes, cluster->len, label, "", key);
    if (rc == HA_OK) {
        put_hex(key, out);
    }
    return rc;
}
