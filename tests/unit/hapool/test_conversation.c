/*
 * Goal:   a connection never counts as idle while its server has work, and does again afterwards.
 * Method: stories of message types; and a seeded model of PostgreSQL's main loop, which reads
 *         random requests, fails at random, and whose answers arrive late.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/require.h"
#include "tests/lib/chance.h"
#include "tools/hapool/pgpool/sql/conversation.h"
#include "tools/hapool/pgpool/sql/intent.h"

#define STEPS 120

static struct conversation talk;

static void
feed(bool is_request, const void *message, size_t n)
{
    const uint8_t *bytes = message;

    while (n > 0) {
        (void)(is_request ? conversation_take_request
                          : conversation_take_answer)(&talk, &bytes, &n);
    }
}

static void
pass(bool is_request, char type)
{
    feed(is_request, (char[]){type, 0, 0, 0, 5, 'I'}, 6);
}

/* Requests follow a `>`, and answers a `<`. */
static void
tell(const char *story)
{
    for (bool is_request = true; *story != 0; story++) {
        if (*story == '>' || *story == '<') {
            is_request = *story == '>';
        } else {
            pass(is_request, *story);
        }
    }
}

static void
log_in(void)
{
    conversation_begin(&talk);
    feed(true, "\0\0\0\010\0\3\0\0", 8);
    tell("<R>p<RSKZ");
    assert_true(conversation_is_idle(&talk));
}

static void
a_connection_is_idle_when_all_is_answered_or_ignored(void **state)
{
    static const struct {
        const char *story;
        bool is_idle;
    } ROWS[] = {
        {">Q<TDC", false},
        {">Q<TDCZAN", true},
        {">QQ<CZ", false},
        {">PBEH<12C", false}, /* its transaction is open */
        {">PQS<1CZ", false},
        {">PQ<E", false},
        {">PQFS<EZ", true},
        {">PH<E>QS<Z", true},
        {">PBES<12G>ddc<C", false},
        {">PBES<12G>ddcS<CZ", true},
        {">Q<GEZ>dc", true},
        {">PBES<12G>dcS<EZ", false}, /* the COPY may have failed before the first Sync */
        {">PBES<12G>dcS<EZZ", true},
        {">PBES<12G>dcS<EZ>Q<CZ", true},
        {">Q<Wdd>dc<cCCZ", true},
        {">X", false},
        {">?Q<CZ", false},
        {"<Z", false},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        log_in();
        tell(ROWS[i].story);
        if (conversation_is_idle(&talk) != ROWS[i].is_idle) {
            fail_msg("%s", ROWS[i].story);
        }
    }
}

static void
a_pipeline_beyond_the_queue_is_still_counted(void **state)
{
    (void)state;
    log_in();
    for (unsigned i = 0; i < CONVERSATION_QUEUE; i++) {
        tell(">BES");
    }
    for (unsigned i = 0; i < CONVERSATION_QUEUE; i++) {
        assert_false(conversation_is_idle(&talk) || conversation_awaits_client(&talk));
        tell("<2CZ");
    }
    tell(">PQS<EZ");
    assert_true(conversation_is_idle(&talk));
}

static void
only_a_finished_reset_makes_a_connection_clean(void **state)
{
    static const char DISCARDED[] = "C\0\0\0\020DISCARD ALL";
    static const char *const ENDS[] = {"<Z", "", "<EZ", "<Z>Q<CZ", "<Z>P"};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ENDS); i++) {
        log_in();
        tell(">Q<CZ>Q");
        feed(false, DISCARDED, sizeof DISCARDED);
        tell(ENDS[i]);
        assert_int_equal(conversation_is_clean(&talk), i == 0);
    }
}

struct model {
    uint64_t chance;
    char requests[STEPS];
    char answers[4 * STEPS];
    size_t n_sent;
    size_t n_read;
    size_t n_answers;
    size_t n_arrived;
    char copy_of; /* the request whose COPY runs */
    bool is_skipping;
    bool is_busy; /* since its last ReadyForQuery */
    bool has_failed_copy;
};

static bool
one_in(struct model *m, unsigned n)
{
    return chance_next(&m->chance) % n == 0;
}

static void
answer(struct model *m, char type)
{
    m->answers[m->n_answers++] = type;
    m->is_busy = type != 'Z';
}

static void
finish(struct model *m, char request, bool has_failed)
{
    static const char LAST[] = {['P'] = '1',
                                ['B'] = '2',
                                ['C'] = '3',
                                ['D'] = 'n',
                                ['E'] = 'C',
                                ['Q'] = 'C',
                                ['F'] = 'V',
                                ['S'] = 'N'};

    m->has_failed_copy |= has_failed && m->copy_of != 0;
    m->copy_of = 0;
    answer(m, (char)(has_failed ? 'E' : LAST[(uint8_t)request]));
    m->is_skipping = has_failed && strchr("QFS", request) == NULL;
    if (strchr("QFS", request) != NULL) {
        answer(m, 'Z');
    }
}

