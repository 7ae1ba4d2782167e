#include "store/commands/apply.h"

#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply_check.h"
#include "store/commands/apply_consent.h"
#include "store/commands/apply_history.h"
#include "store/commands/apply_members.h"
#include "store/commands/apply_recover.h"
#include "store/commands/apply_site.h"
#include "store/commands/apply_upgrade.h"
#include "store/document/document.h"
#include "store/state/admission.h"
#include "store/state/defaults.h"
#include "store/state/environment.h"
#include "store/state/listing.h"
#include "store/state/pins.h"
#include "store/state/position.h"
#include "store/state/rebuilds.h"
#include "store/state/state_check.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

/* ---- what environments and persons wish ---- */

/* The bytes behind the text are zeroed too: equal states are equal byte by byte. */
static void
note_declarer(struct state *s, const char *who)
{
    const size_t len = strnlen(who, sizeof s->declared_by - 1);

    memset(s->declared_by, 0, sizeof s->declared_by);
    memcpy(s->declared_by, who, len);
}

/* Who names a primary after an orderly stop accepts that it lacks the last record. Who changes a
 * setting or the members has accepted nothing. */
static void
next_generation(struct state *s, bool names_primary, const char *who)
{
    if (!names_primary && s->position.required_lsn != 0 &&
        s->position.generation == s->generation) {
        s->position.generation++;
    }
    s->generation++;
    note_declarer(s, who);
}

/* The digest of what that member declared last, or NULL. */
static uint64_t *
said_by(struct state *s, const char *address)
{
    const struct member *m = state_member_at(s, address);

    return m == NULL ? NULL : &s->members[m - s->members].declared;
}

/* True when the words are old whoever speaks them: an older number than the one on record, or the
 * first words of a member that joined later. Such a member came because others had declared it;
 * what its environment says beside that may be of last week. A higher number says it is not. */
static bool
is_old_news(const struct state *s, const struct declaration *d, bool is_first)
{
    const bool is_lower = d->number != 0 && d->number < s->declaration.number;

    return is_lower || (is_first && d->number <= s->declaration.number);
}

/*
 * The one rule of declarations: only what differs from what the same declarer said last is
 * news. Old news is noted as said, but does not win. A person at the keyboard may say it anew, and
 * that is no word of the job: its task on a node that was off repeats what it said before, and
 * moves nobody. What a person says anew is never old: the way back from a number that leapt.
 */
static int
apply_declare(struct state *s, const struct command *c)
{
    const bool is_job = c->declare.declarer[0] == 0;
    const bool is_anew = is_job && c->declare.is_anew;
    const bool is_first_job = is_job && s->job_declared == 0;
    struct declaration d = c->declare.declaration;
    uint64_t *said = is_job ? &s->job_declared : said_by(s, c->declare.declarer);
    uint64_t digest;
    bool is_first;

    if (said == NULL || s->cluster_id == 0) {
        return HA_EREFUSED;
    }
    is_first = !is_job && *said == 0;
    if (is_job) {
        struct declaration whole = pins_deployed(s);

        memcpy(whole.primary, d.primary, sizeof whole.primary);
        whole.number = d.number;
        memset(&d, 0, sizeof d);
        memcpy(d.primary, whole.primary, sizeof d.primary);
        d.number = whole.number;
        digest = declaration_digest(&d);
        d = whole;
    } else {
        digest = listing_digest(s, &d);
        if (s->is_listed) {
            listing_copy(&d, &s->declaration);
            memcpy(d.primary, s->declaration.primary, sizeof d.primary);
        }
    }
    if (sync_declaration_fault(s, &d) != NULL || !declaration_fits_level(&d, s->level)) {
        return HA_EREFUSED;
    }
    if (*said == digest && !is_anew) {
        return HA_OK;
    }
    if (!is_anew) {
        *said = digest;
    }
    if (is_old_news(s, &d, is_first) && !(is_anew && s->level >= LEVEL_DOCUMENT)) {
        return HA_OK;
    }
    if (d.number == 0) {
        d.number = s->declaration.number;
    }
    pins_hold(s, &d);
    consent_on_declaration(s, c, is_first_job);
    /* Declared again by a person it counts as new: a failover may have moved the primary away. */
    if (!declaration_equals(&d, &s->declaration) || is_anew) {
        next_generation(s,
                        is_anew || strcmp(d.primary, s->declaration.primary) != 0,
                        is_job ? "hactl declare" : c->declare.declarer);
    }
    s->declaration = d;
    return HA_OK;
}

