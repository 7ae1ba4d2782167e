#include "tools/hactl/common/selection.h"

#include <string.h>

enum wanted_role { ROLE_ANY = 0, ROLE_PRIMARY, ROLE_STANDBY, ROLE_UNKNOWN };

#define ROLES_ADVICE "use primary, leader, replica, standby or any"

static enum wanted_role
role_of(const char *text)
{
    static const struct {
        const char *text;
        enum wanted_role role;
    } ROLES[] = {{"any", ROLE_ANY},
                 {"primary", ROLE_PRIMARY},
                 {"leader", ROLE_PRIMARY},
                 {"master", ROLE_PRIMARY},
                 {"replica", ROLE_STANDBY},
                 {"standby", ROLE_STANDBY}};

    for (size_t i = 0; text != NULL && i < HA_COUNT_OF(ROLES); i++) {
        if (strcmp(text, ROLES[i].text) == 0) {
            return ROLES[i].role;
        }
    }
    return text == NULL ? ROLE_ANY : ROLE_UNKNOWN;
}

const char *
selection_role(const struct options *o)
{
    const enum wanted_role role = role_of(o->role);

    return role == ROLE_PRIMARY ? "primary" : role == ROLE_STANDBY ? "replica" : NULL;
}

/* The holder counts as the primary also while its server restarts. */
static bool
is_primary(const json_t *picture, const json_t *m)
{
    return strcmp(picture_text(picture, "holder"), picture_text(m, "address")) == 0;
}

static bool
is_database(const json_t *m)
{
    return strcmp(picture_text(m, "kind"), "database") == 0;
}

/* A member that has the cluster's name is meant when it stands alone: that is the smaller deed. */
int
selection_skip_cluster(const struct options *o, int n_words, const json_t *picture)
{
    return n_words > 0 && o->words[0][0] != 0 &&
           strcmp(o->words[0], picture_text(picture, "scope")) == 0 &&
           (n_words > 1 || picture_member(picture, o->words[0]) == NULL);
}

void
selection_refuse(struct change *ch, const json_t *picture, const char *who)
{
    change_note(ch,
                "%.80s is not a member of the cluster %.80s%s",
                who,
                picture_word(picture, "scope"),
                picture_member_hint(picture, who));
}

static bool
is_named(const struct options *o, int first, int end, const json_t *picture, const json_t *m)
{
    for (int i = first; i < end; i++) {
        if (picture_member(picture, o->words[i]) == m) {
            return true;
        }
    }
    return false;
}

static void
add(const struct change *ch, const struct answers *answers, const json_t *m, struct selection *out)
{
    struct selected *s = &out->at[out->n];
    const size_t len = strlen(out->names);

    (void)snprintf(s->name, sizeof s->name, "%s", picture_word(m, "name"));
    (void)snprintf(s->address, sizeof s->address, "%s", picture_text(m, "address"));
    change_url_of(ch, answers, s->address, s->url);
    (void)snprintf(out->names + len,
                   sizeof out->names - len,
                   "%s%s",
                   len > 0 ? ", " : "",
                   picture_word(m, "name"));
    out->n++;
}

static void
select_members(const struct change *ch,
               const struct answers *answers,
               int n_words,
               bool keeps_silent,
               struct selection *out)
{
    const struct options *o = &ch->context->options;
    const json_t *picture = picture_best(answers);
    const json_t *members = json_object_get(picture, "members");
    const int first = selection_skip_cluster(o, n_words, picture);
    const size_t n = json_array_size(members);

    out->is_whole = first == n_words && role_of(o->role) == ROLE_ANY;
    for (size_t i = 0; i < 2 * n && out->n < HA_COUNT_OF(out->at); i++) {
        const json_t *m = json_array_get(members, i < n ? i : i - n);
        const enum wanted_role role = i < n ? ROLE_STANDBY : ROLE_PRIMARY;

        if (is_primary(picture, m) != (role == ROLE_PRIMARY) ||
            (role_of(o->role) != ROLE_ANY && role_of(o->role) != role) ||
            (first < n_words ? !is_named(o, first, n_words, picture, m) : !is_database(m))) {
            continue;
        }
        if (first < n_words || keeps_silent || picture_bool(m, "is_fresh")) {
            add(ch, answers, m, out);
        } else {
            named_fprintf(ch->context->err,
                          "hactl: warning: skipping %s, because it does not respond\n",
                          picture_word(m, "name"));
        }
    }
}

enum exit_status
selection_make(struct change *ch, int n_words, bool keeps_silent, struct selection *out)
{
    const struct options *o = &ch->context->options;
    struct answers answers;

    memset(out, 0, sizeof *out);
    if (role_of(o->role) == ROLE_UNKNOWN) {
        named_fprintf(
            ch->context->err, "hactl: --role %s: unknown role; " ROLES_ADVICE "\n", o->role);
        return EXIT_USAGE;
    }
    const json_t *picture = change_look(ch, &answers, false);

    if (picture == NULL) {
        return change_report(ch, EXIT_UNREACHABLE, "");
    }
    select_members(ch, &answers, n_words, keeps_silent, out);
    change_note(ch,
                "none of the selected members both has that role and responds. To see the members, "
                "run: hactl status");
    for (int i = n_words - 1; i >= selection_skip_cluster(o, n_words, picture); i--) {
        if (picture_member(picture, o->words[i]) == NULL) {
            selection_refuse(ch, picture, o->words[i]);
            out->n = 0;
        }
    }
    answers_free(&answers);
    return out->n > 0 ? EXIT_YES : change_report(ch, EXIT_REFUSED, "");
}

void
selection_speak_to(struct change *ch, const struct selected *member)
{
    memcpy(ch->context->agents.urls[0], member->url, sizeof member->url);
    ch->context->agents.n = 1;
}

static const json_t *
any_standby(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    const json_t *best = picture_standby_to_read(picture);

    for (size_t i = 0; best == NULL && i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        best = picture_bool(m, "is_fresh") && picture_bool(m, "is_streaming") ? m : NULL;
    }
    return best;
}

const json_t *
selection_one(const struct options *o, const json_t *picture, struct err *err)
{
    const enum wanted_role role = o->role == NULL ? ROLE_PRIMARY : role_of(o->role);
    const char *leader = picture_leader(picture);
    const json_t *m = leader[0] == 0 ? NULL : picture_member(picture, leader);

    if (role == ROLE_UNKNOWN || (o->role != NULL && o->member != NULL)) {
        (void)err_set(
            err, HA_EINVAL, "--role: " ROLES_ADVICE "; you cannot combine --role with --member");
        return NULL;
    }
    if (o->member != NULL) {
        m = picture_member(picture, o->member);
        (void)err_set(err,
                      HA_ENOTFOUND,
                      "%.80s is not a member with a database%s",
                      o->member,
                      picture_member_hint(picture, o->member));
    } else if (role == ROLE_STANDBY || (role == ROLE_ANY && m == NULL)) {
        m = any_standby(picture);
        (void)err_set(
            err, HA_ENOTFOUND, "no standby is replicating. To see why, run: hactl status");
    } else {
        (void)err_set(err,
                      HA_ENOTFOUND,
                      "there is no primary. To see the cause and the fix, run: hactl status");
    }
    return is_database(m) ? m : NULL;
}
