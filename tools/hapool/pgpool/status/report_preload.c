/*
 * Pgpool's answer to one of its own commands, corrected for what Pgpool has not seen: the counters
 * of statements, and the status of the transaction.
 */
#include "tools/hapool/pgpool/preload.h"

#define MESSAGE_MAX 4096 /* a longer one is no row of counters, and passes as it is */

static struct {
    struct stream stream;
    size_t size;
    bool is_too_long;
    uint8_t message[MESSAGE_MAX];
} report;

void
report_begin(void)
{
    report.stream.at = 0;
    report.size = 0;
    report.is_too_long = false;
}

void
report_write(const uint8_t *bytes, size_t n, uint8_t status)
{
    while (n > 0) {
        const uint8_t *part = bytes;
        const bool is_whole = stream_take(&report.stream, &bytes, &n);
        const size_t len = (size_t)(bytes - part);

        if (report.is_too_long || report.size + len > sizeof report.message) {
            frontend_write(report.message, report.size);
            frontend_write(part, len);
            report.size = 0;
            report.is_too_long = !is_whole;
            continue;
        }
        memcpy(report.message + report.size, part, len);
        report.size += len;
        if (is_whole) {
            if (report.message[0] == 'Z' && status != 0) {
                report.message[MESSAGE_HEAD_SIZE] = status;
            }
            frontend_write(report.message,
                           counters_amend(report.message, report.size, sizeof report.message));
            report.size = 0;
        }
    }
}
