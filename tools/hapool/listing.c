#include "tools/hapool/listing.h"

#include <fcntl.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/names.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "base/text.h"
#include "tools/hapool/env.h"

#define DOCKER_RESOLVER 0x7f00000b /* 127.0.0.11 */
#define HEALTH_FILE "%s/was-healthy"
#define EVERY_MS 1000
#define SILENT_EVERY_MS 5000
#define MISSES_TO_TELL 5
#define MISSES_TO_END 30 /* the agents have reported it by then */
#define JAVA_REMEMBERS_MS 30000
#define ANSWERS_MAX 32
#define NETS_MAX 64

static const char *
own_names(void)
{
    const char *names = env_get("HA_GATEWAY_NAMES");

    return names != NULL ? names : "";
}

/* The stack files of every release give a gateway the name tasks.SERVICE. */
static bool
begin(struct listing *l)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(NS_DEFAULTPORT),
                                   .sin_addr.s_addr = htonl(DOCKER_RESOLVER)};
    const char *name = own_names();
    size_t len;

    while ((len = names_next(&name)) > 0 && !text_begins(name, "tasks.")) {
        name += len;
    }
    (void)snprintf(l->name, sizeof l->name, "%.*s", (int)len, name);
    l->fd = len == 0 ? -1 : socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return l->fd >= 0 && connect(l->fd, (const struct sockaddr *)&to, sizeof to) == 0;
}

static void
ask(const struct listing *l, const char *name, unsigned opcode)
{
    union {
        HEADER header;
        uint8_t bytes[NS_PACKETSZ];
    } query;
    const int size =
        res_mkquery(ns_o_query, name, ns_c_in, ns_t_a, NULL, 0, NULL, query.bytes, sizeof query);

    if (size > 0) {
        query.header.opcode = opcode & 0xf;
        (void)send(l->fd, query.bytes, (size_t)size, 0);
    }
}

/*
 * Docker enters the host name together with the service's name, which covers a service that its
 * owner has renamed, and Compose. It passes an unknown name on to servers that may never answer.
 * But it refuses a request for its status by itself, which shows that the resolver works.
 */
static void
ask_all(const struct listing *l)
{
    char host[HAPOOL_PATH_MAX] = "";

    (void)gethostname(host, sizeof host - 1);
    ask(l, l->name, ns_o_query);
    ask(l, host, ns_o_query);
    ask(l, l->name, ns_o_status);
}

static bool
has_own_address(ns_msg *answer)
{
    struct hapool_net nets[NETS_MAX];
    const size_t n = hapool_own_nets(nets, NETS_MAX);
    ns_rr record;

    for (int i = 0; ns_parserr(answer, ns_s_an, i, &record) == 0; i++) {
        for (size_t k = 0; k < n && ns_rr_rdlen(record) == NS_INADDRSZ; k++) {
            if (memcmp(nets[k].address, ns_rr_rdata(record), NS_INADDRSZ) == 0) {
                return true;
            }
        }
    }
    return false;
}

static enum listing_state
judge_answers(struct listing *l, bool was_healthy)
{
    bool has_resolver = false;

    for (int i = 0; i < ANSWERS_MAX; i++) {
        uint8_t bytes[NS_PACKETSZ];
        const ssize_t size = recv(l->fd, bytes, sizeof bytes, 0);
        ns_msg answer;

        if (size <= 0 || ns_initparse(bytes, (int)size, &answer) != 0) {
            break;
        }
        if (has_own_address(&answer)) {
            return LISTING_DONE;
        }
        has_resolver |= ns_msg_getflag(answer, ns_f_opcode) == ns_o_status &&
                        ns_msg_getflag(answer, ns_f_rcode) == ns_r_notimpl;
    }
    l->n_misses += has_resolver && was_healthy;
    return !has_resolver                   ? LISTING_UNKNOWN
           : l->n_misses >= MISSES_TO_END  ? LISTING_LOST
           : l->n_misses >= MISSES_TO_TELL ? LISTING_MISSING
                                           : LISTING_AWAITED;
}

void
listing_follow(struct listing *l, const struct hapool_config *config)
{
    char path[HAPOOL_PATH_MAX + 16];

    if (l->state == LISTING_DONE || clock_ms() < l->ask_at) {
        return;
    }
    (void)PATH_FORMAT(path, HEALTH_FILE, config->run_dir);
    if (l->ask_at == 0) {
        (void)unlink(path); /* of an earlier run */
        l->state = begin(l) ? LISTING_AWAITED : LISTING_DONE;
    } else {
        l->state = judge_answers(l, access(path, F_OK) == 0);
    }
    if (l->state != LISTING_DONE) {
        ask_all(l);
        l->ask_at = clock_ms() + (l->state == LISTING_UNKNOWN ? SILENT_EVERY_MS : EVERY_MS);
    } else if (l->fd >= 0) {
        (void)close(l->fd);
    }
}

/* The check runs as root in the pooler's directory, so it follows no link there. */
void
listing_note_health(const struct hapool_config *config)
{
    char path[HAPOOL_PATH_MAX + 16];

    (void)PATH_FORMAT(path, HEALTH_FILE, config->run_dir);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)close(fd);
    }
}

/* A service's virtual address outlives its tasks, but the address behind a host name does not. */
int64_t
listing_remembered_ms(void)
{
    char host[HAPOOL_PATH_MAX] = "";

    (void)gethostname(host, sizeof host - 1);
    return strstr(own_names(), "tasks.") != NULL && names_contain(own_names(), host)
               ? JAVA_REMEMBERS_MS
               : 0;
}
