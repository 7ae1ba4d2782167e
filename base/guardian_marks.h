/*
 * guardian_marks.h - how the lines of haguard begin that the agent must recognize.
 *
 * haguard shares its standard error with the program that it guards, so these beginnings are all
 * that tells its lines apart. The writer and the readers are of one package, and use these names.
 */
#ifndef HA_BASE_GUARDIAN_MARKS_H
#define HA_BASE_GUARDIAN_MARKS_H

#define GUARDIAN_PREFIX "haguard: "
#define GUARDIAN_ENDS "ends the server"
#define GUARDIAN_EXPIRED "the lease expired"
#define GUARDIAN_CANNOT "cannot"

#endif
