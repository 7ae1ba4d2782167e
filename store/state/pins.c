#include "store/state/pins.h"

#include "base/require.h"
#include "store/state/defaults.h"
#include "store/state/sync.h"

const char *
pin_variable(unsigned pin)
{
    static const char *const NAMES[PIN_COUNT] = {
        [PIN_LEASE] = "HA_LEASE_MS",
        [PIN_MAX_LAG] = "HA_MAX_LAG",
        [PIN_FAILOVER] = "HA_FAILOVER",
        [PIN_SYNC] = "HA_SYNC",
        [PIN_SYNC_COUNT] = "HA_SYNC_COUNT",
    };

    REQUIRE(pin < PIN_COUNT, "it is a pin");
    return NAMES[pin];
}

static bool
has(uint8_t mask, enum pin pin)
{
    return (mask & PIN_BIT(pin)) != 0;
}

struct pins
pins_take(const struct declaration *d, uint8_t mask)
{
    return (struct pins){.mask = mask & PINS_ALL,
                         .lease_ms = has(mask, PIN_LEASE) ? d->lease_ms : 0,
                         .max_lag = has(mask, PIN_MAX_LAG) ? d->max_lag : 0,
                         .failover = has(mask, PIN_FAILOVER) ? d->failover : 0,
                         .sync = has(mask, PIN_SYNC) ? d->sync : 0,
                         .sync_count = has(mask, PIN_SYNC_COUNT) ? d->sync_count : 0};
}

static void
copy_into(const struct pins *pins, uint8_t mask, struct declaration *d)
{
    d->lease_ms = has(mask, PIN_LEASE) ? pins->lease_ms : d->lease_ms;
    d->max_lag = has(mask, PIN_MAX_LAG) ? pins->max_lag : d->max_lag;
    d->failover = has(mask, PIN_FAILOVER) ? pins->failover : d->failover;
    d->sync = has(mask, PIN_SYNC) ? pins->sync : d->sync;
    d->sync_count = has(mask, PIN_SYNC_COUNT) ? pins->sync_count : d->sync_count;
}

struct pins
pins_part(const struct pins *pins, uint8_t mask)
{
    struct declaration d = {0};

    copy_into(pins, pins->mask, &d);
    return pins_take(&d, pins->mask & mask);
}

void
pins_lay_over(const struct pins *pins, struct declaration *d)
{
    copy_into(pins, pins->mask, d);
    if (d->sync == SYNC_OFF) {
        d->sync_count = 0;
    }
}

bool
pins_equal(const struct pins *a, const struct pins *b)
{
    return a->mask == b->mask && a->lease_ms == b->lease_ms && a->max_lag == b->max_lag &&
           a->failover == b->failover && a->sync == b->sync && a->sync_count == b->sync_count;
}

struct declaration
pins_deployed(const struct state *s)
{
    struct declaration d = s->declaration;

    pins_lay_over(&s->deployed, &d);
    return d;
}

struct declaration
pins_resolve(const struct state *s, const struct pins *pins, const struct declaration *deployed)
{
    struct declaration d = *deployed;

    if (has(s->by_default, PIN_SYNC)) {
        d.sync = defaults_sync_now(s, &d);
    }
    const struct pins unpinned = pins_take(&d, PINS_OF_SYNC);
    struct declaration pinned = d;

    pins_lay_over(pins, &pinned);
    if (sync_declaration_fault(s, &pinned) != NULL) {
        copy_into(&unpinned, PINS_OF_SYNC, &pinned);
    }
    if (sync_declaration_fault(s, &pinned) == NULL) {
        d = pinned;
    }
    if (has(s->by_default, PIN_FAILOVER) && !has(pins->mask, PIN_FAILOVER)) {
        d.failover = defaults_failover(defaults_count(s, &d), d.sync);
    }
    return d;
}

void
pins_hold(struct state *s, struct declaration *d)
{
    s->deployed = pins_take(d, (s->pins.mask | s->by_default) == 0 ? 0 : PINS_ALL);
    *d = pins_resolve(s, &s->pins, d);
}

void
pins_fields(struct codec io, struct pins *pins)
{
    codec_u8(io, &pins->mask);
    codec_u32(io, &pins->lease_ms);
    codec_u64(io, &pins->max_lag);
    codec_u8(io, &pins->failover);
    codec_u8(io, &pins->sync);
    codec_u8(io, &pins->sync_count);
    const struct pins taken = pins_part(pins, PINS_ALL);

    (void)codec_check(io, io.from == NULL || pins_equal(&taken, pins));
}
