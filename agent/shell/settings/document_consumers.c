#include "agent/shell/settings/document_consumers.h"

#include "agent/config/config_level.h"
#include "agent/shell/backup/backup.h"
#include "agent/shell/schedule.h"
#include "agent/shell/settings/carried.h"
#include "agent/shell/settings/declared.h"
#include "agent/shell/settings/settings.h"
#include "agent/shell/settings/tuning.h"

static void
check_level(struct agent *agent,
            const struct document *before,
            const struct document *candidate,
            document_verdict verdict)
{
    struct err err = {0};

    err.code = config_level_check(agent->core.state.level, before, candidate, &err);
    verdict(agent, &err);
}

const struct document_consumer DOCUMENT_CONSUMERS[] = {
    {DOCUMENT_BIT(DOCUMENT_SECTION_COUNT) - 1, check_level, NULL},

    /* postgres */
    {DOCUMENT_BIT(DOCUMENT_SECTION_COUNT) - 1, settings_judge, settings_follow},

    /* hba, ident */
    {DOCUMENT_BIT(DOCUMENT_HBA) | DOCUMENT_BIT(DOCUMENT_IDENT),
     agent_access_judge,
     agent_access_follow},

    /* the copy that backups carry */
    {DOCUMENT_BIT(DOCUMENT_SECTION_COUNT) - 1, NULL, agent_carried_follow},

    /* role, database */
    {DOCUMENT_BIT(DOCUMENT_ROLE) | DOCUMENT_BIT(DOCUMENT_DATABASE),
     agent_catalog_judge,
     agent_catalog_follow},

    /* tag, agent */
    {DOCUMENT_BIT(DOCUMENT_TAG) | DOCUMENT_BIT(DOCUMENT_AGENT), tuning_judge, tuning_follow},

    /* what is scheduled lies among the tags */
    {DOCUMENT_BIT(DOCUMENT_TAG), NULL, agent_schedule_follow},

    /* so does the record of the backups; it needs the agent's settings in force */
    {DOCUMENT_BIT(DOCUMENT_TAG) | DOCUMENT_BIT(DOCUMENT_AGENT), NULL, agent_backup_follow},
    {DOCUMENT_BIT(DOCUMENT_POSTGRES), agent_backup_judge, NULL},

    {0, NULL, NULL},
};
