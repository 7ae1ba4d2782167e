/*
 * pooler_log.h - passes on what the poolers write, so that a flood of failed logins fills no disk.
 *
 * Their standard output has the refused logins (watch_preload.h), which are limited to a rate.
 * Their own log, on the standard error, is limited only during such a flood.
 */
#ifndef HA_HAPOOL_POOLER_LOG_H
#define HA_HAPOOL_POOLER_LOG_H

#include <stdint.h>

#include "base/err.h"

enum pooler_stream { POOLER_REFUSALS = 0, POOLER_OWN, POOLER_STREAMS };

int pooler_log_open(struct err *err) HA_MUST_CHECK;

/* The ends of a stream's pipe: for a pooler, and for poll(). */
int pooler_log_writer(enum pooler_stream stream);
int pooler_log_reader(enum pooler_stream stream);

/* Passes on what has arrived, without waiting for more. */
void pooler_log_forward(int64_t now_ms);

/* Says how many lines were left out, if that is due. */
void pooler_log_report(int64_t now_ms);

#endif
