/*
 * owner_settings.h - what the core is configured with when every variable has its default.
 * test_config_env compares each field with what the agent reads from such an environment.
 */
#ifndef HA_TESTS_SIM_OWNER_SETTINGS_H
#define HA_TESTS_SIM_OWNER_SETTINGS_H

#include "agent/core/core.h"
#include "base/reserve.h"

static const struct core_config OWNER_SETTINGS = {
    .kind = MEMBER_DATABASE,
    .declaration = {.lease_ms = 2000, .max_lag = 16U << 20},
    .unset = PINS_ALL,
    .has_fresh_reads = true,
    .statement_reserve = RESERVE_AUTO,

    .on_crash = ON_CRASH_DEFAULT,
    .on_stop = ON_STOP_HANDOVER,
    .pause_ms = 5000,
    .boot_grace_ms = 15000,
    .scrub_every_s = 7 * 86400,
    .level_pause_ms = 600000,
    .sick_ms = 10000,
    .start_ms = 60000,
    .lapse_ms = 20000,
    .disk_reserve = 64U << 20,
    .mile_bytes = MILE_BYTES_ANY,
    .mile_ms = 2000,
    .priority = 100,
    .reads_wait_ms = 10000,
    .slot_ttl_ms = 86400000,
};

#endif
