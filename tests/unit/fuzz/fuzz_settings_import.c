/*
 * Goal:   no patroni.yml and no file of statements crashes `hactl settings import`.
 * Method: the bytes are that file, which is turned into changes for a cluster without HA_SYNC.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/import_statements.h"
#include "tools/hactl/settings/patroni_file.h"

static void
read_as_statements(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    json_t *parameters = json_object();
    json_t *left_out = json_object();
    struct err err = {0};

    if (text != NULL) {
        (void)!import_statements_read(text, parameters, left_out, &err);
    }
    json_decref(parameters);
    json_decref(left_out);
    free(text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_t *config = NULL;
    const char *key;
    json_t *change;

    read_as_statements(data, len);
    if (yaml_text_parse((const char *)data, len, &config, NULL) != HA_OK) {
        return 0;
    }
    struct patroni_file file = {json_object(), json_object(), json_object(), PATRONI_NOWHERE};

    patroni_file_read(config, NULL, &file);
    json_object_foreach(file.settings, key, change)
    {
        (void)patroni_file_cost(picture_text(change, "name"), picture_text(change, "value"));
    }
    json_decref(file.settings);
    json_decref(file.lines);
    json_decref(file.left_out);
    json_decref(config);
    return 0;
}
