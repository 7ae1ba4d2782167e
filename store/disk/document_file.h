/*
 * document_file.h - DIR/document: the newest document that this member has applied.
 *
 * With it a member starts PostgreSQL with the declared settings before Raft has a leader. It is
 * only a memory: the log and the snapshot have the same.
 */
#ifndef HA_STORE_DOCUMENT_FILE_H
#define HA_STORE_DOCUMENT_FILE_H

#include "store/disk/fs.h"
#include "store/document/document_history.h"

#define DOCUMENT_FILE_NAME "document"

/* Versions can be compared only within one era of one cluster. */
struct document_memory {
    uint64_t cluster_id;
    uint64_t era;
    uint8_t level; /* of the cluster, which is that of the file's form */
    struct document_store store;
};

/*
 * HA_ENOTFOUND when there is none, or it is damaged; HA_EVERSION, with a text, for a level
 * that this program does not speak. After an error *out is as it was.
 */
int document_file_load(struct fs *fs, const char *dir, struct document_memory *out, struct err *err)
    HA_MUST_CHECK;

/* Replaces the file and syncs it. Blocks. That of an empty document is read as none. */
int document_file_save(struct fs *fs,
                       const char *dir,
                       const struct document_memory *memory,
                       struct err *err) HA_MUST_CHECK;

#endif
