/*
 * Goal:   a server's message leads to the place that it is about, or to none.
 * Method: a table of messages in the forms of PostgreSQL 15 to 18, and of texts that are none.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/postgres/health/pg_suspect.h"
#include "base/err.h"

static void
a_message_names_its_place(void **state)
{
    static const struct {
        const char *note;
        const char *name;
        uint32_t database;
        uint32_t block;
    } ROWS[] = {
        {"P5 invalid page in block 3 of relation base/5/16384", "base/5/16384", 5, 3},
        {"P5 2 invalid pages among blocks 16..31 of relation \"global/1262\"",
         "global/1262",
         0,
         16},
        {"P0 checksum verification failed in file \"./base/7/9.2\", block 4: calculated 1A",
         "base/7/9",
         7,
         2 * 131072 + 4},
        {"N5 could not open file \"pg_tblspc/8/PG_15_202209061/6/9.1\" (target block 131080): No",
         "pg_tblspc/8/PG_15_202209061/6/9",
         6,
         131080},
        {"N5 could not read blocks 9..9 in file \"base/5/1\": read only 0 of 8192",
         "base/5/1",
         5,
         9},
        {"U5 could not open file \"base/5/1.1\": Permission denied", "base/5/1", 5, 131072},
        {"I5 index \"a 1\" contains unexpected zero page at block 2", "a 1", 5, 2},
        {"D5 \"base/5\" is not a valid data directory", "", 5, 0},
    };
    struct pg_suspect s;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_true(pg_suspect_parse(ROWS[i].note, &s));
        assert_string_equal(s.name, ROWS[i].name);
        assert_int_equal(s.database, ROWS[i].database);
        assert_int_equal(s.block, ROWS[i].block);
    }
}

static void
other_texts_name_no_place(void **state)
{
    static const char *const NOTES[] = {
        "",
        "P",
        "P5 ",
        "X5 invalid page in block 3 of relation base/5/1",
        "P5 invalid page in block 3 of relation base/5/1_fsm; zeroing out page",
        "P5 invalid page in block 3 of relation base/5/t3_1",
        "P5 invalid page in block 4294967296 of relation base/5/1",
        "P5 invalid page in relation base/5/1",
        "U5 could not open file \"base/5/1.32768\"",
        "U0 could not open file \"./base/5/pg_filenode.map\"",
        "I5 index \"a",
        "C0 page verification failed",
    };
    struct pg_suspect s;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(NOTES); i++) {
        assert_false(pg_suspect_parse(NOTES[i], &s));
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_names_its_place),
        cmocka_unit_test(other_texts_name_no_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
