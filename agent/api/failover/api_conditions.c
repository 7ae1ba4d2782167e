#include "agent/api/failover/api_conditions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/system/address.h"

#define UNMET "restart conditions are not satisfied: "

/* ---- a switchover ---- */

const struct picture_member *
conditions_member(const struct picture *p, const char *who)
{
    const struct picture_member *found = NULL;
    char address[HA_ADDRESS_MAX] = "";
    const bool is_address = address_normalise(who, address);
    size_t n = 0;

    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        if (is_address ? strcmp(m->address, address) == 0 : strcmp(m->name, who) == 0) {
            found = m;
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

/* A declaration waits until its primary can take over, however long. These requests do not,
 * so what the governor would wait for is an obstacle here. */
const char *
conditions_why_no_candidate(const struct picture *p, const struct picture_member *m)
{
    const struct core *core = p->view->core;
    const char *why = m == p->leader ? "it is the primary already" : core_why_unfit(core, m->id);

    if (why != NULL || p->leader == NULL) {
        return why;
    }
    why = candidate_why_held_up(&m->status.pg);
    if (why == NULL && m->status.health > HEALTH_WELL) {
        return "it is sick";
    }
    return why == NULL && m->replay_lag > max_lag_or_default(core) ? "it lags" : why;
}

/* The same choice as when a primary leaves by itself. */
const struct picture_member *
conditions_best_candidate(const struct picture *p)
{
    const struct picture_member *best = NULL;

    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        if (conditions_why_no_candidate(p, m) != NULL) {
            continue;
        }
        if (best == NULL || m->status.priority > best->status.priority ||
            (m->status.priority == best->status.priority &&
             candidate_has_more(&m->status.pg, &best->status.pg))) {
            best = m;
        }
    }
    return best;
}

/* ---- a restart ---- */

/* "15.4", or "9.6.1" as before version 10, as server_version_num has it; 0 for any other text. */
static uint32_t
version_number(const char *text)
{
    uint32_t parts[3] = {0};
    size_t n = 0;

    for (; n < HA_COUNT_OF(parts); text++) {
        const size_t len = strspn(text, "0123456789");

        if (len == 0 || len > 2) {
            return 0;
        }
        parts[n++] = (uint32_t)strtoul(text, NULL, 10);
        text += len;
        if (*text != '.') {
            break;
        }
    }
    if (*text != '\0' || text[-1] == '.' || n != (parts[0] >= 10 ? 2U : 3U)) {
        return 0;
    }
    return parts[0] * 10000 + (n == 2 ? parts[1] : parts[1] * 100 + parts[2]);
}

/* null and "" are the same as leaving a key out. NULL: the value is no text. */
static const char *
optional_text(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);

    return value == NULL || json_is_null(value) ? "" : json_string_value(value);
}

int
conditions_read(const json_t *object, struct restart_conditions *out, struct err *err)
{
    const json_t *pending = json_object_get(object, "restart_pending");
    const char *pending_text = optional_text(object, "restart_pending");
    const char *version = optional_text(object, "postgres_version");
    const char *role = optional_text(object, "role");

    *out = (struct restart_conditions){0};
    if (role != NULL && strcmp(role, "master") == 0) {
        role = "primary";
    }
    if (role == NULL ||
        (role[0] != '\0' && strcmp(role, "primary") != 0 && strcmp(role, "replica") != 0)) {
        return err_set(err, HA_EINVAL, "role: allowed are primary and replica");
    }
    if (version == NULL || (version[0] != '\0' && version_number(version) == 0)) {
        return err_set(err, HA_EINVAL, "postgres_version: allowed is a version such as 15.4");
    }
    /* Patroni's own tests send the text "True". */
    out->is_pending =
        json_is_true(pending) || (pending_text != NULL && strcmp(pending_text, "True") == 0);
    if (!out->is_pending && pending != NULL && !json_is_false(pending) && !json_is_null(pending)) {
        return err_set(err, HA_EINVAL, "restart_pending: allowed is true or false");
    }
    (void)snprintf(out->role, sizeof out->role, "%s", role);
    (void)snprintf(out->version, sizeof out->version, "%s", version);
    return HA_OK;
}

void
conditions_put(json_t *object, const struct restart_conditions *conditions)
{
    if (conditions->role[0] != '\0') {
        put_text(object, "role", conditions->role);
    }
    if (conditions->version[0] != '\0') {
        put_text(object, "postgres_version", conditions->version);
    }
    if (conditions->is_pending) {
        put_bool(object, "restart_pending", true);
    }
}

int
conditions_judge(const struct api_view *view,
                 const struct restart_conditions *conditions,
                 struct err *err)
{
    const struct pg_facts *pg = &view->core->pg;
    const uint32_t running = view->server.version;

    if (pg->run != PG_RUN_UP) {
        return HA_OK;
    }
    if (conditions->role[0] != '\0' &&
        (strcmp(conditions->role, "replica") == 0) != pg->is_in_recovery) {
        return err_set(
            err, HA_EREFUSED, UNMET "this is %s", pg->is_in_recovery ? "a replica" : "the primary");
    }
    if (conditions->version[0] != '\0' &&
        (running == 0 || running >= version_number(conditions->version))) {
        return err_set(err,
                       running == 0 ? HA_EBUSY : HA_EREFUSED,
                       UNMET "PostgreSQL is not known to be older than %s",
                       conditions->version);
    }
    if (!conditions->is_pending || pg->settings.pending[0] != '\0') {
        return HA_OK;
    }
    return pg->settings.is_read
               ? err_set(err, HA_EREFUSED, UNMET "no restart is pending")
               : err_set(err, HA_EBUSY, UNMET "PostgreSQL is still reading its settings");
}
