/* storage/lsm/manifest.h: a manifest, which is the list of a tree's files at one moment. A
 * checkpoint stores it, and a learner receives it with the files.
 *
 *   (LSM-MANIFEST-1) The files of a manifest stay on disk until it is released (L8).
 *   (LSM-MANIFEST-2) They have exactly the entries that were appended before the capture. They also
 *       have all key spaces, columns and versions that the tree had to keep at that moment.
 */
#ifndef STORAGE_LSM_MANIFEST_H
#define STORAGE_LSM_MANIFEST_H

#include "storage/lsm/lsm.h"

struct lsm_manifest;

/* Freezes the tree's buffer at once. The manifest is complete when that buffer is in synced files.
 * It may outlive the tree, and never becomes complete if the tree closes first. */
struct lsm_manifest *lsm_manifest_capture(struct lsm_tree *tree);
bool lsm_manifest_is_complete(const struct lsm_manifest *manifest);
void lsm_manifest_release(struct lsm_manifest *manifest);

struct lsm_manifest_file {
    uint64_t number; /* It names the file in this directory. The file's bytes do not contain it. */
    uint64_t size;
    uint64_t fingerprint;     /* The hash of the file's bytes, which is the same in every copy. */
    struct slice description; /* Its level, its key range, and all that is needed to read it. */
};
/* These describe a complete manifest. */
uint32_t lsm_manifest_file_count(const struct lsm_manifest *manifest);
uint64_t lsm_manifest_bytes(const struct lsm_manifest *manifest);
struct lsm_manifest_file lsm_manifest_file(const struct lsm_manifest *manifest, uint32_t index,
                                           struct arena *arena);
/* Returns an id above those of all key spaces that the files may contain. */
uint64_t lsm_manifest_space_end(const struct lsm_manifest *manifest);

/* ---- restoring a tree ---- */

/* Creates an empty manifest, to which recovery or a learner adds files in their original order. */
struct lsm_manifest *lsm_manifest_open(struct lsm *lsm);
/* Claims a file. Returns CORRUPT for a malformed description, and DAMAGED if the directory has no
 * such file of that size. Several manifests may claim one file. */
MUST_USE enum status lsm_manifest_add(struct lsm_manifest *manifest,
                                      const struct lsm_manifest_file *file);
/* Declares a key space of the restored files as live. */
void lsm_space_restore(struct lsm_tree *tree, uint64_t space);
/* Gives a tree without entries the files of a manifest, which the caller still has to release. Key
 * spaces that were not declared by now count as dropped. Returns CORRUPT if the files of a level
 * overlap. */
MUST_USE enum status lsm_tree_restore(struct lsm_tree *tree, const struct lsm_manifest *manifest,
                                      uint64_t space_end);

/* Returns the number for a file that a learner receives. The learner writes and publishes the file,
 * and then reports it. It must remove the file itself unless a manifest claims it. */
uint64_t lsm_file_number_take(struct lsm *lsm);
void lsm_file_received(struct lsm *lsm, uint64_t number, uint64_t size);

#endif
