/*
 * Goal:   no patroni.yml crashes `hactl settings import`.
 * Method: the bytes are that file, which is turned into changes for a cluster without HA_SYNC.
 */
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/patroni_file.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_t *config = NULL;
    const char *key;
    json_t *change;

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
