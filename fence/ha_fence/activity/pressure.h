/*
 * pressure.h - signs that applications wait for locks or cannot connect, for the pulse page.
 *
 * The agent opens a session to find out more only while there is such a sign.
 */
#ifndef HA_FENCE_PRESSURE_H
#define HA_FENCE_PRESSURE_H

#include "fence/pulse_layout.h"

void fence_init_pressure(void);

/* For the worker. It reads the table of processes at most once a second. */
struct pulse_pressure fence_pressure_look(uint64_t now_ns);

#endif
