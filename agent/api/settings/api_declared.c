#include "agent/api/settings/api_declared.h"

#include "agent/api/api.h"
#include "agent/api/api_json.h"
#include "store/document/document.h"

bool
api_declared_has_catalog_problem(const struct api_declared *declared)
{
    return declared->catalog_problems != NULL && declared->catalog_problems->len > 0;
}

void
api_declared_put(json_t *agent, const struct api_declared *declared, bool is_public)
{
    if (declared->access_version != 0) {
        put_u64(agent, "access_version", declared->access_version);
    }
    if (declared->access_problem != NULL) {
        put_text(agent, "access_problem", declared->access_problem);
    }
    if (declared->catalog_version != 0) {
        put_u64(agent, "catalog_version", declared->catalog_version);
    }
    if (api_declared_has_catalog_problem(declared)) {
        json_t *problems = json_array();
        struct document_entry e;

        for (size_t at = 0; document_next(declared->catalog_problems, &at, &e);) {
            json_t *problem = json_object();

            put_text(problem, "section", document_section_name(e.section));
            put_text(problem, "name", is_public ? API_HIDDEN : e.name);
            put_text(problem, "why", is_public ? API_HIDDEN : e.value);
            (void)json_array_append_new(problems, problem);
        }
        (void)json_object_set_new(agent, "catalog_problems", problems);
    }
}
