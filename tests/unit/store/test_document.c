/*
 * Goal:   the document has one form for what it says, holds a realistic configuration and refuses
 *         more; each remembered version can be computed again; a member that got a snapshot has
 *         the same as one that applied the log; and no secret is shown.
 * Method: the store alone. Changes at random are compared with copies of every version.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

#include "base/level.h"
#include "store/commands/command.h"
#include "store/disk/document_file.h"
#include "store/disk/durable.h"
#include "store/disk/form.h"
#include "store/document/document_mask.h"
#include "tests/lib/fs_mem.h"
#include "tests/unit/cluster_state.h"
#include "tests/unit/golden.h"

#define DIR "/state"
#define VERIFIER                                                                                   \
    "SCRAM-SHA-256$4096:c2FsdHNhbHRzYWx0c2FsdA==$c3RvcmVka2V5c3RvcmVka2V5c3RvcmVka2V5c3Rvcm"       \
    "U=:c2VydmVya2V5c2VydmVya2V5c2VydmVya2V5c2VydmU="
#define ENTRY(section, scope, name, value) (&(struct document_entry){section, scope, name, value})

static struct state state;
static struct document_store store;
static struct document doc; /* the candidate */
static uint8_t bytes[SNAPSHOT_BYTES_MAX + DOCUMENT_STORE_BYTES_MAX];

static int
begin(void **unused)
{
    const struct command c = found(wish(IP_A));

    (void)unused;
    state_init(&state);
    assert_int_equal(apply_command(&state, &c), HA_OK);
    state.level = LEVEL_DOCUMENT;
    memset(&store, 0, sizeof store);
    memset(&doc, 0, sizeof doc);
    return 0;
}

static void
set(const char *scope, const char *name, const char *value)
{
    assert_int_equal(document_set(&doc, ENTRY(DOCUMENT_POSTGRES, scope, name, value), NULL), HA_OK);
}

static int
add(size_t number, const char *line)
{
    struct document_draft draft;

    document_draft_open(&draft, &doc);
    return document_draft_put(&draft, ENTRY(DOCUMENT_HBA, "all", "", line), number, NULL);
}

static bool
remove_line(uint8_t section, size_t number)
{
    struct document_draft draft;

    document_draft_open(&draft, &doc);
    return document_draft_remove(&draft, ENTRY(section, "all", "", ""), number);
}

static struct command
next_version(void)
{
    struct command c = command_of(COMMAND_DOCUMENT);

    c.document.replaces = state.document_version;
    c.document.wall_ms = 1000 + state.document_version;
    c.document.bytes = doc.bytes;
    c.document.len = doc.len;
    SET_TEXT(c.document.who, "operator at 10.0.0.7");
    return c;
}

/* As Raft does it: through the command's bytes. */
static int
submit(struct command c)
{
    const size_t len = command_encode(&c,
                                      state.level > LEVEL_DOCUMENT ? state.level : LEVEL_DOCUMENT,
                                      bytes,
                                      command_bytes_max(&c));
    const int rc = apply_bytes(&state, bytes, len);

    if (rc == HA_OK) {
        assert_int_equal(command_decode(&c, bytes, len), HA_OK);
        document_store_advance(&store, &c.document, state.level);
    }
    return rc;
}

static void
assert_same(const struct document *a, const struct document *b)
{
    assert_int_equal(a->len, b->len);
    assert_int_equal(memcmp(a->bytes, b->bytes, a->len), 0);
}

/* The values of a section at a place, each followed by a space. */
static const char *
values_at(uint8_t section, const char *address, bool is_primary)
{
    static char text[256];
    const struct document_place place = {address, is_primary};
    struct document_entry e;
    size_t len = 0;

    text[0] = 0;
    for (size_t at = 0; document_next_at(&doc, section, place, &at, &e);) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s ", e.value);
    }
    return text;
}

