/*
 * pins.h - settings of the declaration that an operator has set while the cluster runs.
 *
 * A pinned setting keeps its value whatever an environment declares. The state remembers what was
 * declared meanwhile, and that holds again when the pin is removed.
 *
 * Pure.
 */
#ifndef HA_STORE_PINS_H
#define HA_STORE_PINS_H

#include "base/codec_field.h"
#include "store/state/state.h"

#define PINS_OF_SYNC (PIN_BIT(PIN_SYNC) | PIN_BIT(PIN_SYNC_COUNT))

/* "HA_LEASE_MS", ... */
const char *pin_variable(unsigned pin);

/* Those settings of a declaration that `mask` names. */
struct pins pins_take(const struct declaration *d, uint8_t mask);

/* Those of `pins` that `mask` names. */
struct pins pins_part(const struct pins *pins, uint8_t mask);

/* Gives a declaration the pinned values. The result may have a fault. */
void pins_lay_over(const struct pins *pins, struct declaration *d);

bool pins_equal(const struct pins *a, const struct pins *b);

/* The declaration as it would be without the pins, and without the defaults of defaults.h. */
struct declaration pins_deployed(const struct state *s);

/*
 * What is in force with `deployed`, the defaults and `pins`. Where the members are too few for a
 * pinned HA_SYNC or HA_SYNC_COUNT, those two pins have no effect.
 */
struct declaration
pins_resolve(const struct state *s, const struct pins *pins, const struct declaration *deployed);

/* Remembers the settings of `d`, which an environment has declared, and resolves it. */
void pins_hold(struct state *s, struct declaration *d);

/* Fails the reader on what pins_take() cannot have made. */
void pins_fields(struct codec io, struct pins *pins);

#endif
