/*
 * faults.h - worlds that chance makes, and what goes wrong in them.
 */
#ifndef HA_TESTS_SIM_FAULTS_H
#define HA_TESTS_SIM_FAULTS_H

#include "tests/lib/sim/sim.h"

#define SIM_MAX_LAG 8192 /* of the worlds that have a limit */

/* ---- draw.c ---- */

/* The world of that seed: nodes, clocks, policy and the plan of its faults. In a mixed one an
 * update is under way for as long as they last. */
struct sim *
sim_new(uint64_t seed, int64_t faults_ms, bool is_mixed, bool has_readers, bool has_site);

/* ---- faults.c ---- */

uint8_t faults_draw_kind(struct sim *sim, const uint8_t weights[FAULT_KIND_COUNT]);
void faults_plan(struct sim *sim, int64_t from, int64_t to);
/* One more for the plan, if there is room; the rest of it is drawn. */
void faults_add(struct sim *sim, uint8_t kind, unsigned node, int64_t at, int64_t length);
void faults_on_event(struct sim *sim, const struct sim_event *e);
void faults_end(struct sim *sim);
/* A person asks that agent for something; one that is frozen does not hear it. */
void faults_request(struct sim_node *n, uint8_t type, const char *primary);

/* SIGTERM; the agent is started again. */
void faults_stop_softly(struct sim_node *n);
/* One primary that all follow, and no change of members under way: one may go and not come back. */
bool faults_is_whole(struct sim *sim);
/* Starts one member again that has the earlier program, with the later one. */
void faults_update(struct sim *sim);
const char *faults_text(uint8_t kind);

/* ---- deploys.c ---- */

/* In the lists of the next start or command. A new member starts soon; an old one stays on, unless
 * it `is_taken_away`. */
void faults_add_member(struct sim *sim, struct sim_node *n);
void faults_remove_member(struct sim *sim, struct sim_node *n, bool is_taken_away);
void faults_redeploy(struct sim *sim, const struct sim_fault *f);
/* A deploy: the agents are stopped and started one after the other, whether or not all are well. */
void faults_restart_all(struct sim *sim, const struct sim_fault *f);
/* A deploy that has this member in its lists again. */
void faults_list_again(struct sim *sim, struct sim_node *n);
/* A force gives this reader a vote; whoever lists the members by command leaves it that. */
void faults_take_forced_voter(struct sim *sim, struct sim_node *n);
/* A deploy that makes this reader the declared primary. */
void faults_declare_reader(struct sim *sim, struct sim_node *n);

/* ---- listing.c: members that change by a command ---- */

void listing_plan(struct sim *sim);
/* In a world with commands: asks again for the wanted members, unless they are in force. */
void listing_repeat(struct sim *sim);
bool listing_is_pending(const struct sim *sim);

/* ---- lasting.c: faults of PostgreSQL and of whole machines, some of which stay ---- */

void lasting_plan(struct sim *sim, int64_t from, int64_t to);
/* A planned FAULT_START_BROKEN ends after its length, without a repair. */
void lasting_make_temporary(struct sim_fault *f);
void lasting_begin(struct sim *sim, const struct sim_fault *f);
/* A fault waits for its moment: a SIM_FAULT_END whose `rc` is not 0. */
void lasting_watch(struct sim *sim, const struct sim_event *e);
void lasting_end(struct sim *sim, const struct sim_fault *f);
/* It is off until lasting_bring_back(). */
void lasting_lose(struct sim_node *n);
/* The machines that are gone come back, with their old disks. False if there are none. */
bool lasting_bring_back(struct sim *sim);

/* ---- tags.c: cascaded and delayed standbys ---- */

void tags_plan(struct sim *sim, int64_t from, int64_t to);
void tags_begin(struct sim *sim, const struct sim_fault *f);
void tags_end(struct sim *sim, const struct sim_fault *f);

/* ---- ailments.c ---- */

void ailments_plan(struct sim *sim, int64_t from, int64_t to);
/* A planned FAULT_AILMENT becomes this `enum sim_ailment`, and comes with no command. */
void ailments_choose(struct sim_fault *f, uint8_t ailment);
void ailments_begin(struct sim *sim, const struct sim_fault *f);
void ailments_end(struct sim *sim, const struct sim_fault *f);