static void
the_most_specific_entry_holds(void **unused)
{
    const struct document_place b = {IP_B, false};

    (void)unused;
    set(IP_B, "work_mem", "b");
    set("standby", "work_mem", "s");
    set("all", "work_mem", "a");
    set("primary", "jit", "p");
    assert_string_equal(values_at(DOCUMENT_POSTGRES, IP_A, true), "p a ");
    assert_string_equal(values_at(DOCUMENT_POSTGRES, IP_A, false), "s ");
    assert_string_equal(values_at(DOCUMENT_POSTGRES, IP_B, true), "p b ");
    assert_string_equal(document_value(&doc, DOCUMENT_POSTGRES, b, "work_mem"), "b");
    assert_null(document_value(&doc, DOCUMENT_POSTGRES, b, "jit"));
    assert_null(document_value(&doc, DOCUMENT_TAG, b, "work_mem"));
    assert_true(document_unset(&doc, ENTRY(DOCUMENT_POSTGRES, IP_B, "work_mem", "")));
    assert_false(document_unset(&doc, ENTRY(DOCUMENT_POSTGRES, IP_B, "work_mem", "")));
    assert_string_equal(values_at(DOCUMENT_POSTGRES, IP_B, false), "s ");
}

static void
lines_keep_their_order(void **unused)
{
    (void)unused;
    set("all", "work_mem", "a");
    assert_int_equal(document_set(&doc, ENTRY(DOCUMENT_TAG, "all", "t", "v"), NULL), HA_OK);
    assert_int_equal(add(2, "z"), HA_EINVAL);
    assert_int_equal(add(1, "z"), HA_OK);
    assert_int_equal(add(0, "a"), HA_OK);
    assert_int_equal(add(1, "a"), HA_OK);
    assert_int_equal(add(4, "m"), HA_OK);
    assert_string_equal(values_at(DOCUMENT_HBA, IP_A, true), "a z a m ");
    assert_false(remove_line(DOCUMENT_HBA, 0));
    assert_false(remove_line(DOCUMENT_HBA, 5));
    assert_false(remove_line(DOCUMENT_IDENT, 1));
    assert_true(remove_line(DOCUMENT_HBA, 3));
    assert_string_equal(values_at(DOCUMENT_HBA, IP_A, true), "a z m ");
    assert_true(document_bytes_are_valid(doc.bytes, doc.len));
    assert_true(document_section_differs(&doc, &store.current, DOCUMENT_HBA));
    assert_false(document_section_differs(&doc, &store.current, DOCUMENT_ROLE));
}

static void
what_no_line_of_a_file_could_say_is_refused(void **unused)
{
    static char long_text[DOCUMENT_VALUE_MAX + 1];
    const struct document_entry wrong[] = {
        {DOCUMENT_POSTGRES, "all", "a", "one\ntwo"},
        {DOCUMENT_POSTGRES, "all", "a", "\x1b[2J"},
        {DOCUMENT_POSTGRES, "all", "a", "\xc2\x85"},
        {DOCUMENT_POSTGRES, "all", "a", "\xc0\x80"},
        {DOCUMENT_POSTGRES, "all", "a", "\xed\xa0\x80"},
        {DOCUMENT_POSTGRES, "all", "a", "\xe2\x82"},
        {DOCUMENT_POSTGRES, "all", "a", long_text},
        {DOCUMENT_POSTGRES, "all", "", "1"},
        {DOCUMENT_POSTGRES, "all", "a b", "1"},
        {DOCUMENT_POSTGRES, "all", "A", "1"},
        {DOCUMENT_POSTGRES, "n2", "a", "1"},
        {DOCUMENT_POSTGRES, "", "a", "1"},
        {DOCUMENT_ROLE, "all", "a=b", "1"},
        {DOCUMENT_ROLE, "all", long_text, "1"},
        {DOCUMENT_SECTION_COUNT, "all", "a", "1"},
    };

    (void)unused;
    memset(long_text, 'x', DOCUMENT_VALUE_MAX);
    for (size_t i = 0; i < HA_COUNT_OF(wrong); i++) {
        assert_int_equal(document_set(&doc, &wrong[i], NULL), HA_EINVAL);
    }
    assert_int_equal(add(0, ""), HA_EINVAL);
    assert_int_equal(add(0, "# a comment"), HA_EINVAL);
    assert_int_equal(doc.len, 0);
    set("all", "a", "x|y='z' \"\xc3\xa4\xe2\x82\xac\xf0\x9f\x90\x98\" \\ #");
    set("all", "b", "");
    set("all", "c", long_text + 1);
}

