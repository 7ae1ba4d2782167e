/*
 * plain.h - the agents' sentences as an operator reads them: members by name, one format for
 * times, and no rule numbers. JSON, hactl explain and --verbose keep the agents' own words.
 */
#ifndef HA_HACTL_PLAIN_H
#define HA_HACTL_PLAIN_H

#include <jansson.h>
#include <stdio.h>

#include "base/err.h"

#define PLAIN_TIME_MAX 21

/* "2027-01-31T02:00:00Z", as in the logs and as --at takes it, for a time in UTC that an agent
 * has written. Any other text is returned as it is. */
const char *plain_time(const char *text, char out[PLAIN_TIME_MAX]);

/* The name of the member at that address, if a command can be typed with it; else the address. */
const char *plain_name(const json_t *picture, const char *address);

/* Prints lines of text. With a `picture` of NULL, and in a line that is about a variable of
 * addresses such as PRIMARY_IP, addresses stay. */
void plain_print(const json_t *picture, const char *text, FILE *to);

/* The same for a format. */
void plain_printf(const json_t *picture, FILE *to, const char *fmt, ...) HA_PRINTF(3, 4);

/* Only the times are made plain: for --verbose. */
void plain_print_times(const char *text, FILE *to);

#endif
