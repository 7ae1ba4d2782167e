#include "store/state/reign_cause.h"

#include <string.h>

#include "base/text.h"

enum reign_cause
reign_cause_of(const struct reign_row *row)
{
    if (strcmp(row->why, REIGN_STORED_HANDOVER) == 0 ||
        strstr(row->why, REIGN_STORED_PLANNED_STOP) != NULL) {
        return REIGN_CAUSE_PLANNED;
    }
    return text_begins(row->why, REIGN_STORED_FORCED) ? REIGN_CAUSE_FORCED : REIGN_CAUSE_OTHER;
}
