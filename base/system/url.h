/*
 * url.h - the parts of a URL, and percent encoding. libcurl does the work, so a URL means here what
 * it means to the curl that sends a request to it.
 *
 * A URL may contain a token, so these functions write no message. Any thread may call them.
 *
 * Memory: a struct url is plain data; the owner wipes it.
 */
#ifndef HA_BASE_URL_H
#define HA_BASE_URL_H

#include <stdbool.h>
#include <stddef.h>

#define URL_MAX 1024 /* bytes of one part, with its NUL */

/* A part that the URL does not have is "", except that the path is then "/". Nothing is decoded. */
struct url {
    char scheme[URL_MAX];
    char user[URL_MAX];
    char password[URL_MAX];
    char host[URL_MAX];
    char port[URL_MAX];
    char path[URL_MAX];
    char query[URL_MAX];
};

/* False unless `text` is printable ASCII without spaces, and begins with a scheme in small letters,
 * "://" and a host. */
bool url_parse(const char *text, struct url *out);

/* The first `len` bytes, with all but letters, digits and -._~ encoded. The caller frees them. */
char *url_encode(const char *text, size_t len);

/* Decodes in place, and returns the new length, because %00 becomes a NUL. A % that two hexadecimal
 * digits do not follow stays. */
size_t url_decode(char *text);

/* The decoded value of the first parameter `key`. With `is_form`, a + means a space. False, with ""
 * in `out`, if there is no such parameter, or if its value is too long or contains a NUL. */
bool url_query_get(const char *query, const char *key, bool is_form, char *out, size_t size);

#endif