/* The declaration, without the pins, after news from that member's environment. It may have a
 * fault. A higher number says that a person means the whole file. `changed` gets the PIN_BIT()s of
 * the news. */
static struct declaration
with_environment(const struct state *s,
                 const struct member *m,
                 const struct command *c,
                 uint8_t *changed)
{
    const struct declaration *file = &c->declare.declaration;
    const uint8_t set = PINS_ALL & (uint8_t)~c->declare.unset;
    const bool is_edited = m->declared != listing_digest(s, file);
    const bool is_numbered = is_edited && file->number > s->declaration.number;
    const struct pins news =
        pins_take(file, (is_numbered ? set : 0) | environment_news(s, m, file, c->declare.unset));
    struct declaration d = pins_deployed(s);

    *changed = news.mask;
    if (is_edited && !s->is_listed) {
        listing_copy(&d, file);
        memcpy(d.primary, file->primary, sizeof d.primary);
    }
    d.number = is_numbered ? file->number : d.number;
    pins_lay_over(&news, &d);
    if (sync_declaration_fault(s, &d) != NULL && (set & PIN_BIT(PIN_SYNC)) != 0) {
        const struct pins own = pins_take(file, PINS_OF_SYNC);

        pins_lay_over(&own, &d); /* its members are too few for the cluster's values */
    }
    return d;
}

static bool
is_of_environment(const struct state *s, const struct command *c)
{
    return s->level >= LEVEL_ENVIRONMENT && c->declare.declarer[0] != 0;
}

/* The file asks for a mode that the members' tags would leave without any standby. */
static bool
would_block_commits(const struct state *s, const struct declaration *d)
{
    const struct member_counts counts = defaults_count(s, d);

    return d->sync >= SYNC_QUORUM && pins_deployed(s).sync < SYNC_QUORUM && counts.n_nosync != 0 &&
           counts.n_databases - counts.n_nosync < 2;
}

/* A value that an environment sets ends the default. When it is removed, the default returns. */
static void
note_choices(struct state *s, uint8_t changed, uint8_t unset)
{
    if (s->level >= LEVEL_DEFAULTS) {
        s->by_default = ((s->by_default & ~changed) | (changed & unset)) & PINS_BY_MEMBERS;
    }
}

/* A member's declaration from level 8 on. */
static int
apply_environment(struct state *s, const struct command *c)
{
    const struct member *speaker = state_member_at(s, c->declare.declarer);
    const struct declaration *file = &c->declare.declaration;

    if (speaker == NULL || declaration_fault(file) != NULL) {
        return HA_EREFUSED;
    }
    struct member *m = &s->members[speaker - s->members];
    const uint64_t digest = listing_digest(s, file);
    const bool is_only_for_the_record = m->declared == digest && !environment_is_known(m);

    if (is_only_for_the_record) {
        s->by_default &= c->declare.unset;
    } else if (!is_old_news(s, file, m->declared == 0)) {
        uint8_t changed;
        struct declaration d = with_environment(s, m, c, &changed);

        if (sync_declaration_fault(s, &d) != NULL || would_block_commits(s, &d)) {
            return HA_EREFUSED;
        }
        const bool names_primary = strcmp(d.primary, s->declaration.primary) != 0;
        const bool answers_loss = !c->declare.is_planned && s->consent.shown.is_set;

        note_choices(s, changed, c->declare.unset);
        pins_hold(s, &d);
        if (!declaration_equals(&d, &s->declaration)) {
            next_generation(s, names_primary, m->address);
        }
        if (c->level >= LEVEL_EDITS && names_primary && answers_loss) {
            consent_give(s, CONSENT_DEPLOYMENT, m->address, d.primary);
        }
        s->declaration = d;
    }
    m->declared = digest;
    environment_record(s, m, file, c->declare.unset);
    return HA_OK;
}

