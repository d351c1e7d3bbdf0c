/* json_lazy.h: lazy trees, which parse only the visited parts of a stored JSON document.
 *
 * A lazy node stands for a range of the stored text. Expanding an array or object makes a lazy node
 * for each of its items, and expanding a scalar parses it. json_write copies the text of a lazy
 * node, so a changed tree costs only as much as the levels that were expanded.
 *
 *   (JSON-LAZY-1) A lazy node has no items. Its kind is exact for literals, arrays and objects, and
 *       is otherwise JSON_STRING or JSON_DOUBLE. Expand it before reading anything else.
 *   (JSON-LAZY-2) A stored text may be corrupt. Every step stays within the text and makes
 *       progress, whatever the bytes are.
 */
#ifndef ROW_JSON_JSON_LAZY_H
#define ROW_JSON_JSON_LAZY_H

#include "row/json/json_path.h"
#include "row/json/json_scan.h"

/* The members that earlier paths have reached in a document. A later search in the same object
 * starts at the nearest one before its key, so the paths of a row share most of one pass. */
#define JSON_BOOKMARKS_MAX 16
struct json_bookmarks {
    uint32_t count;
    struct json_bookmark {
        const uint8_t *object; /* the opening brace */
        struct slice key;
        size_t at; /* the distance of the member from that brace */
    } items[JSON_BOOKMARKS_MAX];
};

/* A stored document. It must outlive its lazy nodes. */
struct json_source {
    struct json_parts parts;
    struct arena *arena; /* receives the expanded nodes */
    /* If this budget has a limit, the caller must discard the results once it is exhausted. */
    struct work_budget *work;
    struct json_bookmarks *bookmarks; /* It may be NULL. */
};

struct json json_lazy_root(const struct json_source *source);
/* Returns the text of a lazy node, and its type tags with the offsets that they have in the source.
 */
struct json_parts json_lazy_parts(const struct json *lazy);
/* Returns the number of nested arrays and objects on the deepest path of a lazy node. */
uint32_t json_lazy_depth(const struct json *lazy);
/* Returns the number of items of an array or object, which may be lazy. */
uint32_t json_count(const struct json *list);
/* Replaces a lazy node by the one that these member and cell legs select in it, and expands
 * nothing. Returns false if there is none. */
bool json_lazy_follow(struct json *lazy, const struct json_leg *legs, uint32_t count);

/* These expand a node by one level, or parse it completely. They do nothing unless it is lazy, and
 * fail like json_read. */
MUST_USE enum status json_expand(struct json *json);
MUST_USE enum status json_expand_all(struct json *json);

/* An iterator over the items of an array or object, which may be lazy and then stays so. */
struct json_items {
    const struct json *list;
    struct json_scan scan;
    size_t at; /* the offset of the next item in a lazy list, and otherwise its index */
};
struct json_items json_items_of(const struct json *list);
/* Copies the next item to *item_out, or returns false after the last one. */
bool json_items_next(struct json_items *items, struct json *item_out);

#endif
