/*
 * adoption.h - moves the settings of this member's postgresql.auto.conf into the document, once for
 * each data directory, without changing a value on any member.
 *
 * A member declares its values for itself. The last member that declares a value which all have
 * replaces these entries with one for all. Only when the server has read a declared value does its
 * line leave the file, as in `hactl settings adopt`. So an interruption loses nothing, and older
 * releases understand every step.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_ADOPTION_H
#define HA_SHELL_ADOPTION_H

struct agent;

/* After each step of the core. */
void agent_adoption_follow(struct agent *agent);

#endif
