/* sql/expr/json/path.h: JSON paths, '$.a[0]', and what of a document they name.
 *
 * A path is a list of legs behind $. With *, ** or a range it may name any number of places. The
 * documents are the trees of row/json/json.h; a place is a pointer into one.
 */
#ifndef SQL_EXPR_JSON_PATH_H
#define SQL_EXPR_JSON_PATH_H

#include "row/json/json.h"

#define JSON_LEGS_MAX       100
#define JSON_DEPTH_LEGS_MAX 2 /* each ** more multiplies the ways by the depth of the document */
#define JSON_MARK_FIRST     (UINT32_C(1) << 31)

enum json_leg_kind {
    JSON_LEG_MEMBER,     /* .name */
    JSON_LEG_CELL,       /* [from] */
    JSON_LEG_ANY_MEMBER, /* .* */
    JSON_LEG_ANY_CELL,   /* [*] */
    JSON_LEG_RANGE,      /* [from to to] */
    JSON_LEG_ANY_DEPTH,  /* **: this place and all below */
};

/* n, or last - n. */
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
    bool is_wild; /* may name several places */
};

/* Whatever looks at item after item of long documents; when its status is not OK, it is over. */
struct json_walk {
    struct eval_context *context;
    enum status status;
    uint32_t since_yield;
};
/* Before each item: gives way now and then. */
bool json_goes_on(struct json_walk *walk);

struct json_places {
    struct json_walk walk;
    struct arena *arena;
    struct json **items;
    uint32_t count, capacity;
    /* of those added: from JSON_MARK_FIRST on, another one for each search in a document */
    uint32_t mark;
};

/* STATUS_INVALID: no path; UNSUPPORTED: more than JSON_DEPTH_LEGS_MAX times **; *bad_at_out is the
 * character where it ends to be one. */
MUST_USE enum status json_path_parse(struct slice text, struct arena *arena, struct json_path *out,
                                     size_t *bad_at_out);
/* Adds the places that legs from .. name below `place`, in the document's order; or places->walk is
 * over. */
void json_path_find(const struct json_path *path, uint32_t from, struct json *place,
                    struct json_places *places);
struct json *json_member(const struct json *object, struct slice name); /* NULL: none */
/* Before which member the name stands or would stand. */
uint32_t json_member_place(const struct json *object, struct slice name);
/* Where it is in an array of so many, from 0; -1: before its first. */
int64_t json_index_of(const struct json_index *index, uint32_t count);
/* `.name` as a path has it, with quotes where they are needed. */
void json_path_print_member(struct slice name, struct buffer *out);

#endif
