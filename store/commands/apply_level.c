#include "store/commands/apply_level.h"

#include "base/err.h"
#include "base/level.h"

/* "At once" is said of the update that is under way. Without one, also after its rollback, it would
 * close the way back from the next. */
static void
end_needless_haste(struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        if (s->members[i].id != 0 && s->members[i].level > s->level) {
            return;
        }
    }
    if (s->level_wish == LEVEL_WISH_NOW) {
        s->level_wish = LEVEL_WISH_AUTO;
    }
}

bool
apply_register_level(struct state *s, struct member *m, uint8_t level)
{
    if (level != 0 && level < s->level) {
        return false;
    }
    if (level != 0) {
        m->level = level;
        end_needless_haste(s);
    }
#ifdef HA_TEST_NEXT_LEVEL
    s->next_count += s->level > LEVEL_CURRENT;
#endif
    return true;
}

/* Who is on its way out reads the log, too, until the change of members is settled. */
static bool
all_speak(const struct state *s, uint8_t level)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        if (s->members[i].id != 0 && s->members[i].level < level) {
            return false;
        }
    }
    return true;
}

int
apply_level(struct state *s, const struct command *c)
{
    if (s->cluster_id == 0 || c->to_level <= s->level || s->level_wish == LEVEL_WISH_HELD ||
        !all_speak(s, c->to_level)) {
        return HA_EREFUSED;
    }
    s->level = c->to_level;
    s->level_wish = LEVEL_WISH_AUTO;
    return HA_OK;
}

int
apply_level_wish(struct state *s, const struct command *c)
{
    if (s->cluster_id == 0 || c->level_wish >= LEVEL_WISH_COUNT) {
        return HA_EREFUSED;
    }
    s->level_wish = c->level_wish;
    end_needless_haste(s);
    return HA_OK;
}

#ifdef HA_TEST_NEXT_LEVEL
int
apply_next(struct state *s, const struct command *c)
{
    if (s->level <= LEVEL_CURRENT || c->next_reign <= s->next_said || c->next_reign > s->reign) {
        return HA_EREFUSED;
    }
    s->next_said = c->next_reign;
    return HA_OK;
}
#endif
