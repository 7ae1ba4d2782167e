#include "agent/config/config_tags.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config_value.h"
#include "agent/core/view/tags.h"
#include "base/fit.h"
#include "base/label.h"
#include "base/text.h"
#include "store/document/document_carried.h"
#include "store/document/tag.h"
#include "store/state/pins.h"
#include "store/state/voters.h"

#define NAME_LEN_MAX 32
#define VALUE_LEN_MAX 64
#define TAGS_MAX 24          /* of one member: every status page has those of all */
#define DELAY_MAX_S 1728000U /* 20 days; recovery_min_apply_delay ends a little later */

static const char *const KNOWN[] = {
    "nofailover", "nosync", "noloadbalance", "clonefrom", "priority", "delay", "upstream"};

/* Patroni's tags that have another name here, or no counterpart. */
static const struct {
    const char *name;
    const char *instead;
} OF_PATRONI[] = {
    {"replicatefrom", "Hawser calls this tag upstream"},
    {"failover_priority", "Hawser calls this tag priority"},
    {"sync_priority",
     "not supported, because commits wait for the fastest standbys; to exclude a standby, use the "
     "tag nosync"},
    {"nostream",
     "not supported, because every standby uses streaming replication; see the tags delay and "
     "upstream"},
};

/* ---- one tag ---- */

static int
parse_delay(const char *value, uint32_t *out_ms, struct err *err)
{
    uint32_t seconds = 0;

    if (config_parse_seconds(value, DELAY_MAX_S, &seconds)) {
        *out_ms = seconds * 1000;
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "delay=%s: invalid duration. Use a number with s, min, h or d, such as 1h (at "
                   "most 20d), or 0 for no delay",
                   value);
}

static int
take_switch(const struct tag *tag, struct core_config *core, struct err *err)
{
    bool *out = strcmp(tag->name, "nofailover") == 0  ? &core->is_nofailover
                : strcmp(tag->name, "nosync") == 0    ? &core->is_nosync
                : strcmp(tag->name, "clonefrom") == 0 ? &core->is_clonefrom
                                                      : &core->is_noloadbalance;

    if (!tag_parse_switch(tag->value, out)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: unknown value. Use true, false, on or off",
                       tag->name,
                       tag->value);
    }
    return HA_OK;
}

/* A free tag changes nothing. */
static int
take(const struct tag *tag, struct core_config *core, struct err *err)
{
    uint64_t priority;

    if (tag_is_switch(tag->name)) {
        return take_switch(tag, core, err);
    }
    if (strcmp(tag->name, "delay") == 0) {
        return parse_delay(tag->value, &core->delay_ms, err);
    }
    if (strcmp(tag->name, "upstream") == 0) {
        return config_parse_address(tag->name, tag->value, core->upstream, err);
    }
    if (strcmp(tag->name, "priority") == 0) {
        if (config_parse_number(tag->name, tag->value, 0, 1000, &priority, err) != HA_OK) {
            return HA_EINVAL;
        }
        core->priority = (uint16_t)priority;
    }
    return HA_OK;
}

/* A mistyped tag would be a free one, and do nothing without a word. */
static int
check_name(const char *name, struct err *err)
{
    const size_t len = strlen(name);

    if (len == 0 || len > NAME_LEN_MAX ||
        strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") != len) {
        return err_set(err,
                       HA_EINVAL,
                       "%.40s: invalid tag name. Use 1 to %d characters from a-z, 0-9, _ and -",
                       name,
                       NAME_LEN_MAX);
    }
    for (size_t i = 0; i < HA_COUNT_OF(OF_PATRONI); i++) {
        if (strcmp(name, OF_PATRONI[i].name) == 0) {
            return err_set(err, HA_EINVAL, "%s: %s", name, OF_PATRONI[i].instead);
        }
    }
    for (size_t i = 0; i < HA_COUNT_OF(KNOWN); i++) {
        const size_t distance = text_distance(name, len, KNOWN[i]);

        if (distance != 0 && distance <= (strlen(KNOWN[i]) < 8 ? 1U : 2U)) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: did you mean %s? A custom tag needs a name that differs more from "
                           "the built-in tags",
                           name,
                           KNOWN[i]);
        }
    }
    return HA_OK;
}

