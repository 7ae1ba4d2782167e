/*
 * sim - runs histories.
 *
 *   sim --seed N [--trace] [--without 3,5]    one history; --trace tells it
 *   sim --seed N --minimise                   leaves out every fault that it does not need
 *   sim --seeds A..B [--faults-ms MS]         many, each in a process of its own
 *   sim --owner ...                           of a new installation, in which no operator helps
 *   sim --mixed ...                           of two versions side by side (-Dtest_next_level=true)
 *   sim --readers ...                         with readers; 32 members where the seed ends in 00
 *   sim --members ...                         members change by command; readers in odd tens
 *   sim --sites ...                           of a cluster that follows another, and changes roles
 *   sim --duties ...                          with scheduled switchovers, restarts and backups
 *   sim --drills ...                          of three machines, where commits are at stake
 *   sim --storage ...                         in which one member's disk goes back in time
 *   sim --partial ...                         with faults of links and ports that stay
 *   sim --sparse ...                          in rings and other networks that lack many links
 *   sim --environments ...                    in which members boot with old or minimal files
 *   sim --short-lease ...                     any of these, with HA_SHORT_LEASE_MS=500
 *   sim --draws DIGEST ...                    fails if the seed draws other faults or members
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/core/io/rules.h"
#include "base/level.h"
#include "tests/sim/duties.h"

#define FAULTS_MS 30000
#define SETTLE_US (62000LL * SIM_MS)
#define HELPS_MAX 6
#define FEW 5         /* a rule that fires no more often may not fire after the next change */
#define CPU_S_MAX 120 /* of one history; not by the clock, for the machine may be busy */

struct options {
    uint64_t from;
    uint64_t to;
    int64_t faults_ms;
    bool is_one;
    bool is_trace;
    bool is_minimising;
    bool is_quiet;
    bool is_of_owner;
    bool is_mixed;
    bool has_readers;
    bool has_commands;
    bool has_site;
    bool has_duties;
    bool is_drill;
    bool has_bad_storage;
    bool is_partial;
    bool is_sparse;
    bool has_own_files;
    bool has_short_lease;
    unsigned stop_after;
    uint32_t draws; /* 0 = anything */
    bool without[SIM_PLAN_MAX];
};

/* Of a run in a child, in memory that both see. */
struct result {
    bool is_done;
    bool is_broken;
    bool is_helped;  /* by an operator */
    bool is_waiting; /* for one, who never comes */
    bool has_fired[SIM_RULES_MAX];
    char broken[400];
    int64_t virtual_us;
    int64_t healed_us;
    uint64_t n_acks;
    uint64_t n_steps;
    uint64_t n_reigns;
};

/* True when nothing is missing. In the middle of an update both versions may stay for long; once
 * the operator ends it, the later level is in force everywhere. */
static bool
is_whole(struct sim *sim, char why[160])
{
    if (oracle_healthy(sim, why) < 0) {
        return false;
    }
    if (sim->is_updated && !versions_are_updated(sim, why)) {
        faults_update(sim);
        return false;
    }
    return !sim->has_settings ||
           (document_is_everywhere(sim, why) && settings_put_in_force(sim, why));
}

/* Where nobody helps, a history may end at a rule that asks for a person, if there is a reason. */
static bool
may_need_person(const struct sim *sim, uint16_t rule)
{
    return sim->has_lasting_fault || rule == RULE_PAUSED || rule == RULE_LAGS_TOO_MUCH ||
           rule == RULE_LAG_UNKNOWN || rule == RULE_NEEDS_CONSENT || rule == RULE_LOSS_HAS_GROWN ||
           rule == RULE_LAST_RECORD_MISSING || rule == RULE_COMMITTED_ALONE ||
           rule == RULE_CONFIRMED_WAL_LOST || rule == RULE_AWAITS_REGISTRATION ||
           rule == RULE_AWAITS_DECLARATION || rule == RULE_DATA_ELSEWHERE ||
           rule == RULE_PRIMARY_LOST || rule == RULE_DECLARED_UNFIT;
}

/* What hangs twice has twice the time. A member that is gone is waited for first. */
static int64_t
time_to_settle(const struct sim *sim)
{
    return SETTLE_US + 3 * sim->hangs_us +
           (sim->has_lasting_fault ? sim->nodes[0].config.boot_grace_ms * SIM_MS : 0);
}

