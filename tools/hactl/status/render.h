/*
 * render.h - the answers as people read them. Pure: the same JSON gives the same text.
 */
#ifndef HA_TOOLS_RENDER_H
#define HA_TOOLS_RENDER_H

#include "tools/hactl/common/picture.h"

/* A line for each agent that has refused lines of pg_hba or pg_ident. Returns how many. */
size_t render_access_problems(const struct answers *answers, FILE *to);

/* hactl status: the members, and the lines below them, which are yet to go through plain.h. */
void render_table(const json_t *picture, bool has_color, bool is_verbose, FILE *to);
void render_summary(const json_t *picture, bool is_verbose, FILE *to);
/* Lines of the status, which hactl doctor shows too. Each prints nothing if there is nothing. */
void render_schedules(const json_t *picture, FILE *to);
void render_backups(const json_t *picture, FILE *to);
void render_update(const json_t *picture, FILE *to); /* while the way back from one is open */
void render_level(const json_t *picture, FILE *to);  /* the one in force, and what comes next */
void render_levels(const json_t *picture, FILE *to); /* of each member */
/* Lines with the members' tags and the pinned settings, where there are any. */
void render_tags(const json_t *picture, FILE *to);
/* One line; unless `is_whole`, only while something is left to do. */
void render_upgrade(const json_t *picture, bool is_whole, FILE *to);
void render_members(const json_t *picture, FILE *to);
void render_members_with_raft(const json_t *picture, FILE *to);
void render_topology(const json_t *picture, FILE *to);
void render_history(const json_t *page, FILE *to);
void render_explain(const json_t *page, FILE *to);        /* one agent's /hawser/explain */
void render_explain_all(const json_t *picture, FILE *to); /* everybody's rule and why */

/* PostgreSQL's word for one of the agents, which is Patroni's or their own. */
const char *render_word(const char *word);

#endif
