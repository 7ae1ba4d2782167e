/*
 * members.h - enforces the rule of pg_hba.conf that admits members from any address.
 */
#ifndef HA_FENCE_MEMBERS_H
#define HA_FENCE_MEMBERS_H

/* Ends this session if its rule requires a member's token, and the client has sent no valid one.
 * Called before the client is asked for a password, so that other clients cannot test guesses. */
void fence_require_member_token(void);

#endif
