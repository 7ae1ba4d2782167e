/*
 * pg_proc.h - ends the processes that hold a certain pipe or lock, found in /proc.
 *
 * Which files a process has open is shown to its own user, and else only to who may trace any
 * process, which no container may: root looks as the user that the processes run as.
 *
 * Threads: the calling thread alone changes its rights, until the call returns.
 */
#ifndef HA_POSTGRES_PG_PROC_H
#define HA_POSTGRES_PG_PROC_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/*
 * Sends SIGKILL to every process of that user but this one and `spare` that holds the pipe with
 * that inode. Returns how many there were. Who is forked meanwhile may be missed: repeat until the
 * pipe has ended.
 */
size_t pg_proc_kill_holders(ino_t pipe, pid_t spare, uid_t uid, gid_t gid);

/*
 * Sends SIGKILL to what a dead agent has left: every process that has the volume's lock inherited
 * and no living agent above it. Returns how many there were. A process of another container is
 * never seen here. Blocks for some looks at /proc.
 */
size_t pg_proc_kill_orphans(const char *lock, uid_t uid, gid_t gid);

/* True if that process is a PostgreSQL of that user which works in that data directory. */
bool pg_proc_is_server(pid_t pid, const char *pgdata, uid_t uid, gid_t gid);

/* Stops the processes `depth` levels below `root` by SIGSTOP. True while a command that one of them
 * has started still runs. */
bool pg_proc_hold(pid_t root, int depth);

/* Ends those of them whose client has connected and not said who it is. */
void pg_proc_end_strangers(pid_t root, int depth);

/* Has the WAL senders among them read the settings again. */
void pg_proc_reload_senders(pid_t root, int depth);

/* Ends the WAL senders among them that stream from a failover slot. */
void pg_proc_stop_readers(pid_t root, int depth);

/* False if the guardian has not started a postmaster yet. */
bool pg_proc_reload_postmaster(pid_t guardian);

#endif
