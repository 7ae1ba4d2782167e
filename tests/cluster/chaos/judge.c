/*
 * judge - gives a history to the ledger (tests/lib/ledger.h), and prints what it finds.
 *
 * Each line of the input is one call, with tabs between the fields:
 *
 *   acknowledged  member us lsn is_there is_calm is_auto is_synchronous max_lag
 *   stopped       member
 *   typed         member command printed
 *   took-over     member
 *
 * Exits with 2 at a line that is none of these.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/ledger.h"

static const char *
next_text(char **line)
{
    const char *field = strsep(line, "\t\n");

    return field == NULL ? "" : field;
}

static uint64_t
next_number(char **line)
{
    return strtoull(next_text(line), NULL, 10);
}

static bool
has_row(const void *table, const struct ledger_commit *commit)
{
    (void)table;
    return commit->row != 0;
}

static void
read_commit(struct ledger *ledger, unsigned member, char *line)
{
    struct ledger_commit commit = {.member = member};

    commit.at = (int64_t)next_number(&line);
    commit.lsn = next_number(&line);
    commit.row = next_number(&line);
    commit.is_calm = next_number(&line) != 0;
    commit.is_auto = next_number(&line) != 0;
    commit.is_synchronous = next_number(&line) != 0;
    commit.max_lag = next_number(&line);
    ledger_acknowledged(ledger, &commit);
}

static bool
read_line(struct ledger *ledger, char *line)
{
    const char *kind = next_text(&line);
    const unsigned member = (unsigned)next_number(&line);

    if (member > LEDGER_ANY_MEMBER) {
        return false;
    }
    if (strcmp(kind, "acknowledged") == 0) {
        read_commit(ledger, member, line);
    } else if (strcmp(kind, "stopped") == 0) {
        ledger_stopped(ledger, member);
    } else if (strcmp(kind, "typed") == 0) {
        const char *command = next_text(&line);

        ledger_typed(ledger, command, member, next_text(&line));
    } else if (strcmp(kind, "took-over") == 0) {
        const char *verdict = ledger_took_over(ledger, member, has_row, NULL);

        if (verdict != NULL) {
            printf("n%u %s\n", member, verdict);
        }
    } else {
        return false;
    }
    return true;
}

int
main(void)
{
    struct ledger *ledger = ledger_new();
    char line[4096];
    bool is_good = true;

    while (is_good && fgets(line, sizeof line, stdin) != NULL) {
        is_good = read_line(ledger, line);
    }
    ledger_free(ledger);
    return is_good ? 0 : 2;
}
