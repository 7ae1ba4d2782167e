#include "agent/shell/document_consumers.h"

const struct document_consumer DOCUMENT_CONSUMERS[] = {
    /* postgres */

    /* hba, ident */

    /* role, database */

    /* tag, agent */

    {0, NULL, NULL},
};
