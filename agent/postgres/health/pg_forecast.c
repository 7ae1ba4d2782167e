#include "agent/postgres/health/pg_forecast.h"

#include <string.h>

#include "base/err.h"

#define MINUTE_S UINT64_C(60)
#define HOUR_S (60 * MINUTE_S)
#define DAY_S (24 * HOUR_S)
#define GIGABYTE (UINT64_C(1) << 30)

#define SLICES 6
#define LOW_MINUTES 5
#define LOW_BYTES (10 * GIGABYTE)
#define LOW_INODES 100000
#define LARGE_S 30
#define ARCHIVE_LATE_S (5 * MINUTE_S)
#define RESTING_AGE 1000 /* the xmin of a healthy slot trails a quiet server by a few IDs */
#define WARNED_AGE_LEAST 500000000
#define WARNED_AGE_MOST 1500000000

/* A short observation predicts only the near future. */
static const struct {
    uint64_t slice_s;
    uint64_t horizon_s;
} WINDOWS[] = {
    {3 * MINUTE_S, 2 * HOUR_S},
    {10 * MINUTE_S, DAY_S},
    {HOUR_S, 3 * DAY_S},
    {DAY_S, 14 * DAY_S},
};

static void
push(struct outlook_series *series, uint64_t value)
{
    memmove(series->at + 1, series->at, sizeof series->at - sizeof series->at[0]);
    series->at[0] = value;
    series->n += series->n < OUTLOOK_SAMPLES;
}

static void
note(struct outlook_trend *trend, uint64_t value)
{
    push(&trend->minutes, value);
    if (trend->n_minutes++ % (HOUR_S / MINUTE_S) == 0) {
        push(&trend->hours, value);
    }
}

void
pg_forecast_note_minute(struct outlook *outlook)
{
    const struct outlook_server *server = &outlook->server;

    for (size_t i = 0; i < outlook->n_disks; i++) {
        note(&outlook->disks[i].free, outlook->disks[i].room.free_bytes);
    }
    if (server->at_s != 0 && !server->is_outdated) {
        note(&outlook->xmin_age, server->holders[server->oldest].age);
        note(&outlook->xid_age, server->xids.age);
    }
}

/* Never 0, which stands for "not known". */
static uint64_t
seconds_left(uint64_t free_bytes, uint64_t lost_bytes, uint64_t lost_in_s)
{
    const double left_s = (double)free_bytes / (double)lost_bytes * (double)lost_in_s;

    return left_s < UINT32_MAX ? (uint64_t)left_s + 1 : UINT32_MAX;
}

/* The bytes lost in a typical slice; 0 unless every slice lost some. The largest two are left out,
 * because a burst can straddle two slices and says nothing of the future. */
static uint64_t
steady_loss(const struct outlook_trend *trend, uint64_t slice_s)
{
    const struct outlook_series *series = slice_s < HOUR_S ? &trend->minutes : &trend->hours;
    const size_t stride = slice_s / (slice_s < HOUR_S ? MINUTE_S : HOUR_S);
    uint64_t largest = 0;
    uint64_t second = 0;

    if (series->n <= SLICES * stride) {
        return 0;
    }
    for (size_t i = 0; i < SLICES * stride; i += stride) {
        if (series->at[i + stride] <= series->at[i]) {
            return 0;
        }
        const uint64_t lost = series->at[i + stride] - series->at[i];

        if (lost > largest) {
            second = largest;
            largest = lost;
        } else if (lost > second) {
            second = lost;
        }
    }
    return (series->at[SLICES * stride] - series->at[0] - largest - second) / (SLICES - 2);
}

static bool
stays_low(const struct outlook_disk *disk)
{
    const uint64_t tenth = disk->room.total_bytes / 10;
    const uint64_t low = tenth < LOW_BYTES ? tenth : LOW_BYTES;
    bool is_low = disk->room.free_bytes < low && disk->free.minutes.n > LOW_MINUTES;

    for (size_t i = 0; i <= LOW_MINUTES; i++) {
        is_low = is_low && disk->free.minutes.at[i] < low;
    }
    return is_low;
}

static bool
fills_soon(struct outlook_disk *disk)
{
    disk->full_in_s = 0;
    for (size_t i = 0; i < HA_COUNT_OF(WINDOWS); i++) {
        const uint64_t lost = steady_loss(&disk->free, WINDOWS[i].slice_s);

        if (lost == 0) {
            continue;
        }
        disk->full_in_s = seconds_left(disk->room.free_bytes, lost, WINDOWS[i].slice_s);
        if (disk->full_in_s < WINDOWS[i].horizon_s) {
            return true;
        }
    }
    return false;
}

/* Inodes are warned of at once, because no burst of temporary files takes that many. */
void
pg_forecast_judge_disk(struct outlook_disk *disk)
{
    const struct outlook_room *room = &disk->room;

    disk->lacks_bytes = fills_soon(disk) || stays_low(disk);
    disk->lacks_inodes =
        room->free_inodes < room->total_inodes / 10 && room->free_inodes < LOW_INODES;
    disk->is_warned = disk->lacks_bytes || disk->lacks_inodes;
}

