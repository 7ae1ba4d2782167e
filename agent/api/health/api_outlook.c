#include "agent/api/health/api_outlook.h"

#include "agent/api/api_json.h"
#include "agent/api/api_picture.h"
#include "agent/api/metrics_page.h"
#include "agent/core/io/outlook.h"

#define TREND_POINTS 30
#define TREND_HOURS_LEAST 6

static const char *const HOLDERS[OUTLOOK_HOLDER_KINDS] = OUTLOOK_HOLDER_NAMES;

/* Old figures appear only in warnings, which say how old they are. */
static bool
is_current(const struct outlook_server *server)
{
    return server->at_s != 0 && !server->is_outdated;
}

static void
put_trend(json_t *o, const struct outlook_trend *trend)
{
    const bool is_long = trend->hours.n > TREND_HOURS_LEAST;
    const struct outlook_series *series = is_long ? &trend->hours : &trend->minutes;
    const size_t stride = series->n / TREND_POINTS + 1;
    json_t *values = json_array();

    for (size_t i = 0; i < series->n; i += stride) {
        (void)json_array_insert_new(values, 0, json_integer((json_int_t)series->at[i]));
    }
    (void)json_object_set_new(o, "trend", values);
    put_u64(o, "trend_step_s", stride * (is_long ? 3600 : 60));
}

static json_t *
disk_json(const struct outlook_disk *disk)
{
    json_t *o = json_object();

    put_text(o, "name", disk->room.name);
    put_u64(o, "total_bytes", disk->room.total_bytes);
    put_u64(o, "free_bytes", disk->room.free_bytes);
    if (disk->content.is_known) {
        put_u64(o, "table_bytes", disk->content.table_bytes);
        put_u64(o, "wal_bytes", disk->content.wal_bytes);
        put_u64(o, "temporary_bytes", disk->content.temporary_bytes);
        put_u64(o, "other_bytes", disk->content.other_bytes);
    }
    if (disk->full_in_s != 0) {
        put_u64(o, "full_in_s", disk->full_in_s);
    }
    put_trend(o, &disk->free);
    return o;
}

static json_t *
counter_json(const struct outlook_counter *counter)
{
    json_t *o = json_object();

    put_u64(o, "age", counter->age);
    put_u64(o, "used_percent", counter->age * 100 / OUTLOOK_WRAPAROUND_AGE);
    return o;
}

static void
put_server(json_t *o, const struct outlook *outlook, bool is_public)
{
    const struct outlook_server *server = &outlook->server;
    const struct outlook_holder *oldest = &server->holders[server->oldest];
    json_t *xids = counter_json(&server->xids);
    json_t *xmin = json_object();

    put_u64(xmin, "age", oldest->age);
    if (oldest->age > 0) {
        put_text(xmin, "holder_kind", HOLDERS[server->oldest]);
        put_text_or_null(xmin, "holder", is_public ? API_HIDDEN : oldest->name);
    }
    put_trend(xmin, &outlook->xmin_age);
    put_trend(xids, &outlook->xid_age);
    (void)json_object_set_new(o, "xmin", xmin);
    (void)json_object_set_new(o, "xids", xids);
    (void)json_object_set_new(o, "multixacts", counter_json(&server->multixacts));
}

void
api_outlook_put(json_t *status, const struct picture *p)
{
    const struct outlook *outlook = p->view->outlook;

    if (outlook == NULL) {
        return;
    }
    json_t *o = json_object();
    json_t *disks = json_array();

    for (size_t i = 0; i < outlook->n_disks; i++) {
        (void)json_array_append_new(disks, disk_json(&outlook->disks[i]));
    }
    (void)json_object_set_new(o, "disks", disks);
    if (is_current(&outlook->server)) {
        put_server(o, outlook, p->view->is_public);
    }
    (void)json_object_set_new(status, "outlook", o);
}

/* ---- metrics; no name in an outlook needs escaping ---- */