static void
a_thousand_rules_roles_and_databases_leave_room(void **unused)
{
    static struct document full;
    struct document_draft draft;
    char name[32];
    int rc = HA_OK;

    (void)unused;
    state.level = LEVEL_LARGE;
    document_draft_open(&draft, &doc);
    for (unsigned i = 0; i < 1000; i++) {
        const struct document_entry entries[] = {
            {DOCUMENT_HBA,
             "all",
             "",
             "hostssl  application_db  +app  10.100.200.0/24  scram-sha-256"},
            {DOCUMENT_ROLE, "all", name, "login connection_limit=50 verifier=" VERIFIER},
            {DOCUMENT_DATABASE, "all", name, "owner=customer_number_0000 extension=citext"}};

        (void)snprintf(name, sizeof name, "customer_number_%u", i * 7919 % 1000);
        for (size_t k = 0; k < HA_COUNT_OF(entries); k++) {
            assert_int_equal(document_draft_put(&draft, &entries[k], 1 + i / 2, NULL), HA_OK);
        }
    }
    assert_int_equal(draft.n_entries, 3000);
    assert_in_range(doc.len, 1, DOCUMENT_BYTES_MAX / 4 * 3);
    while (rc == HA_OK) {
        document_copy(&full, &doc);
        rc = document_draft_put(&draft, ENTRY(DOCUMENT_HBA, "all", "", VERIFIER VERIFIER), 0, NULL);
    }
    assert_int_equal(rc, HA_ETOOBIG);
    assert_same(&doc, &full);
    assert_int_equal(submit(next_version()), HA_OK);
    doc.len = 0;
    document_draft_open(&draft, &doc);
    for (int i = 0; i < DOCUMENT_ENTRIES_MAX; i++) {
        assert_int_equal(document_draft_put(&draft, ENTRY(DOCUMENT_HBA, "all", "", "x"), 0, NULL),
                         0);
    }
    assert_int_equal(add(0, "x"), HA_ETOOBIG);
    assert_int_equal(submit(next_version()), HA_OK);
    assert_true(document_store_at(&store, 1, &doc));
    assert_same(&doc, &full);
}

static void
an_earlier_level_keeps_its_limits(void **unused)
{
    char line[DOCUMENT_VALUE_MAX] = "";

    (void)unused;
    state.level = LEVEL_LARGE - 1;
    for (int i = 0; i < 512; i++) {
        assert_int_equal(add(0, "x"), HA_OK);
    }
    assert_int_equal(submit(next_version()), HA_OK);
    assert_int_equal(add(0, "x"), HA_OK);
    assert_int_equal(submit(next_version()), HA_EREFUSED);
    for (int letter = 'a'; letter < 'f'; letter++) {
        memset(line, letter, 2041);
        for (doc.len = 0; doc.len < 49152;) {
            assert_int_equal(add(0, line), HA_OK);
        }
        assert_int_equal(submit(next_version()), HA_OK);
        assert_in_range(store.history_len, 1, 131072);
    }
    assert_int_equal(add(0, "x"), HA_OK);
    assert_int_equal(submit(next_version()), HA_EREFUSED);
    state.level = LEVEL_LARGE;
    assert_int_equal(submit(next_version()), HA_OK);
}

static void
a_version_is_replaced_once_and_only_by_a_valid_one(void **unused)
{
    static const char UNSORTED[] = "\0all\0b\0\0\0all\0a\0";
    static const char TWICE[] = "\0all\0a\0\0\0all\0a\0";
    struct command c;

    (void)unused;
    set("all", "a", "1");
    c = next_version();
    assert_int_equal(command_encode(&c, LEVEL_VERIFIED, bytes, sizeof bytes), 0);
    state.level = LEVEL_VERIFIED;
    assert_int_equal(submit(c), HA_EREFUSED);
    state.level = LEVEL_DOCUMENT;
    assert_int_equal(submit(c), HA_OK);
    assert_int_equal(submit(c), HA_EREFUSED);
    c = next_version();
    c.document.len--;
    assert_int_equal(submit(c), HA_EREFUSED);
    c.document.bytes = UNSORTED;
    c.document.len = sizeof UNSORTED;
    assert_int_equal(submit(c), HA_EREFUSED);
    c.document.bytes = TWICE;
    assert_int_equal(submit(c), HA_EREFUSED);
    c = next_version();
    SET_TEXT(c.document.who, "a\nb");
    assert_int_equal(submit(c), HA_EREFUSED);
    assert_int_equal(state.document_version, 1);
}

