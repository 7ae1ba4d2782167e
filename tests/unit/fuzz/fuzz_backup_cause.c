/*
 * Goal:   no error of pgBackRest or of a storage crashes habackup, and an explanation is complete.
 * Method: the bytes are such an error, with and without a passphrase.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/habackup/backup/cause.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const error = scratch_text(data, len);

    for (int has_passphrase = 0; has_passphrase <= 1; has_passphrase++) {
        const enum cause cause = cause_of(error, has_passphrase);
        struct err err = {0};

        REQUIRE(has_passphrase || cause != CAUSE_WRONG_PASSPHRASE, "none cannot be wrong");
        if (cause_explain(error, has_passphrase, &err)) {
            REQUIRE(strstr(err.text, cause_text(cause)) != NULL, "the explanation has the cause");
            REQUIRE(strpbrk(err.text, "\r\n") == NULL, "the agent reads it as one line");
        }
    }
    free(error);
    return 0;
}
