#include "tools/habackup/backup/plain.h"

#include <stdlib.h>
#include <string.h>

#include "base/encrypted_folder.h"
#include "base/memory.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/repository.h"

static const char *path;
static const char *cipher;
static const char *passphrase;

static bool
is_in_folder(void)
{
    return encrypted_folder_offset(path) < strlen(path);
}

void
plain_open(void)
{
    path = MUST(strdup(option_get("REPO1_PATH")));
    cipher = is_in_folder() ? "aes-256-cbc" : MUST(strdup(option_get("REPO1_CIPHER_TYPE")));
    passphrase = MUST(strdup(option_get("REPO1_CIPHER_PASS")));
    plain_use(false);
}

bool
plain_is_above(void)
{
    return repository_number() == 1 && is_in_folder();
}

void
plain_use(bool is_used)
{
    const size_t len = is_used ? encrypted_folder_offset(path) : strlen(path);

    option_set("REPO1_PATH", "%.*s", len == 0 ? 1 : (int)len, path);
    option_set("REPO1_CIPHER_TYPE", "%s", is_used ? "" : cipher);
    option_set("REPO1_CIPHER_PASS", "%s", is_used ? "" : passphrase);
}