static unsigned
draw(unsigned below)
{
    static uint64_t x = 1;

    x = x * 6364136223846793005ULL + 1442695040888963407ULL;
    return (unsigned)(x >> 33) % below;
}

static void
change_at_random(size_t value_len)
{
    static const char *const SCOPES[] = {"all", "standby", IP_A};
    const char name[] = {(char)('a' + draw(5)), 0};
    const char *scope = SCOPES[draw(3)];
    const unsigned what = draw(4);
    char value[DOCUMENT_VALUE_MAX] = "";

    memset(value, 'a' + (int)draw(4), value_len);
    if (what % 2 == 0 && doc.len + value_len + 32 > DOCUMENT_SMALL_BYTES_MAX) {
        return;
    }
    if (what == 0) {
        (void)!document_set(&doc, ENTRY(DOCUMENT_POSTGRES, scope, name, value), NULL);
    } else if (what == 1) {
        (void)document_unset(&doc, ENTRY(DOCUMENT_POSTGRES, scope, name, ""));
    } else if (what == 2) {
        (void)add(draw(8), value);
    } else {
        (void)remove_line(DOCUMENT_HBA, 1 + draw(8));
    }
}

/* First with short values, where the number of changes bounds the history; then with long ones. */
static void
every_remembered_version_comes_back(void **unused)
{
    enum { N = 240 };
    struct document *const versions = calloc(N + 2, sizeof *versions);

    (void)unused;
    assert_non_null(versions);
    for (uint64_t v = 1; v <= N; v++) {
        for (unsigned n = draw(12); n > 0; n--) {
            change_at_random(v <= N / 2 ? 1 : 2000);
        }
        assert_int_equal(submit(next_version()), HA_OK);
        document_copy(&versions[v], &doc);
        if (v % (N / 2) != 0) {
            continue;
        }
        const uint64_t oldest = document_store_oldest(&store);

        assert_true(v == N ? oldest > v - DOCUMENT_REVISIONS_MAX && oldest < v - 5
                           : oldest == v - DOCUMENT_REVISIONS_MAX);
        for (uint64_t old = oldest; old <= v; old++) {
            assert_true(document_store_at(&store, old, &versions[N + 1]));
            assert_same(&versions[N + 1], &versions[old]);
        }
        assert_false(document_store_at(&store, oldest - 1, &versions[N + 1]));
        assert_false(document_store_at(&store, v + 1, &versions[N + 1]));
    }
    free(versions);
}

static void
make_three_versions(void)
{
    set("all", "work_mem", "8MB");
    assert_int_equal(add(0, "first") + add(0, "second") + add(0, "third"), HA_OK);
    assert_int_equal(submit(next_version()), HA_OK);
    set("all", "work_mem", "16MB");
    set(IP_B, "jit", "off");
    assert_int_equal(submit(next_version()), HA_OK);
    assert_true(remove_line(DOCUMENT_HBA, 1));
    assert_int_equal(add(0, "first"), HA_OK);
    assert_int_equal(submit(next_version()), HA_OK);
}

static void
a_moved_line_is_one_removal_and_one_addition(void **unused)
{
    struct document_revision revision;
    struct document_edit edit;

    (void)unused;
    make_three_versions();
    assert_true(document_store_revision(&store, 3, &revision));
    assert_int_equal(revision.wall_ms, 1002);
    assert_string_equal(revision.who, "operator at 10.0.0.7");
    for (int is_added = 0; is_added <= 1; is_added++) {
        assert_true(document_revision_next(&revision, &edit));
        assert_int_equal(edit.is_added, is_added);
        assert_string_equal(edit.entry.value, "first");
    }
    assert_false(document_revision_next(&revision, &edit));
}

