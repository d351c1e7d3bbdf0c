/* storage/lsm/block_cache.h: a daemon's cache of verified and decompressed blocks, with the tasks
 * that read them.
 *
 * The cache knows a file only by its number, which must not be reused. A file may be removed while
 * it is being read. That read fails, but no cursor asks for its blocks again (L7).
 */
#ifndef STORAGE_LSM_BLOCK_CACHE_H
#define STORAGE_LSM_BLOCK_CACHE_H

#include "base/scheduler.h"
#include "storage/lsm/sorted_file.h"

struct sorted_block;
struct block_cache;
struct disk_done;
struct effects;

/* The tags of the reads are tag_base plus a number of this many bits. */
#define BLOCK_CACHE_TAG_BITS 48
/* `scheduler` tells whether the store is contended, and may be NULL. */
struct block_cache *block_cache_open(struct chunk_source *source, uint64_t budget_bytes,
                                     uint64_t tag_base, const struct scheduler *scheduler);
void block_cache_close(struct block_cache *cache);
void block_cache_on_disk_done(struct block_cache *cache, const struct disk_done *done);
/* Starts the requested reads, and evicts blocks. */
void block_cache_end_step(struct block_cache *cache, struct effects *out);

struct block_cache_counters {
    uint64_t used_bytes;
    uint64_t hit_count, miss_count; /* A miss is a block that was read, for whatever reason. */
    uint64_t data_miss_count;       /* The misses without roots, index pages and filter pages. */
    uint64_t read_count, read_bytes;
    uint64_t damaged_file_count; /* It rises whenever the cache sets a file's is_damaged. */
    uint64_t failed_file;        /* The number of the file that has last caused DAMAGED. */
    uint64_t failed_space;
};
const struct block_cache_counters *block_cache_counters(const struct block_cache *cache);

/* ---- for cursors ---- */

enum block_use { BLOCK_FOR_SCAN, BLOCK_FOR_LOOKUP, BLOCK_FOR_INDEX };
/* Returns a block that is valid until the step ends, or NOT_CACHED or DAMAGED as in cursor.h. */
MUST_USE enum status block_cache_get(struct block_cache *cache, struct sorted_file *file,
                                     const struct block_reference *reference, enum block_use use,
                                     const struct sorted_block **block_out);
/* Requests a block that may be needed soon, if the cache has room. */
void block_cache_prefetch(struct block_cache *cache, const struct sorted_file *file,
                          const struct block_reference *reference, enum block_use use);
/* Sets file->is_damaged, and returns DAMAGED. */
MUST_USE enum status block_cache_report_damage(struct block_cache *cache, struct sorted_file *file);
void block_cache_note_failure(struct block_cache *cache, uint64_t file_number, uint64_t space);
/* Returns how many bytes a long scan should request at once. */
uint64_t block_cache_read_ahead_bytes(const struct block_cache *cache);
bool block_cache_has_room(const struct block_cache *cache);
void block_cache_set_class(struct block_cache *cache, enum work_class work_class);
uint64_t block_cache_ticket(struct block_cache *cache);
enum work_class block_cache_ticket_class(uint64_t ticket);
/* Returns the number of the oldest unfinished read, or 0. */
uint64_t block_cache_oldest_read(const struct block_cache *cache);
bool block_cache_is_served(const struct block_cache *cache, uint64_t ticket);

#endif
