/* storage/lsm/buffered_entry.h: the form of an entry in a write buffer. It is never stored.
 *
 *     | struct buffered_entry | full key | value |
 */
#ifndef STORAGE_LSM_BUFFERED_ENTRY_H
#define STORAGE_LSM_BUFFERED_ENTRY_H

#include "storage/lsm/sorted_file.h"

struct __attribute__((packed)) buffered_entry {
    uint64_t timestamp, position;
    uint32_t value_size;
    uint16_t key_size, prefix_size;
    bool is_tombstone;
    uint8_t bytes[];
};

static inline size_t buffered_entry_size(const struct lsm_entry *entry) {
    return sizeof(struct buffered_entry) + FULL_KEY_SPACE_BYTES + entry->key.bytes.size +
           entry->version.value.size;
}

/* Writes buffered_entry_size bytes, at any alignment. */
static inline void buffered_entry_write(uint8_t *at, const struct lsm_entry *entry) {
    struct buffered_entry *buffered = (struct buffered_entry *)at;
    buffered->timestamp = entry->version.timestamp;
    buffered->position = entry->version.position;
    buffered->value_size = (uint32_t)entry->version.value.size;
    buffered->key_size = (uint16_t)entry->key.bytes.size;
    buffered->prefix_size = entry->key.prefix_size;
    buffered->is_tombstone = entry->version.is_tombstone;
    store_be64(buffered->bytes, entry->key.space);
    at = buffered->bytes + FULL_KEY_SPACE_BYTES;
    slice_copy_to(&at, entry->key.bytes);
    slice_copy_to(&at, entry->version.value);
}

static inline struct slice buffered_entry_key(const struct buffered_entry *entry) {
    return slice_of(entry->bytes, FULL_KEY_SPACE_BYTES + (size_t)entry->key_size);
}
static inline struct slice buffered_entry_value(const struct buffered_entry *entry) {
    return slice_of(entry->bytes + FULL_KEY_SPACE_BYTES + entry->key_size, entry->value_size);
}

#endif
