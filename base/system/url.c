#include "base/system/url.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/require.h"
#include "base/text.h"

static bool
get_part(CURLU *handle, CURLUPart which, char out[URL_MAX])
{
    char *part = NULL;

    out[0] = '\0';
    if (curl_url_get(handle, which, &part, 0) != CURLUE_OK) {
        return true;
    }
    const size_t len = strlen(part);

    (void)text_copy(out, URL_MAX, part);
    explicit_bzero(part, len);
    curl_free(part);
    return len < URL_MAX;
}

bool
url_parse(const char *text, struct url *out)
{
    for (const char *at = text; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') {
            return false;
        }
    }
    CURLU *handle = MUST(curl_url());
    const bool is_parsed =
        curl_url_set(handle, CURLUPART_URL, text, CURLU_NON_SUPPORT_SCHEME | CURLU_PATH_AS_IS) ==
            CURLUE_OK &&
        get_part(handle, CURLUPART_SCHEME, out->scheme) &&
        get_part(handle, CURLUPART_USER, out->user) &&
        get_part(handle, CURLUPART_PASSWORD, out->password) &&
        get_part(handle, CURLUPART_HOST, out->host) &&
        get_part(handle, CURLUPART_PORT, out->port) &&
        get_part(handle, CURLUPART_PATH, out->path) &&
        get_part(handle, CURLUPART_QUERY, out->query);

    curl_url_cleanup(handle);
    if (!is_parsed || out->host[0] == '\0' || !text_begins(text, out->scheme)) {
        return false;
    }
    /* libcurl also accepts one or three slashes, and would take the token in https:///TOKEN for a
     * host name, which goes to a DNS server. */
    text += strlen(out->scheme);
    return text_begins(text, "://") && !text_begins(text, ":///");
}

char *
url_encode(const char *text, size_t len)
{
    char *plain = MUST(strndup(text, len));
    char *encoded = MUST(curl_easy_escape(NULL, plain, 0));
    char *copy = MUST(strdup(encoded));

    curl_free(encoded);
    free(plain);
    return copy;
}

size_t
url_decode(char *text)
{
    int len = 0;
    char *decoded = MUST(curl_easy_unescape(NULL, text, 0, &len));

    memcpy(text, decoded, (size_t)len + 1);
    explicit_bzero(decoded, (size_t)len);
    curl_free(decoded);
    return (size_t)len;
}

static bool
decode_value(const char *encoded, bool is_form, char *out, size_t size)
{
    char *value = MUST(strndup(encoded, strcspn(encoded, "&")));

    for (char *plus = value; is_form && (plus = strchr(plus, '+')) != NULL;) {
        *plus = ' ';
    }
    const size_t len = url_decode(value);
    const bool is_usable = len < size && strlen(value) == len;

    (void)text_copy(out, size, is_usable ? value : "");
    free(value);
    return is_usable;
}

bool
url_query_get(const char *query, const char *key, bool is_form, char *out, size_t size)
{
    REQUIRE(size > 0, "room for the NUL");
    for (const char *at = query; *at != '\0'; at += *at == '&') {
        const size_t len = strcspn(at, "=&");

        if (len == strlen(key) && memcmp(at, key, len) == 0) {
            return decode_value(at + len + (at[len] == '='), is_form, out, size);
        }
        at += strcspn(at, "&");
    }
    out[0] = '\0';
    return false;
}
