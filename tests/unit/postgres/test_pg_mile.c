/*
 * Goal:   the end of a dead server's WAL is that of its last whole record, and its pieces continue
 *         a standby's files or change nothing. tests/cluster/integration does the same with real
 *         servers.
 * Method: WAL is made in memory, damaged there, and put into two directories.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/wal/pg_mile_files.h"
#include "agent/postgres/wal/pg_wal_end.h"
#include "tests/lib/wal_writer.h"

#define PAGE PG_WAL_PAGE_BYTES
#define SEGMENT (1U << 20)
#define FIRST UINT64_C(0xfff00000) /* the second segment begins the next 4 GB */
#define CHECKPOINT (FIRST + 40)

static uint8_t bytes[3 * SEGMENT];
static uint8_t piece[MILE_PIECE_MAX];
static struct wal_writer w;
static char dead[32];
static char standby[32];

static bool
read_page(void *data, uint64_t lsn, uint8_t page[PAGE])
{
    (void)data;
    return lsn - FIRST < sizeof bytes && memcpy(page, bytes + (lsn - FIRST), PAGE) != NULL;
}

static uint64_t
end_of(uint64_t flushed_lsn)
{
    const struct pg_wal_pages pages = {NULL, read_page, SEGMENT};
    uint64_t torn_lsn;

    return pg_wal_end(&pages, CHECKPOINT, flushed_lsn, &torn_lsn);
}

static void
begin_wal(void)
{
    memset(bytes, 0, sizeof bytes);
    w = (struct wal_writer){bytes, FIRST, SEGMENT, FIRST, 0, false};
    wal_writer_add(&w, 114, false);
}

static const char *
path_of(const char *pgdata, unsigned segment)
{
    static const char *const NAMES[] = {
        "000000020000000000000FFF", "000000020000000100000000", "000000020000000100000001", ""};
    static char path[128];

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", pgdata, NAMES[segment]);
    return path;
}

static void
store(const char *pgdata, uint64_t end_lsn)
{
    for (uint64_t at = 0; at < end_lsn - FIRST; at += SEGMENT) {
        const size_t len = end_lsn - FIRST - at < SEGMENT ? end_lsn - FIRST - at : SEGMENT;
        const int fd = open(path_of(pgdata, (unsigned)(at / SEGMENT)), O_WRONLY | O_CREAT, 0600);

        assert_int_equal(write(fd, bytes + at, len), len);
        assert_int_equal(ftruncate(fd, SEGMENT), 0);
        assert_int_equal(close(fd), 0);
    }
}

static struct pg_mile_work
work_of(const char *pgdata, uint8_t kind, uint64_t from_lsn, uint64_t to_lsn)
{
    return (struct pg_mile_work){
        .pgdata = pgdata,
        .uid = getuid(),
        .gid = getgid(),
        .asked_ns = uv_hrtime(),
        .job = {.kind = kind, .timeline = 2, .from_lsn = from_lsn, .to_lsn = to_lsn},
        .piece = piece};
}

static uint64_t
measure(const char *pgdata)
{
    struct pg_mile_work work = work_of(pgdata, MILE_JOB_MEASURE, CHECKPOINT, 0);

    pg_mile_files_run(&work);
    return work.result.rc == HA_OK ? work.result.end_lsn : 0;
}

/* The job that would write the next piece. */
static struct pg_mile_work
fetch(uint64_t from_lsn)
{
    struct pg_mile_work read = work_of(dead, MILE_JOB_READ, from_lsn, w.lsn);

    pg_mile_files_run(&read);
    assert_int_equal(read.result.rc, HA_OK);
    struct pg_mile_work write = work_of(standby, MILE_JOB_WRITE, from_lsn, read.result.end_lsn);

    write.job.bytes = piece;
    write.job.len = read.result.len;
    return write;
}

static int
set_up(void **unused)
{
    (void)unused;
    begin_wal();
    (void)snprintf(dead, sizeof dead, "/tmp/mile-XXXXXX");
    (void)snprintf(standby, sizeof standby, "/tmp/mile-XXXXXX");
    return mkdtemp(dead) == NULL || mkdtemp(standby) == NULL ||
           mkdir(path_of(dead, 3), 0700) != 0 || mkdir(path_of(standby, 3), 0700) != 0;
}

static int
tear_down(void **unused)
{
    (void)unused;
    pg_file_remove_tree(dead);
    pg_file_remove_tree(standby);
    return 0;
}

