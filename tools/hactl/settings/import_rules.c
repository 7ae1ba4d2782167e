#include "tools/hactl/settings/import_rules.h"

#include <string.h>

#include "base/names.h"
#include "store/document/document_mask.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_faults.h"
#include "tools/hactl/settings/hba_rule.h"

#define REFUSED_LINES_MAX 50
#define BLANKS " \t\n"
#define TRUST "trust"
#define LOCAL_END "local all all reject"
#define HOST_END "host all all all reject"
/* By this comment a later import knows that the dynamic configuration's rules were not in force. */
#define MEMBERS_END HOST_END " # ends the pg_hba of a patroni.yml"
/* A gateway has a remote address like its clients, so these mean the same for both. */
#define SAME_AT_GATEWAYS "all 0.0.0.0/0 ::/0 ::0/0 127.0.0.1/* 127.0.0.0/8 ::1/128 localhost"

static void
warn(const struct import_rules *im, bool is_due, const char *text)
{
    if (is_due) {
        (void)json_array_append_new(im->warnings, json_string(text));
    }
}

static void
leave(const struct import_rules *im, const char *section, size_t i, const char *why)
{
    char key[64];

    (void)snprintf(key, sizeof key, "rule %zu of pg_%s", i + 1, section);
    (void)json_object_set_new(im->file->left_out, key, json_string(why));
}

/* ---- the text of a rule ---- */

/* The rule with a password in the place of `trust`, or NULL for any other. Without the rule, its
 * clients would meet the later ones, which may reject them. */
static json_t *
with_password(const char *line)
{
    const char *method = line;
    size_t method_len = 0;

    for (const char *at = line; hba_rule_next_field(&at) > 0; at += method_len) {
        method = at;
        method_len = hba_rule_next_field(&at);
    }
    return method_len == strlen(TRUST) && strncmp(method, TRUST, method_len) == 0
               ? json_sprintf("%.*sscram-sha-256", (int)(method - line), line)
               : NULL;
}

/* ---- what an agent accepts ---- */

/* The changes that add `n` of the lines, less comments. */
static json_t *
additions(const json_t *lines, const char *section, size_t first, size_t n)
{
    json_t *changes = json_array();

    for (size_t i = first; i < first + n && i < json_array_size(lines); i++) {
        const char *line = json_string_value(json_array_get(lines, i));

        line += strspn(line, BLANKS);
        size_t len = strlen(line);

        while (len > 0 && strchr(BLANKS, line[len - 1]) != NULL) {
            len--;
        }
        if (len > 0 && line[0] != '#') {
            json_t *tidy = json_stringn(line, len);

            (void)json_array_append_new(
                changes, document_change("add", section, NULL, NULL, json_string_value(tidy)));
            json_decref(tidy);
        }
    }
    return changes;
}

/* Lines are tried in runs, which are halved until a refused line stands alone. A map that is left
 * out admits nobody more, but an access rule that is left out may have rejected somebody. */
static enum exit_status
sift(const struct import_rules *im, const char *section, json_t *lines, json_t *taken)
{
    const size_t size = json_array_size(lines);
    enum exit_status status = EXIT_YES;

    for (size_t i = 0, n = size, n_refused = 0; i < size && status == EXIT_YES;) {
        json_t *some = additions(lines, section, i, n);
        json_t *refusal = n_refused < REFUSED_LINES_MAX
                              ? document_faults_ask(im->ch, DOCUMENT_ANY_VERSION, some)
                              : NULL;

        if (refusal == NULL) {
            (void)json_array_extend(taken, some);
            i += n;
            n *= 2;
        } else if (n > 1) {
            n /= 2;
        } else if (strcmp(section, "ident") == 0) {
            leave(im, section, i++, json_string_value(refusal));
            n_refused++;
        } else {
            status = change_fail(im->ch,
                                 EXIT_REFUSED,
                                 "rule %zu of pg_hba cannot be imported, and skipping it would "
                                 "change who can log in. Correct or remove it: %.600s",
                                 i + 1,
                                 json_string_value(refusal));
        }
        json_decref(refusal);
        json_decref(some);
    }
    return status;
}

/* ---- the declared rules ---- */

/* Their texts, with secrets masked; to be released. */
static json_t *
declared_lines(const struct import_rules *im, const char *section)
{
    json_t *lines = json_array();
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(im->page, "entries"), i, entry)
    {
        if (strcmp(picture_text(entry, "section"), section) == 0) {
            (void)json_array_append(lines, json_object_get(entry, "value"));
        }
    }
    return lines;
}

