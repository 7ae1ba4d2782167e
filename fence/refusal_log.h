/*
 * refusal_log.h - the form and the rate in which servers and gateways log refused logins.
 */
#ifndef HA_FENCE_REFUSAL_LOG_H
#define HA_FENCE_REFUSAL_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The address stands before all text that a client has chosen. */
#define REFUSAL_FORMAT "refused a login from %s as '%s' to '%s'"
#define REFUSAL_NAME_MAX (4 * 63 + 1) /* escaped */
#define REFUSALS_LEFT_OUT "%u more refused logins were left out"
#define REFUSALS_BURST 200
#define REFUSALS_EVERY_MS 100
#define REFUSALS_REPORT_MS 5000

/* A token bucket, which begins as zeroes. Processes may share it. */
struct refusal_rate {
    int64_t full_at_ms;
    uint32_t n_left_out;
    int64_t report_at_ms;
};

static inline bool
refusal_rate_admit(struct refusal_rate *rate, int64_t now_ms)
{
    int64_t full_at = __atomic_load_n(&rate->full_at_ms, __ATOMIC_RELAXED);

    while (full_at - now_ms < (int64_t)REFUSALS_BURST * REFUSALS_EVERY_MS) {
        const int64_t next = (full_at > now_ms ? full_at : now_ms) + REFUSALS_EVERY_MS;

        if (__atomic_compare_exchange_n(
                &rate->full_at_ms, &full_at, next, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
            return true;
        }
    }
    (void)__atomic_add_fetch(&rate->n_left_out, 1, __ATOMIC_RELAXED);
    return false;
}

/* How many lines were left out, if a report is due; else 0. */
static inline uint32_t
refusal_rate_report(struct refusal_rate *rate, int64_t now_ms)
{
    if (now_ms < __atomic_load_n(&rate->report_at_ms, __ATOMIC_RELAXED) ||
        __atomic_load_n(&rate->n_left_out, __ATOMIC_RELAXED) == 0) {
        return 0;
    }
    __atomic_store_n(&rate->report_at_ms, now_ms + REFUSALS_REPORT_MS, __ATOMIC_RELAXED);
    return __atomic_exchange_n(&rate->n_left_out, 0, __ATOMIC_RELAXED);
}

/* Returns `out`, with as much of the text as fits, in printable ASCII without single quotes. */
static inline const char *
refusal_escape(const char *text, char *out, size_t size)
{
    static const char DIGITS[] = "0123456789abcdef";
    size_t len = 0;

    for (; *text != 0 && len + 4 < size; text++) {
        const unsigned char byte = (unsigned char)*text;

        if (byte >= ' ' && byte <= '~' && byte != '\'' && byte != '\\') {
            out[len++] = *text;
        } else {
            out[len++] = '\\';
            out[len++] = 'x';
            out[len++] = DIGITS[byte >> 4];
            out[len++] = DIGITS[byte & 15];
        }
    }
    out[len] = 0;
    return out;
}

#endif