static void
take_settings(struct state *s, const struct declaration *d, const char *who)
{
    if (!declaration_equals(d, &s->declaration)) {
        /* A setting is no word about the primary: what was acted upon stays acted upon. */
        const bool names_primary = strcmp(d->primary, s->declaration.primary) != 0;

        s->acted_generation += s->acted_generation == s->generation && !names_primary;
        next_generation(s, names_primary, who);
    }
    s->declaration = *d;
}

/* The job runs again on each node that comes or returns, so only another list than its last one is
 * news. A person changes the declaration that they have seen. */
static int
apply_list(struct state *s, const struct command *c)
{
    const bool is_job = c->list.generation == 0;
    struct declaration d = listing_result(s, &c->list.declaration);
    const uint64_t digest = members_digest(&d);

    if (s->level < LEVEL_POSITION || sync_declaration_fault(s, &d) != NULL) {
        return HA_EREFUSED;
    }
    const bool is_in_force = digest == members_digest(&s->declaration);

    if (is_job) {
        const uint64_t before = s->job_listed;

        if (before == digest || is_old_news(s, &c->list.declaration, false)) {
            return HA_OK;
        }
        s->job_listed = digest;
        if (before == 0 && is_in_force) {
            return HA_OK;
        }
    } else if (is_in_force || c->list.generation != s->generation) {
        return is_in_force ? HA_OK : HA_EREFUSED;
    }
    /* Their digests get another form. What each says next are its first words, and no news. */
    for (size_t i = 0; !s->is_listed && i < state_slots(s); i++) {
        s->members[i].declared = 0;
    }
    s->is_listed = true;
    pins_hold(s, &d);
    take_settings(s, &d, is_job ? "hactl declare" : "hactl members");
    return HA_OK;
}

/* No program proposes it any more, but stored logs have it. */
static int
apply_settings(struct state *s, const struct command *c)
{
    struct declaration d = s->declaration;

    if (c->settings.lease_ms != 0) {
        d.lease_ms = c->settings.lease_ms;
    }
    if (c->settings.max_lag != 0) {
        d.max_lag = c->settings.max_lag;
    }
    if (c->settings.failover != FAILOVER_POLICY_COUNT) {
        d.failover = c->settings.failover;
    }
    if (s->cluster_id == 0 || sync_declaration_fault(s, &d) != NULL) {
        return HA_EREFUSED;
    }
    take_settings(s, &d, "hactl settings");
    return HA_OK;
}

/* All pins are replaced. */
static int
apply_pins(struct state *s, const struct command *c)
{
    struct declaration d = pins_deployed(s);

    if (s->cluster_id == 0 || sync_declaration_fault(s, &d) != NULL) {
        return HA_EREFUSED;
    }
    s->pins = c->pins;
    pins_hold(s, &d);
    take_settings(s, &d, "hactl settings");
    return HA_OK;
}

/* ---- levels (base/level.h) ---- */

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

/* Notes which level a member speaks. False, and nothing is noted, when it is below the one in
 * force: such a member cannot read what the others write. 0 = it did not say. */
static bool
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

/* Raises the level in force: refused while a member is not on record with it, or it is held. */
static int
apply_level(struct state *s, const struct command *c)
{
    if (s->cluster_id == 0 || c->to_level <= s->level || s->level_wish == LEVEL_WISH_HELD ||
        !all_speak(s, c->to_level)) {
        return HA_EREFUSED;
    }
    if (s->came_from == 0 && s->level <= LEVEL_ORIGIN && c->to_level >= LEVEL_ORIGIN) {
        s->came_from = s->level;
    }
    if (s->level < LEVEL_DEFAULTS && c->to_level >= LEVEL_DEFAULTS) {
        s->by_default = environment_never_chosen(s);
    }
    s->level = c->to_level;
    s->level_wish = LEVEL_WISH_AUTO;
    return HA_OK;
}

static int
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
static int
apply_next(struct state *s, const struct command *c)
{
    if (s->level <= LEVEL_CURRENT || c->next_reign <= s->next_said || c->next_reign > s->reign) {
        return HA_EREFUSED;
    }
    s->next_said = c->next_reign;
    return HA_OK;
}
#endif

