/*
 * lease_layout.h - the bytes of the lease page, shared by its writer and its readers.
 *
 * A file of LEASE_PAGE_SIZE bytes on a tmpfs (so that it is gone after a
 * reboot), outside the data directory (so that no base backup copies it). The
 * agent writes it; the PostgreSQL module ha_fence and the guardian haguard only
 * read it. The header never changes after the file got its name; the hot words
 * are single aligned 64-bit atomics, so they need no checksum and no lock.
 *
 * A lease is live while BOTH deadlines lie ahead: CLOCK_BOOTTIME runs through
 * suspend but is slewed by NTP, CLOCK_MONOTONIC_RAW is never slewed but stops in
 * suspend. A word of 0 means revoked.
 *
 * The agent, haguard and ha_fence can come from different builds. What stands before `reign`, and
 * `writer`, means the same in every version. A field that a reader may ignore goes to the end: the
 * page grows, and in a shorter page the field reads as 0. Every other change, also one of haguard's
 * options, is a new version. A reader refuses all versions but its own, and the agent starts no
 * PostgreSQL with a reader of another one (lease_page_check_reader()).
 *
 * libc only, and nothing that clashes with PostgreSQL's own headers.
 */
#ifndef HA_FENCE_LEASE_LAYOUT_H
#define HA_FENCE_LEASE_LAYOUT_H

#include <stddef.h>
#include <stdint.h>

#define LEASE_PAGE_MAGIC UINT64_C(0x4541534c52535748) /* "HWSRLSAE" */
#ifdef HA_TEST_NEXT_LEVEL
#define LEASE_PAGE_VERSION 3
#else
#define LEASE_PAGE_VERSION 2
#endif
#define LEASE_PAGE_SIZE 3048     /* that this program writes */
#define LEASE_PAGE_SIZE_MIN 192  /* that any program wrote */
#define LEASE_PAGE_SIZE_MAX 4096 /* that any program will write: one page of memory */
#define LEASE_WRITER_MAX 24
#define LEASE_STANDBYS_MAX 23
#define LEASE_BOOT_ID_MAX 40 /* 36 characters and zeros */
#define LEASE_ROOMS_MAX 33
#define LEASE_NAME_MAX 48

/* The disk of a standby that runs. `free_bytes` is written last and read first, because a figure
 * with older positions would count some writes twice. */
struct lease_room {
    uint64_t free_bytes;   /* 0 = not known */
    uint64_t received_lsn; /* when that was measured, as is the next */
    uint64_t replayed_lsn;
    uint64_t is_synchronous;
    char name[LEASE_NAME_MAX]; /* for people */
};

struct lease_layout {
    uint64_t magic;
    uint32_t version;
    uint32_t size;                   /* of the whole page, and of its file */
    char boot_id[LEASE_BOOT_ID_MAX]; /* BOOTTIME starts again at every boot */
    uint64_t time_ns;                /* inode of /proc/self/ns/time: BOOTTIME may be offset there */
    uint64_t reign;                  /* whose deadline this is; never 0 */
    char writer[LEASE_WRITER_MAX];   /* HAWSER_VERSION of the agent, for people */
    uint8_t unused[32];

    /* The hot words, on a cache line of their own. */
    uint64_t valid_until_boot_ns; /* CLOCK_BOOTTIME */
    uint64_t valid_until_raw_ns;  /* CLOCK_MONOTONIC_RAW */
    uint64_t sent_at_ns;          /* CLOCK_BOOTTIME of the request that earned it; to look at */
    uint64_t renewals;            /* counts up with every deadline that was set; to look at */
    uint64_t is_synchronous; /* 1: no commit is acknowledged that standbys have not confirmed */
    uint64_t lapse_ms;       /* a server is not ended for so long after its lease expired */
    uint64_t least_fork_lsn; /* a server whose replay has ended earlier gets no lease; 0 = any */
    uint64_t wait_until_boot_ns; /* sessions wait for a renewal until then; 0 = they never do */

    /* While is_synchronous: so many of these standbys must have confirmed; 0 = any one. */
    uint64_t n_must_confirm;
    uint64_t standbys[LEASE_STANDBYS_MAX]; /* lease_slot_digest() of each; 0 = a free place */

    /* Nothing below decides who may acknowledge. */
    uint64_t rooms_until_boot_ns; /* from then on `rooms` is too old */
    uint64_t n_rooms_needed;      /* commits stop unless so many synchronous standbys run */
    /* To struct pulse_directory: its question in the upper half. The lower half is 0, or 1 + the
     * place in `rooms` of a standby that lacks the directory. */
    uint64_t directory_answer;
    struct lease_room rooms[LEASE_ROOMS_MAX];
};

_Static_assert(sizeof(struct lease_layout) == LEASE_PAGE_SIZE, "size of the lease page");
_Static_assert(LEASE_PAGE_SIZE >= LEASE_PAGE_SIZE_MIN && LEASE_PAGE_SIZE <= LEASE_PAGE_SIZE_MAX,
               "a size that every reader takes");
_Static_assert(offsetof(struct lease_layout, reign) == 64, "place of the reign");
_Static_assert(offsetof(struct lease_layout, valid_until_boot_ns) == 128,
               "place of the hot fields");

/* Stands for the name of a replication slot in one word, which can be changed atomically. FNV-1a;
 * never 0. */
static inline uint64_t
lease_slot_digest(const char *name)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);

    for (; *name != '\0'; name++) {
        digest = (digest ^ (unsigned char)*name) * UINT64_C(0x100000001b3);
    }
    return digest | 1;
}

/* Makes a process of a server with ha_fence close its client's connection before it executes
 * anything else; while sessions wait for a renewal, the process only sends nothing. It kills a
 * process without the module. */
#define LEASE_CUT_SIGNAL (SIGRTMIN + 1)

/* Each program that reads the page has this text in its file, then "VERSION (HAWSER_VERSION)". */
#define LEASE_READER_MARK "Hawser reads lease pages of version "

#endif