static bool
is_known(const char *name)
{
    for (size_t i = 0; i < HA_COUNT_OF(KNOWN); i++) {
        if (strcmp(name, KNOWN[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Other standbys do not get a reader's status, which the tags clonefrom and upstream rely on. */
static int
check_kind(const char *name, const struct declaration *d, const char *address, struct err *err)
{
    if (!is_known(name) || declaration_may_lead(d, address)) {
        return HA_OK;
    }
    if (!declaration_lists_reader(d, address)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s: this tag does not apply to a witness, which has no database, so remove "
                       "it. You can give a witness only custom tags",
                       name);
    }
    if (strcmp(name, "noloadbalance") == 0 || strcmp(name, "delay") == 0) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "%s: this tag does not apply to a reader, %s. Remove the tag. A reader can have "
                   "noloadbalance, delay and custom tags",
                   name,
                   strcmp(name, "clonefrom") == 0 || strcmp(name, "upstream") == 0
                       ? "because the other standbys do not know its state"
                       : "which never becomes the primary or confirms commits");
}

static int
check_entry(const struct document_entry *entry, const struct declaration *d, struct err *err)
{
    const struct tag tag = tag_of(entry);
    struct core_config core = {0};

    if (!declaration_lists(d, entry->scope)) {
        return err_set(err,
                       HA_EINVAL,
                       "this is not a member's address. Set each tag on one member at a time, "
                       "with: hactl tags set NODE NAME=VALUE");
    }
    if (check_name(tag.name, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (tag.value[0] == 0 || strlen(tag.value) > VALUE_LEN_MAX) {
        return err_set(err,
                       HA_EINVAL,
                       "%s: the value of this tag is empty or too long. Use 1 to %d bytes",
                       tag.name,
                       VALUE_LEN_MAX);
    }
    if (check_kind(tag.name, d, entry->scope, err) != HA_OK || take(&tag, &core, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (core.upstream[0] != 0 && !declaration_may_lead(d, core.upstream)) {
        return err_set(err,
                       HA_EINVAL,
                       "upstream=%s: a standby can replicate only from a member with a database. "
                       "Choose one from: hactl members",
                       tag.value);
    }
    return HA_OK;
}

/* ---- the tags of one member ---- */

/* The value of one tag of a member, or NULL. */
static const char *
value_of(const struct document *doc, const char *address, const char *name)
{
    struct tag tag;

    for (size_t at = 0; tag_next(doc, address, &at, &tag);) {
        if (strcmp(tag.name, name) == 0) {
            return tag.value;
        }
    }
    return NULL;
}

/* Returns how many tags the member has. */
static size_t
take_all(const struct document *doc, const char *address, struct core_config *core)
{
    struct tag tag;
    size_t n = 0;

    for (size_t at = 0; tag_next(doc, address, &at, &tag); n++) {
        (void)take(&tag, core, NULL);
    }
    if (core->upstream[0] != 0 && value_of(doc, address, "noloadbalance") == NULL) {
        core->is_noloadbalance = true; /* it serves reads only where somebody has said so */
    }
    return n;
}

static bool
is_nosync(const struct document *doc, const char *address)
{
    struct core_config tags = {0};

    (void)take_all(doc, address, &tags);
    return tags.is_nosync || tags_stand_aside(&tags);
}

static bool
would_block_commits(const struct document *doc, const struct declaration *d)
{
    unsigned n_counted = 0;

    for (size_t i = 0; i < d->n_members; i++) {
        n_counted +=
            d->members[i].kind == MEMBER_DATABASE && !is_nosync(doc, d->members[i].address);
    }
    return d->sync >= SYNC_QUORUM && n_counted < 2;
}

/* 0.2.0 took nosync=True for false, and so accepted it where nosync=true is refused. There it stays
 * false, or the update would stop all commits. */
static bool
is_nosync_ignored(const struct document *doc, const struct core_config *core, const char *address)
{
    const struct document_entry entry = {
        DOCUMENT_TAG, address, "nosync", value_of(doc, address, "nosync")};
    struct declaration d = core->declaration;
    struct core_config tags = {0};

    if (entry.value == NULL || strcmp(entry.value, tag_canonical(&entry)) == 0) {
        return false;
    }
    pins_lay_over(&core->pins, &d);
    (void)take_all(doc, address, &tags);
    return !tags_stand_aside(&tags) && would_block_commits(doc, &d);
}

/* Where there is no room, the member's own status still says it. */
static void
note_nosync(struct core_config *core, const char *address)
{
    for (size_t i = 0; i < HA_MEMBERS_MAX && strcmp(core->nosync[i], address) != 0; i++) {
        if (core->nosync[i][0] == 0) {
            (void)snprintf(core->nosync[i], sizeof core->nosync[i], "%s", address);
            return;
        }
    }
}

void
config_tags_apply(const struct document *doc, struct core_config *core)
{
    struct document_entry entry;

    core->is_clonefrom = false;
    core->delay_ms = 0;
    memset(core->upstream, 0, sizeof core->upstream);
    memset(core->nosync, 0, sizeof core->nosync);
    (void)take_all(doc, core->address, core);
    core->is_nosync = core->is_nosync && !is_nosync_ignored(doc, core, core->address);
    for (size_t at = 0; document_next(doc, &at, &entry);) {
        if (entry.section == DOCUMENT_TAG && is_known(tag_of(&entry).name) &&
            is_nosync(doc, entry.scope) && !is_nosync_ignored(doc, core, entry.scope)) {
            note_nosync(core, entry.scope);
        }
    }
}

static int
check_chain(const struct document *doc, const char *address, struct err *err)
{
    struct core_config hop = {0};

    (void)take_all(doc, address, &hop);
    for (size_t i = 0; i < HA_MEMBERS_MAX && hop.upstream[0] != 0; i++) {
        char next[HA_ADDRESS_MAX];

        if (strcmp(hop.upstream, address) == 0) {
            return err_set(err,
                           HA_EINVAL,
                           "upstream: these tags form a loop that leads back to this member; the "
                           "chain must end at a member without the tag upstream");
        }
        memcpy(next, hop.upstream, sizeof next);
        hop = (struct core_config){0};
        (void)take_all(doc, next, &hop);
        if (hop.delay_ms != 0) {
            return err_set(err,
                           HA_EINVAL,
                           "upstream: %s is a delayed standby, which sends no WAL for the length "
                           "of its delay after a restart; choose a member without a delay",
                           next);
        }
    }
    return HA_OK;
}

static int
check_member(const struct document *doc, const char *address, uint32_t slot_ttl_ms, struct err *err)
{
    static const char *const IMPLIED[] = {"nofailover", "nosync", "noloadbalance"};
    struct core_config tags = {0};

    if (take_all(doc, address, &tags) > TAGS_MAX) {
        return err_set(err,
                       HA_EINVAL,
                       "too many tags: the limit is %d. Remove one with hactl tags unset",
                       TAGS_MAX);
    }
    const size_t n_implied = tags.delay_ms != 0 ? 3 : tags.upstream[0] != 0 ? 2 : 0;

    for (size_t i = 0; i < n_implied; i++) {
        const char *value = value_of(doc, address, IMPLIED[i]);

        if (value != NULL && !tag_is_on(value)) {
            return err_set(err,
                           HA_EINVAL,
                           "%s=%s: a member with the tag %s always has the tag %s turned on, so "
                           "you cannot turn it off",
                           IMPLIED[i],
                           value,
                           tags.delay_ms != 0 ? "delay" : "upstream",
                           IMPLIED[i]);
        }
    }
    if (tags.delay_ms != 0 && tags.is_clonefrom) {
        return err_set(err,
                       HA_EINVAL,
                       "clonefrom: a delayed standby cannot be the source of a copy, because its "
                       "data is outdated; remove either the tag clonefrom or the tag delay");
    }
    if (fit_delay_outlasts_slot(tags.delay_ms, slot_ttl_ms)) {
        return err_set(err,
                       HA_EINVAL,
                       "delay: too long, because the member would lose its replication slot after "
                       "a restart, and would need a new copy of the data. Use a delay below "
                       "HA_SLOT_TTL, which is %u s, or raise that setting",
                       slot_ttl_ms / 1000);
    }
    return check_chain(doc, address, err);
}

/* ---- all of them ---- */

static int
check_whole(const struct document *doc,
            const struct declaration *d,
            uint32_t slot_ttl_ms,
            struct err *err)
{
    for (size_t i = 0; i < d->n_members; i++) {
        const char *address = d->members[i].address;

        if (check_member(doc, address, slot_ttl_ms, err) != HA_OK) {
            err_prefix(err, "cannot set the tags of %s", address);
            return HA_EINVAL;
        }
    }
    if (would_block_commits(doc, d)) {
        return err_set(
            err,
            HA_EINVAL,
            "with HA_SYNC=quorum or strict, these tags could block commits indefinitely. At least "
            "two database members must have none of the tags nosync, delay and upstream");
    }
    return HA_OK;
}

int
config_tags_judge(const struct document *before,
                  const struct document *candidate,
                  const struct declaration *declaration,
                  uint32_t slot_ttl_ms,
                  struct err *err)
{
    struct document_entry entry;

    for (size_t at = 0; document_next(candidate, &at, &entry);) {
        if (entry.section == DOCUMENT_TAG && !document_has(before, &entry) &&
            strcmp(entry.name, CARRIED_ENTRY) != 0 &&
            check_entry(&entry, declaration, err) != HA_OK) {
            err_prefix(err, "cannot set the tags of %s", entry.scope);
            return HA_EINVAL;
        }
    }
    return check_whole(candidate, declaration, slot_ttl_ms, err);
}

int
config_tags_judge_labels(const char *labels, const struct core_config *core, struct err *err)
{
    static struct document empty; /* a constant would take its whole size in the program */
    static struct document doc;
    struct label label;
    int rc;

    doc.len = 0;
    while ((rc = label_next(&labels, &label, err)) == HA_OK) {
        const struct document_entry entry = {DOCUMENT_TAG, label.address, label.name, label.value};

        if (document_unset(&doc, &entry)) {
            return err_set(err,
                           HA_EINVAL,
                           "on the Swarm node %s, the tag %s is set by two labels. List them with "
                           "`docker node inspect NODE`, and remove one with `docker node update "
                           "--label-rm LABEL NODE`",
                           label.address,
                           tag_of(&entry).name);
        }
        if (document_set(&doc, &entry, err) != HA_OK) {
            return HA_EINVAL;
        }
    }
    return rc != HA_ENOTFOUND
               ? rc
               : config_tags_judge(&empty, &doc, &core->declaration, core->slot_ttl_ms, err);
}
