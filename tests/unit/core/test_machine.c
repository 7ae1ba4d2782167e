/*
 * Goal:   no state machine of the core can wait for ever without a sentence for the operator, and
 *         docs/internals/machines.md shows the machines that the program has.
 * Method: every row of every table; a move that no table has; the document against the tables
 *         (`test_machine --rewrite` writes it).
 */
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "agent/core/lease/rules_vacate.h"
#include "agent/core/machines.h"
#include "agent/core/switchover/rules_handover.h"
#include "agent/core/view/machine.h"
#include "tests/unit/core/core_scenes.h"

#define TEXT_MAX 16384

static struct core core;
static struct effect_list fx;

static const char *const WAITS[] = {
    [WAITS_FOR_NOTHING] = "nothing",
    [WAITS_FOR_EVENT] = "the next question",
    [WAITS_FOR_OPERATION] = "an operation on PostgreSQL",
    [WAITS_FOR_SERVER] = "PostgreSQL",
    [WAITS_FOR_PEER] = "another member",
    [WAITS_FOR_DISK] = "the disk",
    [WAITS_FOR_GATEWAYS] = "gateways, for `HA_PAUSE_MS`",
    [WAITS_FOR_RAFT] = "Raft",
};

/* What a person can do about a rule; "" = nothing. */
static const char *
to_do_of(uint16_t rule)
{
    switch (rule) {
#define RULE(name, number, level, text, to_do)                                                     \
    case name:                                                                                     \
        return to_do;
#include "agent/core/io/rules.def"
#undef RULE
    default:
        return "";
    }
}

/* Nothing leaves it: the agent exits. */
static bool
is_last(const struct machine_table *t, uint8_t state)
{
    return t->rows[state].next == MACHINE_BIT(state);
}

/* A state of 0 rests; every other one has an end, and a way to it, or a sentence for a person. */
static void
every_state_that_waits_has_a_deadline_and_a_way_out(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < MACHINES_COUNT; i++) {
        const struct machine_table *t = MACHINES[i];

        for (uint8_t s = 0; s < t->n; s++) {
            const struct machine_row *row = &t->rows[s];

            assert_non_null(row->name);
            assert_int_not_equal(row->next, 0);
            assert_int_equal(row->next >> t->n, 0);
            assert_int_equal(row->waits == WAITS_FOR_NOTHING, s == 0 || is_last(t, s));
            if (row->waits == WAITS_FOR_NOTHING) {
                continue;
            }
            assert_int_not_equal(row->at_most_ms, 0);
            assert_true((row->next & MACHINE_BIT(row->then)) != 0);
            assert_int_equal(row->then == s, row->rule != 0);
            if (row->then == s) {
                assert_null(strchr(rule_text(row->rule), '%'));
                assert_string_not_equal(to_do_of(row->rule), "");
            }
        }
    }
}

/* Whatever the rules do or forget: the table alone moves it. */
static void
every_state_ends_when_its_time_is_over(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < MACHINES_COUNT; i++) {
        const struct machine_table *t = MACHINES[i];

        for (uint8_t s = 0; s < t->n; s++) {
            struct machine *m = (void *)((char *)&core + t->at);
            const int64_t most = t->rows[s].at_most_ms;

            scene_healthy(&core, 0);
            core.durable.is_recovering = m == &core.recover.machine;
            *m = (struct machine){.state = s, .since = core.now};
            core.now = mono_add(core.now, most == 0 ? 1000000000 : most - 1);
            fx.n = 0;
            rules_machines(&core, &fx);
            assert_int_equal(m->state, s);
            core.now = mono_add(core.now, 1);
            rules_machines(&core, &fx);
            assert_int_equal(m->state, most == 0 ? s : t->rows[s].then);
        }
    }
}

static unsigned
count_rule(uint16_t rule)
{
    unsigned n = 0;

    for (uint32_t i = 0; i < fx.n; i++) {
        n += fx.at[i].type == EFFECT_LOG && fx.at[i].log.rule == rule;
    }
    return n;
}

static void
what_is_tried_again_says_once_what_to_do(void **unused)
{
    (void)unused;
    scene_healthy(&core, 0);
    core.vacate.machine = (struct machine){.state = VACATE_DISK, .since = core.now};
    fx.n = 0;
    for (unsigned i = 0; i < 10; i++) {
        core.now = mono_add(core.now, VACATE_MACHINE.rows[VACATE_DISK].at_most_ms);
        rules_machines(&core, &fx);
    }
    assert_int_equal(count_rule(RULE_STATE_DISK_FAILS), 1);
    assert_int_equal(core.vacate.machine.n_late, 10);
}

/* An agent that did not run could not hear of what it waits for. */
static void
the_time_of_a_stall_does_not_count(void **unused)
{
    const int64_t most = HANDOVER_MACHINE.rows[HANDOVER_CONFIRM].at_most_ms;

    (void)unused;
    scene_healthy(&core, 0);
    core.handover.machine = (struct machine){.state = HANDOVER_CONFIRM, .since = core.now};
    core.now = mono_add(core.now, 2 * most);
    machines_excuse(&core, 2 * most);
    rules_machines(&core, &fx);
    assert_int_equal(core.handover.machine.state, HANDOVER_CONFIRM);
}

