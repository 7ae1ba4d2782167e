#include "agent/log/log_recent.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "base/memory.h"
#include "base/require.h"

struct kept_line {
    uint64_t number;
    struct log_line line;
};

/* The i-th line of a kind is at i % LOG_RECENT_KEPT. */
struct kept_lines {
    uint64_t n;
    struct kept_line at[LOG_RECENT_KEPT];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct kept_lines of_agent;
static struct kept_lines of_postgres;
static uint64_t first_ns; /* when the first line was written: it tells this process from others */

void
log_recent_keep(const struct log_line *line, bool is_postgres)
{
    struct kept_lines *lines = is_postgres ? &of_postgres : &of_agent;

    (void)pthread_mutex_lock(&mutex);
    struct kept_line *kept = &lines->at[lines->n++ % LOG_RECENT_KEPT];

    kept->number = of_agent.n + of_postgres.n;
    kept->line = *line;
    kept->line.long_text = NULL;
    kept->line.is_verbatim = false;
    if (first_ns == 0) {
        first_ns = (uint64_t)line->at.tv_sec * 1000000000 + (uint64_t)line->at.tv_nsec;
    }
    (void)pthread_mutex_unlock(&mutex);
}

static uint64_t
oldest(const struct kept_lines *lines)
{
    return lines->n > LOG_RECENT_KEPT ? lines->n - LOG_RECENT_KEPT : 0;
}

static uint64_t
number_at(const struct kept_lines *lines, uint64_t i)
{
    return i < lines->n ? lines->at[i % LOG_RECENT_KEPT].number : UINT64_MAX;
}

static void
put_lines(FILE *out, const char *node, uint64_t after, bool with_postgres)
{
    uint64_t a = oldest(&of_agent);
    uint64_t p = with_postgres ? oldest(&of_postgres) : of_postgres.n;
    const char *before = "";
    char text[LOG_LINE_MAX];

    while (a < of_agent.n || p < of_postgres.n) {
        const struct kept_line *next = number_at(&of_agent, a) < number_at(&of_postgres, p)
                                           ? &of_agent.at[a++ % LOG_RECENT_KEPT]
                                           : &of_postgres.at[p++ % LOG_RECENT_KEPT];

        if (next->number > after) {
            const size_t len =
                log_format_line(&next->line, LOG_FORMAT_JSON, node, text, sizeof text);

            (void)fprintf(out, "%s%.*s", before, (int)len - 1, text);
            before = ",";
        }
    }
}

char *
log_recent_page(const char *node, const char *after, bool with_postgres)
{
    char process[24];
    char *text = NULL;
    size_t len = 0;
    FILE *out = MUST(open_memstream(&text, &len));

    (void)pthread_mutex_lock(&mutex);
    (void)snprintf(process, sizeof process, "%016llx-", (unsigned long long)first_ns);
    const char *own = strstr(after, process);

    (void)fprintf(out,
                  "{\"cursor\":\"%s%llu\",\"records\":[",
                  process,
                  (unsigned long long)of_agent.n + of_postgres.n);
    put_lines(
        out, node, own == NULL ? 0 : strtoull(own + strlen(process), NULL, 10), with_postgres);
    (void)pthread_mutex_unlock(&mutex);
    (void)fputs("]}", out);
    (void)fclose(out);
    return text;
}