/* ---- keys and expulsions ---- */

static int
apply_key(struct state *s, const struct command *c)
{
    const struct member *m = state_member(s, c->origin);

    if (m == NULL || !member_key_is_set(&c->key)) {
        return HA_EREFUSED;
    }
    /* A member that replays the log would not hear a leader whose key has changed since. */
    if (member_key_is_set(&m->key) && !member_key_equals(&m->key, &c->key) &&
        state_count_members(s) > 1) {
        return HA_EREFUSED;
    }
    s->members[m - s->members].key = c->key;
    return HA_OK;
}

static int
apply_admission(struct state *state, const struct command *command)
{
    if (state->level < LEVEL_VERIFIED) {
        return HA_EREFUSED;
    }
    if (command->type == COMMAND_KEY) {
        return apply_key(state, command);
    }
    if (command->type == COMMAND_READMIT) {
        admission_readmit(state, command->address);
        return HA_OK;
    }
    if (admission_expel_fault(state, command->address, NULL) != HA_OK) {
        return HA_EREFUSED;
    }
    admission_expel(state, command->address);
    return HA_OK;
}

/* ---- members' words, reigns and the document ---- */

static struct member *
member_entry(struct state *s, uint64_t id)
{
    for (size_t i = 0; id != 0 && i < state_slots(s); i++) {
        if (s->members[i].id == id) {
            return &s->members[i];
        }
    }
    return NULL;
}

static int
apply_register(struct state *s, const struct command *c)
{
    const struct member *there = state_member_at(s, c->member_register.address);
    struct member *m = there == NULL ? NULL : member_entry(s, there->id);

    if (m == NULL || c->member_register.nonce == 0) {
        return HA_EREFUSED;
    }
    if (m->nonce != 0 && m->nonce != c->member_register.nonce) {
        return HA_EREFUSED; /* it lost its disk: MEMBER_REPLACE */
    }
    if (!apply_register_level(s, m, c->member_register.level)) {
        return HA_EREFUSED;
    }
    m->nonce = c->member_register.nonce;
    m->is_nosync = s->level >= LEVEL_DEFAULTS && c->member_register.is_nosync;
    memcpy(m->name, c->member_register.name, sizeof m->name);
    return HA_OK;
}

static void
history_add(struct state *s, const struct command *c, const struct member *holder)
{
    struct reign_row *row = history_append(s, c->appoint.reign);

    row->holder = c->appoint.holder;
    row->wall_ms = c->appoint.wall_ms;
    memcpy(row->holder_address, holder->address, sizeof row->holder_address);
    memcpy(row->why, c->appoint.why, sizeof row->why);
    if (s->level >= LEVEL_MILE) {
        row->mile = c->appoint.mile;
    }
}

static int
apply_appoint(struct state *s, const struct command *c)
{
    struct member *m = member_entry(s, c->appoint.holder);

    if (s->cluster_id == 0 || (s->is_paused && !state_may_renew(s, c->appoint.holder)) ||
        c->appoint.reign != s->reign + 1 || m == NULL || !member_is_current(m) ||
        m->kind != MEMBER_DATABASE) {
        return HA_EREFUSED;
    }
    if (c->appoint.epoch != s->sync_epoch) {
        return HA_EREFUSED; /* who had let go for this choice may follow the old holder again */
    }
    if (!consent_covers(s, c)) {
        return HA_EREFUSED;
    }
    s->sync_epoch++;
    s->reign = c->appoint.reign;
    s->holder = c->appoint.holder;
    s->is_vacant = false;
    s->is_opened = false;
    s->handover = 0;
    s->final_lsn = 0;
    s->acted_generation = s->generation;
    s->is_never_alone = s->level >= LEVEL_NEVER_ALONE;
    s->sync_floor = s->level >= LEVEL_SYNC_FLOOR ? sync_first_floor(s) : 0;
    m->rebuild = 0;
    m->rebuild_rung = REBUILD_NONE;
    history_add(s, c, m);
    consent_on_appointment(s, c);
    if (s->level >= LEVEL_POSITION) {
        s->position.appointed_lsn = c->appoint.lsn;
        position_raise(s, c->appoint.lsn, false);
        position_raise(s, c->appoint.mile.end_lsn, false);
    }
    return HA_OK;
}

