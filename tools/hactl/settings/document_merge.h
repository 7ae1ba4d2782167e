/*
 * document_merge.h - what a person has changed in a text, as changes to the newest version.
 *
 * Only what differs is sent, so an entry whose secret is masked stays as it is, and so does what
 * somebody else has changed meanwhile. All lists are "entries" of pages of /hawser/document.
 */
#ifndef HA_TOOLS_HACTL_DOCUMENT_MERGE_H
#define HA_TOOLS_HACTL_DOCUMENT_MERGE_H

#include <jansson.h>

#include "base/err.h"

/*
 * Appends to `changes` what makes `wanted` out of `base`. HA_EEXIST, with its name: an entry, or a
 * section of lines, was also changed between `base` and `newest`, and not to the same.
 */
int document_merge(const json_t *base,
                   const json_t *wanted,
                   const json_t *newest,
                   json_t *changes,
                   struct err *err) HA_MUST_CHECK;

#endif
