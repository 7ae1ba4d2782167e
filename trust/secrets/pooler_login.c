#include "trust/secrets/pooler_login.h"

#include <stdio.h>

#include "trust/secrets/key.h"

#define LABEL "hawser pooler login v1"

/* Fills `out` with hexadecimal digits. */
static int
derive_digits(const void *secret, size_t len, const char *context, char *out, size_t size)
{
    uint8_t key[KEY_BYTES];
    const int rc = key_derive(secret, len, LABEL, context, key);

    for (size_t i = 0; rc == HA_OK && i < KEY_BYTES && 2 * i + 2 < size; i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", key[i]);
    }
    key_wipe(key, sizeof key);
    return rc;
}

int
pooler_login_derive(const void *secret, size_t len, struct pooler_login *out)
{
    const size_t at = sizeof POOLER_GROUP "_" - 1;
    int rc;

    *out = (struct pooler_login){.user = POOLER_GROUP "_"};
    rc = derive_digits(secret, len, "user", out->user + at, sizeof out->user - at);
    if (rc == HA_OK) {
        rc = derive_digits(secret, len, "password", out->password, sizeof out->password);
    }
    return rc;
}
