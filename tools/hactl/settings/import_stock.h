/*
 * import_stock.h - the sizes in an imported file that nobody has chosen, because initdb wrote them.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_STOCK_H
#define HA_TOOLS_HACTL_IMPORT_STOCK_H

#include "tools/hactl/common/change.h"
#include "tools/hactl/settings/patroni_file.h"

/* Moves each one for which this cluster has a value to file->left_out. */
void import_stock_sift(const struct change *ch, const struct patroni_file *file);

#endif
