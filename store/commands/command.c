#include "store/commands/command.h"

#include <string.h>

#include "base/codec.h"
#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply_site.h"
#include "store/commands/command_appoint.h"
#include "store/commands/command_settings.h"
#include "store/commands/declaration_codec.h"
#include "store/commands/upgrade.h"
#include "store/state/position.h"

static void
put_sync(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->sync.reign);
    codec_put_u64(w, c->sync.generation);
    codec_put_u64(w, c->sync.epoch);
    codec_put_u64(w, c->sync.set);
    codec_put_u8(w, c->sync.count);
    codec_put_u8(w, c->sync.lost);
}

static void
put_recover(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->recover.era);
    codec_put_u64(w, c->recover.survivor);
    codec_put_u64(w, c->recover.wall_ms);
    codec_put_bool(w, c->recover.is_failover);
    codec_put_u32(w, c->recover.n_dead);
    w->failed = w->failed || c->recover.n_dead > HA_VOTERS_MAX;
    for (uint32_t i = 0; i < c->recover.n_dead && i < HA_VOTERS_MAX; i++) {
        codec_put_text(w, c->recover.dead[i]);
    }
}

static void
get_recover(struct codec_reader *r, struct command *c)
{
    c->recover.era = codec_get_u64(r);
    c->recover.survivor = codec_get_u64(r);
    c->recover.wall_ms = codec_get_u64(r);
    c->recover.is_failover = codec_get_bool(r);
    c->recover.n_dead = codec_get_u32(r);
    r->failed = r->failed || c->recover.n_dead > HA_VOTERS_MAX;
    for (uint32_t i = 0; !r->failed && i < c->recover.n_dead; i++) {
        codec_get_text(r, c->recover.dead[i], sizeof c->recover.dead[i]);
    }
}

static void
put_opened(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->opened.reign);
    codec_put_u64(w, c->opened.holder);
    codec_put_u64(w, c->opened.sysid);
    codec_put_u64(w, c->opened.fork_lsn);
    codec_put_u64(w, c->opened.lineage);
    codec_put_u32(w, c->opened.timeline);
}

static void
put_members(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->members.generation);
    codec_put_text(w, c->members.spec.address);
    codec_put_u8(w, c->members.spec.kind);
    codec_put_u64(w, c->members.nonce);
}

static void
get_members(struct codec_reader *r, struct command *c)
{
    c->members.generation = codec_get_u64(r);
    codec_get_text(r, c->members.spec.address, sizeof c->members.spec.address);
    c->members.spec.kind = codec_get_u8(r);
    c->members.nonce = codec_get_u64(r);
}

static void
put_rebuild(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->rebuild.member);
    codec_put_u64(w, c->rebuild.reign);
    codec_put_u64(w, c->rebuild.sysid);
    codec_put_u8(w, c->rebuild.rung);
}

static void
get_rebuild(struct codec_reader *r, struct command *c)
{
    c->rebuild.member = codec_get_u64(r);
    c->rebuild.reign = codec_get_u64(r);
    c->rebuild.sysid = codec_get_u64(r);
    c->rebuild.rung = codec_get_u8(r);
}

static void
put_register(struct codec_writer *w, const struct command *c)
{
    codec_put_text(w, c->member_register.address);
    codec_put_text(w, c->member_register.name);
    codec_put_u64(w, c->member_register.nonce);
    codec_put_u8(w, c->member_register.level);
}

static void
put_vacate(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->vacate.reign);
    codec_put_u64(w, c->vacate.holder);
    codec_put_u64(w, c->vacate.final_lsn);
    codec_put_text(w, c->vacate.why);
}

static void
put_declare(struct codec_writer *w, const struct command *c)
{
    codec_put_text(w, c->declare.declarer);
    declaration_put(w, &c->declare.declaration);
    codec_put_bool(w, c->declare.is_anew);
}

static void
put_accept(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->accept.reign);
    codec_put_u64(w, c->accept.epoch);
    codec_put_u64(w, c->accept.member);
    codec_put_u64(w, c->accept.wall_ms);
    codec_put_u64(w, c->accept.lineage);
    codec_put_u64(w, c->accept.fork_lsn);
    codec_put_u32(w, c->accept.timeline);
    codec_put_bool(w, c->accept.is_forced);
}

static void
put_admission(struct codec_writer *w, const struct command *c)
{
    if (c->type == COMMAND_KEY) {
        codec_put_bytes(w, c->key.bytes, sizeof c->key.bytes);
    } else {
        codec_put_text(w, c->address);
    }
}

