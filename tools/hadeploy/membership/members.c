/*
 * The members and their tags, from the variables and the Swarm's nodes.
 */
#include <string.h>

#include "base/text.h"
#include "tools/hadeploy/deployment.h"

/* Who only looks, or moves the primary away, is not held up by members that are outdated. */
#define REFUSE(...)                                                                                \
    (TELL("%s %s", request_only_looks() ? "warn" : "die", format(__VA_ARGS__)), false)

/* Once each: a machine that was joined anew is there twice, as the old node as well. */
static struct list
of_nodes(const struct swarm *swarm, const char *(*property)(const json_t *), bool of_databases)
{
    struct list all = {0};

    EACH(node, swarm->nodes) {
        if (*node_address(node) != '\0' &&
            !(of_databases && node_has_label(node, "database", "false"))) {
            list_add(&all, property(node));
        }
    }
    return all;
}

const char *
address_of(const struct swarm *swarm, const char *who)
{
    EACH(node, swarm->nodes) {
        if (*node_address(node) != '\0' &&
            (same(node_name_of(node), who) || same(node_address(node), who))) {
            return node_address(node);
        }
    }
    return "";
}

/* Each is a node that runs a database, and is listed once. Sets REPLICAS_IP. */
static bool
check_members(const struct swarm *swarm,
              const char *primary,
              struct list members,
              const char *where)
{
    const struct list readers = split(env_get("READER_IPS"));
    const struct list eligible = of_nodes(swarm, node_address, true);
    struct list replicas = {0};
    struct list seen = {0};

    EACH_IN(a, list_plus(members, readers)) {
        const bool is_primary = strcmp(a, primary) == 0;
        const bool is_reader = list_has(readers, a);

        if (is_reader && list_has(members, a)) {
            return REFUSE(
                "READER_IPS: %s is also the primary or in REPLICAS_IP. List each address only once",
                a);
        }
        if (!is_reader && list_has(seen, a)) {
            return REFUSE(
                "REPLICAS_IP, PRIMARY_IP: %s is listed twice. List each address only once", a);
        }
        if (!list_has(eligible, a) && !list_has(swarm->expelled, a)) {
            return REFUSE(
                "%s: %s is not the address of a database node in this Swarm. Choose from: %s",
                is_primary  ? "PRIMARY_IP"
                : is_reader ? "READER_IPS"
                            : "REPLICAS_IP",
                a,
                list_join(eligible, " "));
        }
        list_add(&seen, a);
        list_add(&replicas, is_primary || is_reader ? "" : a);
    }
    EACH_IN(a, eligible) {
        if (!list_has(seen, a)) {
            TELL("say note: node %s is not listed as a member%s: its database task will only "
                 "wait. Add the node to the member list, or exclude it with: docker node update "
                 "--label-add database=false NODE",
                 a,
                 where);
        }
    }
    env_export("PRIMARY_IP", primary);
    env_export("REPLICAS_IP", list_join(replicas, ","));
    return true;
}

bool
find_members(const struct swarm *swarm, const char *where)
{
    const char *node = env_get("POSTGRES_PRIMARY_NODE");
    const char *primary = *node != '\0' ? address_of(swarm, node) : env_get("PRIMARY_IP");
    struct list members = list_plus(split(env_get("PRIMARY_IP")), split(env_get("REPLICAS_IP")));

    if (*primary == '\0') {
        return *node == '\0' ? REFUSE("PRIMARY_IP is not set. Set it to the primary's address, or "
                                      "set POSTGRES_PRIMARY_NODE to the primary's node name")
                             : REFUSE("POSTGRES_PRIMARY_NODE=%s: this is not a node of this Swarm. "
                                      "Choose one of: %s",
                                      node,
                                      list_join(of_nodes(swarm, node_name_of, true), " "));
    }
    if (!matches(primary, "^[^, \t]+$")) {
        return REFUSE(
            "PRIMARY_IP=%s: the value must be one address. List the other addresses in REPLICAS_IP",
            primary);
    }
    if (members.n == 0) {
        list_add(&members, primary);
        EACH_IN(a, of_nodes(swarm, node_address, true)) {
            list_add(&members, names_contain(env_get("READER_IPS"), a) ? "" : a);
        }
    }
    if (!list_has(members, primary)) {
        return REFUSE("POSTGRES_PRIMARY_NODE=%s: its address %s is not in PRIMARY_IP or "
                      "REPLICAS_IP (%s). Choose a node with one of these addresses, or remove both "
                      "variables to use all database nodes",
                      node,
                      primary,
                      list_join(members, " "));
    }
    return check_members(swarm, primary, members, where);
}

/* A label database.NAME=VALUE of a node is the tag NAME of its member. The agent judges both. */
static const char *
tag_of_label(const struct swarm *swarm, const char *node, const char *label)
{
    const char *tag = label + strlen("database.");
    const char *address = address_of(swarm, node);

    if (!list_has(env_list(MEMBERS), address)) {
        TELL("say note: node %s is not a member of the cluster, so its label %s is ignored",
             node,
             label);
    } else if (!matches(tag, "^[^=]*=.") || matches(tag, "[[:space:][:cntrl:]$\"'\\]")) {
        TELL("fault node %s, label %s: the label needs a value without spaces, quotes, \\ or $",
             node,
             label);
    } else if (!text_begins(tag, "upstream=")) {
        return format("%s/%s", address, tag);
    } else if (*address_of(swarm, tag + strlen("upstream=")) != '\0') {
        return format("%s/upstream=%s", address, address_of(swarm, tag + strlen("upstream=")));
    } else {
        TELL("fault node %s, label %s: the value is not a node of this Swarm. Choose one of: %s",
             node,
             label,
             list_join(of_nodes(swarm, node_name_of, false), " "));
    }
    return "";
}

struct list
find_labels(const struct swarm *swarm)
{
    struct list tags = {0};
    const json_t *value;
    const char *key;

    EACH(node, swarm->nodes) {
        json_t *labels = below(node, "Spec.Labels");

        json_object_foreach(labels, key, value)
        {
            if (text_begins(key, "database.")) {
                list_add(&tags,
                         tag_of_label(swarm,
                                      node_name_of(node),
                                      format("%s=%s", key, text_of(labels, key))));
            }
        }
    }
    return tags;
}
