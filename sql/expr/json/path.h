/* path.h: parsing and evaluation of JSON paths such as '$.a[0]'.
 *
 * A path is a $ followed by a list of steps, which MySQL calls legs. With *, ** or a range it can
 * match any number of values. Documents are trees of struct json, and a match, called a place here,
 * is a pointer into such a tree.
 */
#ifndef SQL_EXPR_JSON_PATH_H
#define SQL_EXPR_JSON_PATH_H

#include "row/json/json.h"

#define JSON_LEGS_MAX       100
#define JSON_DEPTH_LEGS_MAX 2 /* Each further ** multiplies the work by the document's depth. */
#define JSON_MARK_FIRST     (UINT32_C(1) << 31)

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

/* The state of a long traversal of a document, which yields the fiber now and then. The traversal
 * stops once `status` is not STATUS_OK. */
struct json_walk {
    struct eval_context *context;
    enum status status;
    uint32_t since_yield;
};
/* Counts one visited item, and yields when that is due. Returns false if the statement was killed
 * or is out of memory. */
bool json_walk_step(struct json_walk *walk);

struct json_places {
    struct json_walk walk;
    struct arena *arena;
    struct json **items;
    uint32_t count, capacity;
    /* A matched value is stamped with this number, so that it is added only once. Each search in a
     * document needs a different number, from JSON_MARK_FIRST on. */
    uint32_t mark;
};

/* Parses a path. Returns STATUS_INVALID, with the error's position in *bad_at_out, or
 * STATUS_UNSUPPORTED if the path has more than JSON_DEPTH_LEGS_MAX ** legs. */
MUST_USE enum status json_path_parse(struct slice text, struct arena *arena, struct json_path *out,
                                     size_t *bad_at_out);
/* Adds to `places` the values under `place` that match the path's legs (its steps) from position
 * `from` on, in document order. The caller must check places->walk.status afterwards. */
void json_path_find(const struct json_path *path, uint32_t from, struct json *place,
                    struct json_places *places);
struct json *json_member(const struct json *object, struct slice name); /* NULL if there is none */
/* Returns the position that a member with this name has, or would have, in the sorted object. */
uint32_t json_member_place(const struct json *object, struct slice name);
/* Resolves an index for an array of `count` elements. Returns a position from 0, or -1 if it lies
 * before the first element. */
int64_t json_index_of(const struct json_index *index, uint32_t count);
/* Prints `.name` as a leg of a path, with quotes if the name needs them. */
void json_path_print_member(struct slice name, struct buffer *out);

#endif
