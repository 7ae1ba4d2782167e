/*
 * apply_consent.h - every change of the record of consent (store/state/consent.h).
 *
 * Below level 7 these functions change nothing.
 */
#ifndef HA_STORE_APPLY_CONSENT_H
#define HA_STORE_APPLY_CONSENT_H

#include "store/commands/command.h"

/* Records a consent for the member at `address`, up to the loss that was shown last. */
void consent_give(struct state *s, uint8_t source, const char *who, const char *address);

/* For a declaration that is news, before it is in force. `is_first_job`: `hactl declare` has never
 * run before, so it repeats nothing. */
void consent_on_declaration(struct state *s, const struct command *c, bool is_first_job);

/* The consent is used up, or has lost its occasion. */
void consent_end(struct state *s);

/* False when the appointment rests on a consent that has ended meanwhile. */
bool consent_covers(const struct state *s, const struct command *appointment);

/* The appointment, whose row is the newest of the history, uses the consent up. */
void consent_on_appointment(struct state *s, const struct command *c);

/* After an accept, whose timeline has become the newest. */
void consent_on_accept(struct state *s, const struct command *c);

/* A new timeline was recorded. */
void consent_on_opened(struct state *s);

/* After every command: a stricter setting counts at once, a looser one only by COMMAND_SERVING.
 * A declaration whose member has opened a reign is no longer pending. */
void consent_note_settings(struct state *s);

/* COMMAND_LOSS and COMMAND_SERVING. */
int apply_consent(struct state *s, const struct command *c);

#endif
