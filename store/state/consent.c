#include "store/state/consent.h"

#include <string.h>

#include "store/state/state.h"

static struct loss_limits
stricter(struct loss_limits a, struct loss_limits b)
{
    const bool has_lower_lag = a.max_lag != 0 && (b.max_lag == 0 || a.max_lag < b.max_lag);

    return (struct loss_limits){.max_lag = has_lower_lag ? a.max_lag : b.max_lag,
                                .needs_person = a.needs_person || b.needs_person,
                                .needs_force = a.needs_force || b.needs_force};
}

struct loss_limits
consent_limits_declared(const struct state *s)
{
    return (struct loss_limits){.max_lag = s->declaration.max_lag,
                                .needs_person = s->declaration.failover != FAILOVER_AUTO,
                                .needs_force = s->declaration.sync != SYNC_OFF};
}

struct loss_limits
consent_limits_behind(const struct state *s, uint64_t lsn)
{
    const struct loss_limits recent = stricter(s->consent.limits, consent_limits_declared(s));

    return lsn < s->consent.since_lsn ? stricter(recent, s->consent.earlier) : recent;
}

bool
consent_limits_are_outdated(const struct state *s)
{
    const struct loss_limits recorded = consent_limits_behind(s, UINT64_MAX);
    const struct loss_limits declared = consent_limits_declared(s);

    return recorded.max_lag != declared.max_lag || recorded.needs_person != declared.needs_person ||
           recorded.needs_force != declared.needs_force;
}

bool
consent_forces(const struct state *s, const char *address)
{
    return s->consent.given.source == CONSENT_FORCE &&
           strcmp(s->consent.given.member, address) == 0 &&
           strcmp(s->declaration.primary, address) == 0;
}

const char *
consent_source_text(uint8_t source)
{
    static const char *const TEXTS[CONSENT_SOURCE_COUNT] = {[CONSENT_NONE] = "none",
                                                            [CONSENT_POLICY] = "policy",
                                                            [CONSENT_DEPLOYMENT] = "deployment",
                                                            [CONSENT_COMMAND] = "command",
                                                            [CONSENT_FORCE] = "force"};

    return TEXTS[source < CONSENT_SOURCE_COUNT ? source : CONSENT_NONE];
}
