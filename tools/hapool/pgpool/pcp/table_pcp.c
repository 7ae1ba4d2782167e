#include "tools/hapool/pgpool/pcp/table_pcp.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/hapool/pgpool/status/table_report.h"

#define ATTACH 'C'
#define DETACH 'D'
#define DETACH_GRACEFULLY 'd'
#define PROMOTE 'J'
#define PROMOTE_GRACEFULLY 'j'
#define COUNT 'L'
#define COUNT_ANSWER 'l'
#define FIELDS_MAX 8

/* An answer is a row of texts, of which the first is its tag. Later versions of Pgpool have added
 * texts only behind those that have a number here. */
static const struct layout {
    uint8_t type;
    const char *tag;
    enum table_field fields[FIELDS_MAX];
    enum table_field last;
} LAYOUTS[] = {
    /* clang-format off */
    {'i', "NodeInfo", {[1] = FIELD_HOST, [3] = FIELD_STATUS_CODE, [7] = FIELD_ROLE_CODE}, FIELD_CHANGED_SECONDS},
    {'h', "CommandComplete", {[2] = FIELD_HOST, [4] = FIELD_STATUS, FIELD_ROLE, FIELD_CHANGED}, FIELD_OTHER},
    {'p', "ProcessInfo", {[1] = FIELD_CHILD, [5] = FIELD_NODE_NUMBER}, FIELD_OTHER},
    {'b', "ProcessConfig", {[1] = FIELD_SETTING, FIELD_VALUE}, FIELD_OTHER},
    /* clang-format on */
};

/* ---- requests ---- */

static bool
is_promotion(uint8_t type)
{
    return type == PROMOTE || type == PROMOTE_GRACEFULLY;
}

static bool
is_change(uint8_t type)
{
    return type == ATTACH || type == DETACH || type == DETACH_GRACEFULLY || is_promotion(type);
}

/* After an impossible length Pgpool 4.3 reads on, and would find requests inside that message. */
bool
table_pcp_take(struct stream *requests, uint8_t *bytes, size_t n)
{
    const bool has_type = requests->at == 0;
    const bool has_head = requests->at + n >= MESSAGE_HEAD_SIZE;

    (void)stream_take(requests, &(const uint8_t *){bytes}, &n);
    if (has_type && is_change(bytes[0])) {
        bytes[0] = COUNT;
    }
    const uint64_t size = message_size(requests->start);

    return !has_head || (size >= MESSAGE_HEAD_SIZE && size <= TABLE_PCP_MAX);
}

bool
table_pcp_is_permission(const struct stream *requests, uint8_t type)
{
    return type == COUNT_ANSWER && requests->at == 0 && is_change(requests->start[0]);
}

/* The body is a number and a NUL. A promotion may have a blank before that NUL, and then a letter.
 * Returns the node, or none. */
static uint32_t
read_node(const struct stream *requests, const struct table *table, bool *is_switchover)
{
    const uint64_t size = message_size(requests->start);
    const char *body = (const char *)requests->start + MESSAGE_HEAD_SIZE;

    if (size >= sizeof requests->start) { /* a shorter one has zeroes behind it */
        return 0;
    }
    const size_t n_digits = strspn(body, "0123456789");
    const char *rest = body + n_digits;
    const uint64_t n_rest = size - MESSAGE_HEAD_SIZE - n_digits;
    const bool has_letter = is_promotion(requests->start[0]) && n_rest == 3 &&
                            strcmp(rest, " ") == 0 && (rest[2] == 'n' || rest[2] == 's');
    const bool is_valid = n_digits > 0 && (has_letter || (n_rest == 1 && rest[0] == 0));
    const unsigned long number = strtoul(body, NULL, 10);

    *is_switchover = has_letter && rest[2] == 's';
    return is_valid && number < table->n_nodes ? 1U << number : 0;
}

struct table_order
table_pcp_order(const struct stream *requests, const struct table *table)
{
    const uint8_t type = requests->start[0];
    const struct table_sets sets = table->sets;
    bool is_switchover = false;
    const uint32_t node = read_node(requests, table, &is_switchover);
    const bool is_attached = (sets.attached & node) != 0;
    struct table_order order = {
        .is_graceful = type == DETACH_GRACEFULLY || type == PROMOTE_GRACEFULLY,
        .answer_type = type == ATTACH ? 'c' : 'd',
    };

    if (node == 0) {
        order.refusal = "the request names no node of this gateway. To list the node numbers, run: "
                        "hactl gateway";
    } else if (type == ATTACH) {
        order.change.attach = node;
    } else if (is_promotion(type) && node == sets.primary) {
        order.refusal = "that node is the primary already";
    } else if (is_promotion(type) && !is_switchover) { /* Pgpool ignores it for a detached node */
        order.change = is_attached ? (struct table_change){TABLE_ALL, node, node} : order.change;
    } else if (!is_attached) {
        order.refusal = "that node is not attached to the gateway. To see the attached nodes, run: "
                        "hactl gateway";
    } else { /* Pgpool leaves the rest of a switchover to failover_command, which is empty */
        order.change.detach = is_switchover ? sets.primary : node;
    }
    return order;
}

/* ---- answers ---- */

static size_t
put_head(uint8_t *out, uint8_t type, size_t size)
{
    const uint32_t length = htonl((uint32_t)size - 1);

    out[0] = type;
    memcpy(out + 1, &length, sizeof length);
    return size;
}

size_t
table_pcp_answer(const struct table_order *order, uint8_t out[TABLE_PCP_MAX])
{
    char *body = (char *)out + MESSAGE_HEAD_SIZE;
    const size_t room = TABLE_PCP_MAX - MESSAGE_HEAD_SIZE;
    const bool is_refused = order->refusal != NULL;
    const int len = is_refused ? snprintf(body, room, "SERROR%cM%s%c", 0, order->refusal, 0)
                               : snprintf(body, room, "CommandComplete");

    return put_head(
        out, is_refused ? 'E' : order->answer_type, MESSAGE_HEAD_SIZE + (size_t)len + 1);
}

static const struct layout *
find_layout(const uint8_t *answer, size_t size)
{
    const bool has_texts = size > MESSAGE_HEAD_SIZE && answer[size - 1] == 0;

    for (size_t i = 0; has_texts && i < sizeof LAYOUTS / sizeof LAYOUTS[0]; i++) {
        if (LAYOUTS[i].type == answer[0] &&
            strcmp(LAYOUTS[i].tag, (const char *)answer + MESSAGE_HEAD_SIZE) == 0) {
            return &LAYOUTS[i];
        }
    }
    return NULL;
}

size_t
table_pcp_amend(const struct admission_page *page,
                const uint8_t *answer,
                size_t size,
                uint8_t out[TABLE_PCP_MAX])
{
    const struct layout *layout = find_layout(answer, size);
    struct table_row row = {0};
    size_t new_size = MESSAGE_HEAD_SIZE;

    if (layout == NULL) {
        return 0;
    }
    for (size_t i = 0, at = MESSAGE_HEAD_SIZE; at < size; i++) {
        const char *text = (const char *)answer + at;

        at += strlen(text) + 1;
        const enum table_field later = at == size ? layout->last : FIELD_OTHER;
        const char *truth =
            table_report_correct(page, &row, i < FIELDS_MAX ? layout->fields[i] : later, text);

        text = truth != NULL ? truth : text;
        const size_t len = strlen(text) + 1;

        if (new_size + len > TABLE_PCP_MAX) {
            return 0;
        }
        memcpy(out + new_size, text, len);
        new_size += len;
    }
    return put_head(out, answer[0], new_size);
}
