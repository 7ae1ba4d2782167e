/*
 * identity.h - what the state directory keeps of who this agent is: its key and its address.
 *
 * Both files are the same at every level. All calls block: only before the event loop runs.
 */
#ifndef HA_SHELL_IDENTITY_H
#define HA_SHELL_IDENTITY_H

#include "store/state/state.h"
#include "trust/secrets/key.h"

#define IDENTITY_ADDRESS_FILE "address"

/*
 * The private key of this life of the member: derived from the file "key", which is made where it
 * is missing, and from the nonce, which changes when the member begins anew. The caller wipes it.
 */
int identity_key(const char *state_dir, uint64_t nonce, uint8_t out[KEY_BYTES], struct err *err)
    HA_MUST_CHECK;

/* The address that the agent had when it last ran here; "" where it never did. */
int identity_read_address(const char *state_dir,
                          char out[HA_ADDRESS_MAX],
                          struct err *err) HA_MUST_CHECK;
int
identity_keep_address(const char *state_dir, const char *address, struct err *err) HA_MUST_CHECK;

#endif
