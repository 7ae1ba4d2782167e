/*
 * hactl completion: a script for bash or zsh, from verbs.def and the table of options.
 */
#include <string.h>

#include "tools/hactl/args.h"
#include "tools/hactl/common/options.h"
#include "tools/hactl/verbs.h"

/*
 * Both shells run this function. It sets `offer` to what may follow the arguments that it gets, or
 * to FILE. Members are asked of the agents that the environment or --url names.
 */
static const char OFFER_HEAD[] =
    "_hactl_offer() {\n"
    "    local program=$1 current=$2 verb= before= url= item\n"
    "    shift 2\n"
    "    for item in \"$@\"; do\n"
    "        case $before in\n"
    "        -u|--url) url=$item ;;\n"
    "        -c|--config-file|--timeout|--color) ;;\n"
    "        *) case $item in -*) ;; *) verb=${verb:-$item} ;; esac ;;\n"
    "        esac\n"
    "        before=$item\n"
    "    done\n";

static const char OFFER_TAIL[] =
    "    case $offer in *NODE)\n"
    "        offer=\"${offer%NODE} $(HA_URL=${url:-${HA_URL-}} \"$program\" list -f tsv "
    "2>/dev/null |\n"
    "            sed 1d | cut -f 2 | grep -x '[[:alnum:]._:-]*' | tr '\\n' ' ')\" ;;\n"
    "    esac\n"
    "}\n";

static const char BASH_TAIL[] =
    "_hactl() {\n"
    "    local offer line=${COMP_LINE:0:COMP_POINT} current=${COMP_WORDS[COMP_CWORD]} typed\n"
    "    # COMP_WORDS would split a URL at its colons.\n"
    "    read -ra typed <<<\"${line%\"$current\"}\"\n"
    "    _hactl_offer \"${typed[0]}\" \"$current\" \"${typed[@]:1}\"\n"
    "    if [ \"$offer\" = FILE ]; then\n"
    "        mapfile -t COMPREPLY < <(compgen -f -- \"$current\")\n"
    "    else\n"
    "        mapfile -t COMPREPLY < <(compgen -W \"$offer\" -- \"$current\")\n"
    "    fi\n"
    "}\n"
    "complete -F _hactl hactl\n";

static const char ZSH_TAIL[] =
    "_hactl() {\n"
    "    local offer\n"
    "    _hactl_offer $words[1] \"$words[CURRENT]\" \"${(@)words[2,CURRENT-1]}\"\n"
    "    if [[ $offer = FILE ]]; then _files; else compadd -- ${=offer}; fi\n"
    "}\n"
    "if [[ $funcstack[1] = _hactl ]]; then _hactl \"$@\"; else compdef _hactl hactl; fi\n";

/* What a usage such as "[set|unset] [NODE]" allows: what is in lower case, and members. */
static void
print_choices(const char *usage, FILE *to)
{
    static const char LOWER[] = "abcdefghijklmnopqrstuvwxyz";
    const bool has_member = strstr(usage, "NODE") != NULL || strstr(usage, "[TO]") != NULL ||
                            strstr(usage, "PRIMARY") != NULL;

    (void)fputs("offer='", to);
    for (const char *at = usage + strcspn(usage, LOWER); *at != 0; at += strcspn(at, LOWER)) {
        (void)fprintf(to, "%.*s ", (int)strspn(at, LOWER), at);
        at += strspn(at, LOWER);
    }
    (void)fprintf(to, "%s'", strcmp(usage, "FILE") == 0 ? usage : has_member ? "NODE" : "");
}

static void
print_values(const char *verb, FILE *to)
{
    const struct option_row *row;

    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        if (row->arg == NULL || row->arg[0] == '[' || !options_is_for(row, args_verb(verb)) ||
            (verb[0] != 0 && row->variant == NULL)) {
            continue;
        }
        const char *pattern = verb[0] == 0 ? "*" : verb;

        (void)fprintf(to, "    %s/--%s", pattern, row->name);
        if (row->letter != 0) {
            (void)fprintf(to, "|%s/-%c", pattern, row->letter);
        }
        (void)fputs(") ", to);
        print_choices(row->arg, to);
        (void)fputs(" ;;\n", to);
    }
}

static void
print_options(const char *verb, FILE *to)
{
    const struct option_row *row;

    (void)fprintf(to, "        %s/-*) offer='", verb);
    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        if (options_is_for(row, args_verb(verb))) {
            (void)fprintf(to, "--%s ", row->name);
        }
    }
    (void)fputs("' ;;\n", to);
}

static void
print_offer(FILE *to)
{
    const struct verb *verb;

    (void)fputs(OFFER_HEAD, to);
    (void)fputs("    case $verb/$before in\n", to);
    print_values("", to);
    for (size_t i = 0; (verb = args_verb_at(i)) != NULL; i++) {
        if (verb->group == NULL) {
            print_values(verb->name, to);
        }
    }
    (void)fputs("    *)\n        case $verb/$current in\n", to);
    print_options("", to);
    (void)fputs("        /*) offer='", to);
    for (size_t i = 0; (verb = args_verb_at(i)) != NULL; i++) {
        (void)fprintf(to, "%s%s", verb->name, verb->group == NULL ? " " : "");
    }
    (void)fputs("' ;;\n", to);
    for (size_t i = 0; (verb = args_verb_at(i)) != NULL; i++) {
        if (verb->group != NULL) {
            continue;
        }
        print_options(verb->name, to);
        (void)fprintf(to, "        %s/*) ", verb->name);
        print_choices(verb->args, to);
        (void)fputs(" ;;\n", to);
    }
    (void)fputs("        *) offer= ;;\n        esac ;;\n    esac\n", to);
    (void)fputs(OFFER_TAIL, to);
}

enum exit_status
verb_completion(struct context *c)
{
    const char *shell = c->options.words[0];
    FILE *to = c->out;
    const bool is_zsh = strcmp(shell, "zsh") == 0;

    if (!is_zsh && strcmp(shell, "bash") != 0) {
        named_fputs("hactl: usage: hactl completion bash|zsh\n", c->err);
        return EXIT_USAGE;
    }
    (void)fprintf(
        to, UNNAMED("%s# Made by: hactl completion %s\n"), is_zsh ? "#compdef hactl\n" : "", shell);
    print_offer(to);
    (void)fputs(is_zsh ? ZSH_TAIL : BASH_TAIL, to);
    return EXIT_YES;
}
