#include "agent/shell/access.h"

#include <string.h>

#include "agent/net/api_ca.h"
#include "agent/net/http_access.h"
#include "agent/shell/audit.h"
#include "agent/shell/clock.h"
#include "base/level.h"
#include "store/admission.h"

static int64_t
wall_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000);
}

void
access_rekey(struct agent *agent)
{
    key_wipe(&agent->auth.keys, sizeof agent->auth.keys);
    for (unsigned role = 0; role < HTTP_ROLE_COUNT; role++) {
        http_access_add_keys(&agent->auth.keys, (enum http_role)role, &agent->config.secrets);
    }
}

void
access_open(struct agent *agent)
{
    http_auth_init(&agent->auth, wall_s());
    key_lock(&agent->auth.keys, sizeof agent->auth.keys);
    access_rekey(agent);
}

static void
name_recipient(struct agent *agent, int64_t now_s, char out[HTTP_AUTH_TO_MAX])
{
    const struct core *core = &agent->core;

    http_auth_recipient(&agent->auth, core->config.address, core->state.cluster_id, now_s, out);
}

static void
greet(struct agent *agent, const struct http_request *request, struct api_answer *out)
{
    char to[HTTP_AUTH_TO_MAX];
    char *ca = trust_material_pem(&agent->trust.http, TRUST_PEM_CAS);
    const struct http_greeting greeting = {.to = to, .time_s = wall_s(), .ca = ca};

    REQUIRE(ca != NULL, "there is memory");
    name_recipient(agent, greeting.time_s, to);
    api_ca(&agent->auth.keys, greeting, request->query, out);
    trust_text_free(ca);
}

static int
check_signature(struct agent *agent,
                const struct http_request *request,
                const struct http_key **key,
                struct err *err)
{
    const struct core *core = &agent->core;
    const int64_t now_s = wall_s();
    char to[HTTP_AUTH_TO_MAX];
    const struct http_auth_request what = {.method = request->method_text,
                                           .target = request->target,
                                           .body = request->body,
                                           .body_len = request->body_len,
                                           .to = to,
                                           .allows_level_1 =
                                               core->state.cluster_id != 0 &&
                                               state_level(&core->state) < LEVEL_VERIFIED &&
                                               core->durable.level < LEVEL_VERIFIED};

    if (admission_is_expelled(&core->state, request->remote)) {
        (void)err_set(err, HA_EAUTH, "%s is expelled: ask from another machine", request->remote);
        return HA_EAUTH;
    }
    name_recipient(agent, now_s, to);
    return http_auth_check(
        &agent->auth, &what, http_request_header(request, "Authorization"), now_s, key, err);
}

static bool
is_allowed(struct agent *agent,
           const struct http_request *request,
           enum http_role needed,
           struct api_answer *refusal)
{
    const struct http_key *key = NULL;
    struct err err = {0};
    const int rc = check_signature(agent, request, &key, &err);

    audit_identify(agent, request, key, rc == HA_OK);
    if (rc == HA_OK && http_role_includes(key->role, needed)) {
        return true;
    }
    if (rc == HA_OK) {
        (void)err_set(&err,
                      HA_EAUTH,
                      "signed with %s, but this needs the role %s: set %s_FILE",
                      http_role_variable(key->role),
                      http_role_name(needed),
                      http_role_variable(needed));
    }
    api_reply(err.code, err.text, refusal);
    if (rc == HA_OK) {
        refusal->http.status = 403;
    }
    audit_answered(agent, &agent->asked, refusal);
    return false;
}

bool
access_admit(struct agent *agent,
             const struct http_request *request,
             struct http_exchange *exchange)
{
    const enum http_role needed = http_access_role(request->path, api_is_change(request));
    struct api_answer answer = {0};

    if (needed == HTTP_ROLE_ANYONE && strcmp(request->path, "/hawser/ca") == 0) {
        greet(agent, request, &answer);
    } else if (needed == HTTP_ROLE_ANYONE) {
        return true;
    } else if (is_allowed(agent, request, needed, &answer)) {
        http_vouch(exchange);
        return true;
    }
    http_answer(exchange, &answer.http);
    api_answer_free(&answer);
    return false;
}
