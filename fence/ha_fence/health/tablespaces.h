/*
 * tablespaces.h - refuses a tablespace whose directory a standby lacks, which would end its replay.
 */
#ifndef HA_FENCE_TABLESPACES_H
#define HA_FENCE_TABLESPACES_H

struct Node;
struct pulse_directory;

/* Before any utility statement. */
void fence_tablespace_check(const struct Node *statement);

/* The open question, for the pulse page. */
void fence_tablespace_tell(struct pulse_directory *out);

#endif
