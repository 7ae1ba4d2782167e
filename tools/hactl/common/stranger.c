#include "tools/hactl/common/stranger.h"

#include "tools/hactl/common/picture.h"

#define VERSION_MAX 32

/* As the agent says; "?" when it does not. */
static void
ask_version(const struct answer *answer, char out[VERSION_MAX])
{
    struct agents one = {.n = 1, .client = answer->client};
    struct answers answers;

    (void)snprintf(one.urls[0], sizeof one.urls[0], "%s", answer->url);
    client_ask_all(&one, "/hawser/status", &answers);
    (void)snprintf(out, VERSION_MAX, "%.31s", picture_word(answers.at[0].json, "agent.version"));
    answers_free(&answers);
}

bool
stranger_knows_not(const struct answer *answer)
{
    return answer->status == 404 || answer->status == 405;
}

bool
stranger_say(const struct answer *answer, const char *verb, char *out, size_t size)
{
    const char *lacks = answer->status == 200 ? picture_lacks(answer->json) : NULL;
    char version[VERSION_MAX];

    if (stranger_knows_not(answer)) {
        ask_version(answer, version);
        named_snprintf(out,
                       size,
                       "the agent (version %s) does not support `hactl %s` of version %s. Update "
                       "the agent, or use the hactl from the agent's image",
                       version,
                       verb,
                       HAWSER_VERSION);
        return true;
    }
    if (lacks != NULL) {
        (void)snprintf(
            out,
            size,
            UNNAMED("the agent (version %s) does not report \"%s\", which hactl %s needs. Use "
                    "the hactl from the agent's image"),
            picture_word(answer->json, "agent.version"),
            lacks,
            HAWSER_VERSION);
        return true;
    }
    return false;
}

const char *
stranger_reason(const struct context *c, const struct answer *a)
{
    static char text[512];

    if (stranger_say(a, c->options.verb, text, sizeof text)) {
        return text;
    }
    if (a->json != NULL && picture_text(a->json, "text")[0] != 0) {
        return picture_text(a->json, "text");
    }
    return a->error[0] != 0 ? a->error
                            : "the agent sent an unexpected response. Check that --url or HA_URL "
                              "is the address of a Hawser agent";
}

/* Nobody answered: what each said instead. */
enum exit_status
hactl_unreachable(const struct context *c, const struct answers *answers)
{
    enum exit_status status = EXIT_UNREACHABLE;

    for (size_t i = 0; i < answers->n; i++) {
        const struct answer *a = &answers->at[i];

        named_fprintf(c->err, "hactl: %s: %s\n", a->url, stranger_reason(c, a));
        status =
            stranger_knows_not(a) || a->status == 401 || a->status == 403 ? EXIT_REFUSED : status;
    }
    return status;
}

const json_t *
picture_ask(const struct context *c, struct answers *answers)
{
    const json_t *best;

    client_ask_all(&c->agents, "/hawser/status", answers);
    best = picture_best(answers);
    if (best == NULL) {
        (void)hactl_unreachable(c, answers);
    }
    return best;
}
