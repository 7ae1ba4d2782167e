/*
 * api_public.h - what the open pages leave out for a client that has not logged in: the names of
 * roles, databases, tables, slots and client programs, and the results of backups.
 *
 * Every key stays, so a monitor that reads these pages still finds its codes and numbers.
 */
#ifndef HA_API_PUBLIC_H
#define HA_API_PUBLIC_H

#include <jansson.h>

#include "agent/api/api.h"

/* Makes it the view of such a client. It is valid until the next call. */
void api_public_view(struct api_view *view);

/* Replaces the texts of the private findings in the list. */
void api_public_findings(json_t *findings);

/* The same for a page of /hawser/events. */
void api_public_events(json_t *page);

#endif
