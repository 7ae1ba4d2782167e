/*
 * hactl switchover, which is also patronictl's `failover --candidate`.
 */
#include <string.h>

#include "tools/hactl/common/risk.h"
#include "tools/hactl/maintenance/schedule.h"
#include "tools/hactl/membership/members.h"
#include "tools/hactl/status/advice.h"
#include "tools/hactl/verbs.h"

struct move {
    const char *role; /* that moves */
    char from[64];    /* the primary's address; "" = there is none */
    char to[64];
    char to_name[64];
    char risk[1024]; /* a line for the question; "" = nothing would be lost */
    bool is_named;   /* the candidate is the operator's choice */
    bool is_there;   /* it is the primary, and declared */
    bool loses_commits;
    char damage[200];   /* that keeps the candidate from taking over; "" = none does */
    int64_t lost_bytes; /* of WAL, at least */
    int64_t reign;
};

static bool
refuse(struct change *ch, const char *who, const char *why)
{
    change_note(ch, "%.80s%s", who, why);
    return false;
}

/* Whom to move to. A candidate that the operator has confirmed already stays. */
static bool
choose(struct change *ch, const json_t *picture, struct move *move)
{
    const struct options *o = &ch->context->options;
    const int first = selection_skip_cluster(o, o->n_words, picture);
    const char *who = first < o->n_words ? o->words[first] : o->candidate;
    const bool has_primary =
        picture_text(picture, "leader")[0] != 0 || picture_head(picture)[0] != 0;
    const json_t *m = move->to[0] != 0 ? picture_member(picture, move->to)
                      : who != NULL    ? picture_member(picture, who)
                                       : advice_successor(picture, has_primary);

    if (o->n_words - first + (o->candidate != NULL) > 1) {
        change_note(
            ch,
            "too many arguments. Give one new primary, optionally after the cluster's name (%.80s)",
            picture_word(picture, "scope"));
        return false;
    }
    move->is_named = who != NULL;
    if (who == NULL && o->at_s != 0) { /* the agents choose when the time has come */
        return has_primary ||
               refuse(ch,
                      "",
                      named_text("there is no primary, so you must specify the member that should "
                                 "take over: hactl switchover NODE"));
    }
    if (m == NULL && who != NULL) {
        selection_refuse(ch, picture, who);
        return false;
    }
    if (m == NULL) {
        return refuse(
            ch,
            "",
            has_primary
                ? named_text(
                      "no standby is replicating from the primary. To see why, run: hactl status")
                : named_text("no standby is eligible to become the primary. To see why, run: hactl "
                             "status"));
    }
    (void)snprintf(move->to, sizeof move->to, "%s", picture_text(m, "address"));
    (void)snprintf(move->to_name, sizeof move->to_name, "%s", picture_word(m, "name"));
    (void)snprintf(move->damage,
                   sizeof move->damage,
                   "%s",
                   has_primary && picture_bool(m, "is_barred_by_damage") ? picture_text(m, "damage")
                                                                         : "");
    if (picture_bool(m, "is_reader") && !members_lists_voter(picture, move->to)) {
        return refuse(ch,
                      move->to,
                      named_text(" is a reader (a member without a vote), so it cannot become the "
                                 "primary. First move it from READER_IPS to REPLICAS_IP, or make "
                                 "it a voter with hactl members add"));
    }
    return strcmp(picture_text(m, "kind"), "database") == 0 ||
           refuse(ch,
                  move->to,
                  " is a witness, which has no database and cannot become the primary. Choose a "
                  "standby instead");
}

static bool
is_allowed(struct change *ch, const json_t *picture, const struct move *move)
{
    const struct options *o = &ch->context->options;

    if (o->leader != NULL && (move->from[0] == 0 || picture_member(picture, o->leader) !=
                                                        picture_member(picture, move->from))) {
        return refuse(
            ch,
            o->leader,
            named_text(" is not the current primary. To see which member is, run: hactl list"));
    }
    if (picture_bool(picture, "is_paused")) {
        return refuse(
            ch,
            "",
            named_text(
                "failover and switchover are paused. To enable them, first run: hactl resume"));
    }
    if (move->damage[0] != 0 && strcmp(move->from, move->to) != 0 && o->at_s == 0 &&
        !(o->is_forced && move->is_named)) {
        change_note(ch,
                    "%s has damaged data (%s). To make it the primary anyway, specify it by name "
                    "and add --force",
                    move->to_name,
                    move->damage);
        return false;
    }
    /* Its declaration would wait, and move the primary whenever the majority is back. */
    if (strcmp(o->verb, "failover") == 0 && picture_text(picture, "raft.leader")[0] == 0) {
        return refuse(ch,
                      "",
                      "no majority of the members is reachable. Start the other members. Only if "
                      "they are permanently lost, add --force and --dead NODE[,NODE]");
    }
    return true;
}

