/*
 * members.h - declaring who the members are, without a restart of any of them.
 */
#ifndef HA_TOOLS_HACTL_MEMBERS_H
#define HA_TOOLS_HACTL_MEMBERS_H

#include "tools/hactl/common/change.h"

/* hactl members add, remove and replace. */
enum exit_status members_change(struct context *c);

/* For hactl declare: the members of HA_MEMBERS, if that is set. It reports its own failure. */
enum exit_status members_declare(struct context *c);

/* The address is declared as a database with a vote, though it may not have caught up yet. */
bool members_lists_voter(const json_t *picture, const char *address);

/* HA_MEMBERS as a body for /hawser/members, or NULL if it is empty. The first address is the
 * primary; the words "witness" and "reader" give their kind to the addresses after them. */
json_t *members_read_list(const char *text);

#endif
