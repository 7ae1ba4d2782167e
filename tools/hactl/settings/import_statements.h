/*
 * import_statements.h - reads a file of ALTER SYSTEM statements, as tuning guides print them.
 *
 * Pure. Fit for hostile input.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_STATEMENTS_H
#define HA_TOOLS_HACTL_IMPORT_STATEMENTS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

/* True if the first word after any comments is ALTER. */
bool import_statements_match(const char *text);

/*
 * Puts the values that the statements would leave in postgresql.auto.conf into `parameters`, and
 * the reason for each reset into `left_out`. The text of an error begins with "line N".
 */
int import_statements_read(const char *text, json_t *parameters, json_t *left_out, struct err *err)
    HA_MUST_CHECK;

#endif