static void
put_found(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->found.cluster_id);
    declaration_put(w, &c->found.declaration);
}

static void
put_handover(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->handover.reign);
    codec_put_u64(w, c->handover.to);
}

static void
put_settle(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->settle.generation);
    codec_put_u64(w, c->settle.holder);
}

static void
put_later(struct codec_writer *w, const struct command *c)
{
    switch (c->type) {
    case COMMAND_KEY:
    case COMMAND_EXPEL:
    case COMMAND_READMIT:
        put_admission(w, c);
        break;
    case COMMAND_UPGRADE:
        upgrade_put_command(w, &c->upgrade);
        break;
    case COMMAND_SITE:
    case COMMAND_FOLLOWED:
        command_site_put(w, c);
        break;
    case COMMAND_POSITION:
        position_put_command(w, c);
        break;
#ifdef HA_TEST_NEXT_LEVEL
    case COMMAND_NEXT:
        codec_put_u64(w, c->next_reign);
        break;
#endif
    default:
        w->failed = true;
        break;
    }
}

static void
put_body(struct codec_writer *w, const struct command *c, uint8_t level)
{
    switch (c->type) {
    case COMMAND_FOUND:
        put_found(w, c);
        break;
    case COMMAND_REGISTER:
        put_register(w, c);
        break;
    case COMMAND_DECLARE:
        put_declare(w, c);
        break;
    case COMMAND_MEMBER_ADD:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_REPLACE:
    case COMMAND_MEMBER_TURN:
        put_members(w, c);
        break;
    case COMMAND_REBUILD:
        put_rebuild(w, c);
        break;
    case COMMAND_SETTLE:
        put_settle(w, c);
        break;
    case COMMAND_APPOINT:
        command_appoint_put(w, c, level);
        break;
    case COMMAND_HANDOVER:
        put_handover(w, c);
        break;
    case COMMAND_VACATE:
        put_vacate(w, c);
        break;
    case COMMAND_OPENED:
        put_opened(w, c);
        break;
    case COMMAND_SYNC:
        put_sync(w, c);
        break;
    case COMMAND_SETTINGS:
    case COMMAND_DOCUMENT:
    case COMMAND_PINS:
        command_settings_put(w, c);
        break;
    case COMMAND_ACCEPT:
        put_accept(w, c);
        break;
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
        break;
    case COMMAND_RECOVER:
        put_recover(w, c);
        break;
    case COMMAND_LEVEL:
    case COMMAND_LEVEL_WISH:
        codec_put_u8(w, c->type == COMMAND_LEVEL ? c->to_level : c->level_wish);
        break;
    default:
        put_later(w, c);
        break;
    }
}

static void
get_sync(struct codec_reader *r, struct command *c)
{
    c->sync.reign = codec_get_u64(r);
    c->sync.generation = codec_get_u64(r);
    c->sync.epoch = codec_get_u64(r);
    c->sync.set = codec_get_u64(r);
    c->sync.count = codec_get_u8(r);
    c->sync.lost = codec_get_u8(r);
}

static void
get_opened(struct codec_reader *r, struct command *c)
{
    c->opened.reign = codec_get_u64(r);
    c->opened.holder = codec_get_u64(r);
    c->opened.sysid = codec_get_u64(r);
    c->opened.fork_lsn = codec_get_u64(r);
    c->opened.lineage = codec_get_u64(r);
    c->opened.timeline = codec_get_u32(r);
}

static void
get_register(struct codec_reader *r, struct command *c)
{
    codec_get_text(r, c->member_register.address, sizeof c->member_register.address);
    codec_get_text(r, c->member_register.name, sizeof c->member_register.name);
    c->member_register.nonce = codec_get_u64(r);
    c->member_register.level = codec_get_u8(r);
}

static void
get_vacate(struct codec_reader *r, struct command *c)
{
    c->vacate.reign = codec_get_u64(r);
    c->vacate.holder = codec_get_u64(r);
    c->vacate.final_lsn = codec_get_u64(r);
    codec_get_text(r, c->vacate.why, sizeof c->vacate.why);
}

static void
get_declare(struct codec_reader *r, struct command *c)
{
    codec_get_text(r, c->declare.declarer, sizeof c->declare.declarer);
    declaration_get(r, &c->declare.declaration);
    c->declare.is_anew = codec_get_bool(r);
}

