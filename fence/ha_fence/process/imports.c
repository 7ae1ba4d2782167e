#include "fence/ha_fence/process/imports.h"

#include "postgres.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#if SIZEOF_VOID_P == 4
#define SYMBOL_OF(info) ELF32_R_SYM(info)
#else
#define SYMBOL_OF(info) ELF64_R_SYM(info)
#endif

/* The pages that the linker has made read-only. */
static uintptr_t sealed_from = 0;
static uintptr_t sealed_to = 0;

struct import {
    const char *name;
    void **slot;
};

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
find_among(const ElfW(Dyn) * dynamic, uintptr_t base, int tag, size_t size, struct import *import)
{
    const size_t step = value_of(dynamic, DT_RELAENT) != 0 ? sizeof(ElfW(Rela)) : sizeof(ElfW(Rel));
    const ElfW(Sym) *symbols = (const void *)table_of(dynamic, DT_SYMTAB, base);
    const char *names = table_of(dynamic, DT_STRTAB, base);
    const char *table = table_of(dynamic, tag, base);

    for (size_t at = 0; at + step <= size; at += step) {
        const ElfW(Rel) *entry = (const void *)(table + at);
        const char *name = names + symbols[SYMBOL_OF(entry->r_info)].st_name;

        if (strcmp(name, import->name) == 0) {
            import->slot = address_of(base + entry->r_offset);
        }
    }
}

/* The first object is the program itself. One that was built with -fno-plt has no DT_JMPREL. */
static int
find_in_program(struct dl_phdr_info *program, size_t size, void *import)
{
    const uintptr_t base = program->dlpi_addr;

    (void)size;
    for (int i = 0; i < program->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &program->dlpi_phdr[i];
        const uintptr_t from = base + part->p_vaddr;

        if (part->p_type == PT_GNU_RELRO) {
            sealed_from = page_of(from);
            sealed_to = page_of(from + part->p_memsz);
        } else if (part->p_type == PT_DYNAMIC) {
            const ElfW(Dyn) *dynamic = address_of(from);

            find_among(dynamic, base, DT_RELA, value_of(dynamic, DT_RELASZ), import);
            find_among(dynamic, base, DT_JMPREL, value_of(dynamic, DT_PLTRELSZ), import);
        }
    }
    return 1;
}

void **
fence_import_find(const char *name)
{
    struct import import = {.name = name};

    (void)dl_iterate_phdr(find_in_program, &import);
    return import.slot;
}

bool
fence_import_replace(void **slot, void *function)
{
    const uintptr_t page = page_of((uintptr_t)slot);
    const bool is_sealed = page >= sealed_from && page < sealed_to;

    if (slot == NULL || (is_sealed && mprotect(address_of(page), 1, PROT_READ | PROT_WRITE) != 0)) {
        return false;
    }
    *slot = function;
    if (is_sealed) {
        (void)mprotect(address_of(page), 1, PROT_READ);
    }
    return true;
}
