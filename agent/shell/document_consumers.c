#include "agent/shell/document_consumers.h"

#include "agent/shell/declared.h"

const struct document_consumer DOCUMENT_CONSUMERS[] = {
    /* postgres */

    /* hba, ident */
    {DOCUMENT_BIT(DOCUMENT_HBA) | DOCUMENT_BIT(DOCUMENT_IDENT),
     agent_access_judge,
     agent_access_follow},

    /* role, database */
    {DOCUMENT_BIT(DOCUMENT_ROLE) | DOCUMENT_BIT(DOCUMENT_DATABASE),
     agent_catalog_judge,
     agent_catalog_follow},

    /* tag, agent */

    {0, NULL, NULL},
};