static void
get_accept(struct codec_reader *r, struct command *c)
{
    c->accept.reign = codec_get_u64(r);
    c->accept.epoch = codec_get_u64(r);
    c->accept.member = codec_get_u64(r);
    c->accept.wall_ms = codec_get_u64(r);
    c->accept.lineage = codec_get_u64(r);
    c->accept.fork_lsn = codec_get_u64(r);
    c->accept.timeline = codec_get_u32(r);
    c->accept.is_forced = codec_get_bool(r);
}

static void
get_admission(struct codec_reader *r, struct command *c)
{
    if (c->type == COMMAND_KEY) {
        codec_get_bytes(r, c->key.bytes, sizeof c->key.bytes);
    } else {
        codec_get_text(r, c->address, sizeof c->address);
    }
}

static void
get_found(struct codec_reader *r, struct command *c)
{
    c->found.cluster_id = codec_get_u64(r);
    declaration_get(r, &c->found.declaration);
}

static void
get_handover(struct codec_reader *r, struct command *c)
{
    c->handover.reign = codec_get_u64(r);
    c->handover.to = codec_get_u64(r);
}

static void
get_settle(struct codec_reader *r, struct command *c)
{
    c->settle.generation = codec_get_u64(r);
    c->settle.holder = codec_get_u64(r);
}

static void
get_later(struct codec_reader *r, struct command *c)
{
    switch (c->type) {
    case COMMAND_KEY:
    case COMMAND_EXPEL:
    case COMMAND_READMIT:
        get_admission(r, c);
        break;
    case COMMAND_UPGRADE:
        upgrade_get_command(r, &c->upgrade);
        break;
    case COMMAND_SITE:
    case COMMAND_FOLLOWED:
        command_site_get(r, c);
        break;
    case COMMAND_POSITION:
        position_get_command(r, c);
        break;
#ifdef HA_TEST_NEXT_LEVEL
    case COMMAND_NEXT:
        c->next_reign = codec_get_u64(r);
        break;
#endif
    default:
        r->failed = true;
        break;
    }
}

static void
get_body(struct codec_reader *r, struct command *c)
{
    switch (c->type) {
    case COMMAND_FOUND:
        get_found(r, c);
        break;
    case COMMAND_REGISTER:
        get_register(r, c);
        break;
    case COMMAND_DECLARE:
        get_declare(r, c);
        break;
    case COMMAND_MEMBER_ADD:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_REPLACE:
    case COMMAND_MEMBER_TURN:
        get_members(r, c);
        break;
    case COMMAND_REBUILD:
        get_rebuild(r, c);
        break;
    case COMMAND_SETTLE:
        get_settle(r, c);
        break;
    case COMMAND_APPOINT:
        command_appoint_get(r, c);
        break;
    case COMMAND_HANDOVER:
        get_handover(r, c);
        break;
    case COMMAND_VACATE:
        get_vacate(r, c);
        break;
    case COMMAND_OPENED:
        get_opened(r, c);
        break;
    case COMMAND_SYNC:
        get_sync(r, c);
        break;
    case COMMAND_SETTINGS:
    case COMMAND_DOCUMENT:
    case COMMAND_PINS:
        command_settings_get(r, c);
        break;
    case COMMAND_ACCEPT:
        get_accept(r, c);
        break;
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
        break;
    case COMMAND_RECOVER:
        get_recover(r, c);
        break;
    case COMMAND_LEVEL:
    case COMMAND_LEVEL_WISH:
        *(c->type == COMMAND_LEVEL ? &c->to_level : &c->level_wish) = codec_get_u8(r);
        break;
    default:
        get_later(r, c);
        break;
    }
}

/* The level that brought a command. */
static uint8_t
type_level(uint8_t type)
{
#ifdef HA_TEST_NEXT_LEVEL
    if (type == COMMAND_NEXT) {
        return LEVEL_HIGHEST;
    }
#endif
    if (type > COMMAND_PINS) {
        return type == COMMAND_POSITION ? LEVEL_POSITION : LEVEL_LIFE;
    }
    if (type >= COMMAND_DOCUMENT) {
        return LEVEL_DOCUMENT;
    }
    return type >= COMMAND_KEY ? LEVEL_VERIFIED : LEVEL_LOWEST;
}

