/*
 * Goal:   no compose file that an owner has edited crashes hadeploy, and the stack that comes of it
 *         can be written for Docker.
 * Method: the bytes are a compose file, or two with a form feed between them. They take the steps
 *         of a deployment: merging, variables, types, and the facts that the plan compares.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/never_freeing.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hadeploy/io/records.h"

/* Each variable in a text copies that text, so longer inputs would only use up the memory. */
#define INPUT_BYTES_MAX 2048

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const text = scratch_text(data, len < INPUT_BYTES_MAX ? len : INPUT_BYTES_MAX);
    char *rest = text;
    json_t *files = compose_add(NULL, strsep(&rest, "\f"));
    const char *name;
    json_t *service;

    env_set("SET", "a $value");
    env_set("EMPTY", "");
    files = rest != NULL ? compose_add(files, rest) : files;
    json_t *stack = compose_filled(files);
    json_t *texts = compose_as_texts(stack);

    json_object_foreach(json_object_get(stack, "services"), name, service)
    {
        json_t *as_texts = json_object_get(json_object_get(texts, "services"), name);

        (void)facts_of_compose(texts, as_texts);
        (void)facts_form(as_texts);
        compose_give_types(service);
    }
    REQUIRE(stack == NULL || json_dumpb(stack, NULL, 0, JSON_ENCODE_ANY) > 0,
            "the stack can be written");
    records_forget();
    free(text);
    return 0;
}
