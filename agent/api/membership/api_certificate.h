/*
 * api_certificate.h - POST /hawser/certificate: a gateway's certificate, for a key that it keeps.
 */
#ifndef HA_NET_API_CERTIFICATE_H
#define HA_NET_API_CERTIFICATE_H

#include "agent/api/api.h"
#include "trust/keeper.h"

/* {"public_key": PEM, "names": "a,b"} is answered with {"certificate": PEM, "ca": PEM}. */
void api_certificate(const struct trust_keeper *keeper,
                     const struct http_request *request,
                     time_t now,
                     struct api_answer *out);

/* A number that changes with the CAs and their order, so that gateways ask again. */
uint32_t api_certificate_authorities(const struct trust_keeper *keeper);

#endif
