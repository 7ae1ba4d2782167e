/*
 * document_mask.h - what of the document may be shown, logged or audited.
 *
 * A secret is recognized by its shape: a SCRAM or MD5 verifier, the password of a URI, and the
 * value of a name or option that ends in password, passwd, passphrase, secret(s), token or _key.
 */
#ifndef HA_STORE_DOCUMENT_MASK_H
#define HA_STORE_DOCUMENT_MASK_H

#include "store/document/document.h"

#define DOCUMENT_MASK "********"
#define DOCUMENT_SHOWN_MAX (2 * DOCUMENT_VALUE_MAX) /* a mask may be longer than its secret */

/* Copies any text, with DOCUMENT_MASK for each secret in it. What does not fit is cut off. */
void document_mask_text(const char *text, char *out, size_t size);

/* The value of an entry as it may be shown. */
void document_mask_value(const struct document_entry *entry, char out[DOCUMENT_SHOWN_MAX]);

/*
 * At a reload PostgreSQL logs: parameter "NAME" changed to "VALUE". Copies such a record (plain,
 * CSV or JSON) with its value masked. False, and nothing is copied, for any other text.
 */
bool document_mask_reload(const char *record, char *out, size_t size);

#endif
