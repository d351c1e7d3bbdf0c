/* array_key.h: the keys that a JSON array has in a multi-valued index, and those a search reads.
 *
 * sql/expr/README.md describes the design.
 *
 *   (JSON-ARRAY-KEY-1) Elements that are equal as JSON get the same key, in every session. Unequal
 *       ones, such as 1 and "1", may get the same key too. The index therefore only finds
 *       candidates, and the condition is checked on each.
 *   (JSON-ARRAY-KEY-2) Writing a row fails if an element cannot be converted to a key, whatever
 *       sql_mode and IGNORE say. A search for such an element can therefore find nothing.
 */
#ifndef SQL_EXPR_JSON_ARRAY_KEY_H
#define SQL_EXPR_JSON_ARRAY_KEY_H

#include "row/json/json.h"
#include "sql/expr/function.h"

#define ARRAY_KEY_BYTES_MAX                                                                        \
    65221 /* total size of one row's distinct elements, as in MySQL's manual */

/* The function for CAST(document AS type ARRAY), which returns the sorted list of the elements'
 * keys. The node's json_column holds the element type and the index's name. */
extern const struct function json_array_cast;

/* Converts a JSON array element to the element type of a multi-valued index. Returns false if that
 * fails. No row can then contain the element, because writing such a row would have failed
 * (JSON-ARRAY-KEY-2). */
bool json_array_element(const struct column_type *type, const struct json *element,
                        struct arena *arena, struct value *out);

enum array_search { ARRAY_SEARCH_NONE, ARRAY_MEMBER_OF, ARRAY_CONTAINS, ARRAY_OVERLAPS };
/* Returns the kind of search that `condition` makes in its argument `document` (0 or 1). The other
 * argument holds the values that are searched for. */
enum array_search json_array_search(const struct expr *condition, uint32_t document);
/* Works like expr_equal, but ignores the character set in which an ASCII path is written. */
bool json_array_is_same(const struct expr *a, const struct expr *b);

/* The elements to look up for a condition. Every matching row contains at least one of them. */
struct array_wanted {
    const struct json *items;
    uint32_t count;
    bool is_any; /* No element is required, as for JSON_CONTAINS with an empty array. */
};
MUST_USE enum status json_array_wanted(const struct expr *condition, uint32_t document,
                                       struct eval_context *context, struct array_wanted *out);

#endif
