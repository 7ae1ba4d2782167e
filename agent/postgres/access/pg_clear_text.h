/*
 * pg_clear_text.h - creates the group of the roles that may log in without TLS, and remembers which
 * roles have tried that. fence/ha_fence/access/clear_text.h refuses the logins.
 *
 * A new cluster has the group from the start, without members. Data that lack it come from an
 * update, an import or an older backup, so all their roles become members.
 */
#ifndef HA_POSTGRES_PG_CLEAR_TEXT_H
#define HA_POSTGRES_PG_CLEAR_TEXT_H

#include "agent/core/io/clear_text.h"

struct postgres;

/* Call it once the cluster cannot return to a release whose new roles would lack the exemption. */
void pg_clear_text_enforce(struct postgres *pg);

/* A line with NOTE_CLEAR_TEXT or NOTE_CLEAR_TEXT_REFUSED. */
void pg_clear_text_take_note(struct postgres *pg, const char *line);

const struct clear_text_roles *pg_clear_text_roles(const struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_clear_text_open(struct postgres *pg);
void pg_clear_text_on_look(struct postgres *pg);
void pg_clear_text_stop(struct postgres *pg);
void pg_clear_text_close(struct postgres *pg);

#endif
