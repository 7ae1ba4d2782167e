#include "tools/client/call_tls.h"

#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

#include "trust/subject.h"

static void
set_pem(CURL *curl, CURLoption option, const char *pem)
{
    struct curl_blob blob = {.data = strdup(pem), .len = strlen(pem), .flags = CURL_BLOB_COPY};

    REQUIRE(blob.data != NULL, "there is memory");
    (void)curl_easy_setopt(curl, option, &blob);
    key_wipe(blob.data, blob.len);
    free(blob.data);
}

/* PostgreSQL's certificate has the same CA and address, and SQL can read its key. */
static CURLcode
expect_agent(CURL *curl, void *context, void *data)
{
    (void)curl;
    (void)data;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, trust_verify_agent);
    return CURLE_OK;
}

void
call_tls_set(CURL *curl, const struct caller_config *config, const char *ca, bool verifies)
{
    (void)curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, verifies ? 1L : 0L);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, verifies ? 2L : 0L);
    (void)curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, verifies ? 0L : 1L);
    /* The system's authorities do not count, and a file that changed does at once. */
    (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    (void)curl_easy_setopt(curl, CURLOPT_CAINFO, config->ca_file);
    (void)curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    if (verifies) {
        const CURLcode code = curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, expect_agent);

        REQUIRE(code == CURLE_OK, "libcurl is built with OpenSSL");
    }
    if (verifies && config->ca_file == NULL) {
        set_pem(curl, CURLOPT_CAINFO_BLOB, ca);
    }
    if (config->cert_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_SSLCERT, config->cert_file);
        (void)curl_easy_setopt(curl, CURLOPT_SSLKEY, config->key_file);
    } else if (config->cert_pem != NULL) {
        set_pem(curl, CURLOPT_SSLCERT_BLOB, config->cert_pem);
        set_pem(curl, CURLOPT_SSLKEY_BLOB, config->cert_pem);
    }
}
