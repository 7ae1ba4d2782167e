/*
 * err_rest.h - the causes for which err_add() has no room, for a program that can print them all.
 */
#ifndef HA_BASE_ERR_REST_H
#define HA_BASE_ERR_REST_H

#include <stdio.h>

/* Each such fault becomes a line of `lines`; NULL ends that. Call it while no other thread runs. */
void err_rest_collect(FILE *lines);

void err_rest_add(const char *place, const char *cause);

#endif