/* It has reported a failure. */
static enum exit_status
look(struct change *ch, struct move *move)
{
    struct answers answers;
    const json_t *best = change_look_afresh(ch, &answers);

    if (best == NULL) {
        return change_report(ch, EXIT_UNREACHABLE, "");
    }
    (void)snprintf(move->from,
                   sizeof move->from,
                   "%s",
                   picture_head(best)[0] != 0 ? picture_head(best) : picture_text(best, "leader"));
    move->role =
        strcmp(picture_text(best, "site.role"), "standby") == 0 ? "standby leader" : "primary";
    const bool is_good = choose(ch, best, move) && is_allowed(ch, best, move);
    const char *risk = risk_text(best, picture_member(best, move->to));

    (void)snprintf(move->risk, sizeof move->risk, risk[0] == 0 ? "%s" : "At risk: %s\n", risk);
    move->loses_commits = json_object_get(best, "at_risk_bytes") != NULL;
    move->lost_bytes = picture_int(best, "at_risk_bytes");
    /* Only the primary's own agent knows: the others count on a lost one until its lease ends.
     * With --leader, the caller counts on a primary too. */
    if (strcmp(ch->context->options.verb, "switchover") == 0 &&
        (picture_primary_agent(&answers) != NULL || ch->context->options.leader != NULL)) {
        ch->is_planned = true;
    }
    move->reign = picture_int(best, "reign.reign");
    move->is_there = strcmp(move->from, move->to) == 0 &&
                     strcmp(picture_text(best, "declaration.primary"), move->to) == 0;
    answers_free(&answers);
    return is_good ? EXIT_YES : change_report(ch, EXIT_REFUSED, "");
}

/* The cluster may have changed while the operator was thinking. */
static enum exit_status
confirm(struct change *ch, struct move *move)
{
    const struct move shown = *move;

    if (!change_confirm(
            ch, "%sMake %s (%s) the %s?", move->risk, move->to_name, move->to, move->role)) {
        return EXIT_NO;
    }
    const enum exit_status status = look(ch, move);

    if (status == EXIT_YES && move->loses_commits &&
        (!shown.loses_commits || move->lost_bytes > shown.lost_bytes)) {
        return change_fail(ch,
                           EXIT_REFUSED,
                           "the possible data loss grew after you were asked: at least %lld bytes "
                           "of WAL (the most recent commits) would be lost, instead of %lld. If "
                           "you accept that, run the command again",
                           (long long)move->lost_bytes,
                           (long long)shown.lost_bytes);
    }
    return status;
}

/* The candidate's own agent takes the operator's word, and passes it on in its status. */
static enum exit_status
accept_damage(struct change *ch, const struct move *move)
{
    struct context *c = ch->context;
    const struct agents all = c->agents;
    char address[64];

    named_fprintf(c->err, "hactl: warning: %s has damaged data: %s\n", move->to_name, move->damage);
    const enum exit_status status = change_speak_to(ch, move->to, address)
                                        ? change_post(ch, "/hawser/accept-damage", NULL)
                                        : EXIT_UNREACHABLE;

    c->agents = all;
    return status;
}

enum exit_status
verb_switchover(struct context *c)
{
    struct change ch;
    struct move move = {0};
    char done[160];
    enum exit_status status = change_init(&ch, c);

    status = status == EXIT_YES ? look(&ch, &move) : status;
    if (status == EXIT_YES && c->options.at_s != 0) {
        const bool is_guarded = c->options.leader != NULL || !move.is_named;

        (void)fputs(change_asks(c) ? "" : move.risk, c->err);
        return schedule_switchover(&ch, is_guarded ? move.from : "", move.to);
    }
    if (status == EXIT_YES && !move.is_there && change_asks(c)) {
        status = confirm(&ch, &move);
    } else if (status == EXIT_YES && !move.is_there && !move.loses_commits) {
        (void)fputs(move.risk, c->err);
    }
    if (status != EXIT_YES) {
        return status;
    }
    if (move.is_there) {
        (void)snprintf(done, sizeof done, "%s is already the %s", move.to, move.role);
        return change_report(&ch, EXIT_YES, done);
    }
    status = move.damage[0] != 0 ? accept_damage(&ch, &move) : EXIT_YES;
    status = status == EXIT_YES ? change_switch_over(&ch, move.to, move.reign) : status;
    (void)snprintf(done,
                   sizeof done,
                   "%s is the %s, after %.2f s",
                   move.to,
                   move.role,
                   (double)(client_now_ms() - ch.begun_ms) / 1000);
    return change_report(&ch, status, done);
}