static void
judge_holders(struct outlook_server *now, const struct outlook_server *before)
{
    bool has_warned = false;

    for (enum outlook_holder_kind kind = 0; kind < OUTLOOK_HOLDER_KINDS; kind++) {
        struct outlook_holder *holder = &now->holders[kind];
        const struct outlook_holder *was = &before->holders[kind];
        /* On a standby, a young query inherits the age of the primary's oldest transaction. */
        const bool is_old = now->is_primary && holder->age > now->xids.freeze_max_age / 2;

        /* PostgreSQL does not say since when a slot or a standby has had its xmin. */
        if (kind >= OUTLOOK_STANDBY && was->xid == holder->xid && was->age >= RESTING_AGE) {
            holder->held_s = was->held_s + now->at_s - before->at_s;
        }
        holder->is_warned = !has_warned && holder->age > 0 && (is_old || holder->held_s >= HOUR_S);
        has_warned = has_warned || holder->is_warned;
        if (holder->age > now->holders[now->oldest].age) {
            now->oldest = kind;
        }
    }
}

/* Up to freeze_max_age autovacuum is not even due. */
static void
judge_counter(struct outlook_counter *counter, bool is_primary)
{
    const bool is_overdue = counter->age > counter->freeze_max_age / 4 * 5;

    counter->is_warned =
        is_primary && counter->age > (is_overdue ? WARNED_AGE_LEAST : WARNED_AGE_MOST);
}

static void
warn_if_lasting(struct outlook_wal *wal, const struct outlook_wal *was, uint64_t passed_s)
{
    if (wal->is_large && was->is_large && strcmp(wal->name, was->name) == 0) {
        wal->large_s = was->large_s + passed_s;
        wal->is_warned = wal->large_s >= LARGE_S;
    }
}

/* `free_bytes` is UINT64_MAX if the disk was not measured. */
static void
judge_wal(struct outlook_server *now, const struct outlook_server *before, uint64_t free_bytes)
{
    for (size_t i = 0; i < now->n_slots; i++) {
        struct outlook_wal *slot = &now->slots[i];

        slot->is_large =
            slot->bytes > free_bytes / 4 || (!slot->is_active && slot->bytes > GIGABYTE);
        for (size_t k = 0; k < before->n_slots; k++) {
            warn_if_lasting(slot, &before->slots[k], now->at_s - before->at_s);
        }
    }
    now->unarchived.is_large =
        now->unarchived.bytes > free_bytes / 4 || now->unarchived_s >= ARCHIVE_LATE_S;
    warn_if_lasting(&now->unarchived, &before->unarchived, now->at_s - before->at_s);
    if (now->unarchived.is_warned && now->unarchived.bytes > 0 && free_bytes != UINT64_MAX) {
        now->archive_left_s = seconds_left(free_bytes, now->unarchived.bytes, now->unarchived_s);
    }
}

void
pg_forecast_take_server(struct outlook *outlook, const struct outlook_server *measured)
{
    struct outlook_server now = *measured;
    uint64_t free_bytes = UINT64_MAX;

    for (size_t i = 0; i < outlook->n_disks; i++) {
        if (outlook->disks[i].room.has_wal) {
            free_bytes = outlook->disks[i].room.free_bytes;
        }
    }
    judge_holders(&now, &outlook->server);
    judge_counter(&now.xids, now.is_primary);
    judge_counter(&now.multixacts, now.is_primary);
    judge_wal(&now, &outlook->server, free_bytes);
    outlook->server = now;
}

/* A standby has nothing to be warned of that outlasts its sessions. */
void
pg_forecast_outdate_server(struct outlook *outlook, uint64_t now_s, bool has_ended)
{
    struct outlook_server *server = &outlook->server;

    if (!server->is_primary) {
        *server = (struct outlook_server){0};
        return;
    }
    server->is_outdated = true;
    server->measured_ago_s = now_s - server->at_s;
    if (has_ended) {
        server->holders[OUTLOOK_SESSION] = (struct outlook_holder){0};
    }
}

unsigned
pg_forecast_count_warnings(const struct outlook *outlook)
{
    const struct outlook_server *server = &outlook->server;
    unsigned n = server->unarchived.is_warned;

    n += server->xids.is_warned;
    n += server->multixacts.is_warned;
    for (size_t i = 0; i < OUTLOOK_HOLDER_KINDS; i++) {
        n += server->holders[i].is_warned;
    }
    for (size_t i = 0; i < server->n_slots; i++) {
        n += server->slots[i].is_warned;
    }
    for (size_t i = 0; i < outlook->n_disks; i++) {
        n += outlook->disks[i].is_warned;
    }
    return n;
}
