/*
 * warnings_membership.h - what is left of a change of members, and who is not let in.
 */
#ifndef HA_CORE_WARNINGS_MEMBERSHIP_H
#define HA_CORE_WARNINGS_MEMBERSHIP_H

#include "agent/core/advice/warning.h"

void warnings_of_membership(const struct warning_sink *sink);

#endif