static int
apply_handover(struct state *s, const struct command *c)
{
    const struct member *m = state_member(s, c->handover.to);

    if (c->handover.reign != s->reign || s->reign == 0 || s->is_vacant) {
        return HA_EREFUSED;
    }
    if (c->handover.to != 0 && (s->is_paused || m == NULL || !member_is_current(m) ||
                                m->kind != MEMBER_DATABASE || c->handover.to == s->holder)) {
        return HA_EREFUSED;
    }
    s->handover = c->handover.to;
    return HA_OK;
}

static int
apply_vacate(struct state *s, const struct command *c)
{
    if (c->vacate.reign != s->reign || s->reign == 0 || c->vacate.holder != s->holder) {
        return HA_EREFUSED;
    }
    if (s->is_vacant) {
        return HA_OK;
    }
    s->is_vacant = true;
    s->final_lsn = c->vacate.final_lsn;
    position_on_vacancy(s);
    if (state_is_demoting(s) && s->is_opened) {
        s->site.last_lsn = s->final_lsn;
    }
    return HA_OK;
}

/*
 * A promotion leaves the newest timeline on record, nowhere before that one began, and takes a
 * number that none before it can have taken, though it was never opened. (A higher one: history
 * files of others' making were in its way.) The first reign brings the data that it has. Behind the
 * last number that there is the next one would be small again.
 */
static bool
continues_ledger(const struct state *s, const struct command *c)
{
    if (s->opened_reign == 0) {
        return c->opened.lineage != 0;
    }
    return c->opened.timeline >= state_next_timeline(s) && c->opened.timeline > s->timeline &&
           c->opened.fork_lsn >= s->fork_lsn &&
           c->opened.lineage == lineage_extend(s->lineage, s->timeline, c->opened.fork_lsn);
}

static int
apply_opened(struct state *s, const struct command *c)
{
    if (c->opened.reign != s->reign || s->reign == 0 || c->opened.holder != s->holder ||
        s->is_vacant || c->opened.sysid == 0 || c->opened.timeline == 0) {
        return HA_EREFUSED;
    }
    if (state_is_following(s) || (s->sysid != 0 && s->sysid != c->opened.sysid)) {
        return HA_EREFUSED;
    }
    if (s->is_opened) {
        return s->timeline == c->opened.timeline && s->lineage == c->opened.lineage ? HA_OK
                                                                                    : HA_EREFUSED;
    }
    if (!continues_ledger(s, c)) {
        return HA_EREFUSED;
    }
    if (c->opened.fork_lsn < s->position.appointed_lsn) {
        return HA_EREFUSED;
    }
    s->sysid = c->opened.sysid;
    s->is_opened = true;
    s->opened_reign = s->reign;
    s->timeline = c->opened.timeline;
    s->fork_lsn = c->opened.fork_lsn;
    s->lineage = c->opened.lineage;
    position_begin(s, s->fork_lsn);
    consent_on_opened(s);
    for (uint32_t i = 0; i < s->n_history; i++) {
        if (s->history[i].reign == s->reign) {
            s->history[i].timeline = c->opened.timeline;
            s->history[i].fork_lsn = c->opened.fork_lsn;
            s->history[i].lineage = c->opened.lineage;
        }
    }
    return HA_OK;
}

/* The bits count entries: they mean what the proposer meant only while the members are the same.
 * Before a reign is open nobody follows its holder, so what is on record is of the reign before. */
