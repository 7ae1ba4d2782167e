/*
 * duties.h - schedules and backups in the worlds of `sim --duties`.
 *
 * The decisions and the entries of the document are the product's. These files stand in for
 * agent/shell/schedule.c and agent/shell/backup, and hold the oracles.
 *
 * Memory: static, because each history has a process of its own.
 */
#ifndef HA_TESTS_SIM_DUTIES_H
#define HA_TESTS_SIM_DUTIES_H

#include "agent/core/view/picture.h"
#include "tests/sim/faults.h"

enum duty_token { TOKEN_SCHEDULE = 0x5c0, TOKEN_RESTART, TOKEN_BACKUP };

/* One in flight. The core borrows the command, and that the candidate. */
struct proposal {
    bool is_open;
    struct command command;
    struct document candidate;
};

/* ---- duties.c ---- */

void duties_start(struct sim *sim);
/* In a cluster that is whole again: all that was begun ends, and new work is done in order. */
void duties_finish(struct sim *sim);

int64_t duties_wall_s(const struct sim *sim);
void duties_propose(struct sim_node *n, struct proposal *proposal, enum duty_token token);
/* While the faults last, that agent dies before the next look with a chance of one in `odds`. */
void duties_endanger(struct sim *sim, const struct sim_node *n, unsigned odds);
/* False after an operator has forced a member to go on alone: its document may be an old one. */
bool duties_have_one_history(const struct sim *sim);

/* ---- schedules.c ---- */

/* A person wants a switchover, restarts or both. */
void schedules_draw(struct sim *sim);
void schedules_observe(const struct document *doc);
void schedules_look(struct sim_node *n, const struct picture *p);
void schedules_on_reply(struct sim_node *n, const struct effect *e);
/* What is not over yet, or NULL. */
const char *schedules_missing(const struct sim *sim);

/* ---- backups.c ---- */

/* The oracle, for each new version of the document. */
void backups_observe(struct sim *sim, const struct document *doc);
void backups_look(struct sim_node *n, const struct picture *p);
void backups_on_reply(struct sim_node *n);
/* A good backup has begun at that time or later. */
bool backups_have_one_since(int64_t wall_s);

#endif
