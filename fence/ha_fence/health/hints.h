/*
 * hints.h - which reports of the server may mean that its data are damaged.
 *
 * Any client can raise any SQLSTATE with any text, but cannot choose the source file of a report.
 * The agent still reads the data before it believes a hint.
 */
#ifndef HA_FENCE_HINTS_H
#define HA_FENCE_HINTS_H

#include "postgres.h"

#include "fence/note_layout.h"

/* False if the report is no hint. */
bool fence_hint_of(const ErrorData *report, enum note_kind *kind);

#endif
