/*
 * reader_key.h - the role from which the passwords of read-only logins are derived.
 *
 * It cannot log in. Its random password hash is the key.
 */
#ifndef HA_BASE_READER_KEY_H
#define HA_BASE_READER_KEY_H

#define READER_KEY_ROLE "hawser_reader_key"

#endif
