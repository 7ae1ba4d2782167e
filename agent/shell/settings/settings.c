#include "agent/shell/settings/settings.h"

#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/api/settings/api_settings.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_running.h"
#include "agent/shell/http/audit.h"
#include "base/reason.h"
#include "store/document/document_mask.h"

/* --- the document --- */

static document_verdict awaited; /* changes are judged one at a time */

static void
on_judged(void *agent, int rc, const char *text)
{
    struct err verdict;

    (void)err_set(&verdict, rc, "%s", text != NULL ? text : "");
    awaited(agent, &verdict);
}

void
settings_judge(struct agent *agent,
               const struct document *before,
               const struct document *candidate,
               document_verdict verdict)
{
    if (!document_section_differs(before, candidate, DOCUMENT_POSTGRES)) {
        verdict(agent, &(struct err){0});
        return;
    }
    awaited = verdict;
    pg_declared_judge(agent->postgres, before, candidate, on_judged, agent);
}

/* The role is that of the server, which PostgreSQL's part sees for itself. */
void
settings_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    (void)place;
    if (agent->postgres != NULL) {
        pg_declared_follow(agent->postgres, doc);
    }
}

/* --- this node's page --- */

static void
put_masked(json_t *object, const char *key, const char *name, const char *value)
{
    const struct document_entry entry = {DOCUMENT_POSTGRES, DOCUMENT_SCOPE_ALL, name, value};
    char shown[DOCUMENT_SHOWN_MAX];

    if (value == NULL) {
        (void)json_object_set_new(object, key, json_null());
        return;
    }
    document_mask_value(&entry, shown);
    put_text(object, key, shown);
    if (strcmp(shown, value) != 0) {
        put_bool(object, "is_masked", true);
    }
}

static void
add_row(void *list, const struct pg_running_row *row)
{
    json_t *o = json_object();

    put_text(o, "name", row->name);
    put_masked(o, "value", row->name, row->value);
    put_masked(o, "configured", row->name, row->configured);
    put_text(o, "source", row->source);
    put_bool(o, "pending_restart", row->is_pending);
    (void)json_array_append_new(list, o);
}

static json_t *
node_json(const struct agent *agent)
{
    const struct pg_facts *facts = &agent->core.pg;
    char fault[SETTINGS_FAULT_MAX];
    char refusal[2 * HA_ERR_TEXT_MAX] = "";
    json_t *o = json_object();
    json_t *list = json_array();

    api_settings_say_fault(&facts->settings, fault);
    if (agent->postgres != NULL) {
        document_mask_text(pg_running_refusal(agent->postgres), refusal, sizeof refusal);
        pg_running_walk(agent->postgres, add_row, list);
    }
    put_text(o, "address", agent->core.config.address);
    put_text(o, "name", agent->core.config.name);
    put_bool(o, "is_running", facts->run == PG_RUN_UP);
    put_u64(o, "version", facts->settings.version);
    put_text_or_null(o, "fault", fault);
    put_text_or_null(o, "refusal", refusal);
    (void)json_object_set_new(o, "settings", list);
    return o;
}

void
settings_on_read(struct agent *agent,
                 const struct http_request *request,
                 struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    (void)request;
    api_answer_json(&answer, 200, node_json(agent));
    api_answer_send(exchange, &answer);
}

void
settings_on_adopted(struct agent *agent,
                    const struct http_request *request,
                    struct http_exchange *exchange)
{
    struct api_answer answer = {0};
    struct err err = {0};

    (void)request;
    err.code =
        agent->postgres == NULL
            ? reason_refuse(
                  &err,
                  REASON_NO_DATABASE,
                  "a witness has no PostgreSQL; send the request to a member with a database")
            : pg_running_drop_adopted(agent->postgres, NULL, &err);
    api_reply(&err, &answer);
    audit_and_send(agent, exchange, &answer);
}
