/*
 * clear_text.h - refuses a login without TLS, unless its role is exempt.
 *
 * The exemptions are rows of a catalog, and not lines of pg_hba.conf. So a standby or a second site
 * applies them exactly when it has replayed them, and a `host` rule of the owner admits no clear
 * text by accident.
 */
#ifndef HA_FENCE_CLEAR_TEXT_H
#define HA_FENCE_CLEAR_TEXT_H

#include <stdbool.h>

void fence_init_clear_text(void);

/* For a client without TLS. The agent is told of the refusal, or of the used exemption. */
bool fence_clear_text_is_allowed(const char *role);

/* Ends the session with an error that explains both remedies. */
void fence_clear_text_refuse(const char *role);

#endif
