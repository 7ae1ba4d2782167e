/*
 * Requests that change something: a signed POST becomes an event for the core.
 */
#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/api/failover/api_conditions.h"
#include "agent/api/membership/api_members.h"
#include "agent/api/site/api_site.h"
#include "agent/api/upgrade/api_upgrade.h"
#include "base/system/address.h"

static const struct {
    const char *path;
    uint8_t type;
} REQUESTS[] = {
#define REQUEST(method, path, role, type) {path, type},
#define PAGE(...)
#define ROUTE(...)
#include "trust/requests/routes.def"
};

bool
api_is_change(const struct http_request *request)
{
    return request->method != HTTP_METHOD_GET && request->method != HTTP_METHOD_HEAD &&
           request->method != HTTP_METHOD_OPTIONS;
}

static bool
has_only(const json_t *body, const char *const keys[])
{
    size_t n = 0;

    for (size_t i = 0; keys[i] != NULL; i++) {
        n += json_object_get(body, keys[i]) != NULL;
    }
    return n == json_object_size(body);
}

static bool
parse_declare(const struct api_view *view,
              const json_t *body,
              struct event *out,
              struct api_answer *refusal)
{
    static const char *const keys[] = {"primary", "number", "anew", "planned", NULL};
    const char *primary = json_string_value(json_object_get(body, "primary"));
    const json_t *number = json_object_get(body, "number");
    const json_t *anew = json_object_get(body, "anew");
    const json_t *planned = json_object_get(body, "planned");
    const struct member *m;

    if (!has_only(body, keys) || primary == NULL || (anew != NULL && !json_is_boolean(anew)) ||
        (planned != NULL && !json_is_boolean(planned)) ||
        (number != NULL && (!json_is_integer(number) || json_integer_value(number) < 0))) {
        api_answer_error(refusal,
                         400,
                         "the request body must be {\"primary\": \"IP address\", \"number\": 0 or "
                         "more, \"anew\": true or false, \"planned\": true or false}");
        return false;
    }
    memset(out->request.primary, 0, sizeof out->request.primary);
    if (!address_normalise(primary, out->request.primary)) {
        api_answer_error(
            refusal,
            422,
            "%.60s is not an IP address. Give the member's IP address, as `hactl members` shows it",
            primary);
        return false;
    }
    m = state_member_at(&view->core->state, out->request.primary);
    /* A new member may be declared while it catches up. Outside a cluster the core answers. */
    if (view->core->durable.id != 0 &&
        (m == NULL || (m->kind != MEMBER_DATABASE &&
                       !declaration_may_lead(&view->core->state.declaration, m->address)))) {
        api_answer_refuse(
            refusal,
            422,
            m == NULL                  ? REASON_UNKNOWN_MEMBER
            : m->kind == MEMBER_READER ? REASON_NOT_ELIGIBLE
                                       : REASON_NO_DATABASE,
            m == NULL
                ? "%s is not a member of this cluster. To list the members, run: hactl members"
            : m->kind == MEMBER_READER
                ? "%s is a reader (a standby without a vote), so it cannot become the primary; "
                  "first move it from READER_IPS to REPLICAS_IP, or use hactl members add"
                : "%s is a witness and has no database, so it cannot become the primary. Choose a "
                  "member with a database",
            out->request.primary);
        return false;
    }
    out->request.is_anew = json_is_true(anew);
    out->request.is_planned = json_is_true(planned);
    out->request.number = number == NULL ? 0 : (uint64_t)json_integer_value(number);
    return true;
}

static bool
parse_recover(const json_t *body, struct event *out, struct api_answer *refusal)
{
    static const char *const keys[] = {"dead", "failover", NULL};
    const json_t *dead = json_object_get(body, "dead");
    const json_t *failover = json_object_get(body, "failover");
    const size_t n = json_array_size(dead);

    if (!has_only(body, keys) || !json_is_array(dead) || n == 0 || n > HA_VOTERS_MAX ||
        (failover != NULL && !json_is_boolean(failover))) {
        api_answer_error(refusal,
                         400,
                         "the request body must be {\"dead\": [\"IP address\", ...], \"failover\": "
                         "true or false}");
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        const char *address = json_string_value(json_array_get(dead, i));

        if (address == NULL || !address_normalise(address, out->request.dead[i])) {
            api_answer_error(refusal,
                             422,
                             "an entry in the list \"dead\" is not an IP address. Give the IP "
                             "address of each lost member");
            return false;
        }
    }
    out->request.n_dead = (uint32_t)n;
    out->request.is_failover = json_is_true(failover);
    return true;
}

