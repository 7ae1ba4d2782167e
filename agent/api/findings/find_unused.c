/*
 * The finding about databases that `hactl app` has kept or left behind.
 */
#include <stdio.h>

#include "agent/api/findings/finders.h"
#include "agent/core/io/outlook.h"
#include "base/command_name.h"
#include "base/quote.h"

static void
advise(json_t *finding, const struct outlook_unused *database)
{
    char words[sizeof(struct quoted) + 64] = "app restore NAME --finish";
    char text[sizeof words + COMMAND_NAME_MAX + 64];

    if (database->application[0] != '\0') {
        (void)snprintf(words,
                       sizeof words,
                       "app restore %s --finish",
                       quote_shell(database->application).text);
    } else if (!database->is_kept) {
        (void)snprintf(
            text, sizeof text, "DROP DATABASE %s", quote_identifier(database->name).text);
        (void)snprintf(words, sizeof words, "query --pinned -c %s", quote_shell(text).text);
    }
    named_snprintf(text,
                   sizeof text,
                   "%s, run: hactl %s",
                   database->is_kept ? "To drop it when you no longer need its data" : "To drop it",
                   words);
    finding_advise(finding, text, NULL);
    if (database->application[0] != '\0' || !database->is_kept) {
        (void)snprintf(text, sizeof text, UNNAMED("hactl %s"), words);
        finding_advise(finding, NULL, text);
    }
}

void
find_unused_databases(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct outlook_server *s = p->view->outlook == NULL ? NULL : &p->view->outlook->server;

    if (s == NULL || !p->is_leader || s->is_outdated) {
        return;
    }
    for (size_t i = 0; i < s->n_unused; i++) {
        const struct outlook_unused *database = &s->unused[i];
        char oid[16];
        char more[80] = "";

        (void)snprintf(oid, sizeof oid, "%u", database->oid);
        if (i + 1 == s->n_unused && s->n_more_unused > 0) {
            (void)snprintf(more,
                           sizeof more,
                           " (further unused databases: %llu)",
                           (unsigned long long)s->n_more_unused);
        }
        json_t *finding =
            finding_add(f,
                        NULL,
                        "The database %s%s %s, and uses %llu MB on every member%s",
                        database->name[0] != '\0' ? "" : "with the OID ",
                        database->name[0] != '\0' ? database->name : oid,
                        database->is_kept ? "is kept from before a load or a restore"
                                          : "was left behind by an interrupted load or restore",
                        (unsigned long long)(database->bytes >> 20),
                        more);

        finding_set_item(finding, oid);
        advise(finding, database);
    }
}
