/*
 * hactl gateway: each gateway's view beside the cluster's.
 */
#include <string.h>

#include "agent/core/view/gateway_plan.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

static void
put_node(struct table *t, const json_t *picture, const json_t *gateway, size_t k)
{
    const json_t *node = json_array_get(json_object_get(gateway, "nodes"), k);

    table_row(t, NULL);
    if (k == 0) {
        table_cell(t, 0, "%s", picture_text(gateway, "address"));
    }
    table_cell(t, 1, "%s", picture_number(node, "node"));
    table_cell(t,
               2,
               "%s:%s",
               plain_name(picture, picture_word(node, "address")),
               picture_number(node, "port"));
    if (picture_bool(node, "is_right") && picture_text(node, "why")[0] != 0) {
        table_cell(t, 3, "not attached"); /* a healthy standby */
        table_cell(t, 4, "standby");
        table_cell(t, 5, "%s", picture_text(node, "why"));
        return;
    }
    table_cell(t,
               3,
               "%s%s%s",
               picture_word(node, "state"),
               strcmp(picture_text(node, "state"), "up") == 0 ? ", " : "",
               strcmp(picture_text(node, "state"), "up") == 0 ? picture_text(node, "role") : "");
    table_cell(t, 4, "%s", picture_word(node, "want"));
    table_cell(t,
               5,
               "%s",
               picture_bool(node, "is_right")                       ? ""
               : json_is_boolean(json_object_get(node, "is_right")) ? "MISMATCH"
                                                                    : "?");
}

static void
render_gateways(const json_t *picture, const json_t *gateways, FILE *to)
{
    struct table t;

    table_init(&t, "Gateways");
    table_columns(&t, "Gateway|>Node|Server|It sees|The cluster says|");
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        const json_t *g = json_array_get(gateways, i);
        const json_t *nodes = json_object_get(g, "nodes");

        for (size_t k = 0; k < json_array_size(nodes); k++) {
            put_node(&t, picture, g, k);
        }
        if (json_array_size(nodes) == 0) {
            table_row(&t, NULL);
            table_cell(&t, 0, "%s", picture_text(g, "address"));
            table_cell(&t, 3, "unknown");
            table_cell(&t, 5, "UNREACHED");
        }
    }
    table_print(&t, to);
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        const json_t *g = json_array_get(gateways, i);
        const char *why = picture_word(g, "why");

        (void)fprintf(to, "%s: ", picture_word(g, "address"));
        plain_printf(picture, to, "%s\n", why[0] == 0 ? "not checked yet" : why);
        if (picture_bool(g, "is_one_server")) {
            (void)fputs("  Only one server is attached, so a failure of another server cannot "
                        "interrupt client connections.\n",
                        to);
        }
        if (picture_int(g, "read_port") > 0) {
            (void)fprintf(to,
                          "  Port %s distributes read-only connections across the standbys.\n",
                          picture_number(g, "read_port"));
        }
    }
}

/* The gateways as the agent knows them that leads Raft, for it alone asks them. */
static const json_t *
find_gateways(const struct answers *answers, bool *is_asked)
{
    const json_t *found = NULL;
    uint64_t term = 0;

    *is_asked = false;
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *json = answers->at[i].json;
        const json_t *list = json_object_get(json, "gateways");
        const uint64_t its_term = (uint64_t)picture_int(json, "raft.term");

        if (!json_is_array(list)) {
            continue;
        }
        if (picture_bool(json, "raft.is_ready") && (!*is_asked || its_term > term)) {
            found = list;
            term = its_term;
            *is_asked = true;
        } else if (!*is_asked && json_array_size(list) >= json_array_size(found)) {
            found = list;
        }
    }
    return found;
}

static bool
are_all_right(const json_t *gateways)
{
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        if (!picture_bool(json_array_get(gateways, i), "is_right")) {
            return false;
        }
    }
    return true;
}