/* Programs of the levels before 4 cannot read a declaration of more than nine members. */
static bool
has_form(const struct command *c, uint8_t level)
{
    const size_t n = c->type == COMMAND_FOUND     ? c->found.declaration.n_members
                     : c->type == COMMAND_DECLARE ? c->declare.declaration.n_members
                                                  : 0;

    return type_level(c->type) <= level && (level >= LEVEL_LIFE || n <= HA_VOTERS_MAX);
}

uint8_t
command_level(const struct command *command, const struct state *state)
{
    if (command->type != COMMAND_FOUND || state->cluster_id != 0) {
        return state_level(state);
    }
    return command->level != 0 && command->level < level_of_founding() ? command->level
                                                                       : level_of_founding();
}

size_t
command_bytes_max(const struct command *command)
{
    return COMMAND_BYTES_MAX + (command->type == COMMAND_DOCUMENT ? command->document.len : 0);
}

size_t
command_encode(const struct command *command, uint8_t level, void *out, size_t size)
{
    struct codec_writer w;

    REQUIRE(level_is_spoken(level), "no level is in force that this program does not speak");
    if (!has_form(command, level)) {
        return 0;
    }
    codec_writer_init(&w, out, size);
    codec_put_u8(&w, level);
    codec_put_u8(&w, command->type);
    codec_put_u64(&w, command->origin);
    codec_put_u64(&w, command->counter);
    put_body(&w, command, level);
    codec_put_padding(&w, 8);
    ENSURE(w.failed || w.len % 8 == 0, "libraft 0.15 corrupts any other length");
    return w.failed ? 0 : w.len;
}

int
command_decode(struct command *command, const void *bytes, size_t len)
{
    struct codec_reader r;

    memset(command, 0, sizeof *command);
    codec_reader_init(&r, bytes, len);
    command->level = codec_get_u8(&r);
    if (!r.failed && !level_is_spoken(command->level)) {
        return HA_EVERSION;
    }
    command->type = codec_get_u8(&r);
    command->origin = codec_get_u64(&r);
    command->counter = codec_get_u64(&r);
    get_body(&r, command);
    while (!r.failed && r.left > 0) { /* what is left may only be padding */
        if (r.left >= 8 || codec_get_u8(&r) != 0) {
            return HA_ECORRUPT;
        }
    }
    if (r.failed || len % 8 != 0 || !has_form(command, command->level)) {
        return HA_ECORRUPT;
    }
    if (command->type == COMMAND_LEVEL && command->to_level > level_highest()) {
        command->level = command->to_level;
        return HA_EVERSION;
    }
    return HA_OK;
}

const char *
command_type_text(uint8_t type)
{
    static const char *const TEXT[COMMAND_TYPE_COUNT] = {
        [COMMAND_FOUND] = "found",
        [COMMAND_REGISTER] = "register",
        [COMMAND_DECLARE] = "declare",
        [COMMAND_MEMBER_ADD] = "member_add",
        [COMMAND_MEMBER_REMOVE] = "member_remove",
        [COMMAND_MEMBER_REPLACE] = "member_replace",
        [COMMAND_SETTLE] = "settle",
        [COMMAND_APPOINT] = "appoint",
        [COMMAND_HANDOVER] = "handover",
        [COMMAND_VACATE] = "vacate",
        [COMMAND_OPENED] = "opened",
        [COMMAND_SYNC] = "sync",
        [COMMAND_SETTINGS] = "settings",
        [COMMAND_PAUSE] = "pause",
        [COMMAND_RESUME] = "resume",
        [COMMAND_RECOVER] = "recover",
        [COMMAND_REBUILD] = "rebuild",
        [COMMAND_LEVEL] = "level",
        [COMMAND_LEVEL_WISH] = "level_wish",
        [COMMAND_ACCEPT] = "accept",
        [COMMAND_KEY] = "key",
        [COMMAND_EXPEL] = "expel",
        [COMMAND_READMIT] = "readmit",
        [COMMAND_DOCUMENT] = "document",
        [COMMAND_PINS] = "pins",
        [COMMAND_MEMBER_TURN] = "member_turn",
        [COMMAND_UPGRADE] = "upgrade",
        [COMMAND_SITE] = "site",
        [COMMAND_FOLLOWED] = "followed",
        [COMMAND_POSITION] = "position",
#ifdef HA_TEST_NEXT_LEVEL
        [COMMAND_NEXT] = "next",
#endif
    };

    return type < COMMAND_TYPE_COUNT && TEXT[type] != NULL ? TEXT[type] : "unknown";
}
