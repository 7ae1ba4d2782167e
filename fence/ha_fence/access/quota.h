/*
 * quota.h - idle connections in a gateway's pool never cause a refused login.
 */
#ifndef HA_FENCE_QUOTA_H
#define HA_FENCE_QUOTA_H

void fence_init_quota(void);

#endif