/* Records and their headers end before, at and behind the end of a page. */
static void
the_end_is_found_from_wherever_the_wal_is_known_to_be_flushed(void **unused)
{
    (void)unused;
    for (uint32_t len = PAGE - 200; len < PAGE - 100; len++) {
        memset(bytes, 0, 8 * PAGE);
        w = (struct wal_writer){bytes, FIRST, SEGMENT, FIRST, 0, false};
        wal_writer_add(&w, 114, false);
        for (unsigned i = 0; i < 3; i++) {
            wal_writer_add(&w, i == 0 ? len : i == 1 ? 50 : 3 * PAGE, false);
            for (uint64_t flushed = FIRST; flushed < w.lsn; flushed += PAGE) {
                assert_int_equal(end_of(flushed), w.lsn);
            }
            assert_int_equal(end_of(w.lsn), w.lsn);
            assert_int_equal(end_of(w.lsn + SEGMENT), w.lsn); /* of other data */
        }
    }
}

static void
a_torn_last_record_is_cut(void **unused)
{
    (void)unused;
    wal_writer_add(&w, SEGMENT - 2 * PAGE, false);
    const uint64_t whole = w.lsn;

    wal_writer_add(&w, 5 * PAGE, false);
    bytes[w.lsn - FIRST - 9] ^= 1;
    assert_int_equal(end_of(0), whole);
    for (uint64_t lsn = w.lsn / PAGE * PAGE; lsn > whole; lsn -= PAGE) {
        memset(bytes + (lsn - FIRST), 0, PAGE);
        assert_int_equal(end_of(0), whole);
        assert_int_equal(end_of(whole), whole);
    }
}

static void
what_an_earlier_use_of_the_file_has_left_is_not_wal(void **unused)
{
    (void)unused;
    const uint64_t whole = w.lsn;

    w.record_lsn -= 8; /* whole, with its CRC, but behind another record */
    wal_writer_add(&w, 100, false);
    assert_int_equal(end_of(0), whole);
    memcpy(bytes + SEGMENT, bytes, PAGE);
    assert_int_equal(end_of(0), whole);
    bytes[CHECKPOINT - FIRST + 30] ^= 1;
    assert_int_equal(end_of(0), 0);
}

/* A shorter reach would take each crash within a long record for a loss of WAL. */
static void
the_pages_of_a_torn_record_are_counted(void **unused)
{
    const struct pg_wal_pages pages = {NULL, read_page, SEGMENT};

    (void)unused;
    wal_writer_add(&w, 100, false);
    const uint64_t whole = w.lsn;

    wal_writer_add(&w, 2 * SEGMENT, false);
    for (size_t at = 2 * SEGMENT; at >= PAGE; at -= PAGE) {
        memset(bytes + at, 0, PAGE);
        for (uint64_t flushed = FIRST; flushed <= FIRST + at; flushed += PAGE) {
            uint64_t torn_lsn;

            assert_int_equal(pg_wal_end(&pages, CHECKPOINT, flushed, &torn_lsn), whole);
            assert_int_equal(torn_lsn, FIRST + at);
        }
    }
}

static void
a_recovery_ends_at_a_bad_page_of_any_segment(void **unused)
{
    const struct pg_wal_pages pages = {NULL, read_page, SEGMENT};
    uint64_t torn_lsn;

    (void)unused;
    wal_writer_add(&w, 3 * PAGE, false);
    const uint64_t whole = w.lsn;

    wal_writer_add(&w, 5 * PAGE, false);
    wal_writer_add(&w, SEGMENT, false);
    wal_writer_add(&w, 100, false);
    assert_int_equal(pg_wal_recoverable_end(&pages, CHECKPOINT, &torn_lsn), w.lsn);
    memset(bytes + 6 * PAGE, 0, PAGE);
    assert_int_equal(end_of(0), w.lsn);
    assert_int_equal(pg_wal_recoverable_end(&pages, CHECKPOINT, &torn_lsn), whole);
    assert_int_equal(torn_lsn, FIRST + 6 * PAGE);
    memset(bytes, 0, PAGE);
    assert_int_equal(pg_wal_recoverable_end(&pages, CHECKPOINT, &torn_lsn), CHECKPOINT);
}

