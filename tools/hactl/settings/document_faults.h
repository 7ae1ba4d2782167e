/*
 * document_faults.h - all that is wrong with a text of the document, by the lines of that text.
 *
 * An agent knows no lines, and stops at the first kind of fault. So the changes that it names in a
 * refusal are taken out, and it is asked about the rest in dry runs.
 *
 * `faults` is an array of {"line", "text"} in the order of the lines; line 0 stands for none.
 * `page` is that of document_parse().
 */
#ifndef HA_TOOLS_HACTL_DOCUMENT_FAULTS_H
#define HA_TOOLS_HACTL_DOCUMENT_FAULTS_H

#include "tools/hactl/common/change.h"

/* Replaces names of members by addresses, and takes out the entries below a wrong head. */
void document_faults_of_heads(struct change *ch, json_t *page, json_t *faults);

/* Why an agent finds these changes wrong in a dry run, to be released; or NULL. */
json_t *document_faults_ask(struct change *ch, int64_t version, json_t *changes);

/* Adds why agents refuse the changes that were made from the page for that version. */
void document_faults_of_changes(
    struct change *ch, int64_t version, const json_t *page, const json_t *changes, json_t *faults);

/* document_refuse() with a line for each fault. */
enum exit_status document_faults_refuse(struct change *ch, const char *path, const json_t *faults);

/* Adds the wrong rules that a refusal lists. An agent counts rules, and the user the lines of a
 * file: `numbers` has the line of each rule. */
void document_faults_of_rules(const json_t *refusal, const json_t *numbers, json_t *faults);

#endif
