/*
 * manual.h - links from warnings to their entries in docs/troubleshooting.md.
 *
 * An entry is named by the anchor of its heading. tests/static/docs checks that each one exists.
 */
#ifndef HA_BASE_MANUAL_H
#define HA_BASE_MANUAL_H

#define MANUAL_LINK(entry) "docs/troubleshooting.md#" entry

/* The line below a warning of hactl. */
#define MANUAL_SEE "  See "
#define MANUAL_LINE(entry) MANUAL_SEE MANUAL_LINK(entry) "\n"

#endif
