#include "agent/shell/again.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/system/small_file.h"

static int kept = -1;

void
again_keep_environment(void)
{
    kept = memfd_create("environment", MFD_CLOEXEC);
    for (char **at = environ; kept >= 0 && *at != NULL; at++) {
        const size_t size = strlen(*at) + 1;

        if (!small_file_write(kept, *at, size)) {
            (void)close(kept);
            kept = -1;
        }
    }
}

void
again_exec(char **argv, unsigned major)
{
    const off_t size = lseek(kept, 0, SEEK_END);
    char *all = size <= 0 ? MAP_FAILED : mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, kept, 0);
    char number[16];

    if (all == MAP_FAILED || clearenv() != 0) {
        return;
    }
    for (char *at = all; at < all + size; at += strlen(at) + 1) {
        if (strchr(at, '=') != NULL && putenv(at) != 0) {
            return;
        }
    }
    (void)snprintf(number, sizeof number, "%u", major);
    if (major == 0 || setenv("HA_PG_MAJOR", number, 1) == 0) {
        (void)execv("/proc/self/exe", argv);
    }
}