static int
apply_sync(struct state *s, const struct command *c)
{
    const uint32_t n = sync_size(c->sync.set) + c->sync.lost;

    if (c->sync.reign != s->reign || s->reign == 0 || s->is_vacant ||
        c->sync.generation != s->members_generation || c->sync.set >> state_slots(s) != 0 ||
        !s->is_opened || c->sync.epoch != s->sync_epoch) {
        return HA_EREFUSED;
    }
    if (c->sync.count == 0 ? n != 0 : (c->sync.count > n || n > UINT8_MAX)) {
        return HA_EREFUSED; /* who leaves the set is lost: all of it must fit sync_lost */
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if ((c->sync.set >> i & 1) != 0 && (!member_is_current(m) || m->kind != MEMBER_DATABASE)) {
            return HA_EREFUSED;
        }
    }
    s->sync_set = c->sync.set;
    s->sync_count = c->sync.count;
    s->sync_lost = c->sync.lost;
    s->sync_epoch++;
    return HA_OK;
}

/* Data from before an upgrade cannot be rewound. */
static bool
may_be_replaced(const struct state *s, const struct command *c)
{
    return c->rebuild.sysid == s->sysid ||
           (upgrade_is_old(s, c->rebuild.sysid) && c->rebuild.rung == REBUILD_COPY &&
            upgrade_is_turn_of(s, c->rebuild.member));
}

/* The wipe interlock: which member's data of which system, and the newer reign that it saw. */
static int
apply_rebuild(struct state *s, const struct command *c)
{
    struct member *m = member_entry(s, c->rebuild.member);

    if (m == NULL || c->rebuild.rung >= REBUILD_RUNG_COUNT) {
        return HA_EREFUSED;
    }
    if (c->rebuild.rung == REBUILD_NONE) {
        m->rebuild = 0;
        m->rebuild_rung = REBUILD_NONE;
        return HA_OK;
    }
    if (!member_is_current(m) || !kind_has_database(m->kind) ||
        (m->id == s->holder && !state_is_following(s)) || c->rebuild.reign != s->reign ||
        s->is_vacant || !s->is_opened || !may_be_replaced(s, c) ||
        (c->rebuild.rung != REBUILD_CLEAR && !state_may_rebuild(s, m->id, c->rebuild.rung))) {
        return HA_EREFUSED;
    }
    m->rebuild = c->rebuild.reign;
    m->rebuild_rung = c->rebuild.rung;
    return HA_OK;
}

static int
apply_pause(struct state *s, const struct command *c)
{
    if (s->cluster_id == 0) {
        return HA_EREFUSED;
    }
    s->is_paused = c->type == COMMAND_PAUSE;
    return HA_OK;
}

/* Who applies it takes the document itself into its own store: document_store_advance(). */
static int
apply_document(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_DOCUMENT || c->document.replaces != s->document_version ||
        !document_bytes_are_valid(c->document.bytes, c->document.len) ||
        document_check_size(c->document.bytes, c->document.len, s->level, NULL) != HA_OK ||
        !document_text_is_printable(c->document.who) ||
        !document_text_is_printable(c->document.note)) {
        return HA_EREFUSED;
    }
    s->document_version++;
    return HA_OK;
}

static int
apply_position(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_POSITION || s->opened_reign == 0 || c->position.reign != s->reign ||
        c->position.sysid != s->sysid || c->position.timeline != s->timeline) {
        return HA_EREFUSED;
    }
    position_raise(s, c->position.lsn, c->position.is_required);
    position_confirm(s, c->position.confirmed_lsn);
    s->position.has_writer_lost_wal |= s->level >= LEVEL_CONFIRMED && c->position.has_lost_wal;
    return HA_OK;
}