/* A status that has named a command in time is not blamed for the operator's patience. */
static bool
has_time_left(const struct sim *sim, int64_t helped_at, const struct standing *shown)
{
    const int64_t end = helped_at + time_to_settle(sim);

    return sim->now < end || (shown->since < end && rule_waits_for_operator(shown->rule));
}

/* Calm for one second is what counts: a moment of health may be chance. */
static void
settle(struct sim *sim, struct result *r)
{
    const bool is_helped = sim->seed % 2 != 0 || sim->is_mixed || sim->other_site != NULL;
    const int64_t begin = sim->now;
    struct person person = {0};
    int64_t helped_at = begin;
    int64_t since = 0;
    uint64_t n_acks = sim->n_acks;
    unsigned n_helps = 0;
    char why[160] = "";

    while (has_time_left(sim, helped_at, &person.of_cluster) &&
           sim_run(sim, sim->now + 100 * SIM_MS)) {
        const bool is_untagged = operator_untag_declared(sim, &person);
        const uint16_t rule = operator_look(sim, &person, is_helped);
        const bool has_committed = sim->n_acks != n_acks;

        n_acks = sim->n_acks;
        listing_repeat(sim);
        if (rule != 0 && !is_helped && may_need_person(sim, rule)) {
            r->is_waiting = true;
            return;
        }
        if ((rule != 0 && is_helped && ++n_helps <= HELPS_MAX) || is_untagged ||
            ((has_committed || operator_misses_standby(sim)) && lasting_bring_back(sim))) {
            helped_at = sim->now;
            r->is_helped = n_helps != 0;
        }
        if (!is_whole(sim, why)) {
            since = 0;
        } else if (since == 0) {
            since = sim->now;
        } else if (sim->now - since >= 1000 * SIM_MS) {
            r->healed_us = since - begin;
            return;
        }
    }
    sim_violation(sim,
                  NULL,
                  "not whole after the %s and %u commands of an operator; rule %u: %s",
                  sim->is_updated ? "update" : "last fault",
                  n_helps,
                  person.of_cluster.rule,
                  why);
}

/* The cluster must be whole for one second, acknowledge a write meanwhile, and ask for nobody. */
static void
settle_unaided(struct sim *sim, struct result *r)
{
    const int64_t begin = sim->now;
    int64_t since = begin;
    uint64_t n_acks = sim->n_acks;
    char why[160] = "";

    while (sim->now < begin + time_to_settle(sim) && sim_run(sim, sim->now + 100 * SIM_MS)) {
        (void)lasting_bring_back(sim); /* FAULT_SUCCESSOR_GONE can strike at the last moment */
        r->is_waiting = owner_is_needed(sim, why);
        if (r->is_waiting || !is_whole(sim, why)) {
            since = sim->now;
            n_acks = sim->n_acks;
        } else if (sim->n_acks == n_acks) {
            (void)snprintf(why, sizeof why, "no write is acknowledged");
        } else if (sim->now - since > 1000 * SIM_MS) {
            r->healed_us = since - begin;
            return;
        }
    }
    sim_violation(sim, NULL, "not recovered without an operator: %s", why);
}

static struct sim *
world_of(const struct options *o, uint64_t seed)
{
    const bool has_readers = o->has_readers || (o->has_commands && seed / 10 % 2 != 0);

    if (o->is_of_owner) {
        return owner_new(seed, o->faults_ms);
    }
    if (o->has_bad_storage) {
        return storage_new(seed);
    }
    if (o->is_partial) {
        return partial_new(seed);
    }
    if (o->is_sparse) {
        return sparse_new(seed);
    }
    if (o->has_own_files) {
        return environments_new(seed);
    }
    return o->is_drill ? drills_new(seed)
                       : sim_new(seed, o->faults_ms, o->is_mixed, has_readers, o->has_site);
}

/* False when something broke. */
static bool
run_faults(const struct options *o, struct sim *sim, int64_t end)
{
    if (o->is_of_owner) {
        return owner_run(sim, end);
    }
    if (o->has_bad_storage) {
        return storage_run(sim);
    }
    if (o->is_partial) {
        return partial_run(sim);
    }
    if (o->is_sparse) {
        return sparse_run(sim);
    }
    if (o->has_own_files) {
        return environments_run(sim);
    }
    return o->is_drill ? drills_run(sim) : o->has_site ? site_run(sim, end) : sim_run(sim, end);
}

