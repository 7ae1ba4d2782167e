#include "trust/requests/http_access.h"

#include <string.h>

#define DOCUMENT_PAGES "/hawser/document" /* an observer reads them, an operator changes them */
#define BACKUP_PAGE "/hawser/backups"     /* the same */
#define DIVERGED_PAGE "/hawser/diverged"

/* For every method. */
static const struct {
    const char *path;
    enum http_role role;
} ROLES[] = {
    {"/hawser/audit", HTTP_ROLE_OBSERVER},
    {"/hawser/log", HTTP_ROLE_OBSERVER},
    {"/hawser/log/all", HTTP_ROLE_OPERATOR}, /* PostgreSQL's lines quote statements and data */
    {"/hawser/plan", HTTP_ROLE_OBSERVER},
    {"/hawser/settings/node", HTTP_ROLE_OBSERVER},
    {"/hawser/upgrade/report", HTTP_ROLE_OBSERVER},
    {"/hawser/recover", HTTP_ROLE_BREAKGLASS},
    {"/hawser/accept", HTTP_ROLE_BREAKGLASS},
    {"/hawser/expel", HTTP_ROLE_BREAKGLASS},
    {"/hawser/readmit", HTTP_ROLE_BREAKGLASS},
    {"/hawser/promote-cluster", HTTP_ROLE_BREAKGLASS},
    {"/hawser/demote-cluster", HTTP_ROLE_BREAKGLASS},
    {"/hawser/stream", HTTP_ROLE_POOLER},
    {"/hawser/quiet", HTTP_ROLE_POOLER},
    {"/hawser/certificate", HTTP_ROLE_POOLER},
};

enum http_role
http_access_role(const char *target, bool is_change)
{
    const size_t len = strcspn(target, "?");

    for (size_t i = 0; i < HA_COUNT_OF(ROLES); i++) {
        if (strlen(ROLES[i].path) == len && strncmp(ROLES[i].path, target, len) == 0) {
            return ROLES[i].role;
        }
    }
    if (is_change) {
        return HTTP_ROLE_OPERATOR;
    }
    return strncmp(target, DOCUMENT_PAGES, strlen(DOCUMENT_PAGES)) == 0 ||
                   strncmp(target, BACKUP_PAGE, strlen(BACKUP_PAGE)) == 0 ||
                   strncmp(target, DIVERGED_PAGE, strlen(DIVERGED_PAGE)) == 0
               ? HTTP_ROLE_OBSERVER
               : HTTP_ROLE_ANYONE;
}

enum secret_purpose
http_access_secret(enum http_role role)
{
    static const enum secret_purpose purposes[HTTP_ROLE_COUNT] = {
        [HTTP_ROLE_ANYONE] = SECRET_CLUSTER,
        [HTTP_ROLE_OBSERVER] = SECRET_OBSERVER,
        [HTTP_ROLE_OPERATOR] = SECRET_OPERATOR,
        [HTTP_ROLE_BREAKGLASS] = SECRET_BREAKGLASS,
        [HTTP_ROLE_POOLER] = SECRET_POOLER,
        [HTTP_ROLE_LEVEL_1] = SECRET_CLUSTER,
    };

    return purposes[role];
}

void
http_access_add_keys(struct http_keys *keys, enum http_role role, const struct secrets *secrets)
{
    const struct secret *secret = &secrets->of[http_access_secret(role)];

    for (unsigned g = 0; g < secret->n; g++) {
        http_keys_add(keys, role, secret->generations[g].bytes, secret->generations[g].len);
    }
}
