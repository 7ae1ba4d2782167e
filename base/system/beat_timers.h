/*
 * beat_timers.h - the timers of this thread's loop that want to run in the beat (base/beat.h).
 *
 * While such a timer repeats after a multiple of BEAT_EVERY_MS, agent/shell/beat.c may run it up to
 * one beat early, or BEAT_LATE_MS late. Without beats it keeps its own time.
 */
#ifndef HA_BASE_BEAT_TIMERS_H
#define HA_BASE_BEAT_TIMERS_H

#define BEAT_TIMERS_MAX 16 /* an agent has eight; any beyond keep their own time */

struct uv_timer_s;

struct beat_timer {
    struct uv_timer_s *timer; /* NULL: the entry is free */
    void (*run)(struct uv_timer_s *timer);
};

/* `run` is the callback that the timer has whenever it repeats. Saying it again does no harm. */
void beat_timers_add(struct uv_timer_s *timer, void (*run)(struct uv_timer_s *timer));

/* Before the handle is closed. One that was never added is ignored. */
void beat_timers_remove(const void *handle);

/* BEAT_TIMERS_MAX entries. */
const struct beat_timer *beat_timers(void);

#endif