static uint32_t
mix(uint32_t digest, uint64_t value)
{
    return (digest ^ (uint32_t)value) * 16777619U; /* FNV-1a, by words */
}

/* A seed that is kept for a bug is worth nothing once it draws another situation. */
static uint32_t
digest_of_draws(const struct sim *sim)
{
    const struct declaration *d = &sim->declaration;
    uint32_t digest = mix(mix(mix(mix(2166136261U, sim->n), d->failover), d->sync), d->lease_ms);

    for (const struct sim_fault *f = sim->plan; f < sim->plan + sim->n_plan; f++) {
        digest = mix(mix(mix(digest, f->kind), f->node), f->other);
        digest = mix(mix(digest, (uint64_t)f->at), (uint64_t)f->length);
    }
    return digest;
}

static void
run_one(const struct options *o, uint64_t seed, struct result *r)
{
    struct sim *sim = world_of(o, seed);
    int64_t end = 0;

    if (o->has_commands) {
        listing_plan(sim);
    }
    if (!o->has_site) {
        outsider_start(sim);
    }
    for (unsigned i = 0; o->has_short_lease && i < sim->n; i++) {
        sim->nodes[i].config.short_lease_ms = HA_LEASE_MS_MIN;
    }
    sim->is_trace = o->is_trace;
    if (o->draws != 0 && o->draws != digest_of_draws(sim)) {
        sim_violation(sim, NULL, "it draws another situation: %08x", digest_of_draws(sim));
    }
    for (unsigned i = 0; i < sim->n_plan; i++) {
        sim->plan[i].is_left_out = o->without[i];
        if (!o->without[i] && sim->plan[i].at + sim->plan[i].length > end) {
            end = sim->plan[i].at + sim->plan[i].length;
        }
    }
    sim_trace(sim,
              NULL,
              "seed %" PRIu64 ": %u nodes, %u declared members, failover %s, sync %u, lag %" PRIu64
              ", lease %u ms, %s",
              seed,
              sim->n,
              sim->declaration.n_members,
              sim->declaration.failover == FAILOVER_AUTO ? "auto" : "declared",
              sim->declaration.sync,
              sim->declaration.max_lag,
              sim->declaration.lease_ms,
              sim->has_guardian ? "with guardian" : "without guardian");
    end = end > sim->faults_end ? end : sim->faults_end;
    if (o->has_duties) {
        duties_start(sim);
    }
    if (run_faults(o, sim, end)) {
        faults_end(sim);
        (o->is_of_owner ? settle_unaided : settle)(sim, r);
        if (o->has_bad_storage) {
            storage_judge(sim, r->is_helped || r->is_waiting);
        }
        if (o->has_duties && !sim->is_broken && !r->is_waiting) {
            duties_finish(sim);
        }
        if (o->is_mixed && !sim->is_broken) {
            sim->is_updated = true;
            settle(sim, r);
        }
    }
    r->is_broken = sim->is_broken;
    memcpy(r->broken, sim->broken, sizeof r->broken);
    memcpy(r->has_fired, sim->has_fired, sizeof r->has_fired);
    r->virtual_us = sim->now;
    r->n_acks = sim->n_acks;
    r->n_steps = sim->n_steps;
    for (uint64_t k = SIM_REIGNS_MAX; k > 0 && r->n_reigns == 0; k--) {
        r->n_reigns = sim->holder_of[k - 1] != 0 ? k - 1 : 0;
    }
    r->is_done = true;
}

/* In a child, so that a failed assertion ends one history only. */
static void
run_apart(const struct options *o, uint64_t seed, struct result *r)
{
    int status = 0;
    pid_t pid;

    memset(r, 0, sizeof *r);
    (void)fflush(NULL);
    pid = fork();
    REQUIRE(pid >= 0, "a process can be made");
    if (pid == 0) {
        if (o->is_quiet) {
            const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

            (void)dup2(null, STDERR_FILENO);
        }
        (void)setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_S_MAX, CPU_S_MAX});
        run_one(o, seed, r);
        (void)fflush(NULL);
        _exit(0);
    }
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (!r->is_done) {
        r->is_broken = true;
        (void)snprintf(r->broken,
                       sizeof r->broken,
                       "an assertion ended it (signal %d)",
                       WIFSIGNALED(status) ? WTERMSIG(status) : 0);
    }
}

