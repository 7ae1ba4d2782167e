#include "agent/shell/settings/declared.h"

#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/findings/board.h"
#include "agent/core/io/rules.h"
#include "agent/log/log.h"
#include "agent/postgres/access/access_bypass.h"
#include "agent/postgres/access/pg_access.h"
#include "agent/postgres/access/pg_clear_text.h"
#include "agent/postgres/catalog/catalog_entry.h"
#include "agent/postgres/catalog/pg_catalog.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/shell/settings/document_edit.h"
#include "base/level.h"
#include "base/reason.h"
#include "store/document/document_carried.h"
#include "store/document/document_history.h"

#define DOCKER_BRIDGE_ADDRESS "172.18.0.2" /* in the usual network of docker_gwbridge */

/* Roles and databases are the same on all servers. Lines that came with a promotion would be judged
 * after the first clients are in. */
static int
check_scope(const struct document_entry *entry, struct err *err)
{
    return strcmp(entry->scope, DOCUMENT_SCOPE_ALL) == 0
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "this entry cannot be limited to %s; it must apply to all members",
                         entry->scope);
}

/* --- access --- */

/* Of the change that PostgreSQL is judging. An unreadable line is reported before this. */
static struct err bypass;

/* To be freed. A gateway may run on any member, and one in a container on this machine connects
 * from Docker's bridge. */
static struct pg_text
gateway_addresses(const struct agent *agent, const struct api_board *board)
{
    struct pg_text all = {0};

    pg_text_add(&all, DOCKER_BRIDGE_ADDRESS " %s", agent->config.core.address);
    for (size_t i = 0; i < agent->n_members; i++) {
        pg_text_add(&all, " %s", agent->members[i]);
    }
    for (size_t i = 0; i < board->gateways.n; i++) {
        pg_text_add(&all, " %s", board->gateways.at[i].address);
    }
    return all;
}

void
agent_access_find_bypassed(const struct agent *agent, struct api_board *board)
{
    struct pg_text gateways = gateway_addresses(agent, board);

    access_bypass_find(agent->postgres != NULL ? pg_access_rules(agent->postgres) : "",
                       gateways.data,
                       board->bypassed_rule,
                       sizeof board->bypassed_rule);
    pg_text_free(&gateways);
}

/* The saved rules that a restore waits for were in use before, so they only get a warning. */
static int
check_addresses(const struct agent *agent,
                const struct document *before,
                const struct document *candidate,
                struct err *err)
{
    const enum carried_outcome outcome = carried_outcome_of(before);

    if (document_edit_has_stored_rules(agent) || carried_awaits_owner(outcome) ||
        (outcome == CARRIED_UNDECIDED && agent->config.backup.restore_from[0] != '\0')) {
        return HA_OK;
    }
    struct pg_text gateways = gateway_addresses(agent, agent->streams.view(agent).board);
    const int rc = pg_access_judge_addresses(before, candidate, gateways.data, err);

    pg_text_free(&gateways);
    return rc;
}

static void
on_access_verdict(void *data, const struct err *verdict)
{
    struct agent *agent = data;

    agent->access_verdict(agent,
                          verdict->code == HA_OK && bypass.code != HA_OK ? &bypass : verdict);
}

void
agent_access_judge(struct agent *agent,
                   const struct document *before,
                   const struct document *candidate,
                   document_verdict verdict)
{
    struct document_entry e;
    struct err err = {0};

    for (size_t at = 0; document_next(candidate, &at, &e);) {
        if (document_section_is_ordered(e.section) && check_scope(&e, &err) != HA_OK) {
            (void)err_prefix(&err, "%s", document_section_name(e.section));
            verdict(agent, &err);
            return;
        }
    }
    bypass.code = check_addresses(agent, before, candidate, &bypass);
    agent->access_verdict = verdict;
    pg_access_judge(agent->postgres, candidate, on_access_verdict);
}

static void
on_access_problem(const char *text)
{
    log_write_rule(LOG_LEVEL_ERROR, RULE_ACCESS_REFUSED, "own_lines", "%s", text);
}

void
agent_access_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    (void)place;
    if (agent->postgres != NULL) {
        pg_access_follow(agent->postgres, doc, on_access_problem);
    }
}

void
agent_access_step(struct agent *agent)
{
    if (agent->postgres != NULL && agent->core.state.level >= LEVEL_DEFAULTS) {
        pg_clear_text_enforce(agent->postgres);
    }
}

/* --- roles and databases --- */

