/*
 * table_report.h - corrects the values of Pgpool's reports, by SQL or by PCP, to what table.h has.
 */
#ifndef HA_HAPOOL_PGPOOL_TABLE_REPORT_H
#define HA_HAPOOL_PGPOOL_TABLE_REPORT_H

#include "tools/hapool/pgpool/switchover/admission_page.h"

#define TABLE_VALUE_MAX TABLE_ADDRESS_MAX

enum table_field {
    FIELD_OTHER = 0,
    /* What a row is about. These come before the fields that depend on them. */
    FIELD_HOST,
    FIELD_CHILD,
    FIELD_SETTING,
    /* Of a host. */
    FIELD_STATUS,
    FIELD_STATUS_CODE,
    FIELD_ROLE,
    FIELD_ROLE_CODE,
    FIELD_IS_SERVER,
    FIELD_CHANGED,
    FIELD_CHANGED_SECONDS,
    /* Of a child, and of a setting. */
    FIELD_NODE_NUMBER,
    FIELD_VALUE,
    FIELD_COUNT,
};

/* All zeroes is the state before a row. */
struct table_row {
    uint32_t node;       /* of its host */
    uint32_t joined;     /* the node that its child was connected to last */
    const char *setting; /* the true value of its setting; NULL = Pgpool's is true */
    char text[TABLE_VALUE_MAX];
};

/* By the name of a column of SHOW. */
enum table_field table_report_field(const char *column);

/* Takes a row's values in their order. Returns the true value, or NULL if `value` stays. */
const char *table_report_correct(const struct admission_page *page,
                                 struct table_row *row,
                                 enum table_field field,
                                 const char *value);

#endif
