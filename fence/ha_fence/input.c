/*
 * input.c - stands between a session and the functions with which it reads from its client.
 *
 * PostgreSQL has a table of methods for a client's output, and none for its input. Its first hook
 * in a statement runs when the snapshot is taken, the names are resolved and the tables are locked.
 * A wait for replay comes too late there, and would hold what replay waits for. But the server
 * calls recv() and SSL_read() through the table that the dynamic linker has filled, and a session
 * can change its own copy of that. Other processes and other libraries are not affected.
 * With GSSAPI encryption, the clear text comes from gss_unwrap() in the same way.
 */
#include "fence/ha_fence/input.h"

#include "postgres.h"

#include <dlfcn.h>
#include <link.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libpq/libpq.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"

#if SIZEOF_VOID_P == 4
#define SYMBOL_OF(info) ELF32_R_SYM(info)
#else
#define SYMBOL_OF(info) ELF64_R_SYM(info)
#endif

static struct import {
    const char *name;
    void **slot; /* in the linker's table; NULL = the server does not call it that way */
} plain = {.name = "recv"}, tls = {.name = "SSL_read"}, gss = {.name = "gss_unwrap"};

/* The pages that the linker has made read-only. */
static uintptr_t sealed_from = 0;
static uintptr_t sealed_to = 0;

static int (*core_ssl_read)(void *ssl, void *bytes, int len) = NULL;
static fence_input_fn tell = NULL;
static bool is_encrypted = false;
static uint64_t n_received = 0;

static ssize_t
watch_recv(int fd, void *bytes, size_t len, int flags)
{
    const ssize_t n = recv(fd, bytes, len, flags);

    if (n > 0 && fd == MyProcPort->sock) {
        n_received += (uint64_t)n;
        if (!is_encrypted && pq_is_reading_msg()) {
            tell(bytes, (size_t)n);
        }
    }
    return n;
}

static int
watch_ssl_read(void *ssl, void *bytes, int len)
{
    const int n = core_ssl_read(ssl, bytes, len);

    if (n > 0 && pq_is_reading_msg()) {
        tell(bytes, (size_t)n);
    }
    return n;
}

#ifdef ENABLE_GSS
static __typeof__(gss_unwrap) *core_unwrap = NULL;

static OM_uint32
watch_unwrap(OM_uint32 *minor,
             gss_ctx_id_t context,
             gss_buffer_t wrapped,
             gss_buffer_t clear,
             int *is_confidential,
             gss_qop_t *quality)
{
    const OM_uint32 major = core_unwrap(minor, context, wrapped, clear, is_confidential, quality);

    if (major == GSS_S_COMPLETE && clear->length > 0 && pq_is_reading_msg()) {
        tell(clear->value, clear->length);
    }
    return major;
}
#endif

uint64_t
fence_input_received(void)
{
    return n_received;
}

uint64_t
fence_input_queued(void)
{
    int n = 0;

    return ioctl(MyProcPort->sock, FIONREAD, &n) == 0 ? (uint64_t)n : 0;
}

static void *
address_of(uintptr_t number)
{
    return (void *)number; /* NOLINT(performance-no-int-to-ptr): ELF has addresses as numbers */
}

static uintptr_t
page_of(uintptr_t address)
{
    return address - address % (uintptr_t)getpagesize();
}

static uintptr_t
value_of(const ElfW(Dyn) * dynamic, int tag)
{
    while (dynamic->d_tag != DT_NULL && dynamic->d_tag != tag) {
        dynamic++;
    }
    return dynamic->d_tag == tag ? dynamic->d_un.d_val : 0;
}

/* glibc adds the program's base to these entries, and musl does not. */
static const char *
table_of(const ElfW(Dyn) * dynamic, int tag, uintptr_t base)
{
    const uintptr_t value = value_of(dynamic, tag);

    return address_of(value < base ? base + value : value);
}

/* Both forms of a relocation begin with the same two members. */
static void
find_among(const ElfW(Dyn) * dynamic, uintptr_t base, int tag, size_t size)
{
    const size_t step = value_of(dynamic, DT_RELAENT) != 0 ? sizeof(ElfW(Rela)) : sizeof(ElfW(Rel));
    const ElfW(Sym) *symbols = (const void *)table_of(dynamic, DT_SYMTAB, base);
    const char *names = table_of(dynamic, DT_STRTAB, base);
    const char *table = table_of(dynamic, tag, base);

    for (size_t at = 0; at + step <= size; at += step) {
        const ElfW(Rel) *entry = (const void *)(table + at);
        const char *name = names + symbols[SYMBOL_OF(entry->r_info)].st_name;

        if (strcmp(name, plain.name) == 0) {
            plain.slot = address_of(base + entry->r_offset);
        } else if (strcmp(name, tls.name) == 0) {
            tls.slot = address_of(base + entry->r_offset);
        } else if (strcmp(name, gss.name) == 0) {
            gss.slot = address_of(base + entry->r_offset);
        }
    }
}

/* The first object is the program itself. One that was built with -fno-plt has no DT_JMPREL. */
static int
find_in_program(struct dl_phdr_info *program, size_t size, void *unused)
{
    const uintptr_t base = program->dlpi_addr;

    (void)size;
    (void)unused;
    for (int i = 0; i < program->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &program->dlpi_phdr[i];
        const uintptr_t from = base + part->p_vaddr;

        if (part->p_type == PT_GNU_RELRO) {
            sealed_from = page_of(from);
            sealed_to = page_of(from + part->p_memsz);
        } else if (part->p_type == PT_DYNAMIC) {
            const ElfW(Dyn) *dynamic = address_of(from);

            find_among(dynamic, base, DT_RELA, value_of(dynamic, DT_RELASZ));
            find_among(dynamic, base, DT_JMPREL, value_of(dynamic, DT_PLTRELSZ));
        }
    }
    return 1;
}

static bool
replace(const struct import *import, void *function)
{
    const uintptr_t page = page_of((uintptr_t)import->slot);
    const bool is_sealed = page >= sealed_from && page < sealed_to;

    if (import->slot == NULL ||
        (is_sealed && mprotect(address_of(page), 1, PROT_READ | PROT_WRITE) != 0)) {
        return false;
    }
    *import->slot = function;
    if (is_sealed) {
        (void)mprotect(address_of(page), 1, PROT_READ);
    }
    return true;
}

bool
fence_input_find(void)
{
    (void)dl_iterate_phdr(find_in_program, NULL);
    core_ssl_read = dlsym(RTLD_DEFAULT, tls.name);
    /* Writing back what is there shows whether the table can be written. */
    return plain.slot != NULL && replace(&plain, *plain.slot) &&
           (!EnableSSL || (tls.slot != NULL && core_ssl_read != NULL));
}

bool
fence_input_watch(fence_input_fn on_arrival)
{
    tell = on_arrival;
    if (!replace(&plain, watch_recv)) {
        return false;
    }
#ifdef ENABLE_GSS
    if (MyProcPort->gss != NULL && MyProcPort->gss->enc) {
        is_encrypted = true;
        core_unwrap = dlsym(RTLD_DEFAULT, gss.name);
        return core_unwrap != NULL && replace(&gss, watch_unwrap);
    }
#endif
    is_encrypted = MyProcPort->ssl_in_use;
    return !is_encrypted || (core_ssl_read != NULL && replace(&tls, watch_ssl_read));
}
