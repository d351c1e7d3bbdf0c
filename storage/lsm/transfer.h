/* storage/lsm/transfer.h: what the copy of a shard needs to know about single sorted files (R12).
 *
 * A function that takes a file's number requires that the caller holds the file in a manifest.
 */
#ifndef STORAGE_LSM_TRANSFER_H
#define STORAGE_LSM_TRANSFER_H

#include "storage/lsm/manifest.h"
#include "storage/lsm/merge.h"

/* Returns the number of a file with these contents that no tree uses, or 0. */
uint64_t lsm_file_find(const struct lsm *lsm, uint64_t fingerprint);
bool lsm_file_is_in_tree(const struct lsm *lsm, uint64_t number);
/* Returns a task that checks the file. Its status goes to lsm_file_on_verified. */
struct verify_task lsm_file_verify_task(const struct lsm *lsm, uint64_t number);
void lsm_file_on_verified(struct lsm *lsm, uint64_t number, enum status status);
bool lsm_file_is_verified(const struct lsm *lsm, uint64_t number);
/* Makes the background verification check the file next, and without its pause. */
void lsm_file_suspect(struct lsm *lsm, uint64_t number);

#endif
