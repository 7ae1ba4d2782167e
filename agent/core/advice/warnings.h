/*
 * warnings.h - all that an operator has to know about the members, as far as this member knows.
 *
 * To add a warning, call warn() in warnings.c; for a rule by which a member acts, add a row to the
 * table in warning.c. The API, hactl, the page and the metrics show it without a change.
 */
#ifndef HA_CORE_WARNINGS_H
#define HA_CORE_WARNINGS_H

#include "agent/core/advice/warning.h"

#define SETTINGS_FAULT_MAX 160

void core_warnings(const struct warning_sink *sink);

/* What is wrong with a server's settings, with the number of its rule; "" when nothing is. */
void warnings_settings_fault(const struct pg_settings_facts *facts, char out[SETTINGS_FAULT_MAX]);

#endif