static double
seconds(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* What the histories of a run have reached. */
struct reach {
    unsigned n_helped;
    unsigned n_waiting;
    unsigned n_fired[SIM_RULES_MAX]; /* in so many of them */
};

static void
reach_add(struct reach *reach, const struct result *r)
{
    reach->n_helped += r->is_helped;
    reach->n_waiting += r->is_waiting;
    for (size_t i = 0; i < SIM_RULES_MAX; i++) {
        reach->n_fired[i] += r->has_fired[i];
    }
}

static void
reach_print(const struct reach *reach)
{
    printf("%u needed an operator, %u wait for one\nrules that never fired:",
           reach->n_helped,
           reach->n_waiting);
    for (int i = 1; i < SIM_RULES_MAX; i++) {
        if (rule_is_known(i) && reach->n_fired[i] == 0) {
            printf(" %d", i);
        }
    }
    printf("\nrules that fired in few histories:");
    for (int i = 1; i < SIM_RULES_MAX; i++) {
        if (reach->n_fired[i] != 0 && reach->n_fired[i] <= FEW) {
            printf(" %d (%u)", i, reach->n_fired[i]);
        }
    }
    puts("");
}

static const char *
option_of_world(const struct options *o)
{
    return o->is_of_owner       ? " --owner"
           : o->is_mixed        ? " --mixed"
           : o->has_readers     ? " --readers"
           : o->has_commands    ? " --members"
           : o->has_site        ? " --sites"
           : o->has_duties      ? " --duties"
           : o->is_partial      ? " --partial"
           : o->is_sparse       ? " --sparse"
           : o->is_drill        ? " --drills"
           : o->has_bad_storage ? " --storage"
           : o->has_own_files   ? " --environments"
                                : "";
}

static int
run_many(const struct options *o, struct result *r)
{
    const double begin = seconds();
    struct reach reach = {0};
    double virtual_s = 0;
    double healed_s = 0;
    double slowest_s = 0;
    uint64_t n_acks = 0;
    uint64_t n_reigns = 0;
    unsigned n_passed = 0;
    unsigned n_failed = 0;

    for (uint64_t seed = o->from; seed <= o->to; seed++) {
        run_apart(o, seed, r);
        virtual_s += (double)r->virtual_us / 1e6;
        healed_s += (double)r->healed_us / 1e6;
        slowest_s = (double)r->healed_us / 1e6 > slowest_s ? (double)r->healed_us / 1e6 : slowest_s;
        reach_add(&reach, r);
        n_acks += r->n_acks;
        n_reigns += r->n_reigns;
        n_passed += !r->is_broken;
        n_failed += r->is_broken;
        if (r->is_broken) {
            printf("seed %" PRIu64 ": %s\n    sim --seed %" PRIu64 " --faults-ms %" PRId64
                   " --trace%s%s\n",
                   seed,
                   r->broken,
                   seed,
                   o->faults_ms,
                   option_of_world(o),
                   o->has_short_lease ? " --short-lease" : "");
            (void)fflush(stdout);
        }
        if (o->stop_after != 0 && n_failed >= o->stop_after) {
            break;
        }
    }
    printf("%.0f s of %u clusters in %.1f s: %.0f simulated seconds per second; %" PRIu64
           " writes acknowledged, %" PRIu64 " reigns; whole again after %.1f s on average, %.1f s "
           "at most\n",
           virtual_s,
           n_passed + n_failed,
           seconds() - begin,
           virtual_s / (seconds() - begin),
           n_acks,
           n_reigns,
           healed_s / (n_passed + n_failed),
           slowest_s);
    reach_print(&reach);
    printf("%u passed, %u failed, 0 skipped\n", n_passed, n_failed);
    return n_failed == 0 ? 0 : 1;
}

/* Greedy: a fault goes when the history breaks without it as well. */
static int
minimise(struct options *o, struct result *r)
{
    o->is_quiet = true;
    run_apart(o, o->from, r);
    if (!r->is_broken) {
        puts("that seed breaks nothing");
        return 1;
    }
    for (unsigned i = 0; i < SIM_PLAN_MAX; i++) {
        o->without[i] = true;
        run_apart(o, o->from, r);
        o->without[i] = r->is_broken;
    }
    run_apart(o, o->from, r);
    printf("%s\n    sim --seed %" PRIu64 " --faults-ms %" PRId64 " --trace%s%s --without ",
           r->broken,
           o->from,
           o->faults_ms,
           option_of_world(o),
           o->has_short_lease ? " --short-lease" : "");
    for (unsigned i = 0; i < SIM_PLAN_MAX; i++) {
        if (o->without[i]) {
            printf("%u,", i);
        }
    }
    puts("");
    return 0;
}

static void
parse_without(struct options *o, char *list)
{
    char *end = list;

    while (*end != 0) {
        const unsigned long i = strtoul(list, &end, 10);

        if (i < SIM_PLAN_MAX && end != list) {
            o->without[i] = true;
        }
        list = *end == ',' ? end + 1 : end;
        if (*list == 0) {
            break;
        }
    }
}

static bool
parse(struct options *o, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const bool has_value = i + 1 < argc;
        char *end;

        if (strcmp(argv[i], "--trace") == 0) {
            o->is_trace = true;
        } else if (strcmp(argv[i], "--minimise") == 0) {
            o->is_minimising = true;
        } else if (strcmp(argv[i], "--mixed") == 0 && LEVEL_CURRENT != LEVEL_HIGHEST) {
            o->is_mixed = true;
        } else if (strcmp(argv[i], "--owner") == 0) {
            o->is_of_owner = true;
        } else if (strcmp(argv[i], "--readers") == 0) {
            o->has_readers = true;
        } else if (strcmp(argv[i], "--members") == 0) {
            o->has_commands = true;
        } else if (strcmp(argv[i], "--sites") == 0) {
            o->has_site = true;
        } else if (strcmp(argv[i], "--duties") == 0) {
            o->has_duties = true;
        } else if (strcmp(argv[i], "--partial") == 0) {
            o->is_partial = true;
        } else if (strcmp(argv[i], "--sparse") == 0) {
            o->is_sparse = true;
        } else if (strcmp(argv[i], "--drills") == 0) {
            o->is_drill = true;
        } else if (strcmp(argv[i], "--storage") == 0) {
            o->has_bad_storage = true;
        } else if (strcmp(argv[i], "--environments") == 0) {
            o->has_own_files = true;
        } else if (strcmp(argv[i], "--short-lease") == 0) {
            o->has_short_lease = true;
        } else if (strcmp(argv[i], "--quiet") == 0) {
            o->is_quiet = true;
        } else if (strcmp(argv[i], "--seed") == 0 && has_value) {
            o->from = strtoull(argv[++i], NULL, 10);
            o->is_one = true;
        } else if (strcmp(argv[i], "--seeds") == 0 && has_value) {
            o->from = strtoull(argv[++i], &end, 10);
            o->to = strncmp(end, "..", 2) == 0 ? strtoull(end + 2, NULL, 10) : o->from;
        } else if (strcmp(argv[i], "--faults-ms") == 0 && has_value) {
            o->faults_ms = (int64_t)strtoll(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--stop-after") == 0 && has_value) {
            o->stop_after = (unsigned)strtoul(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--draws") == 0 && has_value) {
            o->draws = (uint32_t)strtoul(argv[++i], NULL, 16);
        } else if (strcmp(argv[i], "--without") == 0 && has_value) {
            parse_without(o, argv[++i]);
        } else {
            return false;
        }
    }
    return o->is_one || o->to >= o->from;
}

int
main(int argc, char **argv)
{
    struct options o = {.from = 1, .to = 100, .faults_ms = FAULTS_MS};
    struct result *r =
        mmap(NULL, sizeof *r, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    REQUIRE(r != MAP_FAILED, "there is memory for a test");
    if (!parse(&o, argc, argv)) {
        (void)fputs("usage: sim --seed N [--trace] [--minimise] [--without I,J]\n"
                    "       sim --seeds A..B [--faults-ms MS] [--stop-after N]\n",
                    stderr);
        return 2;
    }
    if (o.is_minimising) {
        return minimise(&o, r);
    }
    if (!o.is_one) {
        return run_many(&o, r);
    }
    memset(r, 0, sizeof *r);
    run_one(&o, o.from, r);
    printf("seed %" PRIu64 ": %s%s; %.1f s, %" PRIu64 " writes acknowledged, %" PRIu64 " steps\n",
           o.from,
           r->is_broken ? "BROKEN " : "whole",
           r->broken,
           (double)r->virtual_us / 1e6,
           r->n_acks,
           r->n_steps);
    return r->is_broken ? 1 : 0;
}
