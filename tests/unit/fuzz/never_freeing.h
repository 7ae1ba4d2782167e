/*
 * never_freeing.h - for the targets of hadeploy, which frees nothing because it exits immediately.
 *
 * Included by the target's own source. The target must also be in NEVER_FREEING of `run`.
 */
#ifndef HA_TESTS_FUZZ_NEVER_FREEING_H
#define HA_TESTS_FUZZ_NEVER_FREEING_H

/* LeakSanitizer asks this function whether to look for leaks. */
int __lsan_is_turned_off(void);

int
__lsan_is_turned_off(void)
{
    return 1;
}

#endif
