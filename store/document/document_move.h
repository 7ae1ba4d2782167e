/*
 * document_move.h - what is declared for a member follows that member to its next address.
 */
#ifndef HA_STORE_DOCUMENT_MOVE_H
#define HA_STORE_DOCUMENT_MOVE_H

#include "store/document/document.h"
#include "store/state/move.h"

/*
 * Fills the empty document of `draft` with the entries of `from`. Scopes change, and the entries in
 * which Hawser itself names members. The text of an access rule or of a setting of PostgreSQL is
 * the operator's, and stays. HA_ETOOBIG if the longer addresses do not fit.
 */
int document_move(const struct document *from,
                  const struct move *move,
                  struct document_draft *draft,
                  struct err *err) HA_MUST_CHECK;

#endif
