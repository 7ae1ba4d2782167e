#include "tools/hactl/stranger.h"

#include "tools/hactl/picture.h"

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
        (void)snprintf(out,
                       size,
                       "the agent has version %s and does not know what `hactl %s` of version %s "
                       "asks for: update the agent, or use the hactl of its image",
                       version,
                       verb,
                       HAWSER_VERSION);
        return true;
    }
    if (lacks != NULL) {
        (void)snprintf(out,
                       size,
                       "the agent has version %s and does not say \"%s\", which hactl %s goes by: "
                       "use the hactl of the agent's image",
                       picture_word(answer->json, "agent.version"),
                       lacks,
                       HAWSER_VERSION);
        return true;
    }
    return false;
}
