/*
 * self_request.h - what is read of the bytes that anybody may send while self.c asks.
 */
#ifndef HA_SHELL_SELF_REQUEST_H
#define HA_SHELL_SELF_REQUEST_H

#include <stdbool.h>
#include <stddef.h>

#define SELF_WORD_CHARS 32
#define SELF_WORD_PREFIX "GET /hawser/who?word="

struct self_request {
    char word[SELF_WORD_CHARS + 1]; /* hexadecimal digits; "" = it brings none */
    bool is_liveness;
};

/* Safe for any bytes. */
struct self_request self_request_parse(const char *bytes, size_t len);

#endif
