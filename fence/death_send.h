/*
 * death_send.h - shows the death certificate to the members: docs/internals/protocol.md, section 3.
 *
 * S1 rests on when this happens: the agent and every process of its server must be gone. The lease
 * page is revoked first, so that a server which somebody starts by hand finds no lease.
 *
 * Clock:  waits half a second at most for members that do not answer, and as long for the lock.
 * Errors: who gets no certificate waits for the end of its promise.
 */
#ifndef HA_FENCE_DEATH_SEND_H
#define HA_FENCE_DEATH_SEND_H

#include "base/err.h"

/* For the guardian, which has reaped them. `fd` is from death_file_open() while the agent lived. */
void death_send(int fd, const char *lease_path);

/* For anybody else: sends only if the lock of the volume is free. Without a file there is
 * nothing to do, and no error. */
int death_send_if_unlocked(const char *lease_path, struct err *err) HA_MUST_CHECK;

#endif
