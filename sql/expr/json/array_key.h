/* sql/expr/json/array_key.h: which keys has a document in a multi-valued index, and which must a
 * search read? See NOTES: Multi-valued indexes.
 *
 *   (JSON-ARRAY-KEY-1) Elements that are equal as JSON get the same key, in every session. Other
 *       ones may, too (1 and "1"), so the index finds candidates and the condition decides.
 *   (JSON-ARRAY-KEY-2) A row with an element that has no key is refused, whatever sql_mode and
 *       IGNORE say. So a search for such an element finds nothing.
 */
#ifndef SQL_EXPR_JSON_ARRAY_KEY_H
#define SQL_EXPR_JSON_ARRAY_KEY_H

#include "row/json/json.h"
#include "sql/expr/function.h"

#define ARRAY_KEY_BYTES_MAX                                                                        \
    65221 /* of the different elements of one row, as MySQL's manual has it */

/* CAST(document AS type ARRAY): the list of the elements' keys (row/format/key_list.h). The node's
 * json_column has the type, and the index's name. */
extern const struct function json_array_cast;

/* The element as a value of the type; false: no row has it (JSON-ARRAY-KEY-2). */
bool json_array_element(const struct column_type *type, const struct json *element,
                        struct arena *arena, struct value *out);

enum array_search { ARRAY_SEARCH_NONE, ARRAY_MEMBER_OF, ARRAY_CONTAINS, ARRAY_OVERLAPS };
/* What the condition looks for in its arg `document`; the other one of its two args says what. */
enum array_search json_array_search(const struct expr *condition, uint32_t document);
/* As expr_equal, but the character set in which a path is written makes no difference. */
bool json_array_is_same(const struct expr *a, const struct expr *b);

/* Each row that meets a condition has one of these elements. */
struct array_wanted {
    const struct json *items;
    uint32_t count;
    bool is_any; /* instead: it need have none */
};
MUST_USE enum status json_array_wanted(const struct expr *condition, uint32_t document,
                                       struct eval_context *context, struct array_wanted *out);

#endif
