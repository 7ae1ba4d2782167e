/*
 * pg_forecast.h - decides which measurements of the outlook deserve a warning.
 *
 * Pure functions. docs/guide/disk-full.md states their thresholds.
 */
#ifndef HA_POSTGRES_PG_FORECAST_H
#define HA_POSTGRES_PG_FORECAST_H

#include "agent/core/io/outlook.h"

/* Once a minute: the newest measurements join the trends. */
void pg_forecast_note_minute(struct outlook *outlook);

void pg_forecast_judge_disk(struct outlook_disk *disk);

/* Judges a measurement against the one before, which it then replaces. */
void pg_forecast_take_server(struct outlook *outlook, const struct outlook_server *measured);

/* No new measurement comes. The warnings stay, because their cause may have stopped the server. */
void pg_forecast_outdate_server(struct outlook *outlook, uint64_t now_s, bool has_ended);

unsigned pg_forecast_count_warnings(const struct outlook *outlook);

#endif