static void
a_switch_ends_its_segment_and_a_crash_voids_a_record(void **unused)
{
    (void)unused;
    const uint64_t before = w.record_lsn;

    wal_writer_add(&w, 3 * PAGE, false);
    w.lsn = FIRST + 2 * PAGE;
    w.record_lsn = before;
    w.replaces = true;
    memset(bytes + 2 * PAGE, 0, 2 * PAGE);
    wal_writer_add(&w, 42, false);
    assert_int_equal(end_of(0), w.lsn);
    wal_writer_add(&w, 24, true);
    assert_int_equal(end_of(0), FIRST + SEGMENT);
    assert_int_equal(end_of(FIRST + SEGMENT), FIRST + SEGMENT);
    wal_writer_add(&w, 50, false);
    assert_int_equal(end_of(0), w.lsn);
}

static void
each_version_has_its_own_flag_for_a_void_record(void **unused)
{
    static const uint16_t HEADS[][3] = {/* magic, flags, whether they void the record */
                                        {0xd118, 0x8, true},
                                        {0xd118, 0x4, false},
                                        {0xd122, 0x4, true},
                                        {0xd122, 0x8, false}};
    const struct pg_wal_pages pages = {NULL, read_page, SEGMENT};
    const struct wal_writer before = w;
    uint64_t torn_lsn;

    (void)unused;
    wal_writer_add(&w, 3 * PAGE, false);
    w.lsn = FIRST + 2 * PAGE;
    w.record_lsn = before.record_lsn;
    wal_writer_add(&w, 42, false);
    for (size_t i = 0; i < sizeof HEADS / sizeof HEADS[0]; i++) {
        memcpy(bytes + 2 * PAGE, HEADS[i], 2 * sizeof HEADS[i][0]);
        assert_int_equal(pg_wal_recoverable_end(&pages, CHECKPOINT, &torn_lsn),
                         HEADS[i][2] ? w.lsn : before.lsn);
    }
}

static uint64_t
whole_end(uint64_t received_lsn)
{
    return pg_wal_whole_end(
        &(struct pg_wal_pages){NULL, read_page, SEGMENT}, CHECKPOINT, received_lsn);
}

static void
a_standby_knows_its_last_whole_record_wherever_a_page_cuts_its_wal(void **unused)
{
    (void)unused;
    for (uint32_t len = PAGE - 260; len < PAGE - 100; len += 8) {
        const uint32_t lengths[] = {len, 50, 3 * PAGE, 24};

        begin_wal();
        for (size_t i = 0; i < 4; i++) {
            const uint64_t whole = w.lsn;

            wal_writer_add(&w, lengths[i], i == 3);
            for (uint64_t lsn = (whole / PAGE + 1) * PAGE; lsn < w.lsn; lsn += PAGE) {
                const bool is_behind_switch = i == 3 && lsn >= whole + 24;

                assert_int_equal(whole_end(lsn), is_behind_switch ? lsn : whole);
            }
            if (w.lsn % PAGE == 0) {
                assert_int_equal(whole_end(w.lsn), w.lsn);
            }
        }
    }
}

static void
a_damaged_end_is_not_taken_for_a_torn_record(void **unused)
{
    const uint64_t whole = w.lsn;

    (void)unused;
    wal_writer_add(&w, (uint32_t)(FIRST + 2 * PAGE - whole - 24), false);
    assert_int_equal(whole_end(w.lsn), FIRST + 2 * PAGE);
    bytes[2 * PAGE - 1] ^= 1;
    assert_int_equal(whole_end(w.lsn), 0);
    memset(bytes + PAGE, 0, PAGE);
    assert_int_equal(whole_end(w.lsn), 0);
    memset(bytes + (whole - FIRST), 0x55, 24);
    assert_int_equal(whole_end(FIRST + PAGE), 0);
}