static void
replace(const struct import_rules *im, const char *section, json_t *taken)
{
    json_t *declared = declared_lines(im, section);
    json_t *kept = json_pack("{s:b, s:b}", HOST_END, true, MEMBERS_END, true);
    char shown[DOCUMENT_SHOWN_MAX];
    size_t n_gone = 0;

    for (size_t i = 0; i < json_array_size(taken); i++) {
        document_mask_text(picture_text(json_array_get(taken, i), "value"), shown, sizeof shown);
        (void)json_object_set_new(kept, shown, json_true());
    }
    for (size_t i = json_array_size(declared); i > 0; i--) {
        json_t *removal = document_change("remove", section, NULL, NULL, NULL);

        (void)json_object_set_new(removal, "line", json_integer((json_int_t)i));
        (void)json_array_append_new(im->changes, removal);
        n_gone += json_object_get(kept, json_string_value(json_array_get(declared, i - 1))) == NULL;
    }
    (void)json_array_extend(im->changes, taken);
    if (n_gone > 0) {
        (void)json_array_append_new(
            im->warnings,
            json_sprintf(
                named_format("the import removes existing rules of pg_%s that are not in the file "
                             "(%zu in total). To get them back, use hactl settings revert"),
                section,
                n_gone));
    }
    json_decref(kept);
    json_decref(declared);
}

/* ---- pg_hba ---- */

static void
warn_of_gateways(const struct import_rules *im, const json_t *taken)
{
    bool has_address = false;
    char field[64];

    for (size_t i = 0; i < json_array_size(taken); i++) {
        const char *line = picture_text(json_array_get(taken, i), "value");

        has_address |= strcmp(hba_rule_field(line, 0, field), "local") != 0 &&
                       !names_contain(SAME_AT_GATEWAYS, hba_rule_field(line, 3, field));
    }
    warn(im,
         has_address,
         "some rules depend on the client's address, but for connections through a gateway, "
         "PostgreSQL sees only the gateway's address. These rules therefore treat all clients of a "
         "gateway the same. To distinguish them, use PGPOOL_HBA or a firewall");
}

static enum exit_status
take_hba(const struct import_rules *im, json_t *lines)
{
    const enum patroni_place place = im->file->hba_place;
    json_t *taken = json_array();

    for (size_t i = 0; i < json_array_size(lines); i++) {
        const char *line = json_string_value(json_array_get(lines, i));
        json_t *safer = strstr(line, "# without password") == NULL ? with_password(line) : NULL;

        if (safer != NULL) {
            (void)json_array_set_new(lines, i, safer);
            leave(
                im,
                "hba",
                i,
                "the rule is imported without the method trust, so these clients need a password");
        }
    }
    const enum exit_status status = sift(im, "hba", lines, taken);

    warn_of_gateways(im, taken);
    warn(im,
         place == PATRONI_OF_BOOTSTRAP,
         named_text("the imported access rules may be incomplete. Patroni applied bootstrap.pg_hba "
                    "only once, after initdb's default rules for local clients, which are not "
                    "imported. Compare the output of hactl hba with the source's pg_hba.conf"));
    (void)json_array_append_new(taken, document_change("add", "hba", NULL, NULL, LOCAL_END));
    (void)json_array_append_new(
        taken,
        document_change(
            "add", "hba", NULL, NULL, place == PATRONI_OF_MEMBER ? MEMBERS_END : HOST_END));
    replace(im, "hba", taken);
    json_decref(taken);
    return status;
}

static enum exit_status
take_hba_if_in_force(const struct import_rules *im)
{
    json_t *lines = json_object_get(im->file->lines, "hba");
    json_t *declared = declared_lines(im, "hba");
    const size_t n = json_array_size(declared);
    const bool is_outranked =
        im->file->hba_place == PATRONI_OF_CLUSTER && n > 0 &&
        strcmp(json_string_value(json_array_get(declared, n - 1)), MEMBERS_END) == 0;

    json_decref(declared);
    warn(im,
         lines == NULL && n == 0,
         named_text("the file has no access rules, and by default every role can log in from any "
                    "address with its password. To use the source's rules, run hactl hba load "
                    "pg_hba.conf, and then hactl hba add '" HOST_END "'"));
    warn(
        im,
        is_outranked,
        named_text("the file's pg_hba rules were skipped, so the access rules are unchanged. The "
                   "current rules were imported from a patroni.yml, and Patroni would prefer those "
                   "too. To replace them anyway, run hactl hba, remove the last rule (the one that "
                   "rejects all other clients) with hactl hba remove, and import this file again"));
    if (is_outranked) {
        (void)json_object_set_new(
            im->file->left_out,
            "pg_hba",
            json_string("the rules imported from a patroni.yml take precedence"));
    }
    return lines == NULL || is_outranked ? EXIT_YES : take_hba(im, lines);
}

enum exit_status
import_rules_take(const struct import_rules *im)
{
    json_t *maps = json_object_get(im->file->lines, "ident");

    im->ch->has_stored_rules = true;
    enum exit_status status = take_hba_if_in_force(im);

    if (status == EXIT_YES && maps != NULL) {
        json_t *taken = json_array();

        status = sift(im, "ident", maps, taken);
        replace(im, "ident", taken);
        json_decref(taken);
    }
    return status;
}
