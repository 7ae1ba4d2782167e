/*
 * read_only.h - a read-only login (`hactl app url --read-only`) cannot commit a change, and
 * cannot bypass row-level security (protected_rows.h).
 *
 * Privileges alone leave it large objects, its own password, and everything that PUBLIC may write
 * or execute. Any role can turn default_transaction_read_only off, but only a superuser can change
 * the setting hawser.reader_of, which marks such a login.
 */
#ifndef HA_FENCE_READ_ONLY_H
#define HA_FENCE_READ_ONLY_H

void fence_init_read_only(void);

#endif