static bool
parse_force(const json_t *body, struct event *out, struct api_answer *refusal)
{
    const json_t *force = json_object_get(body, "force");

    if (json_object_size(body) != 1 || !json_is_boolean(force)) {
        api_answer_error(refusal, 400, "the request body must be {\"force\": true or false}");
        return false;
    }
    out->request.is_forced = json_is_true(force);
    return true;
}

static bool
parse_address(const json_t *body, struct event *out, struct api_answer *refusal)
{
    const char *address = json_string_value(json_object_get(body, "address"));

    if (json_object_size(body) != 1 || address == NULL) {
        api_answer_error(refusal, 400, "the request body must be {\"address\": \"IP address\"}");
        return false;
    }
    if (!address_normalise(address, out->request.address)) {
        api_answer_refuse(
            refusal,
            422,
            REASON_UNKNOWN_MEMBER,
            "%.60s is neither a member nor an IP address. To list the members, run: hactl members",
            address);
        return false;
    }
    return true;
}

static bool
parse_restart(const struct api_view *view, const json_t *body, struct api_answer *refusal)
{
    static const char *const keys[] = {"role", "postgres_version", "restart_pending", NULL};
    struct restart_conditions conditions;
    struct err err = {0};

    if (!has_only(body, keys)) {
        api_answer_error(refusal,
                         400,
                         "the request body has an unknown key. Use only role, postgres_version and "
                         "restart_pending");
        return false;
    }
    if (conditions_read(body, &conditions, &err) != HA_OK ||
        conditions_judge(view->core, view->server.version, &conditions, &err) != HA_OK) {
        api_answer_refuse(refusal,
                          err.code == HA_EINVAL     ? 400
                          : err.code == HA_EREFUSED ? 412
                                                    : 409,
                          err.code == HA_EINVAL ? REASON_BAD_REQUEST : reason_of(&err),
                          "%s",
                          err.text);
        return false;
    }
    return true;
}

bool
api_parse_request(const struct api_view *view,
                  const struct http_request *request,
                  struct event *out,
                  struct api_answer *refusal)
{
    json_t *body;
    bool is_good;

    memset(out, 0, sizeof *out);
    out->type = EVENT_REQUEST;
    for (size_t i = 0; i < HA_COUNT_OF(REQUESTS); i++) {
        if (strcmp(REQUESTS[i].path, request->path) == 0) {
            out->request.type = REQUESTS[i].type;
        }
    }
    if (out->request.type == 0 || request->method != HTTP_METHOD_POST) {
        api_answer_error(
            refusal,
            out->request.type == 0 ? 404 : 405,
            "unknown request; docs/reference/http-api.md lists the paths that accept POST");
        return false;
    }
    body = api_request_object(request);
    if (body == NULL) {
        api_answer_error(
            refusal,
            400,
            "the request body is not a JSON object. Send it in the form {\"key\": value}");
        return false;
    }
    if (out->request.type == REQUEST_DECLARE) {
        is_good = parse_declare(view, body, out, refusal);
    } else if (out->request.type == REQUEST_LIST) {
        is_good = api_members_parse(&view->core->state, body, out, refusal);
    } else if (out->request.type == REQUEST_RECOVER) {
        is_good = parse_recover(body, out, refusal);
    } else if (out->request.type == REQUEST_ACCEPT || out->request.type == REQUEST_CREATE) {
        is_good = parse_force(body, out, refusal);
    } else if (out->request.type == REQUEST_UPGRADE) {
        is_good = api_upgrade_parse(body, out, refusal);
    } else if (out->request.type == REQUEST_PROMOTE || out->request.type == REQUEST_DEMOTE) {
        is_good = api_site_parse(body, out, refusal);
    } else if (out->request.type == REQUEST_RESTART) {
        is_good = parse_restart(view, body, refusal);
    } else if (out->request.type == REQUEST_EXPEL || out->request.type == REQUEST_READMIT) {
        is_good = parse_address(body, out, refusal);
    } else {
        is_good = json_object_size(body) == 0;
        if (!is_good) {
            api_answer_error(
                refusal, 400, "this request takes no arguments, so the body must be empty");
        }
    }
    json_decref(body);
    return is_good;
}
