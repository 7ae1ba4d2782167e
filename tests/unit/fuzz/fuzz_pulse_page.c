/*
 * Goal:   whatever a superuser writes to the pulse page, the agent reads nothing, or a beat whose
 *         texts all have an end.
 * Method: the bytes are the file; the sum is set right wherever the size in them allows it.
 */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/require.h"
#include "fence/pulse_page.h"
#include "tests/unit/fuzz/fuzz.h"

#define HAS_END(text) (memchr(text, 0, sizeof(text)) != NULL)

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct pulse_page page = {.fd = memfd_create("pulse", MFD_CLOEXEC), .ask_fd = -1};
    struct pulse_layout head = {0};
    struct pulse_entry entry;
    struct pulse p;

    REQUIRE(write(page.fd, data, len) == (ssize_t)len, "memory takes it");
    memcpy(&head, data, len < sizeof head ? len : sizeof head);
    if (len >= PULSE_SUM_FROM && head.size <= len) {
        head.sum = pulse_sum(data, head.size);
        REQUIRE(pwrite(page.fd, &head, PULSE_SUM_FROM, 0) > 0, "and its sum");
    }
    if (pulse_page_read(&page, &p)) {
        fuzz_was_read = true;
        REQUIRE(HAS_END(p.fence_text) && HAS_END(p.sender_host) && HAS_END(p.sync_names) &&
                    HAS_END(p.lease_file),
                "each text has an end");
    }
    for (size_t at = 0; pulse_page_next_setting((const char *)data, len, &at, &entry);) {
        REQUIRE(at <= len && entry.file + strlen(entry.file) < (const char *)data + len,
                "as a list of settings, they have no text without an end");
    }
    pulse_page_close(&page);
    return 0;
}

/* The page of this version, of an earlier and of a later one; none of their texts has an end. */
size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const uint32_t SIZES[] = {PULSE_PAGE_SIZE, PULSE_PAGE_SIZE - 8, PULSE_PAGE_SIZE + 64};
    struct pulse_layout head = {.magic = PULSE_PAGE_MAGIC, .version = PULSE_PAGE_VERSION};

    if (n >= HA_COUNT_OF(SIZES) || size < SIZES[n]) {
        return 0;
    }
    head.size = SIZES[n];
    memset(out, 'x', head.size);
    memcpy(out, &head, PULSE_SUM_FROM);
    return head.size;
}
