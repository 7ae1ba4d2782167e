#include "tests/lib/ledger.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A primary that dies takes the news of its last commits with it. So a figure need only count the
 * commits after which the primary went on, without a fault, for so long. */
#define NEWS_US 2500000
#define GAP_US 500000 /* without a commit for so long, nothing shows that the time was calm */
#define LATER_STATUS_US 1300000 /* a second, one status, and the way into the log */

struct entry {
    struct ledger_commit commit;
    bool is_known; /* the cluster has had time to learn of it */
    bool is_final; /* its primary stopped in order afterwards */
    bool is_lost;
};

struct consent {
    size_t n_commits; /* that had been acknowledged when it was given; 0 = there is none */
    uint64_t bytes;
    int64_t at; /* of the last commit before it was given */
};

struct ledger {
    struct entry *entries;
    size_t n;
    size_t room;
    size_t n_settled; /* the first so many are known, or never will be */
    size_t n_earlier; /* and so many are of earlier primaries */
    int64_t calm_since;
    struct consent consents[LEDGER_ANY_MEMBER + 1];
    char verdict[256];
};

struct missing {
    size_t n;
    size_t last;
    uint64_t known_bytes;
    uint64_t max_lag;
    const char *why_not_auto;
};

struct ledger *
ledger_new(void)
{
    struct ledger *ledger = calloc(1, sizeof *ledger);

    if (ledger == NULL) {
        abort();
    }
    return ledger;
}

void
ledger_free(struct ledger *ledger)
{
    free(ledger->entries);
    free(ledger);
}

/* Whoever gives up a primary that nobody hears gives up what it does until its lease ends. Nor does
 * the primary's return call back an appointment that is on its way into the log. A primary that
 * hears nobody cannot answer hactl, and only a later status shows that the primary serves. */
static void
extend_consents(struct ledger *ledger, const struct ledger_commit *next)
{
    if (ledger->n == 0) {
        return;
    }
    const bool stays_unheard = next->is_unheard && ledger->entries[ledger->n - 1].commit.is_unheard;

    for (struct consent *c = ledger->consents; c <= ledger->consents + LEDGER_ANY_MEMBER; c++) {
        if (c->n_commits == ledger->n && (stays_unheard || next->is_overtaken ||
                                          (next->is_deaf && next->at - c->at <= LATER_STATUS_US))) {
            c->n_commits++;
        }
    }
}

void
ledger_acknowledged(struct ledger *ledger, const struct ledger_commit *commit)
{
    if (ledger->n == ledger->room) {
        ledger->room = 2 * ledger->room + 1024;
        ledger->entries = realloc(ledger->entries, ledger->room * sizeof *ledger->entries);
        if (ledger->entries == NULL) {
            abort();
        }
    }
    if (!commit->is_calm || ledger->n == ledger->n_earlier ||
        commit->at - ledger->entries[ledger->n - 1].commit.at > GAP_US) {
        ledger->calm_since = commit->at;
    }
    extend_consents(ledger, commit);
    ledger->entries[ledger->n++] = (struct entry){.commit = *commit};
    while (commit->at - ledger->calm_since >= NEWS_US &&
           commit->at - ledger->entries[ledger->n_settled].commit.at >= NEWS_US) {
        ledger->entries[ledger->n_settled++].is_known = true;
    }
}

void
ledger_stopped(struct ledger *ledger, unsigned member)
{
    for (size_t i = ledger->n_earlier; i < ledger->n; i++) {
        if (ledger->entries[i].commit.member == member) {
            ledger->entries[i].is_known = ledger->entries[i].is_final = true;
        }
    }
}

uint64_t
ledger_disk_lied(struct ledger *ledger, uint64_t kept_lsn, uint64_t had_lsn, bool is_alone)
{
    uint64_t owed_lsn = 0;

    for (struct entry *e = ledger->entries; e < ledger->entries + ledger->n; e++) {
        e->is_lost |= e >= ledger->entries + ledger->n_earlier && (!e->is_known || is_alone) &&
                      e->commit.lsn > kept_lsn && e->commit.lsn <= had_lsn;
        owed_lsn = e->is_lost ? owed_lsn : e->commit.lsn;
    }
    return owed_lsn;
}

/* Whoever agrees to a loss that is described without a figure agrees to any. */
static uint64_t
bytes_in(const char *printed)
{
    const char *unit = strstr(printed, " bytes");
    const char *figure = unit;

    if (unit == NULL || strstr(printed, "unknown") != NULL) {
        return UINT64_MAX;
    }
    while (figure > printed && isdigit((unsigned char)figure[-1])) {
        figure--;
    }
    return strtoull(figure, NULL, 10);
}

