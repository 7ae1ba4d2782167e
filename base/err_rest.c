#include "base/err_rest.h"

static FILE *collected;

void
err_rest_collect(FILE *lines)
{
    collected = lines;
}

void
err_rest_add(const char *place, const char *cause)
{
    if (collected != NULL) {
        (void)fprintf(collected, "  %s: %s\n", place, cause);
    }
}