/* The gateways that can hold their clients, as the holder's agent has them: it alone asks them. */
static const json_t *
find_poolers(const struct answers *answers)
{
    const char *holder = picture_text(picture_best(answers), "holder");

    for (size_t i = 0; i < answers->n; i++) {
        if (strcmp(picture_text(answers->at[i].json, "agent.address"), holder) == 0) {
            return json_object_get(answers->at[i].json, "poolers");
        }
    }
    return NULL;
}

/* False when one is silent. */
static bool
render_poolers(const struct context *c, const json_t *poolers)
{
    bool is_well = true;

    for (size_t i = 0; i < json_array_size(poolers); i++) {
        const json_t *p = json_array_get(poolers, i);

        is_well = is_well && strcmp(picture_text(p, "state"), "silent") != 0;
        if (!c->options.is_json) {
            (void)fprintf(
                c->out,
                "%s, which pauses client connections during a switchover or restart: %s\n",
                picture_word(p, "name"),
                strcmp(picture_text(p, "state"), "silent") == 0 ? "does not respond"
                                                                : picture_word(p, "state"));
        }
    }
    return is_well;
}

/* What the gateways' own probes have found. False when one does not serve. */
static bool
render_expected(const struct context *c, const json_t *expected)
{
    bool is_well = true;

    for (size_t i = 0; i < json_array_size(expected); i++) {
        const json_t *g = json_array_get(expected, i);

        is_well = is_well && picture_bool(g, "is_serving");
        if (!c->options.is_json) {
            (void)fprintf(c->out,
                          "%s on %s: %s\n",
                          picture_word(g, "kind"),
                          picture_word(g, "host"),
                          picture_word(g, "why"));
        }
    }
    return is_well;
}

static enum exit_status
forget_vanished(struct context *c)
{
    struct change ch;
    json_t *reply = NULL;
    char done[128];

    if (strcmp(c->options.words[0], "forget") != 0) {
        named_fputs("hactl: usage: hactl gateway [forget]\n", c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    json_t *body = json_pack("{s:b}", "forget_gateways", true);

    status = change_ask(&ch, "/hawser/findings", body, &reply);
    (void)snprintf(done,
                   sizeof done,
                   "number of missing gateways that Hawser no longer expects or reports: %s",
                   picture_number(reply, "forgotten"));
    json_decref(body);
    json_decref(reply);
    return change_report(&ch, status, done);
}

enum exit_status
verb_gateway(struct context *c)
{
    if (c->options.n_words > 0) {
        return forget_vanished(c);
    }
    struct answers answers;
    const json_t *gateways;
    const json_t *poolers;
    enum exit_status status;
    bool is_well;
    bool is_asked;

    client_ask_all(&c->agents, "/hawser/status", &answers);
    gateways = find_gateways(&answers, &is_asked);
    if (gateways == NULL) {
        status = hactl_unreachable(c, &answers);
        answers_free(&answers);
        return status;
    }
    if (c->options.is_json) {
        render_json(gateways, c->out);
    } else if (json_array_size(gateways) > 0 && is_asked) {
        render_gateways(picture_best(&answers), gateways, c->out);
    }
    poolers = find_poolers(&answers);
    is_well = render_poolers(c, poolers);
    const json_t *expected = json_object_get(picture_best(&answers), "expected_gateways");

    is_well = render_expected(c, expected) && is_well;
    if (json_array_size(gateways) + json_array_size(poolers) + json_array_size(expected) == 0) {
        is_well = false;
        (void)fprintf(c->err,
                      named_format("hactl: the agents know of no gateway. If you use Pgpool-II, "
                                   "check PGPOOL_HOSTS\n"));
    } else if (!is_asked) {
        (void)fprintf(
            c->err,
            named_format(
                "hactl: the gateways cannot be checked, because the agents have not elected a "
                "coordinator (Raft leader), which monitors them. To see why, run: hactl status\n"));
    }
    status = is_well && is_asked && are_all_right(gateways) ? EXIT_YES : EXIT_NO;
    answers_free(&answers);
    return status;
}