static int
apply_one(struct state *s, const struct command *c)
{
    switch ((enum command_type)c->type) {
    case COMMAND_FOUND:
        return apply_found(s, c);
    case COMMAND_REGISTER:
        return apply_register(s, c);
    case COMMAND_DECLARE:
        return is_of_environment(s, c) ? apply_environment(s, c) : apply_declare(s, c);
    case COMMAND_LIST:
        return apply_list(s, c);
    case COMMAND_MEMBER_ADD:
        return apply_member_add(s, c);
    case COMMAND_MEMBER_REMOVE:
        return apply_member_remove(s, c);
    case COMMAND_MEMBER_REPLACE:
        return apply_member_replace(s, c);
    case COMMAND_MEMBER_TURN:
        return apply_member_turn(s, c);
    case COMMAND_SETTLE:
        return apply_settle(s, c);
    case COMMAND_APPOINT:
        return apply_appoint(s, c);
    case COMMAND_HANDOVER:
        return apply_handover(s, c);
    case COMMAND_VACATE:
        return apply_vacate(s, c);
    case COMMAND_OPENED:
        return apply_opened(s, c);
    case COMMAND_SYNC:
        return apply_sync(s, c);
    case COMMAND_PINS:
        return apply_pins(s, c);
    case COMMAND_SETTINGS:
        return apply_settings(s, c);
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
        return apply_pause(s, c);
    case COMMAND_RECOVER:
        return apply_recover(s, c);
    case COMMAND_ACCEPT:
        return apply_accept(s, c);
    case COMMAND_REBUILD:
        return apply_rebuild(s, c);
    case COMMAND_KEY:
    case COMMAND_EXPEL:
    case COMMAND_READMIT:
        return apply_admission(s, c);
    case COMMAND_DOCUMENT:
        return apply_document(s, c);
    case COMMAND_UPGRADE:
        return apply_upgrade(s, c);
    case COMMAND_SITE:
    case COMMAND_FOLLOWED:
        return apply_site(s, c);
    case COMMAND_POSITION:
        return apply_position(s, c);
    case COMMAND_LOSS:
    case COMMAND_SERVING:
        return apply_consent(s, c);
    case COMMAND_LEVEL:
        return apply_level(s, c);
    case COMMAND_LEVEL_WISH:
        return apply_level_wish(s, c);
#ifdef HA_TEST_NEXT_LEVEL
    case COMMAND_NEXT:
        return apply_next(s, c);
#endif
    case COMMAND_TYPE_COUNT:
    default:
        return HA_EREFUSED;
    }
}

/* Counters go round, so that there is a later one than any: to speak once with the highest in the
 * name of a member does not end what it can propose. */
static bool
is_said(const struct member *origin, uint64_t counter)
{
    return (int64_t)(origin->last_counter - counter) >= 0;
}

/* Many commands change what the defaults depend on. Nobody has declared anything by that, so the
 * generation stays. */
static void
follow_members(struct state *s, const struct state *before)
{
    if ((s->by_default | before->by_default) != 0) {
        struct declaration d = pins_deployed(s);

        pins_hold(s, &d);
        s->declaration.sync = d.sync;
        s->declaration.sync_count = d.sync_count;
        s->declaration.failover = d.failover;
    }
}

/* A member that has left may have confirmed commits, and no election would count it as unheard. */
static void
note_weakest_rule(struct state *s, const struct state *before)
{
    s->is_never_alone &= sync_needs_standby(s);
    if (!s->is_never_alone || s->members_generation != before->members_generation) {
        s->sync_floor = 0;
    }
    s->sync_floor = s->sync_count < s->sync_floor ? s->sync_count : s->sync_floor;
}

int
apply_command(struct state *state, const struct command *command)
{
    const struct state before = *state;
    struct member *origin = member_entry(state, command->origin);
    int rc;

    if (origin != NULL && command->counter != 0 && is_said(origin, command->counter)) {
        /* Said before. Of an older one only the newest answer is remembered, and nobody waits for
         * it: a member has one proposal in flight. */
        return command->counter == origin->last_counter ? origin->last_result : HA_EREFUSED;
    }
    rc = apply_one(state, command);
    if (rc == HA_OK) {
        follow_members(state, &before);
        consent_note_settings(state);
        recover_end_suspension(state);
        note_weakest_rule(state, &before);
    }
    apply_trim_slots(state);
    check_applied(&before, command, state, rc);
    check_state(state);
    origin = member_entry(state, command->origin);
    if (origin != NULL && command->counter != 0) {
        origin->last_counter = command->counter;
        origin->last_result = rc;
    }
    return rc;
}

int
apply_bytes(struct state *state, const void *bytes, size_t len)
{
    struct command command;
    const int rc = command_decode(&command, bytes, len);

    if (rc == HA_OK && command.level > command_level(&command, state)) {
        return HA_EREFUSED; /* members that do not speak it may be among those who read this */
    }
    return rc == HA_OK ? apply_command(state, &command) : rc;
}
