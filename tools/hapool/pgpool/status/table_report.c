#include "tools/hapool/pgpool/status/table_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define STATUS_SETTING "backend_status" /* and a node's number */

static const struct {
    const char *column;
    const char *yes;
    const char *no;
} FIELDS[FIELD_COUNT] = {
    [FIELD_HOST] = {.column = "hostname"},
    [FIELD_CHILD] = {.column = "pool_pid"},
    [FIELD_SETTING] = {.column = "item"},
    [FIELD_STATUS] = {"status", "up", "down"},
    [FIELD_STATUS_CODE] = {NULL, "2", "3"},
    [FIELD_ROLE] = {"role", "primary", "standby"},
    [FIELD_ROLE_CODE] = {NULL, "2", "3"},
    [FIELD_IS_SERVER] = {"load_balance_node", "true", "false"},
    [FIELD_CHANGED] = {.column = "last_status_change"},
    [FIELD_NODE_NUMBER] = {.column = "backend_id"},
    [FIELD_VALUE] = {.column = "value"},
};

enum table_field
table_report_field(const char *column)
{
    for (enum table_field field = FIELD_OTHER; field < FIELD_COUNT; field++) {
        if (FIELDS[field].column != NULL && strcmp(FIELDS[field].column, column) == 0) {
            return field;
        }
    }
    return FIELD_OTHER;
}

static const char *
word_for(const struct table *table, enum table_field field, uint32_t node)
{
    const struct table_sets sets = table->sets;
    const bool is_role = field == FIELD_ROLE || field == FIELD_ROLE_CODE;
    const uint32_t nodes = field == FIELD_IS_SERVER ? table_server(table)
                           : is_role                ? sets.primary
                                                    : sets.attached;

    return (nodes & node) != 0 ? FIELDS[field].yes : FIELDS[field].no;
}

static const char *
describe_node(const struct table *table, struct table_row *row, enum table_field field)
{
    const time_t at = table->changed_at[__builtin_ctz(row->node)];

    if (field == FIELD_CHANGED) {
        (void)strftime(row->text, sizeof row->text, "%F %T", localtime_r(&at, &(struct tm){0}));
        return row->text;
    }
    if (field == FIELD_CHANGED_SECONDS) {
        (void)snprintf(row->text, sizeof row->text, "%lld", (long long)at);
        return row->text;
    }
    return word_for(table, field, row->node);
}

static const char *
true_setting(const struct table *table, const char *name)
{
    if (strncmp(name, STATUS_SETTING, strlen(STATUS_SETTING)) == 0) {
        const unsigned long number = strtoul(name + strlen(STATUS_SETTING), NULL, 10);

        return number < table->n_nodes ? word_for(table, FIELD_STATUS, 1U << number) : NULL;
    }
    return strcmp(name, "backend_flag0") == 0 ? "ALLOW_TO_FAILOVER" : NULL;
}

static uint32_t
node_of_child(const struct admission_page *page, long pid)
{
    for (uint32_t i = 0; pid > 0 && i < page->n_slots; i++) {
        if (page->slots[i].pid == pid) {
            return page->slots[i].joined;
        }
    }
    return 0;
}

/* A child has a row for each node, and Pgpool shows the child's connection in the row of node 0. */
static const char *
swap_numbers(struct table_row *row, const char *number)
{
    (void)snprintf(row->text, sizeof row->text, "%d", __builtin_ctz(row->joined));
    return strcmp(number, "0") == 0 ? row->text : strcmp(number, row->text) == 0 ? "0" : NULL;
}

const char *
table_report_correct(const struct admission_page *page,
                     struct table_row *row,
                     enum table_field field,
                     const char *value)
{
    if (!table_is_in_force(&page->table)) {
        return NULL;
    }
    if (field == FIELD_HOST) {
        row->node = table_find(&page->table, value);
    } else if (field == FIELD_CHILD) {
        row->joined = node_of_child(page, strtol(value, NULL, 10));
    } else if (field == FIELD_SETTING) {
        row->setting = true_setting(&page->table, value);
    } else if (field == FIELD_VALUE) {
        return row->setting;
    } else if (field == FIELD_NODE_NUMBER && row->joined != 0) {
        return swap_numbers(row, value);
    } else if (row->node != 0) {
        return describe_node(&page->table, row, field);
    }
    return NULL;
}
