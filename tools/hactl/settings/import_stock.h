/*
 * import_stock.h - the sizes in an imported file that nobody has chosen, because initdb wrote them.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_STOCK_H
#define HA_TOOLS_HACTL_IMPORT_STOCK_H

#include "tools/hactl/common/change.h"
#include "tools/hactl/settings/patroni_file.h"

/* For each that would replace a size of this cluster: a new installation leaves the value out, and
 * any other takes it as before, with a line in `warnings`. */
void import_stock_sift(const struct change *ch, const struct patroni_file *file, json_t *warnings);

#endif
