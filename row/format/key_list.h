/* row/format/key_list.h: a column that holds several keys, for an index that finds the row by each.
 *
 *   list = item item ..      item = | size | key | number |      keys in rising order, each once
 *
 * Keys compare by memcmp, and none is the beginning of another one (row/format/key.h). The number
 * belongs to whoever made the list: of a text's words it is how often the word stands there.
 *
 *   (KEY-LIST-1) A reader ends before the first item that is not as it has to be, so whatever the
 *       bytes are, all who read them see the same keys, rising. */
#ifndef ROW_FORMAT_KEY_LIST_H
#define ROW_FORMAT_KEY_LIST_H

#include "base/arena.h"
#include "base/limits.h"
#include "row/format/key.h"

/* What an entry of an inverted index begins with; then the key, then the row's primary key. */
enum { KEY_LIST_MARK_EMPTY = 0 /* of a row without keys */, KEY_LIST_MARK_KEY = 1 };

#define KEY_LIST_KEY_BYTES_MAX (KEY_ENCODED_BYTES_MAX - 1) /* the mark takes one */

struct key_list_item {
    struct slice key; /* not empty */
    uint64_t number;
};
struct key_list_reader {
    struct reader bytes;
    struct slice last; /* the key before */
};

static inline struct key_list_reader key_list_of(struct slice list) {
    return (struct key_list_reader){.bytes = reader_of(list)};
}
/* False at the end. */
bool key_list_next(struct key_list_reader *list, struct key_list_item *item_out);
/* Appends an item; the keys come in their order, KEY_LIST_KEY_BYTES_MAX long at most. */
void key_list_add(struct buffer *list, const struct key_list_item *item);

/* The range of entries whose keys lie in `keys`. */
struct key_range key_list_entries(struct key_range keys, struct arena *arena);
/* A row's keys in a multi-valued index with this key layout; none when any part is NULL. */
struct key_list_reader key_list_of_unique(const struct index_definition *index,
                                          const struct key_layout *layout, struct slice row,
                                          struct arena *arena);

#endif
