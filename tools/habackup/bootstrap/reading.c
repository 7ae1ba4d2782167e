#include "tools/habackup/bootstrap/reading.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/sql/pg_pins.h"
#include "base/system/clock.h"

#define LOOKS_IN_IDLE_TIME 20
#define LOOK_AT_LEAST_MS 10000
#define NOTICE_END_MS 50 /* a copy that gives way must free its room at once */

/* The answer changes while there is a session, and after one that came and went between two looks.
 * The looks themselves count in template1. */
static const char USE_SQL[] =
    "SELECT CASE WHEN EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'client backend'"
    "  AND pid <> pg_backend_pid()) THEN clock_timestamp()::text"
    " ELSE (SELECT sum(xact_commit + xact_rollback)::text FROM pg_stat_database"
    "  WHERE datname <> 'template1') END";

static void
announce(const struct recovery *r, const char *text)
{
    char pins[PG_PINS_MAX];

    pg_pins_text(true, r->major, pins);
    /* clang-format off */
    json_t *row = json_pack("{s:s, s:s, s:s, s:s, s:s*}", "socket_dir", r->scratch,
                            "user", r->task->user, "options", pins, "text", text,
                            "damage", r->damage);
    /* clang-format on */

    (void)json_dumpf(row, stdout, JSON_COMPACT);
    (void)putchar('\n');
    (void)fflush(stdout);
    json_decref(row);
}

/* False if the server has ended by itself. */
static bool
wait_until_idle(struct recovery *r, int64_t idle_ms)
{
    const int64_t pause_ms = idle_ms / LOOKS_IN_IDLE_TIME;
    int64_t used_ms = clock_ms();
    char last[64] = "";

    while (clock_ms() - used_ms < idle_ms) {
        char *use = NULL;
        struct err err = {0};

        for (int64_t ms = 0; ms < pause_ms && ms < LOOK_AT_LEAST_MS; ms += NOTICE_END_MS) {
            (void)usleep(1000 * NOTICE_END_MS);
            if (process_has_ended(&r->server)) {
                return false;
            }
        }
        if (recovery_ask(r, "template1", USE_SQL, &use, &err) == HA_OK && strcmp(use, last) != 0) {
            (void)snprintf(last, sizeof last, "%s", use);
            used_ms = clock_ms();
        }
        free(use);
    }
    return true;
}

int
reading_serve(struct recovery *r, unsigned idle_s, struct err *said)
{
    announce(r, said->text);
    if (idle_s != 0 && wait_until_idle(r, (int64_t)idle_s * 1000)) {
        return recovery_stop(r, said) == HA_OK
                   ? err_set(said,
                             HA_OK,
                             "it was closed automatically after %u s without a connection",
                             idle_s)
                   : said->code;
    }
    return process_finish(&r->server, NULL, said) == HA_OK
               ? err_set(said, HA_OK, "the server was stopped")
               : said->code;
}
