/*
 * tls.h - the options --no-tls and --tls, which grant and revoke a role's exemption from TLS.
 */
#ifndef HA_HACTL_APP_TLS_H
#define HA_HACTL_APP_TLS_H

#include "tools/hactl/app/app.h"

/* Refuses an option that could have no effect. Both do nothing without one of the options. */
void tls_check(struct app *app);
void tls_apply(struct app *app);

#endif