/* The golden file also fixes how a history is computed: members must agree on it. */
static void
a_snapshot_brings_the_document_and_its_history(void **unused)
{
    static struct document_store back;
    static struct state state_back;
    size_t len;

    (void)unused;
    make_three_versions();
    len = snapshot_encode_whole(&state, &store, bytes, sizeof bytes);
    golden_check_level(LEVEL_DOCUMENT, "snapshot_document", bytes, len);
    assert_int_equal(snapshot_decode_whole(&state_back, &back, bytes, len), HA_OK);
    assert_memory_equal(&state_back, &state, sizeof state);
    assert_same(&back.current, &store.current);
    assert_int_equal(back.history_len, store.history_len);
    assert_memory_equal(back.history, store.history, store.history_len);

    len = snapshot_encode(&state, bytes, sizeof bytes);
    assert_int_equal(snapshot_decode(&state_back, bytes, len), HA_OK);
    assert_int_equal(snapshot_decode_whole(&state_back, &back, bytes, len), HA_ECORRUPT);
    state.document_version++;
    len = snapshot_encode_whole(&state, &store, bytes, sizeof bytes);
    assert_int_equal(snapshot_decode_whole(&state_back, &back, bytes, len), HA_ECORRUPT);
    state.document_version--;
    store.current.bytes[store.current.len - 2] = '\n';
    len = snapshot_encode_whole(&state, &store, bytes, sizeof bytes);
    assert_int_equal(snapshot_decode_whole(&state_back, &back, bytes, len), HA_ECORRUPT);
    assert_int_equal(back.current.version, 3);
}

static void
the_file_is_read_for_ever_and_goes_with_a_removed_member(void **unused)
{
    static struct document_memory memory;
    const struct durable removed = {.cluster_id = CLUSTER_ID};
    struct fs_mem *const disk = fs_mem_new(1);
    struct fs *const fs = fs_mem_fs(disk);
    size_t len = 0;

    (void)unused;
    make_three_versions();
    memory.cluster_id = CLUSTER_ID;
    memory.era = 7;
    memory.level = LEVEL_DOCUMENT;
    document_store_copy(&memory.store, &store);
    assert_int_equal(document_file_save(fs, DIR, &memory, NULL), HA_OK);
    const uint8_t *written = fs_mem_bytes(disk, DIR "/document", &len);

    if (golden_is_rewriting) {
        golden_check_level(LEVEL_DOCUMENT, "document", written, len);
    }
    assert_int_equal(golden_read_level(LEVEL_DOCUMENT, "document", bytes, sizeof bytes), len);
    assert_memory_equal(written + FORM_BYTES, bytes + FORM_BYTES, len - FORM_BYTES);
    memset(&memory, 0, sizeof memory);
    bytes[len - 2] ^= 1;
    fs_mem_put(disk, DIR "/document", bytes, len);
    assert_int_equal(document_file_load(fs, DIR, &memory, NULL), HA_ENOTFOUND);
    bytes[len - 2] ^= 1;
    fs_mem_put(disk, DIR "/document", bytes, len);
    assert_int_equal(document_file_load(fs, DIR, &memory, NULL), HA_OK);
    assert_int_equal(memory.era, 7);
    assert_same(&memory.store.current, &doc);
    assert_int_equal(durable_discard_rest(fs, DIR, &removed, NULL), HA_OK);
    assert_int_equal(document_file_load(fs, DIR, &memory, NULL), HA_ENOTFOUND);
    fs_mem_free(disk);
}