/* The refusal of `accept` starts with "nothing was changed", and then describes a loss. */
static bool
shows_no_loss(const char *printed)
{
    return printed[0] == 0 || strstr(printed, "A switchover will not lose") == printed ||
           (strstr(printed, "nothing") == printed &&
            strstr(printed, "nothing was changed") != printed);
}

void
ledger_typed(struct ledger *ledger, const char *command, unsigned member, const char *printed)
{
    static const char *const CONSENTS[] = {
        "accept --force", "failover --force", "recover", "switchover"};
    struct consent *consent = &ledger->consents[member];

    if (ledger->n == 0 || shows_no_loss(printed)) {
        return;
    }
    for (size_t i = 0; i < sizeof CONSENTS / sizeof CONSENTS[0]; i++) {
        if (strcmp(command, CONSENTS[i]) != 0) {
            continue;
        }
        if (consent->n_commits != ledger->n || consent->bytes < bytes_in(printed)) {
            *consent = (struct consent){.n_commits = ledger->n, .bytes = bytes_in(printed)};
        }
        consent->at = ledger->entries[ledger->n - 1].commit.at;
    }
}

void
ledger_stands_in(struct ledger *ledger, unsigned member, unsigned named)
{
    if (ledger->consents[named].n_commits > ledger->consents[member].n_commits) {
        ledger->consents[member] = ledger->consents[named];
    }
    ledger->consents[named] = (struct consent){0};
}

static void
add_missing(struct missing *missing, const struct entry *entries, size_t i)
{
    const struct entry *e = &entries[i];
    const struct ledger_commit *before = &entries[missing->last].commit;
    const uint64_t max_lag = e->commit.max_lag == 0 ? UINT64_MAX : e->commit.max_lag;

    if (missing->n != 0 && e->is_known && before->member == e->commit.member &&
        before->lsn < e->commit.lsn) {
        missing->known_bytes += e->commit.lsn - before->lsn;
    }
    missing->n++;
    missing->last = i;
    missing->max_lag = max_lag > missing->max_lag ? max_lag : missing->max_lag;
    if (e->commit.is_synchronous) {
        missing->why_not_auto = "made under HA_SYNC";
    } else if (!e->commit.is_auto) {
        missing->why_not_auto = "made under HA_FAILOVER=declared";
    } else if (e->is_final) {
        missing->why_not_auto = "of a primary that stopped in order";
    }
}

static const char *
judge(struct ledger *ledger, const struct missing *missing, struct consent consent)
{
    const bool is_given = consent.n_commits > missing->last;
    char agreed[64] = "nobody agreed";

    if (missing->n == 0 || (is_given && consent.bytes >= missing->known_bytes) ||
        (missing->why_not_auto == NULL && missing->known_bytes <= missing->max_lag)) {
        return NULL;
    }
    if (is_given) {
        (void)snprintf(agreed, sizeof agreed, "the consent was for %" PRIu64, consent.bytes);
    }
    (void)snprintf(ledger->verdict,
                   sizeof ledger->verdict,
                   "takes over without %zu commits %s (%" PRIu64 " bytes could be known), and %s",
                   missing->n,
                   missing->why_not_auto != NULL ? missing->why_not_auto : "beyond HA_MAX_LAG",
                   missing->known_bytes,
                   agreed);
    return ledger->verdict;
}

const char *
ledger_took_over(struct ledger *ledger,
                 unsigned member,
                 bool (*has_row)(const void *table, const struct ledger_commit *commit),
                 const void *table)
{
    const struct consent for_any = ledger->consents[LEDGER_ANY_MEMBER];
    const struct consent own = ledger->consents[member];
    struct missing missing = {0};

    for (size_t i = 0; i < ledger->n; i++) {
        if (!ledger->entries[i].is_lost && !has_row(table, &ledger->entries[i].commit)) {
            ledger->entries[i].is_lost = true;
            add_missing(&missing, ledger->entries, i);
        }
    }
    ledger->n_settled = ledger->n_earlier = ledger->n;
    ledger->consents[member] = ledger->consents[LEDGER_ANY_MEMBER] = (struct consent){0};
    return judge(ledger, &missing, for_any) == NULL ? NULL : judge(ledger, &missing, own);
}
