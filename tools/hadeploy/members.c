/*
 * The members and their tags, from the variables and the Swarm's nodes.
 */
#include <string.h>
#include <strings.h>

#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

/* Who only looks, or moves the primary away, is not held up by members that are outdated. */
#define REFUSE(...)                                                                                \
    (TELL("%s %s",                                                                                 \
          names_contain("look declare", get("verb")) ? "warn" : "die",                             \
          format(__VA_ARGS__)),                                                                    \
     false)

/* Column 0, the names, or 1, the addresses. Once each: a machine that was joined anew is there
 * twice, as the old node as well. Swarm's constraints ignore the letter case of a label. */
static const char *
column(int n, bool of_databases)
{
    char *rest = format("%s", get("nodes"));
    const char *all = "";

    while (rest != NULL) {
        char **node = items(strsep(&rest, "\n"));

        if (node[0] != NULL && node[1] != NULL &&
            !(of_databases && node[2] != NULL && strcasecmp(node[2], "false") == 0)) {
            all = with(all, " ", node[n]);
        }
    }
    return all;
}

const char *
address_of(const char *who)
{
    for (char *rest = format("%s", get("nodes")); rest != NULL;) {
        char **node = items(strsep(&rest, "\n"));

        if (node[0] != NULL && node[1] != NULL &&
            (strcmp(node[0], who) == 0 || strcmp(node[1], who) == 0)) {
            return node[1];
        }
    }
    return "";
}

/* Each is a node that runs a database, and is listed once. Sets REPLICAS_IP. */
static bool
check_members(const char *primary, const char *members, const char *readers)
{
    const char *eligible = column(1, true);
    const char *replicas = "";
    const char *listed = "";

    for (char **a = items(format("%s %s", members, readers)); *a != NULL; a++) {
        const bool is_primary = strcmp(*a, primary) == 0;
        const bool is_reader = names_contain(readers, *a);

        if (is_reader && names_contain(members, *a)) {
            return REFUSE(
                "READER_IPS: %s is also the primary or in REPLICAS_IP. List each address only once",
                *a);
        }
        if (!is_reader && names_contain(listed, *a)) {
            return REFUSE(
                "REPLICAS_IP, PRIMARY_IP: %s is listed twice. List each address only once", *a);
        }
        if (!names_contain(eligible, *a) && !names_contain(get("expelled"), *a)) {
            return REFUSE(
                "%s: %s is not the address of a database node in this Swarm. Choose from: %s",
                is_primary  ? "PRIMARY_IP"
                : is_reader ? "READER_IPS"
                            : "REPLICAS_IP",
                *a,
                eligible);
        }
        listed = with(listed, " ", *a);
        replicas = is_primary || is_reader ? replicas : with(replicas, ",", *a);
    }
    for (char **a = items(eligible); *a != NULL; a++) {
        if (!names_contain(listed, *a)) {
            TELL("say note: node %s is not listed as a member%s: its database task will only "
                 "wait. Add the node to the member list, or exclude it with: docker node update "
                 "--label-add database=false NODE",
                 *a,
                 get("in_place"));
        }
    }
    set("PRIMARY_IP", primary);
    set("REPLICAS_IP", replicas);
    return true;
}

bool
find_members(void)
{
    const char *node = get("POSTGRES_PRIMARY_NODE");
    const char *primary = *node != '\0' ? address_of(node) : get("PRIMARY_IP");
    const char *members = "";

    if (*primary == '\0') {
        return *node == '\0' ? REFUSE("PRIMARY_IP is not set. Set it to the primary's address, or "
                                      "set POSTGRES_PRIMARY_NODE to the primary's node name")
                             : REFUSE("POSTGRES_PRIMARY_NODE=%s: this is not a node of this Swarm. "
                                      "Choose one of: %s",
                                      node,
                                      column(0, true));
    }
    if (!matches(primary, "^[^, \t]+$")) {
        return REFUSE(
            "PRIMARY_IP=%s: the value must be one address. List the other addresses in REPLICAS_IP",
            primary);
    }
    members = format("%s %s", get("PRIMARY_IP"), get("REPLICAS_IP"));
    if (items(members)[0] == NULL) {
        members = primary;
        for (char **a = items(column(1, true)); *a != NULL; a++) {
            members = names_contain(get("READER_IPS"), *a) ? members : with(members, " ", *a);
        }
    }
    if (!names_contain(members, primary)) {
        return REFUSE("POSTGRES_PRIMARY_NODE=%s: its address %s is not in PRIMARY_IP or "
                      "REPLICAS_IP (%s). Choose a node with one of these addresses, or remove both "
                      "variables to use all database nodes",
                      node,
                      primary,
                      members);
    }
    return check_members(primary, members, get("READER_IPS"));
}

/* A label database.NAME=VALUE of a node is the tag NAME of its member. The agent judges both. */
const char *
find_labels(void)
{
    const char *tags = "";
    const char *members = format("%s %s %s %s",
                                 get("PRIMARY_IP"),
                                 get("REPLICAS_IP"),
                                 get("WITNESS_IPS"),
                                 get("READER_IPS"));

    for (char *rest = format("%s", get("labels")); rest != NULL;) {
        char *label = strsep(&rest, "\n");
        const char *node = strsep(&label, " ");
        const char *tag = label != NULL && matches(label, "^database\\.") ? label + 9 : NULL;

        if (tag == NULL) {
            continue;
        }
        if (!names_contain(members, address_of(node))) {
            TELL("say note: node %s is not a member of the cluster, so its label %s is ignored",
                 node,
                 label);
        } else if (!matches(tag, "^[^=]*=.") || matches(tag, "[[:space:][:cntrl:]$\"'\\]")) {
            TELL("fault node %s, label %s: the label needs a value without spaces, quotes, \\ or $",
                 node,
                 label);
        } else if (!matches(tag, "^upstream=")) {
            tags = format("%s\n%s/%s", tags, address_of(node), tag);
        } else if (*address_of(tag + 9) != '\0') {
            tags = format("%s\n%s/upstream=%s", tags, address_of(node), address_of(tag + 9));
        } else {
            TELL(
                "fault node %s, label %s: the value is not a node of this Swarm. Choose one of: %s",
                node,
                label,
                column(0, false));
        }
    }
    return tags;
}
