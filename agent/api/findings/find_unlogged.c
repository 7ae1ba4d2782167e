/*
 * The findings about the rows of unlogged tables, before and after they are lost.
 */
#include <stdio.h>

#include "agent/api/findings/finders.h"
#include "agent/core/switchover/rules_unlogged.h"

void
find_unlogged_at_risk(const struct finder *f)
{
    const struct picture *p = f->picture;

    if (p->leader == NULL || !unlogged_would_be_lost(p->core, &p->leader->status, NULL)) {
        return;
    }
    const char *names = p->leader->status.pg.unlogged.stranded;
    bool has_standby = false;

    EACH_MEMBER(m, p)
    {
        has_standby |= m != p->leader && m->kind == MEMBER_DATABASE;
    }
    if (!has_standby) {
        return;
    }
    json_t *finding = finding_add(f,
                                  NULL,
                                  "A switchover, or a reboot or update of the primary, would empty "
                                  "unlogged tables that Hawser cannot copy to the next primary%s%s",
                                  names[0] == '\0' ? "" : ": ",
                                  names);

    finding_set_label(finding);
    finding_advise(finding,
                   "If your application can fill these tables again, no action is needed. To keep "
                   "the rows of a table, run `ALTER TABLE NAME SET LOGGED`.",
                   NULL);
}

void
find_emptied_unlogged(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct unlogged_facts *facts = &m->status.pg.unlogged;
        char item[24];

        if (!find_is_comparable(f->picture, m) || facts->emptied[0] == '\0') {
            continue;
        }
        json_t *finding = finding_add(
            f,
            m->address,
            "A crash or a change of the primary has emptied these unlogged tables on %s: %s",
            m->name,
            facts->emptied);

        finding_advise(finding, "If your application needs their rows, fill them again.", NULL);
        (void)snprintf(item, sizeof item, "%llu", (unsigned long long)facts->emptied_s);
        finding_set_item(finding, item);
    }
}