static int
status_of_move(uint8_t from, uint8_t to)
{
    const pid_t pid = fork();
    int status = 0;

    if (pid == 0) {
        struct machine m = {.state = from};

        (void)!freopen("/dev/null", "w", stderr);
        machine_move(&HANDOVER_MACHINE, &m, &fx, to, mono_ms(5));
        _exit(m.state == to && m.since.ms == 5 ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void
a_move_that_the_table_does_not_have_ends_the_agent(void **unused)
{
    (void)unused;
    assert_int_equal(status_of_move(HANDOVER_NONE, HANDOVER_CHECKPOINT), 0);
    assert_true(WIFSIGNALED(status_of_move(HANDOVER_NONE, HANDOVER_CONFIRM)));
    assert_true(WIFSIGNALED(status_of_move(HANDOVER_NONE, HANDOVER_COUNT)));
}

/* Whoever adds a machine adds it here, and so to the document. */
static void
every_machine_of_the_core_is_listed(void **unused)
{
    size_t n = 0;
    glob_t found;

    (void)unused;
    assert_int_equal(glob(DOCS_DIR "/../agent/core/*.h", 0, NULL, &found), 0);
    assert_int_equal(glob(DOCS_DIR "/../agent/core/*/*.h", GLOB_APPEND, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        FILE *f = fopen(found.gl_pathv[i], "r");
        char line[256];

        assert_non_null(f);
        while (fgets(line, sizeof line, f) != NULL) {
            n += strncmp(line, "extern const struct machine_table ", 34) == 0 && line[34] != '*';
        }
        (void)fclose(f);
    }
    globfree(&found);
    assert_int_equal(n, MACHINES_COUNT);
}

static void __attribute__((format(printf, 2, 3))) add(char text[TEXT_MAX], const char *fmt, ...)
{
    const size_t len = strlen(text);
    va_list args;

    va_start(args, fmt);
    assert_in_range(vsnprintf(text + len, TEXT_MAX - len, fmt, args), 0, TEXT_MAX - len - 1);
    va_end(args);
}

#define MOVES_A_ROW 4 /* more would not fit one line of the page */

static void
add_row(char text[TEXT_MAX], const struct machine_table *t, uint8_t s)
{
    const struct machine_row *row = &t->rows[s];
    unsigned n = 0;

    add(text, "| %s | ", row->name);
    for (uint8_t to = 0; to < t->n; to++) {
        if (to != s && (row->next & MACHINE_BIT(to)) != 0) {
            if (n == MOVES_A_ROW) {
                add(text, " | | | |\n| %s | ", row->name);
                n = 0;
            }
            add(text, "%s%s", n++ == 0 ? "" : ", ", t->rows[to].name);
        }
    }
    add(text, " | %s | ", WAITS[row->waits]);
    if (row->at_most_ms == 0) {
        add(text, " | |\n");
    } else if (row->then == s) {
        add(text,
            "%g s | it is tried again; rule %u says what to do |\n",
            row->at_most_ms / 1000.0,
            row->rule);
    } else {
        add(text, "%g s | %s |\n", row->at_most_ms / 1000.0, t->rows[row->then].name);
    }
}

static void
render(char text[TEXT_MAX])
{
    text[0] = 0;
    add(text,
        "# State machines\n\n"
        "What a member does in several steps is a machine with a table of its moves in\n"
        "`agent/core`. A state that waits has a time after which the next state follows, whatever "
        "else\n"
        "happens (`machines.c`). Where the next state is the same one, [a "
        "rule](../reference/rules.md) tells "
        "the\n"
        "operator what to do if it lasts. This page is made from the tables:\n"
        "`build/tests/unit/test_machine --rewrite`.\n");
    for (size_t i = 0; i < MACHINES_COUNT; i++) {
        const struct machine_table *t = MACHINES[i];

        add(text, "\n## %s\n\nSubject: %s.\n\n", t->name, t->about);
        add(text, "| state | may move to | waits for | at most | then |\n");
        add(text, "| --- | --- | --- | --- | --- |\n");
        for (uint8_t s = 0; s < t->n; s++) {
            add_row(text, t, s);
        }
    }
}

static void
the_document_shows_the_tables(void **unused)
{
    static char want[TEXT_MAX];
    static char have[TEXT_MAX];
    FILE *f = fopen(DOCS_DIR "/internals/machines.md", "r");

    (void)unused;
    assert_non_null(f);
    have[fread(have, 1, sizeof have - 1, f)] = 0;
    (void)fclose(f);
    render(want);
    assert_string_equal(have, want);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_state_that_waits_has_a_deadline_and_a_way_out),
        cmocka_unit_test(every_state_ends_when_its_time_is_over),
        cmocka_unit_test(what_is_tried_again_says_once_what_to_do),
        cmocka_unit_test(the_time_of_a_stall_does_not_count),
        cmocka_unit_test(a_move_that_the_table_does_not_have_ends_the_agent),
        cmocka_unit_test(every_machine_of_the_core_is_listed),
        cmocka_unit_test(the_document_shows_the_tables),
    };

    if (argc == 2 && strcmp(argv[1], "--rewrite") == 0) {
        static char text[TEXT_MAX];
        FILE *f = fopen(DOCS_DIR "/internals/machines.md", "w");

        render(text);
        return f != NULL && fputs(text, f) >= 0 && fclose(f) == 0 ? 0 : 1;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
