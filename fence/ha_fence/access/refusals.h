/*
 * refusals.h - the server logs each refused login with its role and address, within a rate.
 */
#ifndef HA_FENCE_REFUSALS_H
#define HA_FENCE_REFUSALS_H

void fence_init_refusals(void);

#endif
