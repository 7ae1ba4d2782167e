/*
 * liveness.h - `haagent --health`: whether the agent of this very container answers.
 *
 * The agent keeps the fingerprint of its certificate where only root can write, and the check
 * accepts no other. It uses no CA and no secret: Swarm kills a container whose check fails, and an
 * expired certificate or half a rotation is no reason to kill a database.
 *
 * Blocks: the check for some seconds; the rest for a small file in HA_RUN_DIR.
 */
#ifndef HA_NET_LIVENESS_H
#define HA_NET_LIVENESS_H

#include <openssl/types.h>
#include <stdint.h>

#include "base/err.h"

/* From now on the check expects this certificate. */
int liveness_pin(const char *run_dir, const X509 *cert, struct err *err) HA_MUST_CHECK;

void liveness_unpin(const char *run_dir);

/*
 * 0 when the agent answers 200 to /liveness. Without a fingerprint it is asked in plain HTTP: an
 * agent that still looks for its own address has no certificate.
 */
int
liveness_ask(const char *host, uint16_t port, const char *run_dir, struct err *err) HA_MUST_CHECK;

#endif
