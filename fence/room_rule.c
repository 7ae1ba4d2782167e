#include "fence/room_rule.h"

#include "base/reserve.h"

static int64_t
room_of(const struct room_standby *standby)
{
    return standby->measured == 0 ? INT64_MAX : standby->measured - standby->coming;
}

/* Commits need a standby if too few others have more room. Where too few run at all, commits wait
 * whatever the room is. */
static bool
is_needed(const struct room_disks *disks, const struct room_standby *standby)
{
    uint32_t n_roomier = 0;

    for (int i = 0; i < LEASE_ROOMS_MAX; i++) {
        const struct room_standby *other = &disks->standbys[i];

        n_roomier += other->is_synchronous && room_of(other) > room_of(standby);
    }
    return standby->is_synchronous && n_roomier < disks->n_needed;
}

/* Whether this transaction is what fills a standby's disk: less than a quarter is left of the space
 * that the transaction found there, and the transaction itself has used at least a quarter. A disk
 * that was below the floor from the start is full for another reason. */
static bool
is_filled_by(const struct room_standby *standby, const struct room_claim *claim, int64_t reserve)
{
    const int64_t quarter = standby->found / 4;

    return standby->found >= RESERVE_FLOOR(reserve) && claim->replicated >= quarter &&
           room_of(standby) < quarter && room_of(standby) < reserve;
}

/* Half of the way to the next line at which other sessions would notice. */
static int64_t
line_of_borrower(int64_t reserve, int64_t most_room)
{
    const int64_t next = most_room > RESERVE_FLOOR(reserve) + reserve / 8 ? RESERVE_FLOOR(reserve)
                                                                          : RESERVE_LAST(reserve);
    const int64_t line = most_room / 2 + next / 2;

    return line > reserve ? reserve : line < next ? next : line;
}

struct room_verdict
room_judge(const struct room_disks *disks, const struct room_claim *claim)
{
    const int64_t reserve = disks->reserve;
    const bool is_large = claim->taken > RESERVE_SMALL(reserve);
    const bool is_replicated = claim->use != ROOM_SPILLS && claim->use != ROOM_GROWS_UNLOGGED;
    struct room_verdict v = {.disk = ROOM_OWN_DISK, .room = disks->own};

    for (int i = 0; i < LEASE_ROOMS_MAX && is_replicated; i++) {
        const struct room_standby *standby = &disks->standbys[i];

        if (room_of(standby) < v.room &&
            (is_filled_by(standby, claim, reserve) || is_needed(disks, standby))) {
            v.disk = i;
            v.room = room_of(standby);
        }
    }
    if (claim->use == ROOM_GROWS || claim->use == ROOM_GROWS_UNLOGGED) {
        v.line = is_large ? reserve : RESERVE_FLOOR(reserve);
    } else if (is_large) {
        v.line = line_of_borrower(reserve, claim->most_room > v.room ? claim->most_room : v.room);
    } else {
        v.line = RESERVE_LAST(reserve);
    }
    if (v.disk != ROOM_OWN_DISK && !is_needed(disks, &disks->standbys[v.disk]) &&
        v.line > disks->standbys[v.disk].found / 4) {
        v.line = disks->standbys[v.disk].found / 4;
    }
    v.fails = reserve != 0 && v.room < v.line && (is_large || claim->use != ROOM_LOGS);
    return v;
}
