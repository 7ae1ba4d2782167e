#include "base/system/sftp.h"

#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "base/system/url.h"
#include "base/text.h"

#define DIGITS "0123456789"
#define ALNUM "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS
#define OF_NAME ALNUM "._-"
#define OPENSSH "SHA256:"
#define N_HEX (SFTP_PIN_MAX - 1)
#define N_BASE64 43

static const char BASE64[] = ALNUM "+/";
static const char HEX[] = DIGITS "abcdef";

/* False for a name that is too long, or that another program could take for an option. */
static bool
take_name(const char *name, char *out, size_t size)
{
    const size_t len = strlen(name);

    (void)text_copy(out, size, name);
    return len > 0 && len < size && strspn(name, OF_NAME) == len && name[0] != '-';
}

bool
sftp_parse(const char *address, struct sftp_place *out)
{
    struct url url;
    uint64_t port = 22;

    if (!text_begins(address, SFTP_SCHEME) || strpbrk(address, "?#") != NULL ||
        !url_parse(address, &url) || url.password[0] != '\0' ||
        (url.port[0] != '\0' && !number_parse(url.port, UINT16_MAX, &port))) {
        return false;
    }
    out->port = (unsigned)port;
    out->path = address + strlen(address) - strlen(url.path);
    /* The path must be written, and not as for scp, after a colon. */
    return strcmp(out->path, url.path) == 0 && out->path[-1] != ':' && port != 0 &&
           take_name(url.user, out->user, sizeof out->user) &&
           take_name(url.host, out->host, sizeof out->host);
}

static bool
read_pin(const char *text, size_t len, char out[SFTP_PIN_MAX])
{
    unsigned bits = 0;
    unsigned n_bits = 0;

    out[N_HEX] = '\0';
    if (len == N_HEX && strspn(text, DIGITS "abcdefABCDEF") == len) {
        for (size_t i = 0; i < len; i++) {
            out[i] = (char)(text[i] >= 'A' && text[i] <= 'F' ? text[i] - 'A' + 'a' : text[i]);
        }
        return true;
    }
    if (len != strlen(OPENSSH) + N_BASE64 || !text_begins(text, OPENSSH) ||
        strspn(text + strlen(OPENSSH), BASE64) != N_BASE64) {
        return false;
    }
    text += strlen(OPENSSH);
    for (size_t i = 0; i < N_HEX; i++) {
        if (n_bits < 4) {
            bits = (bits & 0xf) << 6 | (unsigned)(strchr(BASE64, *text++) - BASE64);
            n_bits += 6;
        }
        n_bits -= 4;
        out[i] = HEX[bits >> n_bits & 0xf];
    }
    return true;
}

int
sftp_find_pin(const char *pins, const char *host, char out[SFTP_PIN_MAX], struct err *err)
{
    char found[2][SFTP_PIN_MAX] = {"", ""}; /* of any host, and of this one */

    for (const char *at = pins; at != NULL && *at != '\0'; at += *at == ',') {
        const size_t len = strcspn(at, ",");
        const size_t name = strspn(at, OF_NAME);
        const size_t label = at[name] == '=' ? name + 1 : 0;
        const bool is_ours = label == 0 || (name == strlen(host) && strncmp(at, host, name) == 0);
        char pin[SFTP_PIN_MAX];

        if (!read_pin(at + label, len - label, pin) || (is_ours && found[label != 0][0] != '\0')) {
            return err_set(
                err,
                HA_EINVAL,
                SFTP_PIN_VARIABLE
                ": invalid or duplicate fingerprint. Specify one for each host, either as " OPENSSH
                "... (printed by ssh-keygen -l), or as 64 hexadecimal digits");
        }
        if (is_ours) {
            memcpy(found[label != 0], pin, sizeof pin);
        }
        at += len;
    }
    memcpy(out, found[found[1][0] != '\0'], SFTP_PIN_MAX);
    return out[0] != '\0'
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "the host key of %.60s is unknown, so Hawser cannot verify that SFTP "
                         "server. Set the key's SHA-256 fingerprint in " SFTP_PIN_VARIABLE,
                         host);
}

bool
sftp_show_pin(const char *hex, char out[SFTP_PIN_MAX])
{
    size_t len = text_copy(out, SFTP_PIN_MAX, OPENSSH);
    unsigned bits = 0;
    unsigned n_bits = 0;

    if (strspn(hex, HEX) != N_HEX) {
        return false;
    }
    /* One digit of zeroes fills the last letter. */
    for (size_t i = 0; i <= N_HEX; i++) {
        bits = (bits & 0x3f) << 4 | (i == N_HEX ? 0 : (unsigned)(strchr(HEX, hex[i]) - HEX));
        n_bits += 4;
        if (n_bits >= 6) {
            n_bits -= 6;
            out[len++] = BASE64[bits >> n_bits & 0x3f];
        }
    }
    out[len] = '\0';
    return true;
}