static void
serve(struct model *m)
{
    if (m->copy_of != 0 && one_in(m, 8)) {
        finish(m, m->copy_of, true);
        return;
    }
    /* Any other message during a COPY would end the session. */
    if (m->n_read == m->n_sent ||
        (m->copy_of != 0 && strchr("HSdcf", m->requests[m->n_read]) == NULL)) {
        return;
    }
    const char request = m->requests[m->n_read++];

    if (m->copy_of != 0) {
        if (request == 'c' || request == 'f') {
            finish(m, m->copy_of, request == 'f');
        }
    } else if (request == 'S') {
        finish(m, request, m->is_busy && !m->is_skipping && one_in(m, 4));
    } else if (m->is_skipping || strchr("Hdcf", request) != NULL) {
        return;
    } else if (strchr("QE", request) != NULL && one_in(m, 3)) {
        answer(m, 'G');
        m->copy_of = request;
    } else {
        finish(m, request, one_in(m, 4));
    }
}

static bool
has_work(const struct model *m)
{
    bool has = m->is_busy || m->n_arrived < m->n_answers;

    for (size_t i = m->n_read; i < m->n_sent; i++) {
        has |= strchr("Hdcf", m->requests[i]) == NULL;
    }
    return has;
}

static void
idle_is_never_wrong_and_missed_only_after_a_failed_copy(void **state)
{
    static const char REQUESTS[] = "PBDCEEQQFHSSSSdccf";

    (void)state;
    for (unsigned seed = 1; seed <= 50000; seed++) {
        struct model m = {.chance = seed};

        log_in();
        for (unsigned step = 0; step < STEPS; step++) {
            if (one_in(&m, 3 + seed % 6)) {
                m.requests[m.n_sent] = REQUESTS[chance_next(&m.chance) % strlen(REQUESTS)];
                pass(true, m.requests[m.n_sent++]);
            } else if (m.n_arrived < m.n_answers && !one_in(&m, 3)) {
                pass(false, m.answers[m.n_arrived++]);
            } else {
                serve(&m);
            }
            if (conversation_is_idle(&talk) ? has_work(&m) : !has_work(&m) && !m.has_failed_copy) {
                fail_msg("seed %u: >%s <%s", seed, m.requests, m.answers);
            }
        }
    }
}

static void
the_first_words_of_a_query_decide_who_gets_it(void **state)
{
    static const struct {
        const char *text;
        enum intent intent;
    } ROWS[] = {
        {"SHOW POOL_NODES;", INTENT_PGPOOL_COMMAND},
        {"/* a /* b */ c */ show\r\n\"pool_backend_stats\" ; -- d", INTENT_PGPOOL_COMMAND},
        {"pgpool set client_idle_limit = 5;", INTENT_PGPOOL_COMMAND},
        {"SHOW pool_nodes; DELETE FROM t", INTENT_SIMPLE_QUERY},
        {"PGPOOL SHOW port; DELETE FROM t", INTENT_SIMPLE_QUERY},
        {"SHOW pool_nodes.mine", INTENT_SIMPLE_QUERY},
        {"/* SHOW pool_nodes", INTENT_SIMPLE_QUERY},
        {"", INTENT_SIMPLE_QUERY},
        {"-- a\nPrepare p AS SELECT 1", INTENT_OTHER},
        {PROBE_QUERY(PROBE_PARSED), INTENT_PROBE},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const size_t size = MESSAGE_HEAD_SIZE + strlen(ROWS[i].text) + 1;
        uint8_t message[200] = {'Q', 0, 0, 0, (uint8_t)(size - 1)};

        memcpy(message + MESSAGE_HEAD_SIZE, ROWS[i].text, size - MESSAGE_HEAD_SIZE);
        assert_int_equal(intent_of(message, size), ROWS[i].intent);
        assert_int_equal(intent_of(message, size - 1), INTENT_INCOMPLETE);
        message[size - 1] = ' ';
        assert_int_equal(intent_of(message, size), INTENT_OTHER);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_is_idle_when_all_is_answered_or_ignored),
        cmocka_unit_test(a_pipeline_beyond_the_queue_is_still_counted),
        cmocka_unit_test(only_a_finished_reset_makes_a_connection_clean),
        cmocka_unit_test(idle_is_never_wrong_and_missed_only_after_a_failed_copy),
        cmocka_unit_test(the_first_words_of_a_query_decide_who_gets_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
