#include "fence/ha_fence/access/members.h"

#include "postgres.h"

#include <openssl/evp.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "fence/member_token.h"

static bool
is_signed_for(const unsigned char token[MEMBER_TOKEN_BYTES], const char *server)
{
    const char *text = psprintf(MEMBER_TOKEN_SETTING "%s", server);
    EVP_PKEY *key =
        EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, token, MEMBER_TOKEN_KEY_BYTES);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    const bool is_signed = key != NULL && context != NULL &&
                           EVP_Digest(text, strlen(text), digest, &len, EVP_sha256(), NULL) == 1 &&
                           EVP_DigestVerifyInit(context, NULL, NULL, NULL, key) == 1 &&
                           EVP_DigestVerify(context,
                                            token + MEMBER_TOKEN_KEY_BYTES,
                                            MEMBER_TOKEN_BYTES - MEMBER_TOKEN_KEY_BYTES,
                                            digest,
                                            len) == 1;

    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    return is_signed;
}

/* `listed` is the rest of the rule's comment: the server's address, and then the members' keys. */
static bool
has_valid_token(const char *options, const char *listed)
{
    const char *digits = options == NULL ? NULL : strstr(options, MEMBER_TOKEN_OPTION);
    unsigned char token[MEMBER_TOKEN_BYTES];

    if (digits == NULL) {
        return false;
    }
    digits += strlen(MEMBER_TOKEN_OPTION);
    if (strspn(digits, "0123456789abcdef") != 2 * sizeof token ||
        strstr(listed, psprintf(" %.*s", 2 * MEMBER_TOKEN_KEY_BYTES, digits)) == NULL) {
        return false;
    }
    (void)hex_decode(digits, 2 * sizeof token, (char *)token);
    return is_signed_for(token, pnstrdup(listed, strcspn(listed, " ")));
}

void
fence_require_member_token(void)
{
    const Port *port = MyProcPort;
    const char *comment = port->hba == NULL || port->hba->rawline == NULL
                              ? NULL
                              : strstr(port->hba->rawline, MEMBER_TOKEN_COMMENT);

    if (comment != NULL &&
        !has_valid_token(port->cmdline_options, comment + strlen(MEMBER_TOKEN_COMMENT))) {
        ereport(FATAL,
                (errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
                 errmsg("no pg_hba.conf entry for host \"%s\", user \"%s\", and the client has not "
                        "identified itself as a member of this cluster",
                        port->remote_host,
                        port->user_name)));
    }
}
