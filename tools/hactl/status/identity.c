#include "tools/hactl/status/identity.h"

#include <string.h>

#include "agent/core/io/rules.h"
#include "base/manual.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/membership/move_plan.h"
#include "tools/hactl/status/advice.h"

#define COMMAND_MAX 4096

static json_t *
make_notice(const char *code, json_t *take_why, json_t *take_do, const char *see)
{
    return json_pack(
        "{s:s, s:o, s:o, s:s}", "code", code, "why", take_why, "do", take_do, "see", see);
}

static const char *
address_of(const json_t *page)
{
    return picture_text(page, "agent.address");
}

/* The address of a member of that page's cluster at which another cluster answers, or NULL. */
static const char *
find_foreign(const struct answers *answers, const json_t *page)
{
    const char *own = picture_text(page, "cluster_id");
    const json_t *warning;
    size_t i;

    for (i = 0; own[0] != 0 && i < answers->n; i++) {
        const json_t *other = answers->at[i].json;
        const char *id = picture_text(other, "cluster_id");

        if (id[0] != 0 && strcmp(id, own) != 0 && picture_member(page, address_of(other)) != NULL) {
            return address_of(other);
        }
    }
    json_array_foreach(json_object_get(page, "drift"), i, warning)
    {
        if (picture_int(warning, "rule") == RULE_OTHER_CLUSTER) {
            return picture_text(warning, "address");
        }
    }
    return NULL;
}

static json_t *
notice_two_clusters(const struct answers *answers)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *foreign = find_foreign(answers, page);

        if (foreign != NULL) {
            return make_notice(
                "two_clusters",
                json_sprintf("TWO CLUSTERS: %s and %s belong to different clusters, so clients "
                             "might connect to the wrong data",
                             foreign,
                             address_of(page)),
                json_string(named_text(
                    "Stop the agents of the cluster that does not have your data. To see when each "
                    "cluster was created, run: hactl --url ADDRESS history")),
                MANUAL_LINK("two-clusters"));
        }
    }
    return NULL;
}

/* The first page whose own agent acts by that rule, or NULL. */
static const json_t *
find_waiting(const struct answers *answers, int64_t rule)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;

        if (picture_int(picture_member(page, address_of(page)), "rule") == rule) {
            return page;
        }
    }
    return NULL;
}

static const char *
address_now(const struct answers *answers, const json_t *member)
{
    const char *found = NULL;

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *said = answers->at[i].json;

        /* Of a member and its copy, the member counts. */
        if (strcmp(picture_text(said, "id"), picture_text(member, "id")) == 0 &&
            (found == NULL || strcmp(found, picture_text(member, "address")) != 0)) {
            found = picture_text(said, "address");
        }
    }
    return found;
}

/* False if the address of a member is not known. */
static bool
word_command(const struct context *c, char command[COMMAND_MAX])
{
    struct answers answers;
    const json_t *record = NULL;
    const json_t *m;
    bool is_whole = true;
    size_t i;

    client_ask_all(&c->agents, MOVE_PATH, &answers);
    for (i = 0; i < answers.n; i++) {
        record = move_is_newer(answers.at[i].json, record) ? answers.at[i].json : record;
    }
    (void)snprintf(command, COMMAND_MAX, UNNAMED("hactl members move"));
    json_array_foreach(json_object_get(record, "members"), i, m)
    {
        const char *address = address_now(&answers, m);
        const size_t len = strlen(command);

        is_whole = is_whole && address != NULL;
        (void)snprintf(command + len,
                       COMMAND_MAX - len,
                       " %s=%s",
                       move_name(record, m),
                       address != NULL ? address : "ADDRESS");
    }
    answers_free(&answers);
    return is_whole && record != NULL;
}

static json_t *
notice_move(const struct context *c, const json_t *page)
{
    char command[COMMAND_MAX];
    const bool is_whole = word_command(c, command);
    json_t *notice =
        make_notice("awaits_move",
                    json_sprintf("MOVED: the IP address of %s has changed, and it accepts no "
                                 "connections until you record the members' new addresses",
                                 address_of(page)),
                    json_sprintf("%s the machines were moved (and are not copies of a cluster that "
                                 "still exists), run: %s%s",
                                 is_whole ? "If" : "Start all members. Then, if",
                                 command_name(),
                                 command + strlen("hactl")),
                    MANUAL_LINK("members-have-other-addresses"));

    if (is_whole) {
        (void)json_object_set_new(notice, "command", json_string(command));
    }
    return notice;
}

/* Only some agents check the repository, so the best picture may not have the reason. */
static json_t *
notice_empty(const struct answers *answers)
{
    static const uint16_t RULES[] = {
        RULE_AWAITS_OWN_CLUSTER, RULE_BACKUPS_OF_EARLIER, RULE_REPOSITORY_UNREAD};

    for (size_t i = 0; i < HA_COUNT_OF(RULES); i++) {
        const json_t *page = find_waiting(answers, RULES[i]);
        struct advice advice;

        if (page != NULL && advice_read(page, &advice)) {
            return make_notice(RULES[i] == RULE_REPOSITORY_UNREAD ? "awaits_repository"
                                                                  : "awaits_cluster",
                               json_sprintf("EMPTY: %s: %s", address_of(page), advice.why),
                               json_string(advice.act),
                               MANUAL_LINK("empty-nodes-wait-for-their-cluster"));
        }
    }
    return NULL;
}

json_t *
identity_notice(const struct context *c, const struct answers *answers, const json_t *best)
{
    const json_t *moved = find_waiting(answers, RULE_AWAITS_MOVE);
    const bool is_served = picture_head(best)[0] != 0; /* then an empty node is a mere warning */
    json_t *two = notice_two_clusters(answers);

    return two != NULL     ? two
           : moved != NULL ? notice_move(c, moved)
           : is_served     ? NULL
                           : notice_empty(answers);
}

void
identity_print(const json_t *notice, FILE *to)
{
    if (notice != NULL) {
        (void)fprintf(to,
                      "%s\n%s\n" MANUAL_SEE "%s\n",
                      picture_text(notice, "why"),
                      picture_text(notice, "do"),
                      picture_text(notice, "see"));
    }
}

bool
identity_replaces_advice(const json_t *notice, const json_t *best)
{
    const char *code = picture_text(notice, "code");

    return notice != NULL && (picture_text(best, "cluster_id")[0] == 0 ||
                              (strcmp(code, "awaits_move") == 0 &&
                               strcmp(picture_text(best, "advice.code"), "no_majority") == 0));
}