static void
sample(struct metrics_page *page, const char *name, const char *key, const char *label, uint64_t n)
{
    char labels[2 * OUTLOOK_NAME_MAX];

    (void)snprintf(labels, sizeof labels, ",%s=\"%.63s\"", key, label);
    metrics_sample(page, name, labels, n);
}

static void
put_disk_metrics(struct metrics_page *page, const struct outlook *outlook)
{
    const struct outlook_disk *end = outlook->disks + outlook->n_disks;

    metrics_head(page, "hawser_disk_free_bytes", "gauge", "Free disk space, by disk.");
    for (const struct outlook_disk *d = outlook->disks; d < end; d++) {
        sample(page, "hawser_disk_free_bytes", "disk", d->room.name, d->room.free_bytes);
    }
    metrics_head(page,
                 "hawser_disk_full_in_seconds",
                 "gauge",
                 "Estimated time until the disk is full, for each disk that is filling steadily.");
    for (const struct outlook_disk *d = outlook->disks; d < end; d++) {
        if (d->full_in_s != 0) {
            sample(page, "hawser_disk_full_in_seconds", "disk", d->room.name, d->full_in_s);
        }
    }
    metrics_head(page, "hawser_disk_used_bytes", "gauge", "Used space, by disk and content.");
    for (const struct outlook_disk *d = outlook->disks; d < end; d++) {
        static const char *const NAMES[] = {"tables", "wal", "temporary", "other"};
        const struct outlook_content *c = &d->content;
        const uint64_t bytes[] = {c->table_bytes, c->wal_bytes, c->temporary_bytes, c->other_bytes};

        for (size_t i = 0; c->is_known && i < HA_COUNT_OF(NAMES); i++) {
            char labels[2 * OUTLOOK_NAME_MAX];

            (void)snprintf(
                labels, sizeof labels, ",disk=\"%.63s\",content=\"%s\"", d->room.name, NAMES[i]);
            metrics_sample(page, "hawser_disk_used_bytes", labels, bytes[i]);
        }
    }
}

static void
put_server_metrics(struct metrics_page *page, const struct outlook_server *server, bool is_public)
{
    metrics_gauge(page,
                  "hawser_xid_age",
                  "Age of the oldest unfrozen transaction ID in any database.",
                  server->xids.age);
    metrics_gauge(page,
                  "hawser_multixact_age",
                  "Age of the oldest unfrozen multixact ID in any database.",
                  server->multixacts.age);
    if (!server->is_primary) {
        return;
    }
    metrics_head(
        page,
        "hawser_xmin_age",
        "gauge",
        "Age of the oldest transaction ID that blocks vacuum on the primary, by kind of holder.");
    for (size_t i = 0; i < OUTLOOK_HOLDER_KINDS; i++) {
        sample(page, "hawser_xmin_age", "holder", HOLDERS[i], server->holders[i].age);
    }
    metrics_gauge(page,
                  "hawser_unarchived_bytes",
                  "WAL that has not been archived yet.",
                  server->unarchived.bytes);
    metrics_head(
        page,
        "hawser_user_slot_bytes",
        "gauge",
        "WAL kept for your largest replication slots, by name after a login, else by rank.");
    for (size_t i = 0; i < server->n_slots; i++) {
        char rank[24];

        (void)snprintf(rank, sizeof rank, "%zu", i + 1);
        sample(page,
               "hawser_user_slot_bytes",
               "slot",
               is_public ? rank : server->slots[i].name,
               server->slots[i].bytes);
    }
}

void
api_outlook_put_metrics(struct metrics_page *page, const struct picture *p)
{
    const struct outlook *outlook = p->view->outlook;

    if (outlook == NULL) {
        return;
    }
    put_disk_metrics(page, outlook);
    if (is_current(&outlook->server)) {
        put_server_metrics(page, &outlook->server, p->view->is_public);
    }
}
