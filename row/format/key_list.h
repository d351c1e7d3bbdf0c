/* key_list.h: a list of index keys in one column, for full-text and multi-valued indexes.
 *
 * An inverted index has one entry for each key in a row's list. The keys in a list are distinct and
 * ascending:
 *
 *   list = item item ..      item = | size: varint | key | number: varint |
 *
 * Keys compare by memcmp, and none is a prefix of another (key.h). The writer of the list defines
 * the number. For a full-text index it is the count of the word's occurrences.
 *
 *   (KEY-LIST-1) A reader stops before the first malformed or out-of-order item. So all readers see
 *       the same ascending keys, even if the bytes are corrupt.
 */
#ifndef ROW_FORMAT_KEY_LIST_H
#define ROW_FORMAT_KEY_LIST_H

#include "base/arena.h"
#include "base/limits.h"
#include "row/format/key.h"

/* The first byte of an entry of an inverted (full-text or multi-valued) index. The indexed key,
 * such as a word, and the row's primary key follow it. A row without keys has a single entry with
 * KEY_LIST_MARK_EMPTY and no indexed key. */
enum { KEY_LIST_MARK_EMPTY = 0 /* a row without keys */, KEY_LIST_MARK_KEY = 1 };

/* The longest key in a list. An index entry needs one more byte before the key. */
#define KEY_LIST_KEY_BYTES_MAX (KEY_ENCODED_BYTES_MAX - 1)

struct key_list_item {
    struct slice key; /* never empty */
    uint64_t number;
};
struct key_list_reader {
    struct reader bytes;
    struct slice last; /* the previous key */
};

static inline struct key_list_reader key_list_of(struct slice list) {
    return (struct key_list_reader){.bytes = reader_of(list)};
}
/* Reads the next item. Returns false at the end of the list or at a malformed item. */
bool key_list_next(struct key_list_reader *list, struct key_list_item *item_out);
/* Appends an item. Keys must be added in ascending order, and have at most KEY_LIST_KEY_BYTES_MAX
 * bytes. */
void key_list_add(struct buffer *list, const struct key_list_item *item);

/* Converts a range of keys to the range of inverted index entries that have those keys. */
struct key_range key_list_entries(struct key_range keys, struct arena *arena);
/* Returns a reader over a row's keys in a multi-valued index. The list is empty if any column of
 * the index is NULL. */
struct key_list_reader key_list_of_unique(const struct index_definition *index,
                                          const struct key_layout *layout, struct slice row,
                                          struct arena *arena);
/* Returns the size of a row's entries in an index with a key list, if each has `suffix_bytes` after
 * its key. */
uint64_t key_list_entries_bytes(const struct index_definition *index,
                                const struct row_layout *layout, struct slice row,
                                size_t suffix_bytes, struct arena *arena);

#endif
