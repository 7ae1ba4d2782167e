/*
 * logins.h - clients that begin a login and do not end it leave room for others.
 */
#ifndef HA_FENCE_LOGINS_H
#define HA_FENCE_LOGINS_H

void fence_init_logins(void);

/* While so many of max_connections are free, no login is refused or ended for lack of them. */
int fence_places_kept_free(void);

#endif
