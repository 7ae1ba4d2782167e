#include "agent/api/metrics_page.h"

#include <inttypes.h>
#include <stdlib.h>

/* Quotes, backslashes and line ends would end a label's value. */
static void
make_labels(struct metrics_page *page, const char *scope, const char *name)
{
    char clean[HA_NAME_MAX];
    size_t n = 0;

    for (; name[n] != 0 && n + 1 < sizeof clean; n++) {
        const unsigned char c = (unsigned char)name[n];

        clean[n] = name[n];
        if (c < 0x20 || c > 0x7e || c == '"' || c == '\\') {
            clean[n] = '_';
        }
    }
    clean[n] = 0;
    (void)snprintf(page->labels, sizeof page->labels, "scope=\"%s\",name=\"%s\"", scope, clean);
}

bool
metrics_open(struct metrics_page *page, const char *scope, const char *name)
{
    *page = (struct metrics_page){0};
    make_labels(page, scope, name);
    page->file = open_memstream(&page->text, &page->len);
    return page->file != NULL;
}

char *
metrics_close(struct metrics_page *page)
{
    const bool is_whole = ferror(page->file) == 0;

    if (fclose(page->file) != 0 || !is_whole) {
        free(page->text);
        return NULL;
    }
    return page->text;
}

void
metrics_head(struct metrics_page *page, const char *name, const char *type, const char *help)
{
    (void)fprintf(page->file, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void
metrics_sample(struct metrics_page *page, const char *name, const char *labels, uint64_t value)
{
    (void)fprintf(page->file, "%s{%s%s} %" PRIu64 "\n", name, page->labels, labels, value);
}

void
metrics_sample_seconds(struct metrics_page *page, const char *name, uint64_t us)
{
    (void)fprintf(page->file,
                  "%s{%s} %" PRIu64 ".%06" PRIu64 "\n",
                  name,
                  page->labels,
                  us / 1000000,
                  us % 1000000);
}

void
metrics_gauge(struct metrics_page *page, const char *name, const char *help, uint64_t value)
{
    metrics_head(page, name, "gauge", help);
    metrics_sample(page, name, "", value);
}

void
metrics_counter(struct metrics_page *page, const char *name, const char *help, uint64_t value)
{
    metrics_head(page, name, "counter", help);
    metrics_sample(page, name, "", value);
}

void
metrics_seconds(struct metrics_page *page, const char *name, const char *help, uint64_t us)
{
    metrics_head(page, name, "gauge", help);
    metrics_sample_seconds(page, name, us);
}