void
agent_catalog_judge(struct agent *agent,
                    const struct document *before,
                    const struct document *candidate,
                    document_verdict verdict)
{
    struct document_diff diff;
    struct document_edit edit;
    struct err err = {0};

    /* An entry that has become wrong must not stand in the way of other changes. */
    for (document_diff_open(&diff, before, candidate); document_diff_next(&diff, &edit);) {
        const struct document_entry *e = &edit.entry;
        struct err fault = {0};

        if (!edit.is_added || (e->section != DOCUMENT_ROLE && e->section != DOCUMENT_DATABASE)) {
            continue;
        }
        if (check_scope(e, &fault) != HA_OK) {
            (void)err_add(&err, fault.text, "%s", document_section_name(e->section));
        } else if (pg_catalog_judge(agent->postgres, e, &fault) != HA_OK) {
            const bool is_first = err.code == HA_OK;

            (void)err_add(
                &err, fault.text, "%s \"%s\"", document_section_name(e->section), e->name);
            if (is_first && fault.reason == REASON_INVALID_OPTION) {
                err.reason = fault.reason;
                err_add_part(&err, fault.parts[0].number, fault.text);
            }
        }
    }
    verdict(agent, &err);
}

static void
on_catalog_problem(const struct document_entry *problem)
{
    log_write_rule(LOG_LEVEL_WARN,
                   RULE_NOT_AS_DECLARED,
                   "catalog",
                   "%s \"%s\" differs from its configuration: %s",
                   document_section_name(problem->section),
                   problem->name,
                   problem->value);
}

void
agent_catalog_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    (void)place;
    if (agent->postgres != NULL) {
        pg_catalog_follow(agent->postgres, doc, on_catalog_problem);
    }
}

/* --- both --- */

void
agent_declared_reload(struct agent *agent)
{
    if (agent->postgres != NULL && !agent->is_ending) {
        pg_access_reload(agent->postgres);
        pg_catalog_reload(agent->postgres);
    }
}

struct api_declared
agent_declared_view(const struct agent *agent)
{
    const struct postgres *pg = agent->postgres;
    const uint64_t version = agent_document(agent)->version;

    if (pg == NULL) {
        return (struct api_declared){0};
    }
    return (struct api_declared){.clear_text = pg_clear_text_roles(pg),
                                 .access_version = pg_access_is_settled(pg) ? version : 0,
                                 .catalog_version = pg_catalog_is_settled(pg) ? version : 0,
                                 .access_problem = pg_access_problem(pg),
                                 .catalog_problems = pg_catalog_problems(pg)};
}

/* The declared attribute that opens all data to a role, or NULL. */
static const char *
privilege_of(const struct catalog_entry *role)
{
    static const enum catalog_key KEYS[] = {CATALOG_SUPERUSER, CATALOG_REPLICATION};

    for (size_t i = 0; i < HA_COUNT_OF(KEYS); i++) {
        const char *option = catalog_entry_get(role, KEYS[i], 0);

        if (option != NULL && strncmp(option, "no", 2) != 0) {
            return option;
        }
    }
    return NULL;
}

void
agent_declared_on_logins(struct agent *agent,
                         const struct http_request *request,
                         struct http_exchange *exchange)
{
    const struct catalog_own_roles none = {.superuser = "", .replication = ""};
    const struct document_place everywhere = {.address = ""};
    const struct document *doc = agent_document(agent);
    json_t *files = json_object();
    json_t *privileged = json_object();
    struct api_answer answer = {0};
    struct document_entry e;

    (void)request;
    for (size_t at = 0; document_next_at(doc, DOCUMENT_ROLE, everywhere, &at, &e);) {
        struct catalog_entry role;
        struct err err = {0};
        const char *file = catalog_entry_read(&e, none, &role, &err) == HA_OK
                               ? catalog_entry_get(&role, CATALOG_PASSWORD_FILE, 0)
                               : NULL;

        if (file != NULL) {
            (void)json_object_set_new(files, e.name, json_string(file));
        }
        if (file != NULL && privilege_of(&role) != NULL) {
            (void)json_object_set_new(privileged, e.name, json_string(privilege_of(&role)));
        }
    }
    api_answer_json(&answer,
                    200,
                    json_pack("{s:I,s:o,s:o}",
                              "document_version",
                              (json_int_t)doc->version,
                              "password_files",
                              files,
                              "privileged",
                              privileged));
    api_answer_send(exchange, &answer);
}