/* ---- commits.c ---- */

void commits_plan(struct sim *sim, int64_t from, int64_t to);
void commits_begin(struct sim *sim, const struct sim_fault *f);
void commits_end(struct sim *sim, const struct sim_fault *f);

/* ---- settings.c ---- */

void settings_plan(struct sim *sim, int64_t from, int64_t to);
void settings_begin(struct sim *sim, const struct sim_fault *f);
/* Of a whole cluster: true when each server runs with what is configured, or a standby with what
 * its primary demands. Else `why` names one, and it is restarted: the primary first. */
bool settings_put_in_force(struct sim *sim, char why[160]);

/* ---- site.c ---- */

/* Runs the faults in a cluster that begins by following another one, and goes on until all follow
 * again. True if the cluster is promoted instead: then it is to become whole like any other. */
bool site_run(struct sim *sim, int64_t faults_end_at);

/* ---- drills.c ---- */

struct sim *drills_new(uint64_t seed);
/* False when something broke. Else all machines are on their way back. */
bool drills_run(struct sim *sim);

/* ---- storage.c ---- */

struct sim *storage_new(uint64_t seed);
/* False when something broke. Else all machines are on their way back. */
bool storage_run(struct sim *sim);
/* When the cluster is whole again, or waits for an operator. */
void storage_judge(struct sim *sim, bool has_needed_operator);

/* ---- partial.c ---- */

struct sim *partial_new(uint64_t seed);
/* False when something broke. Else all links are whole, and all machines are on their way back. */
bool partial_run(struct sim *sim);

/* ---- sparse.c ---- */

struct sim *sparse_new(uint64_t seed);
/* False when something broke. Else all links are whole, and all machines are on their way back. */
bool sparse_run(struct sim *sim);

/* ---- environments.c ---- */

struct sim *environments_new(uint64_t seed);
/* False when something broke. Else all machines are on their way back. */
bool environments_run(struct sim *sim);

/* ---- owner.c ---- */

struct sim *owner_new(uint64_t seed, int64_t faults_ms);
/* False when something broke. Else all machines are on their way back. */
bool owner_run(struct sim *sim, int64_t end);
/* True when an agent shows a rule that waits for an operator; `why` then names it. */
bool owner_is_needed(const struct sim *sim, char why[160]);

/* ---- meddler.c ---- */

/* One verb, setting, tag or deployment that is no consent. No agent may be frozen. */
void meddler_type(struct sim *sim);
/* `pin` is an enum pin. */
void meddler_set(struct sim *sim, unsigned pin, unsigned value);
/* Takes back the pause and the tags that keep a cluster from becoming whole. */
void meddler_tidy_up(struct sim *sim);

/* ---- outsider.c ---- */

/* From now on the ledger judges every change of the primary. */
void outsider_start(struct sim *sim);

/* A disk has lost the WAL between those positions: ledger_disk_lied(). */
void outsider_on_lie(struct sim *sim, uint64_t kept_lsn, uint64_t had_lsn);

/* After a loss, the operator restarts an agent whose file now names that member. */
void outsider_on_edit(struct sim_node *named);

/* ---- operator.c ---- */

struct standing {
    uint16_t rule;
    int64_t since;
};

struct person {
    bool has_only_hactl; /* brings no machine back, and calls none dead */
    struct standing of_cluster;
    struct standing of_node[SIM_NODES_MAX];
};

void operator_switch_over(struct sim_node *at, const struct sim_node *to);
/* Types the first command that the status of Raft's leader offers, if there is one. */
void operator_type_advice(struct sim *sim);
/* Commits wait although a majority is up, and the status asks to start a member. */
bool operator_misses_standby(struct sim *sim);
/* A declared primary with the tag nofailover is two orders that exclude each other. True when the
 * person has taken the tag back, as the waiting switchover advises. Call before operator_look(). */
bool operator_untag_declared(struct sim *sim, const struct person *person);
/* Reads the status. Returns a rule that has asked for a person for 30 s, or 0; with `may_act` it
 * has done what that rule says. */
uint16_t operator_look(struct sim *sim, struct person *person, bool may_act);

#endif
