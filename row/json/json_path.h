/* json_path.h: the syntax of JSON paths such as '$.a[0]'.
 *
 * A path is a $ followed by a list of steps, which MySQL calls legs. With *, ** or a range it can
 * match any number of values.
 */
#ifndef ROW_JSON_JSON_PATH_H
#define ROW_JSON_JSON_PATH_H

#include "row/json/json.h"

#define JSON_LEGS_MAX       100
#define JSON_DEPTH_LEGS_MAX 2 /* Each further ** multiplies the work by the document's depth. */

enum json_leg_kind {
    JSON_LEG_MEMBER,     /* .name */
    JSON_LEG_CELL,       /* [from] */
    JSON_LEG_ANY_MEMBER, /* .* */
    JSON_LEG_ANY_CELL,   /* [*] */
    JSON_LEG_RANGE,      /* [from to to] */
    JSON_LEG_ANY_DEPTH,  /* **, which matches a value and all its descendants */
};

/* An array index in a path: n, or last - n. */
struct json_index {
    uint32_t number;
    bool is_from_last;
};

struct json_leg {
    uint8_t kind; /* enum json_leg_kind */
    struct json_index from, to;
    struct slice name;
};

struct json_path {
    struct json_leg *legs;
    uint32_t count;
    bool is_wild; /* The path has a wildcard or a range, so it may match several values. */
};

/* Parses a path. Returns STATUS_INVALID, with the error's position in *bad_at_out, or
 * STATUS_UNSUPPORTED if the path has more than JSON_DEPTH_LEGS_MAX ** legs. */
MUST_USE enum status json_path_parse(struct slice text, struct arena *arena, struct json_path *out,
                                     size_t *bad_at_out);
/* Resolves an index for an array of `count` elements. Returns a position from 0, or -1 if it lies
 * before the first element. */
int64_t json_index_of(const struct json_index *index, uint32_t count);
/* Prints `.name` as a leg of a path, with quotes if the name needs them. */
void json_path_print_member(struct slice name, struct buffer *out);

#endif
