/*
 * hactl lockouts: who could log in at a gateway with HA_GATEWAY_LOGINS=lenient or
 * PGPOOL_SCRAM=listed, which releases before 0.7.0 had, and might be refused after an update.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/spelling.h"
#include "base/memory.h"
#include "tools/hactl/app/sql.h"
#include "tools/hactl/common/printable.h"
#include "tools/hactl/common/selection.h"
#include "tools/hactl/gateway/lockouts_sql.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/verbs.h"

static const char *
truth(bool is_true)
{
    return is_true ? "true" : "false";
}

static bool
variable_is(const char *name, const char *word)
{
    const char *value = getenv(name);

    return value != NULL && strcmp(spelling_canonical(name, value), word) == 0;
}

/* The messages as a JSON array, or NULL after an error. */
static json_t *
find_lockouts(const struct context *c,
              const json_t *picture,
              const json_t *declared_roles,
              struct err *err)
{
    const struct sql_server server = {.context = c,
                                      .picture = picture,
                                      .member = selection_one(&c->options, picture, err),
                                      .err = err};

    if (server.member == NULL) {
        return NULL;
    }
    *err = (struct err){0};
    const char *pool_hba = getenv("PGPOOL_HBA");
    struct sql s = sql_open_as(&server, c->options.uri.database, c->options.uri.user, c->password);
    char *roles = MUST(json_dumps(declared_roles, 0));
    json_t *query = MUST(json_sprintf("SELECT coalesce(json_agg(m), '[]') FROM (%s%s) found (m)",
                                      LOCKOUTS_FACTS,
                                      LOCKOUTS_MESSAGES));

    sql_run(&s, SQL("SET jit = off; SET standard_conforming_strings = on"));
    sql_refuse(&s, SQL(LOCKOUTS_UNREADABLE));
    char *text = sql_text(&s,
                          SQL(json_string_value(query),
                              truth(c->options.was_lenient),
                              truth(c->options.was_listed),
                              truth(!variable_is("HA_CLIENT_TLS", "required")),
                              truth(variable_is("HAPOOL_PRELOAD", "off")),
                              pool_hba != NULL ? pool_hba : "",
                              roles));
    json_t *found = json_loads(text, 0, NULL);

    free(text);
    json_decref(query);
    free(roles);
    sql_close(&s);
    return found;
}

static void
print_lockouts(const struct context *c, json_t *found)
{
    const struct options *o = &c->options;
    json_t *shown = printable_copy(found);

    for (size_t i = 0; i < json_array_size(shown); i++) {
        (void)fprintf(c->out, "%s\n", json_string_value(json_array_get(shown, i)));
    }
    json_decref(shown);
    if (json_array_size(found) > 0) {
        (void)fprintf(c->out,
                      "Hawser cannot see how these clients connect. When you have checked them, "
                      "confirm it in hawser.env with:%s%s\n",
                      o->was_lenient ? " HA_GATEWAY_LOGINS=strict" : "",
                      o->was_listed ? " PGPOOL_SCRAM=all" : "");
    } else {
        (void)fputs(o->was_lenient || o->was_listed
                        ? "No access rule or role will lock a client out.\n"
                        : "Without --was-lenient or --was-listed, no login changes.\n",
                    c->out);
    }
    if (o->was_listed) {
        (void)fputs("Drivers that connect to Pgpool-II must support SCRAM, as libpq does since "
                    "version 10.\n",
                    c->out);
    }
}

enum exit_status
verb_lockouts(struct context *c)
{
    struct change ch;
    struct answers answers;
    struct err err = {0};
    json_t *roles = NULL;
    int64_t version = 0;

    if (document_section(&ch, c, "role", &roles, &version) != EXIT_YES) {
        return EXIT_UNREACHABLE;
    }
    const json_t *picture = picture_ask(c, &answers);
    json_t *found = picture == NULL ? NULL : find_lockouts(c, picture, roles, &err);
    const enum exit_status status = found == NULL                ? EXIT_UNREACHABLE
                                    : json_array_size(found) > 0 ? EXIT_NO
                                                                 : EXIT_YES;

    if (err.code != HA_OK) {
        named_fprintf(c->err, "hactl: the logins could not be checked: %s\n", err.text);
    } else if (found != NULL && c->options.is_json) {
        render_json(found, c->out);
    } else if (found != NULL) {
        print_lockouts(c, found);
    }
    json_decref(found);
    json_decref(roles);
    answers_free(&answers);
    return status;
}
