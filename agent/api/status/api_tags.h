/*
 * api_tags.h - the tags of a member, as the pages show them and as /replica filters by them.
 */
#ifndef HA_NET_API_TAGS_H
#define HA_NET_API_TAGS_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/*
 * Adds "tags" to the object, if the member has any: the declared ones, and the switches that its
 * variables set or that other tags imply. With `has_sources` also "tag_sources", which says for
 * each "declared", "label", "variable" or "implied".
 */
void api_tags_put(json_t *object,
                  const struct picture *p,
                  const struct picture_member *m,
                  bool has_sources);

/* True when this member has every tag that the query asks for with tag_NAME=VALUE. */
bool api_tags_pass(const struct picture *p, const char *query);

#endif