static void
only_a_torn_record_is_voided_and_only_in_the_page_that_it_lacks(void **unused)
{
    static const uint64_t ENDS[] = {2 * PAGE, SEGMENT, 2 * SEGMENT + PAGE};
    static uint8_t file[SEGMENT];
    const uint64_t fork_lsn = w.lsn;

    (void)unused;
    wal_writer_add(&w, 2 * SEGMENT + 2 * PAGE, false);
    for (size_t i = 0; i < 3; i++) {
        const uint64_t offset = ENDS[i] % SEGMENT;
        struct pg_mile_work work = work_of(standby, MILE_JOB_VOID, fork_lsn, 0);

        store(standby, FIRST + ENDS[i]);
        pg_mile_files_run(&work);
        assert_int_equal(work.result.rc, HA_OK);
        const int fd = open(path_of(standby, (unsigned)(ENDS[i] / SEGMENT)), O_RDONLY);

        assert_int_equal(read(fd, file, SEGMENT), SEGMENT);
        assert_int_equal(close(fd), 0);
        assert_memory_equal(file, bytes + ENDS[i] - offset, offset);
        assert_true(pg_wal_page_is_at(file + offset, FIRST + ENDS[i]));
        assert_int_equal(file[offset + 2], offset == 0 ? 2 : 0); /* the flags */
        assert_true(pg_wal_has_sizes(file, SEGMENT));
        assert_int_equal(measure(standby), fork_lsn);
    }
    assert_int_equal(
        pg_wal_voiding_header(&(struct pg_wal_pages){NULL, read_page, SEGMENT}, fork_lsn, file), 0);
}

static void
a_page_of_an_older_timeline_at_the_right_address_is_missing(void **unused)
{
    const struct pg_wal_pages pages = {NULL, read_page, SEGMENT};
    const uint64_t whole = w.lsn;
    uint8_t header[PG_WAL_HEADER_BYTES];

    (void)unused;
    wal_writer_add(&w, SEGMENT, false);
    wal_writer_add(&w, 50, false);
    for (size_t at = 0; at < SEGMENT; at += PAGE) {
        bytes[at + 4] = 2; /* the timeline */
    }
    assert_int_equal(end_of(0), whole);
    assert_int_equal(pg_wal_voiding_header(&pages, whole, header), FIRST + SEGMENT);
    assert_int_equal(header[4], 2);
}

static uint32_t
digest_at(uint64_t lsn)
{
    uint64_t end_lsn;

    return pg_wal_digest(&(struct pg_wal_pages){NULL, read_page, SEGMENT}, lsn, &end_lsn);
}

static void
a_digest_depends_on_the_records_before_its_position_alone(void **unused)
{
    (void)unused;
    for (uint32_t len = PAGE - 200; len < PAGE - 100; len += 4) {
        begin_wal();
        wal_writer_add(&w, len, false);
        wal_writer_add(&w, 50, false);
        const uint64_t end = w.lsn;
        const uint32_t digest = digest_at(end);

        assert_int_not_equal(digest, 0);
        assert_int_equal(digest_at(end + 8), 0);
        wal_writer_add(&w, 3 * PAGE, false);
        assert_int_equal(digest_at(end), digest);

        begin_wal();
        wal_writer_add(&w, len - 32, false);
        wal_writer_add(&w, 82, false);
        wal_writer_add(&w, 50, false);
        assert_int_not_equal(digest_at(end), 0);
        assert_int_not_equal(digest_at(end), digest);
    }
}

static void
a_damaged_record_has_no_digest_and_a_switch_has_one(void **unused)
{
    (void)unused;
    wal_writer_add(&w, 5 * PAGE, false);
    wal_writer_add(&w, 100, false);
    const uint64_t end = w.lsn;

    wal_writer_add(&w, 24, true);
    assert_int_not_equal(digest_at(FIRST + SEGMENT), 0);
    assert_int_not_equal(digest_at(FIRST + SEGMENT), digest_at(end));
    bytes[end - FIRST - 20] ^= 1;
    assert_int_equal(digest_at(end), 0);
    assert_int_equal(digest_at(FIRST + SEGMENT), 0);
}

static void
pieces_complete_a_standby_over_segments_that_it_lacks(void **unused)
{
    (void)unused;
    wal_writer_add(&w, 20000, false);
    uint64_t lsn = w.lsn;

    while (w.lsn < FIRST + 2 * SEGMENT + PAGE) {
        wal_writer_add(&w, 70001, false);
    }
    store(dead, w.lsn);
    store(standby, lsn);
    assert_int_equal(measure(dead), w.lsn);
    assert_int_equal(measure(standby), lsn);
    while (lsn < w.lsn) {
        struct pg_mile_work write = fetch(lsn);

        if (lsn < FIRST + MILE_PIECE_MAX) { /* an archive has brought more meanwhile */
            write.job.from_lsn += 3 * PAGE;
            store(standby, write.job.from_lsn);
        }
        pg_mile_files_run(&write);
        assert_int_equal(write.result.rc, HA_OK);
        lsn = write.result.end_lsn;
    }
    for (unsigned i = 0; i < 3; i++) {
        static uint8_t got[SEGMENT + 1];
        const int fd = open(path_of(standby, i), O_RDONLY);

        assert_int_equal(read(fd, got, sizeof got), SEGMENT);
        assert_memory_equal(got, bytes + i * SEGMENT, SEGMENT);
        assert_int_equal(close(fd), 0);
    }
}

