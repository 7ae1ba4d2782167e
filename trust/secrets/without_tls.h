/*
 * without_tls.h - the group of the roles that may log in without TLS.
 *
 * Only direct members count, so a role does not inherit the exemption of another one. While the
 * group does not exist, no login is refused for lack of TLS.
 */
#ifndef HA_TRUST_WITHOUT_TLS_H
#define HA_TRUST_WITHOUT_TLS_H

#define WITHOUT_TLS_GROUP "hawser_without_tls"

#endif
