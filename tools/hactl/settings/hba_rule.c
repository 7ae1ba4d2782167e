#include "tools/hactl/settings/hba_rule.h"

#include <stdio.h>
#include <string.h>

#include "base/names.h"
#include "tools/hactl/common/picture.h"

#define BLANKS " \t\n"

/* A set of ways to connect. The low byte is for sessions, and the high one for physical
 * replication, which the database `all` does not match. */
enum {
    IPV4 = 0x0303,
    IPV6 = 0x0c0c,
    PLAIN = 0x0505,
    TLS = 0x0a0a,
    NETWORK = IPV4 | IPV6,
    SOCKET = 0x1010,
    SESSIONS = 0x00ff,
    REPLICATION = 0xff00,
};

struct reach {
    unsigned some; /* the ways on which the rule may match a client */
    unsigned all;  /* those on which it matches every client */
    bool rejects;
};

size_t
hba_rule_next_field(const char **at)
{
    const char *end = *at += strspn(*at, BLANKS);

    for (bool is_quoted = false; *end != '\0' && (is_quoted || strchr(BLANKS "#", *end) == NULL);) {
        is_quoted ^= *end == '"';
        end += !is_quoted && *end == ',' ? 1 + strspn(end + 1, BLANKS) : 1;
    }
    return (size_t)(end - *at);
}

const char *
hba_rule_field(const char *line, unsigned n, char out[64])
{
    size_t len = hba_rule_next_field(&line);

    for (; n > 0; n--) {
        line += len;
        len = hba_rule_next_field(&line);
    }
    (void)snprintf(out, 64, "%.*s", (int)len, line);
    return out;
}

/* Within quotes a keyword is only a name. */
static bool
has_keyword(const char *line, unsigned n, const char *keyword)
{
    char list[64];

    return strpbrk(hba_rule_field(line, n, list), "\"*") == NULL && names_contain(list, keyword);
}

/* The reach of a line for the network, by its type and address alone. */
static struct reach
network_reach(const char *line)
{
    char address[64];
    char field[64];
    const char *bits = strchr(hba_rule_field(line, 3, address), '/');
    const bool is_ipv4 = address[strspn(address, "0123456789./")] == '\0';
    const unsigned family = strchr(address, ':') != NULL ? IPV6 : is_ipv4 ? IPV4 : NETWORK;
    const bool has_mask = family != NETWORK && bits == NULL;
    const bool is_anywhere = has_mask ? names_contain("0.0.0.0 ::", hba_rule_field(line, 4, field))
                                      : names_contain("all /0", bits != NULL ? bits : address);
    const char *type = hba_rule_field(line, 0, field);
    const unsigned ways = family & (strcmp(type, "hostssl") == 0     ? TLS
                                    : strcmp(type, "hostnossl") == 0 ? PLAIN
                                                                     : NETWORK);

    return (struct reach){.some = ways,
                          .all = is_anywhere && names_contain("host hostssl hostnossl", type) ? ways
                                                                                              : 0,
                          .rejects = has_keyword(line, has_mask ? 5 : 4, "reject")};
}

static struct reach
reach_of(const char *line)
{
    const unsigned replication = has_keyword(line, 1, "replication") ? REPLICATION : 0;
    const unsigned databases = replication | (has_keyword(line, 1, "all") ? SESSIONS : 0);
    struct reach reach = has_keyword(line, 0, "local")
                             ? (struct reach){SOCKET, SOCKET, has_keyword(line, 3, "reject")}
                             : network_reach(line);
    char field[64];

    reach.some &=
        strcmp(hba_rule_field(line, 1, field), "replication") == 0 ? REPLICATION : SESSIONS;
    reach.all &= has_keyword(line, 2, "all") ? databases : 0;
    return reach;
}

static struct reach
reach_at(const json_t *rules, size_t i)
{
    return reach_of(picture_text(json_array_get(rules, i), "value"));
}

/* `hostnossl all all all reject` demands TLS of the later rules, and so closes nothing. */
static bool
is_closing(struct reach reach)
{
    const bool depends_on_tls = ((reach.all & PLAIN) == 0) != ((reach.all & TLS) == 0);

    return reach.rejects && reach.all != 0 && !depends_on_tls;
}

/* A rejection for the socket or for one kind of address is a policy like any other, unless the
 * list ends by rejecting the whole network, or all clients of the new line. */
size_t
hba_rule_place(const json_t *rules, const char *line)
{
    const struct reach added = reach_of(line);
    size_t n = json_array_size(rules);
    unsigned rejected = 0;

    for (; n > 0 && is_closing(reach_at(rules, n - 1)); n--) {
        rejected |= reach_at(rules, n - 1).all;
    }
    const bool is_closed = (NETWORK & SESSIONS & ~rejected) == 0 || (added.some & ~rejected) == 0;

    return is_closed && !is_closing(added) ? n + 1 : 0;
}

size_t
hba_rule_hidden_by(const json_t *rules, size_t n, const char *line)
{
    unsigned left = reach_of(line).some;
    size_t first = 0;

    for (size_t i = 0; i < n && left != 0; i++) {
        const unsigned taken = reach_at(rules, i).all & left;

        first = first == 0 && taken != 0 ? i + 1 : first;
        left &= ~taken;
    }
    return left == 0 ? first : 0;
}

bool
hba_rule_is_reached(const json_t *rules, const char *line)
{
    return hba_rule_hidden_by(rules, json_array_size(rules), line) == 0;
}

bool
hba_rule_admits_any(const json_t *rules)
{
    bool admits = false;

    for (size_t i = 0; i < json_array_size(rules); i++) {
        admits |= picture_text(json_array_get(rules, i), "value")[0] != '\0' &&
                  !reach_at(rules, i).rejects;
    }
    return admits;
}
