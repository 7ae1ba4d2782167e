#include "tools/hactl/settings/import_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/command_name.h"
#include "base/names.h"
#include "base/system/conf_files.h"
#include "tools/hactl/common/caller_file.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/import_statements.h"

#define OF_A_NAME "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."
#define FAULTS_MAX 20

struct reading {
    const char *path;
    json_t *parameters;
    json_t *left_out;
    FILE *err_out;
    unsigned n_faults;
};

/* By the first line that is no comment: a name, and no colon behind it. */
static bool
is_postgresql_conf(const char *text)
{
    while (*(text += strspn(text, " \t\n")) == '#') {
        text += strcspn(text, "\n");
    }
    const char *end = text + strspn(text, OF_A_NAME);

    return end > text && *end != '\0' && strchr(" \t=", *end) != NULL &&
           end[strspn(end, " \t")] != ':';
}

static int
read_text(void *data, const char *path, char **out, struct err *err)
{
    const struct reading *r = data;
    char copy[PATH_MAX];
    size_t len;

    if (access(caller_file_path(path, copy), F_OK) != 0 && errno == ENOENT) {
        return err_set(err, HA_ENOTFOUND, "%s does not exist", path);
    }
    *out = editor_read_any(path, &len, r->err_out);
    return *out != NULL ? HA_OK : err_set(err, HA_EIO, "the included file cannot be read");
}

static const char *
locate(void *data, const char *name, char out[PATH_MAX])
{
    (void)data;
    return caller_file_path(name, out);
}

static void
take_line(void *data, const struct conf_files_line *at)
{
    const struct conf_line *line = &at->line;
    const char *fault = line->fault;
    struct reading *r = data;

    if (at->is_absent &&
        json_object_set_new(
            r->left_out,
            line->value,
            json_string(named_text("this included file does not exist where hactl is running. Copy "
                                   "it there, or remove the include line"))) == 0) {
        return;
    }
    if (fault == NULL &&
        json_object_set_new(r->parameters, line->name, json_string(line->value)) != 0) {
        fault = "it is not UTF-8";
    } else if (fault != NULL && names_contain("local host hostssl hostnossl", line->name)) {
        fault = named_text("this looks like a pg_hba.conf. To load it, run: hactl hba load FILE");
    }
    if (fault != NULL && r->n_faults++ < FAULTS_MAX) {
        named_fprintf(r->err_out,
                      "hactl: %s: line %u: %s\n",
                      at->included != NULL ? at->included : r->path,
                      line->number,
                      fault);
    }
}

static json_t *
read_conf(const char *path, char *text, json_t *left_out, FILE *err_out)
{
    struct reading r = {path, json_object(), left_out, err_out, 0};

    conf_files_walk(&(struct conf_files){read_text, take_line, &r, locate}, path, text);
    if (r.n_faults > 0) {
        json_decref(r.parameters);
        return NULL;
    }
    return json_pack("{s:{s:o}}", "postgresql", "parameters", r.parameters);
}

static json_t *
read_statements(const char *path, const char *text, json_t *left_out, FILE *err_out)
{
    json_t *parameters = json_object();
    struct err err = {0};

    if (import_statements_read(text, parameters, left_out, &err) != HA_OK) {
        named_fprintf(err_out, "hactl: %s: %s\n", path, err.text);
        json_decref(parameters);
        return NULL;
    }
    return json_pack("{s:{s:o}}", "postgresql", "parameters", parameters);
}

static json_t *
read_yaml(const char *path, const char *text, FILE *err_out)
{
    struct err err = {0};
    json_t *value = NULL;

    (void)err_set(
        &err, HA_EINVAL, "expected YAML keys and values, as printed by hactl show-config");
    if (yaml_text_parse(text, strlen(text), &value, &err) != HA_OK ||
        json_object_size(value) == 0) {
        named_fprintf(err_out, "hactl: %s: %s\n", path, err.text);
        json_decref(value);
        return NULL;
    }
    return value;
}

json_t *
import_file_load_yaml(const char *path, FILE *err_out)
{
    size_t len;
    char *text = editor_read(path, &len, err_out);
    json_t *config = text == NULL ? NULL : read_yaml(path, text, err_out);

    free(text);
    return config;
}

json_t *
import_file_load(const char *path, json_t *left_out, enum import_format *format, FILE *err_out)
{
    size_t len;
    char *text = editor_read(path, &len, err_out);

    if (text == NULL) {
        return NULL;
    }
    *format = import_statements_match(text) ? IMPORT_STATEMENTS
              : is_postgresql_conf(text)    ? IMPORT_CONF
                                            : IMPORT_PATRONI;
    json_t *config = *format == IMPORT_STATEMENTS ? read_statements(path, text, left_out, err_out)
                     : *format == IMPORT_CONF     ? read_conf(path, text, left_out, err_out)
                                                  : read_yaml(path, text, err_out);

    free(text);
    return config;
}
