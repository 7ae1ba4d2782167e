/*
 * A client's packets up to its startup packet. Pgpool gets each one whole, checked, and in the one
 * form that all its versions know:
 *
 * - Pgpool trusts the layout of a startup packet, and would write beyond a malformed one.
 * - A later version of the protocol, and its options, are negotiated down to 3.0.
 * - For a client that begins TLS at once, Pgpool gets the request for TLS that it expects.
 */
#include "tools/hapool/pgpool/preload.h"

#include <sys/param.h>

#include "tools/hapool/pgpool/standby/request.h"

#define PACKET_HEAD 8    /* its length, and the protocol's version or a request's code */
#define PACKET_MAX 10004 /* PostgreSQL's limit */
#define PROTOCOL_3_0 0x30000
#define OPTION_PREFIX "_pq_."
#define NEGOTIATION_HEAD (MESSAGE_HEAD_SIZE + 8) /* then a version, and a number of options */

static struct {
    size_t size;
    size_t n_given;
    bool is_last;
    bool is_made_up; /* the client has not sent this request, and expects no answer */
    char role[ROLE_MAX];
    char database[ROLE_MAX];
    uint8_t packet[PACKET_MAX];
} startup;

void
startup_begin(void)
{
    startup.size = startup.n_given = 0;
    startup.is_last = startup.is_made_up = false;
    startup.role[0] = startup.database[0] = 0;
}

bool
startup_is_over(void)
{
    return startup.is_last && startup.n_given == startup.size;
}

bool
startup_is_made_up(void)
{
    return startup.is_made_up;
}

static bool
read_up_to(size_t size)
{
    for (size_t n = 1; startup.size < size && n > 0; startup.size += n) {
        n = frontend_read(startup.packet + startup.size, size - startup.size);
    }
    return startup.size == size;
}

/* Where the text at `at` has ended. The packet's last NUL must still follow. */
static size_t
skip_text(size_t at)
{
    at += strnlen((const char *)startup.packet + at, startup.size - at) + 1;
    if (at >= startup.size) {
        frontend_fail("08P01", "the startup packet lacks its terminator");
    }
    return at;
}

const char *
startup_role(void)
{
    return startup.role;
}

const char *
startup_database(void)
{
    return startup.database;
}

/* Like skip_text(). A server cuts a long name, so pool_hba.conf must judge what is left of it. */
static size_t
take_name(size_t at, char out[ROLE_MAX])
{
    const size_t end = skip_text(at);
    const size_t size = MIN(end - at, ROLE_MAX);

    startup.packet[at + size - 1] = 0;
    memmove(startup.packet + at + size, startup.packet + end, startup.size - end);
    startup.size -= end - at - size;
    memcpy(out, startup.packet + at, size);
    return at + size;
}

static void
negotiate(size_t version)
{
    uint8_t answer[NEGOTIATION_HEAD + PACKET_MAX] = {'v'};
    size_t answer_size = NEGOTIATION_HEAD;
    size_t n_options = 0;
    size_t at = PACKET_HEAD;

    while (at < startup.size && startup.packet[at] != 0) {
        const size_t value = skip_text(at);
        const char *key = (const char *)startup.packet + at;
        const size_t end = strcmp(key, "user") == 0       ? take_name(value, startup.role)
                           : strcmp(key, "database") == 0 ? take_name(value, startup.database)
                                                          : skip_text(value);

        if (strncmp(key, OPTION_PREFIX, strlen(OPTION_PREFIX)) != 0) {
            at = end;
            continue;
        }
        memcpy(answer + answer_size, startup.packet + at, value - at);
        answer_size += value - at;
        n_options++;
        memmove(startup.packet + at, startup.packet + end, startup.size - end);
        startup.size -= end - at;
    }
    if (at + 1 != startup.size) {
        frontend_fail("08P01", "the startup packet does not end with its terminator");
    }
    preload_put_number(startup.packet, startup.size);
    preload_put_number(startup.packet + 4, PROTOCOL_3_0);
    if (version != PROTOCOL_3_0 || n_options > 0) {
        preload_put_number(answer + 1, answer_size - 1);
        preload_put_number(answer + MESSAGE_HEAD_SIZE, PROTOCOL_3_0);
        preload_put_number(answer + MESSAGE_HEAD_SIZE + 4, n_options);
        frontend_write(answer, answer_size);
    }
}

/* False if the client has left, or does not speak PostgreSQL's protocol. */
static bool
collect_packet(void)
{
    const size_t size = read_up_to(4) ? preload_number_at(startup.packet) : 0;

    if (size < PACKET_HEAD || size > PACKET_MAX || !read_up_to(size)) {
        return false;
    }
    const size_t code = preload_number_at(startup.packet + 4);

    if (code == GSS_REQUEST || (code == SSL_REQUEST && frontend.ssl == NULL)) {
        return size == PACKET_HEAD;
    }
    startup.is_last = true;
    if (code == CANCEL_REQUEST) { /* without TLS, full_admit() has passed the request on */
        return frontend.ssl != NULL ? cancel_in_tls(startup.packet, (int)size)
                                    : cancel_is_request(startup.packet, (ssize_t)size);
    }
    if (code >> 16 != PROTOCOL_3_0 >> 16) {
        frontend_fail("0A000",
                      "the gateway supports only version 3 of the protocol. Update the client's "
                      "PostgreSQL driver");
    }
    negotiate(code);
    full_admit_login();
    return true;
}

size_t
startup_read(void *buf, size_t n)
{
    if (startup.n_given == startup.size) {
        startup.is_made_up = startup.size == 0 && tls_is_direct();
        startup.size = startup.n_given = 0;
        if (startup.is_made_up) {
            preload_put_number(startup.packet, PACKET_HEAD);
            preload_put_number(startup.packet + 4, SSL_REQUEST);
            startup.size = PACKET_HEAD;
        } else if (!collect_packet()) {
            frontend.has_ended = true;
            startup.size = 0;
        }
    }
    n = MIN(n, startup.size - startup.n_given);
    memcpy(buf, startup.packet + startup.n_given, n);
    startup.n_given += n;
    return n;
}
