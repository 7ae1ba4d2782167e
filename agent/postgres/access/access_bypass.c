#include "agent/postgres/access/access_bypass.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/access/access_lines.h"
#include "base/names.h"
#include "base/system/address.h"
#include "base/text.h"
#include "store/state/state.h"

#define RULE_TEXT_BYTES 320
#define LOOPBACK "127.0.0.0/8,::1/128"

struct walk {
    const char *at;
    unsigned n_lines;
    struct access_rule rule;
};

/* False for a host name, and for words such as samenet. */
static bool
network_of(const struct access_rule *rule, char out[ADDRESS_NETWORK_MAX])
{
    unsigned char mask[16] = {0};
    char text[sizeof rule->address + 16];
    int bits = 0;

    (void)inet_pton(strchr(rule->mask, ':') != NULL ? AF_INET6 : AF_INET, rule->mask, mask);
    for (size_t i = 0; i < sizeof mask; i++) {
        bits += __builtin_popcount(mask[i]);
    }
    (void)snprintf(text, sizeof text, rule->mask[0] != '\0' ? "%s/%d" : "%s", rule->address, bits);
    return address_normalise_network(text, out);
}

/* Gateways connect to a member's address, so they never come from the loopback interface. */
static bool
depends_on_address(const struct access_rule *rule)
{
    char network[ADDRESS_NETWORK_MAX];

    if (!network_of(rule, network)) {
        return !names_contain("all localhost", rule->address);
    }
    char *slash = strchr(network, '/');

    *slash = '\0';
    return strcmp(slash + 1, "0") != 0 && !address_is_within(network, LOOPBACK);
}

static bool
may_match_gateway(const struct access_rule *rule, const char *gateways)
{
    char network[ADDRESS_NETWORK_MAX];
    char address[HA_ADDRESS_MAX];
    bool matches = !network_of(rule, network);

    while (!matches && *(gateways += strspn(gateways, " ")) != '\0') {
        const size_t len = strcspn(gateways, " ");

        (void)snprintf(address, sizeof address, "%.*s", (int)len, gateways);
        matches = address_is_within(address, network);
        gateways += len;
    }
    return matches;
}

/* Only two different plain names are known to have nothing in common. */
static bool
may_overlap(const char *a, const char *b)
{
    static const char KEYWORDS[] = "all sameuser samerole samegroup";

    return strcmp(a, b) == 0 || strpbrk(a, "+,/") != NULL || strpbrk(b, "+,/") != NULL ||
           names_contain(KEYWORDS, a) || names_contain(KEYWORDS, b);
}

static bool
rejects(const struct access_rule *rule)
{
    return strcmp(rule->method, "reject") == 0;
}

/* Without a later rejection, the default rule admits the other addresses anyway. */
static bool
is_followed_by_rejection(const struct walk *walk)
{
    struct walk later = *walk;

    while (access_lines_next_rule(&later.at, &later.n_lines, &later.rule)) {
        if (rejects(&later.rule) && strcmp(later.rule.type, "hostnossl") != 0 &&
            may_overlap(later.rule.roles, walk->rule.roles) &&
            may_overlap(later.rule.databases, walk->rule.databases)) {
            return true;
        }
    }
    return false;
}

static bool
next_bypassed(struct walk *walk, const char *gateways, char text[RULE_TEXT_BYTES])
{
    const struct access_rule *rule = &walk->rule;

    while (access_lines_next_rule(&walk->at, &walk->n_lines, &walk->rule)) {
        if (!rule->is_direct_only && strcmp(rule->databases, "replication") != 0 &&
            depends_on_address(rule) &&
            (rejects(rule) ||
             (may_match_gateway(rule, gateways) && is_followed_by_rejection(walk)))) {
            (void)snprintf(text,
                           RULE_TEXT_BYTES,
                           "%s %s %s %s%s%s %s",
                           rule->type,
                           rule->databases,
                           rule->roles,
                           rule->address,
                           rule->mask[0] != '\0' ? " " : "",
                           rule->mask,
                           rule->method);
            return true;
        }
    }
    return false;
}

void
access_bypass_find(const char *rules, const char *gateways, char *out, size_t size)
{
    char text[RULE_TEXT_BYTES] = "";

    (void)next_bypassed(&(struct walk){.at = rules}, gateways, text);
    (void)text_copy(out, size, text);
    text_make_printable(out);
}

int
access_bypass_judge(const char *before, const char *rules, const char *gateways, struct err *err)
{
    struct pg_text known = {0};
    struct err faults = {0};
    char text[RULE_TEXT_BYTES];
    char line[RULE_TEXT_BYTES + 2];

    pg_text_add(&known, "\n");
    for (struct walk walk = {.at = before}; next_bypassed(&walk, gateways, text);) {
        pg_text_add(&known, "%s\n", text);
    }
    for (struct walk walk = {.at = rules}; next_bypassed(&walk, gateways, text);) {
        (void)snprintf(line, sizeof line, "\n%s\n", text);
        if (strstr(known.data, line) == NULL) {
            access_lines_add_fault(
                &faults,
                walk.rule.line,
                "a client could bypass this rule's address through a gateway; use the firewall, or "
                "end the line with \"# " ACCESS_DIRECT_COMMENT "\"");
        }
    }
    pg_text_free(&known);
    *err = faults;
    return faults.code;
}
