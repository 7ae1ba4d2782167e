/*
 * document_text.h - the document as a text that a person reads and edits.
 *
 *     [postgres]                    a section, for all members
 *     work_mem = 8MB
 *     search_path = '"$user", app'  quoted as in postgresql.conf, where that is needed
 *     [postgres standby]            for a role, or for the member with an address
 *     [hba]
 *     hostssl all all 10.0.0.0/8 cert
 *
 * Entries are JSON, as the agents send them: {"section", "scope", "name", "value"}.
 */
#ifndef HA_TOOLS_HACTL_DOCUMENT_TEXT_H
#define HA_TOOLS_HACTL_DOCUMENT_TEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/err.h"

#define DOCUMENT_TWICE "this name appears twice in the same section; remove one of the lines"

/* True for hba and ident, whose entries are lines without names. */
bool document_is_of_lines(const char *section);

/* Prints a page of /hawser/document. Its first line names the version. */
void document_print(const json_t *page, FILE *to);

/* Prints entries that have "is_added", each line after `indent`. */
void document_print_diff(const json_t *diff, const char *indent, FILE *to);

/*
 * Reads what document_print() wrote and a person changed, as a page that is to be released. It has
 * no "version" if the text names none. Its "places" have the "line" of each entry, and that of its
 * "head". HA_EINVAL names the wrong lines, and never quotes them; the page then has the others.
 * Its "warning" names the lines that are taken as they stand, but may be meant otherwise.
 */
int document_parse(const char *text, size_t len, json_t **page, struct err *err) HA_MUST_CHECK;

/*
 * Returns true if the parsed text is the printed form of the page `original` that stops inside a
 * line and lacks the later lines, as a full disk or a broken connection leaves it. A text that
 * stops at the end of a line does not count, because a script can remove entries in that way.
 */
bool document_is_cut_off(const json_t *parsed, const json_t *original);

/* Takes the quotes off a value that is one quoted string, in place. Others stay as they are. */
void document_unquote(char *value);

/* In the options of a role or a database, changes keywords to lower case and tabs to spaces. The
 * length of `value` does not change. */
void document_fold_keywords(const char *section, char *value);

#endif
