/*
 * hactl import: the way in from a running PostgreSQL. The agents follow it (STANDBY_OF); this says
 * what it needs, how far they are, and ends it. docs/install/import.md
 */
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/import/check.h"
#include "tools/hactl/import/cutover.h"
#include "tools/hactl/verbs.h"

static void
print_json(const struct context *c, json_t *take)
{
    (void)json_dumpf(take, c->out, JSON_INDENT(2));
    (void)fputc('\n', c->out);
    json_decref(take);
}

/* CREATE, never ALTER: a role of that name may be the one that the source's standbys use. */
static enum exit_status
print_sql(struct context *c, struct source *source, const json_t *picture)
{
    const json_t *members = json_object_get(json_object_get(picture, "declaration"), "members");
    char *verifier = MUST(query_verifier(source->role, source_password(source)));

    (void)fputs("-- Put these lines first in pg_hba.conf on each server of the source:\n", c->out);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (strcmp(picture_text(m, "kind"), "witness") != 0) {
            (void)fprintf(c->out,
                          "--   %s all,replication \"%s\" %s/%d scram-sha-256\n",
                          strcmp(source->sslmode, "disable") == 0 ? "host" : "hostssl",
                          source->role,
                          picture_text(m, "address"),
                          strchr(picture_text(m, "address"), ':') != NULL ? 128 : 32);
        }
    }
    (void)fprintf(c->out,
                  "BEGIN;\n"
                  "CREATE ROLE \"%s\" LOGIN REPLICATION PASSWORD '%s';\n"
                  "GRANT pg_read_all_settings, pg_read_all_stats TO \"%s\";\n"
                  "COMMIT;\n"
                  "SELECT rolname AS needs_its_password_set_again FROM pg_catalog.pg_authid\n"
                  " WHERE rolcanlogin AND pg_catalog.starts_with(rolpassword, 'md5');\n",
                  source->role,
                  verifier,
                  source->role);
    free(verifier);
    return EXIT_YES;
}

static enum exit_status
print_check(struct context *c, struct source *source, const json_t *picture)
{
    struct check check;

    check_run(source, picture, &check);
    if (c->options.is_json) {
        print_json(
            c,
            json_pack(
                "{s:b, s:O}", "is_ready", check.n_obstacles == 0, "findings", check.findings));
    } else {
        check_print(&check, source, c->out);
        if (!check.needs_dump) {
            (void)fputs(check.n_obstacles == 0
                            ? "The source can be imported.\n"
                            : "Make the changes listed above, and then run this check again.\n",
                        c->out);
        }
    }
    json_decref(check.findings);
    return check.n_obstacles == 0 ? EXIT_YES : EXIT_NO;
}

static json_t *
server_json(const struct source_server *v)
{
    return json_pack("{s:s, s:s, s:s}",
                     "address",
                     v->address,
                     "state",
                     !v->has_answered ? "silent"
                     : v->is_primary  ? "takes writes"
                                      : "read-only",
                     v->has_answered ? "lsn" : "problem",
                     v->has_answered ? v->lsn_text : v->problem.text);
}

static void
print_status_text(const json_t *status, FILE *to)
{
    const json_t *servers = json_object_get(status, "source");

    for (size_t i = 0; i < json_array_size(servers); i++) {
        const json_t *v = json_array_get(servers, i);
        const bool has_lsn = json_object_get(v, "lsn") != NULL;

        (void)fprintf(to,
                      "Source %s: %s; %s%s\n",
                      picture_text(v, "address"),
                      picture_text(v, "state"),
                      has_lsn ? "its WAL ends at " : named_text("hactl cannot query this server: "),
                      picture_text(v, has_lsn ? "lsn" : "problem"));
    }
    (void)fprintf(to, "This cluster: %s\n", picture_text(status, "cluster"));
    if (json_object_get(status, "lag") != NULL) {
        (void)fprintf(to, "Lag: %s bytes\n", picture_number(status, "lag"));
    }
}

/* The source is asked after the agents, so the lag is never too low. */
static enum exit_status
print_status(struct context *c, struct source *source, const json_t *picture)
{
    const json_t *leader = picture_member(picture, picture_text(picture, "reign.holder"));
    const bool is_following = strcmp(picture_text(picture, "site.role"), "standby") == 0;
    const uint64_t own = picture_lsn_bytes(picture_text(leader, "lsn"));
    json_t *servers = json_array();

    source_look(source);
    const struct source_server *head = source_head(source);
    const bool has_lag = is_following && own != 0 && head != NULL &&
                         strcmp(head->sysid, picture_text(picture, "sysid")) == 0;

    for (size_t i = 0; i < source->n; i++) {
        (void)json_array_append_new(servers, server_json(&source->servers[i]));
    }
    json_t *status = json_pack(
        "{s:o, s:s}",
        "source",
        servers,
        "cluster",
        !is_following ? "is not replicating from another cluster"
        : leader == NULL
            ? named_text(
                  "has no member that replicates from the source; to see why, run hactl status")
            : picture_text(leader, "why"));

    if (has_lag) {
        (void)json_object_set_new(
            status, "lag", json_integer(head->lsn > own ? (json_int_t)(head->lsn - own) : 0));
    }
    if (c->options.is_json) {
        print_json(c, status);
    } else {
        print_status_text(status, c->out);
        json_decref(status);
    }
    return has_lag && picture_bool(leader, "is_streaming") ? EXIT_YES : EXIT_NO;
}

static enum exit_status
run_step(struct context *c, struct source *source, const char *step)
{
    struct answers answers;

    if (strcmp(step, "cutover") == 0) {
        return cutover_run(c, source);
    }
    const json_t *best = picture_ask(c, &answers);
    const enum exit_status status = best == NULL                 ? EXIT_UNREACHABLE
                                    : strcmp(step, "sql") == 0   ? print_sql(c, source, best)
                                    : strcmp(step, "check") == 0 ? print_check(c, source, best)
                                                                 : print_status(c, source, best);

    answers_free(&answers);
    return status;
}

enum exit_status
verb_import(struct context *c)
{
    static struct source source; /* it has secrets, which are locked in memory */
    const struct options *o = &c->options;
    const char *step = o->words[0];
    const bool is_check = strcmp(step, "check") == 0;
    const bool is_status = strcmp(step, "status") == 0;
    const bool is_cutover = strcmp(step, "cutover") == 0;
    struct err err = {0};
    enum exit_status status = EXIT_USAGE;

    if (!(is_check || is_status || is_cutover || strcmp(step, "sql") == 0) ||
        (!is_check && (o->uri.user != NULL || o->query.asks_password)) ||
        (!is_status && o->watch_ms != 0) || (!is_cutover && o->is_waiting)) {
        named_fputs("hactl: usage: hactl import sql, check [--user ROLE] [--password], status "
                    "[--watch], or cutover [--wait]\n",
                    c->err);
        return EXIT_USAGE;
    }
    if (source_open(c, &source, &err) == HA_OK) {
        status = run_step(c, &source, step);
    } else {
        named_fprintf(c->err, "hactl: %s\n", err.text);
    }
    source_close(&source);
    return status;
}