static void
secrets_are_masked_and_nothing_else(void **unused)
{
    static const char *const CASES[][3] = {
        {"app", "login verifier=" VERIFIER " limit=5", "login verifier=******** limit=5"},
        {"app", "md50123456789abcdef0123456789abcdef", "********"},
        {"", "ldap ldapbindpasswd=s3 ldapport=1", "ldap ldapbindpasswd=******** ldapport=1"},
        {"", "ldap ldapbindpasswd=\"s 3\" x=1", "ldap ldapbindpasswd=******** x=1"},
        {"", "ldap \"ldapbindpasswd=s 3\" x=1", "ldap \"ldapbindpasswd=******** x=1"},
        {"", "9: \"ldap ldapbindpasswd=\"s 3\" x=1\"", "9: \"ldap ldapbindpasswd=******** x=1\""},
        {"", "9: \"ldap \"ldapbindpasswd=s 3\" x=1\"", "9: \"ldap \"ldapbindpasswd=******** x=1\""},
        {"", "\"9: \\\"a passwd=\\\"s 3\\\"\\\"\"}", "\"9: \\\"a passwd=********"},
        {"", "radius radiussecrets=\"a,b\"", "radius radiussecrets=********"},
        {"x.conninfo", "password = 'a\\' b' user=u", "password = ******** user=u"},
        {"archive_command",
         "AWS_SECRET_ACCESS_KEY=k wal-g",
         "AWS_SECRET_ACCESS_KEY=******** wal-g"},
        {"x.url", "postgres://u:p@ss@h:1/d", "postgres://u:********@h:1/d"},
        {"x.urls", "a://h:1/b://h:2 c://u:p@h", "a://h:1/b://h:2 c://u:********@h"},
        {"app.jwt_secret", "any thing", "********"},
        {"x.url", "ldap://h:389/dc=x", NULL},
        {"password_encryption", "scram-sha-256", NULL},
        {"ssl_key_file", "a.key", NULL},
        {"", "host all all all md5", NULL},
        {"app", "password_file=/run/secrets/app", NULL},
    };
    char shown[DOCUMENT_SHOWN_MAX];

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        document_mask_value(ENTRY(DOCUMENT_ROLE, "all", CASES[i][0], CASES[i][1]), shown);
        assert_string_equal(shown, CASES[i][CASES[i][2] != NULL ? 2 : 1]);
    }
    document_mask_text("password=secret", shown, 12);
    assert_string_equal(shown, "password");
}

/* A search from each place to the end would take minutes here. */
static void
masking_takes_linear_time(void **unused)
{
    static const char *const PIECES[] = {"://", "://a@", "_key=a "};
    static char text[1 << 20];
    static char shown[sizeof text];
    const clock_t began = clock();

    (void)unused;
    for (size_t p = 0; p < HA_COUNT_OF(PIECES); p++) {
        for (size_t i = 0; i + 1 < sizeof text; i++) {
            text[i] = PIECES[p][i % strlen(PIECES[p])];
        }
        document_mask_text(text, shown, sizeof shown);
    }
    assert_true(clock() - began < 10 * CLOCKS_PER_SEC);
}

static void
the_log_of_a_reload_is_masked_in_each_form(void **unused)
{
    static const char *const CASES[][2] = {
        {"parameter \"a.secret\" changed to \"x\" y\"",
         "parameter \"a.secret\" changed to \"********\""},
        {"parameter \"a.token\" changed to \"cut of",
         "parameter \"a.token\" changed to \"********"},
        {"\"a.b\" changed to \"u=1 password=p\"", "\"a.b\" changed to \"u=1 password=********\""},
        {"\"a.b\" changed to \"8MB\"", "\"a.b\" changed to \"8MB\""},
        {"\"\"a_key\"\" changed to \"\"x\"\"y\"\"\",,\"z\"",
         "\"\"a_key\"\" changed to \"\"********\"\"\",,\"z\""},
        {"a_key\\\" changed to \\\"x\\\\\\\"\",\"z\":1}",
         "a_key\\\" changed to \\\"********\\\"\",\"z\":1}"},
    };
    char shown[128];

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        assert_true(document_mask_reload(CASES[i][0], shown, sizeof shown));
        assert_string_equal(shown, CASES[i][1]);
    }
    assert_false(document_mask_reload("parameter \"a\" removed", shown, sizeof shown));
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_most_specific_entry_holds, begin),
        cmocka_unit_test_setup(lines_keep_their_order, begin),
        cmocka_unit_test_setup(what_no_line_of_a_file_could_say_is_refused, begin),
        cmocka_unit_test_setup(a_thousand_rules_roles_and_databases_leave_room, begin),
        cmocka_unit_test_setup(an_earlier_level_keeps_its_limits, begin),
        cmocka_unit_test_setup(a_version_is_replaced_once_and_only_by_a_valid_one, begin),
        cmocka_unit_test_setup(every_remembered_version_comes_back, begin),
        cmocka_unit_test_setup(a_moved_line_is_one_removal_and_one_addition, begin),
        cmocka_unit_test_setup(a_snapshot_brings_the_document_and_its_history, begin),
        cmocka_unit_test_setup(the_file_is_read_for_ever_and_goes_with_a_removed_member, begin),
        cmocka_unit_test(secrets_are_masked_and_nothing_else),
        cmocka_unit_test(masking_takes_linear_time),
        cmocka_unit_test(the_log_of_a_reload_is_masked_in_each_form),
    };

    golden_init(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
