#include "tools/hadeploy/io/request.h"

#include <stdlib.h>
#include <string.h>

#include "tools/hadeploy/hadeploy.h"

/* clang-format off */
static const char COMMAND_NAMES[] =
#define COMMAND(id, name, ...) name "|"
#include "tools/hadeploy/commands.def"
;

static const char DECISION_NAMES[] =
#define DECISION(id, name) #name "|"
#include "tools/hadeploy/steps.def"
;
/* clang-format on */

struct request request = {
#define START_FLAG false
#define START_TEXT ""
#define START_NUMBER 0
#define START_CHOICE 0
#define FIELD(kind, field, choices) .field = START_##kind,
#include "tools/hadeploy/commands.def"
};

static const struct field {
    enum { FIELD_FLAG, FIELD_TEXT, FIELD_NUMBER, FIELD_CHOICE } kind;
    const char *name;
    void *value;
    const char *choices;
} FIELDS[] = {
#define FIELD(kind, field, choices) {FIELD_##kind, #field, &request.field, choices},
#include "tools/hadeploy/commands.def"
};

/* The first choice has the value 1. */
static const char *
choice_at(const char *choices, unsigned value)
{
    char *rest = format("|%s", choices);

    while (value-- > 0) {
        (void)strsep(&rest, "|");
    }
    return strsep(&rest, "|");
}

bool
request_take(const char *field, const char *value)
{
    for (const struct field *f = FIELDS; f < FIELDS + HA_COUNT_OF(FIELDS); f++) {
        if (!same(f->name, field)) {
            continue;
        }
        if (f->kind == FIELD_FLAG) {
            *(bool *)f->value = *value != '\0';
        } else if (f->kind == FIELD_TEXT) {
            *(const char **)f->value = value;
        } else if (f->kind == FIELD_NUMBER) {
            *(long long *)f->value = strtoll(value, NULL, 10);
        } else {
            unsigned n = 0;

            while (choice_at(f->choices, n) != NULL && !same(choice_at(f->choices, n), value)) {
                n++;
            }
            *(unsigned *)f->value = choice_at(f->choices, n) != NULL ? n : 0;
        }
        return true;
    }
    return false;
}

const char *
request_word(const void *field)
{
    const struct field *f = FIELDS;

    while (f->value != field) {
        f++;
    }
    return choice_at(f->choices, *(const unsigned *)field);
}

bool
request_only_looks(void)
{
    return request.decision == DECIDE_LOOK || request.decision == DECIDE_DECLARE ||
           request.decision == DECIDE_PRINT_FILE || request.decision == DECIDE_UPGRADE;
}

bool
wants_pgpool(void)
{
    return request.gateway == USE_PGPOOL || request.gateway == USE_BOTH;
}

bool
wants_pgbouncer(void)
{
    return request.gateway == USE_PGBOUNCER || request.gateway == USE_BOTH;
}
