/* storage/log/checkpoint_private.h: the blocks of a checkpoint file, and recovery's interface to
 * the checkpoint writer.
 *
 * A checkpoint file is a sequence of blocks, numbered from 0. A flag marks the last block, and any
 * bytes after it are ignored.
 *
 *     block: | header, 32 bytes | items, compressed with zstd or raw |
 */
#ifndef STORAGE_LOG_CHECKPOINT_PRIVATE_H
#define STORAGE_LOG_CHECKPOINT_PRIVATE_H

#include "base/codec/compress.h"
#include "storage/log/checkpoint.h"

#define BLOCK_HEADER_BYTES 32
#define BLOCK_RAW_BYTES_MAX                                                                        \
    (RECORD_BYTES_MAX + MIB) /* a nearly full block plus one item of maximum size */

enum block_codec { BLOCK_RAW = 0, BLOCK_ZSTD = 1 };

struct block {
    uint64_t number; /* number of the checkpoint */
    uint32_t index;
    uint32_t raw_bytes, stored_bytes;
    uint8_t codec; /* enum block_codec */
    uint8_t is_last;
};

/* Returns the size of the output buffer that block_seal needs for `raw_bytes` bytes of items. */
size_t block_bytes_max(size_t raw_bytes);
/* Encodes `items` as a block into `out`, which must have block_bytes_max bytes. Sets the sizes and
 * the codec in `block`. Returns the number of bytes written. */
size_t block_seal(struct block *block, struct compressor *compressor, struct slice items,
                  uint8_t *out);
/* Decodes a block header. Returns CORRUPT if the magic number, sizes or codec are impossible. The
 * checksum covers the whole block, so block_is_intact verifies it separately. */
MUST_USE enum status block_read_header(struct slice bytes, struct block *block_out);
/* Returns whether the block's checksum is correct. `bytes` must hold at least the header and the
 * stored bytes. */
bool block_is_intact(const struct block *block, struct slice bytes);
/* Returns the items of a verified block in *items_out, or CORRUPT if decompression fails. The items
 * are allocated in `arena`, or point into `bytes` if the block is raw. */
MUST_USE enum status block_unpack(const struct block *block, struct slice bytes,
                                  struct compressor *compressor, struct arena *arena,
                                  struct slice *items_out);

/* ---- called by recovery ---- */

/* Registers the checkpoint that recovery loaded, given its header and its file size. */
void checkpoint_adopt(struct checkpoint *checkpoint, const struct item_head *head, uint64_t bytes);
/* Registers an obsolete file, which is removed when the next checkpoint is published. If the file
 * is a checkpoint, new checkpoints get higher numbers than it has. */
void checkpoint_adopt_obsolete(struct checkpoint *checkpoint, struct disk_file file,
                               uint64_t bytes);
/* Keeps a sorted file of the checkpoint before the loaded one, if it exists (CHECKPOINT-6). */
MUST_USE enum status checkpoint_adopt_older_file(struct checkpoint *checkpoint,
                                                 const struct item_file *file);
/* Releases the sorted files of a checkpoint that has turned out to be damaged. */
void checkpoint_forget_loaded(struct checkpoint *checkpoint);
/* Records that there is no checkpoint and that the log begins at `lsn`. The log's growth from there
 * decides when the first checkpoint is due. */
void checkpoint_adopt_log(struct checkpoint *checkpoint, uint64_t lsn);

/* ---- called by space.c ---- */

/* The disk space that the checkpoints and the log use. */
struct checkpoint_usage {
    uint64_t newest_bytes;  /* the newest complete checkpoint */
    uint64_t replay_bytes;  /* the log that recovery would replay after that checkpoint */
    uint64_t logged_bytes;  /* the log since the latest checkpoint began */
    uint64_t written_bytes; /* the running checkpoint so far */
    uint64_t spare_bytes;   /* files that recovery does not need, and that can be removed */
};
struct checkpoint_usage checkpoint_usage(const struct checkpoint *checkpoint);
/* Removes all files that recovery from the newest checkpoint and the log's readers do not need. */
void checkpoint_release_spare(struct checkpoint *checkpoint, struct effects *out);
/* Gives up a checkpoint that may wait for a flush which does not fit on the disk. The flush can
 * then omit the tables that were dropped since. */
void checkpoint_on_flush_failed(struct checkpoint *checkpoint, struct effects *out);
/* Sets how much of the preallocated disk space a checkpoint must leave to the log. */
void checkpoint_keep_reserve(struct checkpoint *checkpoint, uint64_t bytes);

#endif
