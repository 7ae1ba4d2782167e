/*
 * address_max.h - the room for an IP address as text.
 */
#ifndef HA_BASE_ADDRESS_MAX_H
#define HA_BASE_ADDRESS_MAX_H

#define HA_ADDRESS_MAX 48 /* an IP address in text form, with its NUL */

#endif
