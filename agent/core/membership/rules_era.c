/*
 * Whose word counts that an operator went on without this member (docs/internals/protocol.md,
 * section 7).
 *
 * It costs a member its reign, its id and its data, so one message is not enough from just anybody:
 * a member that is known here, the survivor itself in the first place, is believed at once. Whoever
 * is not known here (it joined that history later) is asked back, and believed when it answers, or
 * when it comes from the address that it names and still says so a moment later.
 */
#include "agent/core/membership/rules_era.h"

#include <string.h>

#include "agent/core/bootstrap/rules_found.h"
#include "agent/core/membership/rules_recover.h"
#include "agent/core/view/effects.h"
#include "store/state/admission.h"

/* An operator's force counts one up. Nobody has used so many while a member was away. */
#define FORCES_MISSED_MAX 64
#define ERA_SHIFT 48
#define INSISTS_MS 300     /* three statuses */
#define SILENT_MS 1000     /* what was said before that is forgotten */
#define LEADERLESS_MS 5000 /* longer than an election */
#define TELL_EVERY_MS 60000

static bool
is_known(const struct core *core, const char *from, const struct status *status)
{
    const struct member *m = state_member_at(&core->state, from);

    return m != NULL && m->id == status->id && m->nonce == status->nonce;
}

/* False: no count leaps like that. To follow would leave no newer era for a real force. */
static bool
is_possible(struct core *core, struct effect_list *fx, const char *from, uint64_t era)
{
    const uint64_t leap = (era >> ERA_SHIFT) - (core->durable.era >> ERA_SHIFT);

    if (leap <= FORCES_MISSED_MAX) {
        return true;
    }
    if (core->doubt.told_at.ms == 0 || mono_sub(core->now, core->doubt.told_at) >= TELL_EVERY_MS) {
        core->doubt.told_at = core->now;
        effect_log_rule(fx, "era", RULE_RECOVERY_NOT_BELIEVED, from, (unsigned long long)leap);
    }
    return false;
}

/* Whoever has the secret can take the address of a member that is off. Against a majority that
 * works, only that member's key counts. Having just started is no sign of one, and the primary of
 * two members renews its lease alone. */
static bool
is_outvoted(struct core *core, struct effect_list *fx, const struct event *event)
{
    const struct member *m = state_member_at(&core->state, event->message.from);
    const bool was_led = mono_before(core->started_at, core->led_at);

    if (!was_led || mono_sub(core->now, core->led_at) > LEADERLESS_MS || m == NULL ||
        !member_key_is_set(&m->key) || member_key_equals(&m->key, &event->message.claim.key)) {
        return false;
    }
    if (core->doubt.told_at.ms == 0 || mono_sub(core->now, core->doubt.told_at) >= TELL_EVERY_MS) {
        core->doubt.told_at = core->now;
        effect_log_rule(fx, "era", RULE_RECOVERY_UNPROVEN, event->message.from);
    }
    return true;
}

/* A newer era ends this member's reign at once, but only by the word of somebody who is known here.
 * Anybody else is asked first: a single message is not enough. */
void
era_on_status(struct core *core,
              struct effect_list *fx,
              const struct event *event,
              const struct status *status)
{
    const char *from = event->message.from;
    const char *source = event->message.source;
    const bool is_from_there = source == NULL || strcmp(source, from) == 0;

    if (status->era < core->durable.era || core->durable.id == 0 ||
        !is_possible(core, fx, from, status->era) || is_outvoted(core, fx, event)) {
        return; /* a member of an older era hears of the newer one, and restarts as a new member */
    }
    if (core->doubt.era != status->era || mono_sub(core->now, core->doubt.heard_at) > SILENT_MS) {
        core->doubt.era = status->era;
        core->doubt.since = core->now;
    }
    core->doubt.heard_at = core->now;
    if (is_known(core, from, status) ||
        (is_from_there && mono_sub(core->now, core->doubt.since) >= INSISTS_MS)) {
        recover_outlived(core, fx, from);
        return;
    }
    found_ask(core, fx, from);
}

void
era_on_answer(struct core *core,
              struct effect_list *fx,
              const char *from,
              const struct probe_answer *answer)
{
    if (answer->cluster_id != 0 && answer->cluster_id == core->durable.cluster_id &&
        answer->era > core->durable.era && answer->era == core->doubt.era &&
        mono_sub(core->now, core->doubt.heard_at) <= SILENT_MS) {
        recover_outlived(core, fx, from);
    }
}
