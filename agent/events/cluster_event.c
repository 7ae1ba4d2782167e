#include "agent/events/cluster_event.h"

#include <jansson.h>
#include <stdio.h>

#include "agent/audit/record.h"
#include "base/log_level.h"
#include "base/require.h"

static const struct {
    const char *name;
    uint8_t level;
} KINDS[HAPPENED_KIND_COUNT] = {
    [HAPPENED_FIRST_PRIMARY] = {"first_primary", LOG_LEVEL_INFO},
    [HAPPENED_FAILOVER] = {"failover", LOG_LEVEL_WARN},
    [HAPPENED_SWITCHOVER_BEGIN] = {"switchover_begin", LOG_LEVEL_INFO},
    [HAPPENED_SWITCHOVER_END] = {"switchover_end", LOG_LEVEL_INFO},
    [HAPPENED_SWITCHOVER_CANCELED] = {"switchover_canceled", LOG_LEVEL_WARN},
    [HAPPENED_PRIMARY_LOST] = {"primary_lost", LOG_LEVEL_ERROR},
    [HAPPENED_PRIMARY_BACK] = {"primary_back", LOG_LEVEL_INFO},
    [HAPPENED_NODE_LOST] = {"node_lost", LOG_LEVEL_WARN},
    [HAPPENED_NODE_BACK] = {"node_back", LOG_LEVEL_INFO},
    [HAPPENED_GUARANTEE_LOST] = {"guarantee_lost", LOG_LEVEL_WARN},
    [HAPPENED_GUARANTEE_BACK] = {"guarantee_back", LOG_LEVEL_INFO},
    [HAPPENED_READINESS_LOST] = {"readiness_lost", LOG_LEVEL_WARN},
    [HAPPENED_READINESS_BACK] = {"readiness_back", LOG_LEVEL_INFO},
    [HAPPENED_MEMBER_ADDED] = {"member_added", LOG_LEVEL_INFO},
    [HAPPENED_MEMBER_REMOVED] = {"member_removed", LOG_LEVEL_INFO},
    [HAPPENED_PAUSED] = {"paused", LOG_LEVEL_WARN},
    [HAPPENED_RESUMED] = {"resumed", LOG_LEVEL_INFO},
    [HAPPENED_BACKUP_DONE] = {"backup_done", LOG_LEVEL_INFO},
    [HAPPENED_BACKUP_FAILED] = {"backup_failed", LOG_LEVEL_ERROR},
    [HAPPENED_POLICY_WEAKENED] = {"policy_weakened", LOG_LEVEL_WARN},
    [HAPPENED_FINDING_BEGAN] = {"finding_began", LOG_LEVEL_WARN},
    [HAPPENED_FINDING_ENDED] = {"finding_ended", LOG_LEVEL_INFO},
    [HAPPENED_ROLE_CHANGE] = {"role_change", LOG_LEVEL_INFO},
    [HAPPENED_MAJORITY_LOST] = {"majority_lost", LOG_LEVEL_ERROR},
    [HAPPENED_MAJORITY_BACK] = {"majority_back", LOG_LEVEL_INFO},
    [HAPPENED_ARCHIVER_FAILING] = {"archiver_failing", LOG_LEVEL_ERROR},
    [HAPPENED_ARCHIVER_BACK] = {"archiver_back", LOG_LEVEL_INFO},
    [HAPPENED_PROMOTION_VETOED] = {"promotion_vetoed", LOG_LEVEL_ERROR},
    [HAPPENED_DIVERGED] = {"diverged", LOG_LEVEL_WARN},
    [HAPPENED_SLOT_LOST] = {"slot_lost", LOG_LEVEL_ERROR},
    [HAPPENED_DATA_DAMAGED] = {"data_damaged", LOG_LEVEL_ERROR},
    [HAPPENED_DATA_REPAIRED] = {"data_repaired", LOG_LEVEL_INFO},
    [HAPPENED_PRE_PROMOTE] = {"pre_promote", LOG_LEVEL_INFO},
};

const char *
cluster_event_name(uint8_t kind)
{
    REQUIRE(kind < HAPPENED_KIND_COUNT && KINDS[kind].name != NULL, "every kind has a row");
    return KINDS[kind].name;
}

uint8_t
cluster_event_level(uint8_t kind)
{
    REQUIRE(kind < HAPPENED_KIND_COUNT, "every kind has a row");
    return KINDS[kind].level;
}

void
cluster_event_id(const struct cluster_event *event,
                 const struct cluster_event_source *source,
                 char out[CLUSTER_EVENT_ID_MAX])
{
    /* The number alone would repeat after the member has lost its disk. */
    (void)snprintf(out,
                   CLUSTER_EVENT_ID_MAX,
                   "%016llx-%llu-%llu",
                   (unsigned long long)source->member,
                   (unsigned long long)event->wall_ms,
                   (unsigned long long)source->number);
}

static void
put_number(json_t *object, const char *key, uint64_t value)
{
    (void)json_object_set_new(object, key, json_integer((json_int_t)value));
}

char *
cluster_event_encode(const struct cluster_event *event, const struct cluster_event_source *source)
{
    static const char *const LEVELS[] = {
        [LOG_LEVEL_ERROR] = "error", [LOG_LEVEL_WARN] = "warn", [LOG_LEVEL_INFO] = "info"};
    char id[CLUSTER_EVENT_ID_MAX];
    json_t *o = json_object();

    cluster_event_id(event, source, id);
    put_number(o, "number", source->number);
    audit_put_text(o, "id", id);
    audit_put_time(o, event->wall_ms);
    put_number(o, "wall_ms", event->wall_ms);
    audit_put_text(o, "event", cluster_event_name(event->kind));
    audit_put_text(o, "level", LEVELS[cluster_event_level(event->kind)]);
    audit_put_text(o, "cluster", source->cluster);
    put_number(o, "reign", event->reign);
    audit_put_text(o, "node", source->node);
    audit_put_text(o, "address", source->address);
    audit_put_text(o, "role", source->role);
    audit_put_text(o, "subject", event->subject);
    if (event->rule != 0) {
        put_number(o, "rule", event->rule);
    }
    if (event->code[0] != 0) {
        audit_put_text(o, "code", event->code);
    }
    audit_put_text(o, "text", event->text);
    char *line = json_dumps(o, JSON_COMPACT);

    json_decref(o);
    REQUIRE(line != NULL, "there is memory");
    return line;
}