static void
a_piece_of_another_history_or_a_late_one_changes_nothing(void **unused)
{
    (void)unused;
    const uint64_t own = w.lsn;

    wal_writer_add(&w, 500, false);
    store(dead, w.lsn);
    store(standby, own);
    struct pg_mile_work write = fetch(own);

    piece[100] ^= 1;
    pg_mile_files_run(&write);
    assert_int_equal(write.result.rc, HA_ECORRUPT);
    write = fetch(own);
    write.asked_ns -= (MILE_WRITE_BEGINS_MS + 1) * UINT64_C(1000000);
    pg_mile_files_run(&write);
    assert_int_equal(write.result.rc, HA_ETIMEOUT);
    assert_int_equal(measure(standby), own);
}

static void
no_piece_is_written_behind_a_hole(void **unused)
{
    (void)unused;
    wal_writer_add(&w, 5 * PAGE, false);
    store(dead, w.lsn);
    store(standby, FIRST + PAGE);
    struct pg_mile_work write = fetch(FIRST + 2 * PAGE);

    pg_mile_files_run(&write);
    assert_int_equal(write.result.rc, HA_ECORRUPT);
    write = fetch(FIRST + PAGE);
    pg_mile_files_run(&write);
    assert_int_equal(write.result.rc, HA_OK);
}

/* Behind a switch the pages of a segment have no headers. */
static void
the_rest_of_a_switched_segment_is_no_hole(void **unused)
{
    (void)unused;
    wal_writer_add(&w, 24, true);
    wal_writer_add(&w, 5 * PAGE, false);
    store(dead, w.lsn);
    store(standby, FIRST + PAGE);
    for (uint64_t lsn = CHECKPOINT; lsn < w.lsn;) {
        struct pg_mile_work write = fetch(lsn);

        pg_mile_files_run(&write);
        assert_int_equal(write.result.rc, HA_OK);
        lsn = write.result.end_lsn;
    }
    assert_int_equal(measure(standby), w.lsn);
}

static void
no_link_is_followed(void **unused)
{
    char target[128];

    (void)unused;
    const uint64_t own = w.lsn;

    wal_writer_add(&w, SEGMENT, false);
    store(dead, w.lsn);
    store(standby, w.lsn);
    (void)snprintf(target, sizeof target, "%s", path_of(dead, 0));
    assert_int_equal(unlink(path_of(standby, 0)), 0);
    assert_int_equal(symlink(target, path_of(standby, 0)), 0);
    struct pg_mile_work write = fetch(own);

    pg_mile_files_run(&write);
    assert_int_equal(write.result.rc, HA_EIO);
    assert_int_equal(measure(standby), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_end_is_found_from_wherever_the_wal_is_known_to_be_flushed),
        TEST(a_torn_last_record_is_cut),
        TEST(what_an_earlier_use_of_the_file_has_left_is_not_wal),
        TEST(the_pages_of_a_torn_record_are_counted),
        TEST(a_recovery_ends_at_a_bad_page_of_any_segment),
        TEST(a_switch_ends_its_segment_and_a_crash_voids_a_record),
        TEST(each_version_has_its_own_flag_for_a_void_record),
        TEST(a_standby_knows_its_last_whole_record_wherever_a_page_cuts_its_wal),
        TEST(a_damaged_end_is_not_taken_for_a_torn_record),
        TEST(only_a_torn_record_is_voided_and_only_in_the_page_that_it_lacks),
        TEST(a_page_of_an_older_timeline_at_the_right_address_is_missing),
        TEST(a_digest_depends_on_the_records_before_its_position_alone),
        TEST(a_damaged_record_has_no_digest_and_a_switch_has_one),
        TEST(pieces_complete_a_standby_over_segments_that_it_lacks),
        TEST(a_piece_of_another_history_or_a_late_one_changes_nothing),
        TEST(no_piece_is_written_behind_a_hole),
        TEST(the_rest_of_a_switched_segment_is_no_hole),
        TEST(no_link_is_followed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
