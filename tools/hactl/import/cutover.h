/*
 * cutover.h - the end of an import: this cluster takes writes, once the source has proved its end.
 *
 * The operator restarts the source's primary as a standby. Then it cannot take a write, also not
 * after another restart, and says itself where its WAL ends. A source that is only silent proves
 * nothing: it may be taking writes behind a broken line.
 */
#ifndef HA_TOOLS_HACTL_CUTOVER_H
#define HA_TOOLS_HACTL_CUTOVER_H

#include "tools/hactl/import/source.h"

enum exit_status cutover_run(struct context *c, struct source *source);

#endif
