/* protocol/http/rest.h: the JSON requests and responses of RonDB's REST interface, version 0.1.0.
 *
 *     pk-read     {"filters": [{"column": C, "value": V}], "readColumns": [{"column": C}],
 *                  "operationId": ID}, and likewise pk-delete
 *     pk-write    {"filters": .., "writeColumns": [{"column": C, "value": V}], "operationId": ID},
 *                 and likewise pk-insert and pk-update
 *     batch       {"operations": [{"method": "POST", "relative-url": "DB/TABLE/pk-read",
 *                                  "body": ..}]}, and likewise batchwrite and batchdelete
 *     scan        {"limit": N, "readColumns": .., "filters": TREE, "index": {"name": I, ..}}
 *
 * All but a scan become a list of operations. The caller runs them, stores each result in its
 * operation, and prints the response. docs/interfaces/openapi.yaml has the exact forms.
 */
#ifndef PROTOCOL_HTTP_REST_H
#define PROTOCOL_HTTP_REST_H

#include "protocol/http/http.h"
#include "row/type/value.h"

#define REST_OPERATIONS_MAX     10000
#define REST_RESPONSE_BYTES_MAX ((size_t)256 * MIB)

struct json;
struct waiter;

struct rest_names {
    const struct slice *items;
    uint32_t count;
};

/* The names of an operation. In a request, those with the same names share one shape. */
struct rest_shape {
    struct slice database, table;
    struct rest_names key;
    struct rest_names columns; /* A read without any returns all columns outside the key. */
    uint32_t index;            /* The shape's number in its request, from 0. */
};

/* The JSON form of a column's strings. A vector is an array of numbers. */
enum rest_form { REST_TEXT, REST_BASE64, REST_NUMBERS };

struct rest_column {
    struct slice name;
    uint32_t place; /* The index of the column's value in a row. */
    enum rest_form form;
};

enum rest_verb { REST_READ, REST_WRITE, REST_INSERT, REST_UPDATE, REST_DELETE };

static inline bool rest_verb_sets_columns(enum rest_verb verb) {
    return verb != REST_READ && verb != REST_DELETE;
}

struct rest_operation {
    enum rest_verb verb;
    const struct rest_shape *shape;
    const struct json **key;    /* One number or string for each name in shape->key. */
    const struct json **values; /* If the verb sets columns, one for each of shape->columns. */
    struct slice id;

    /* The caller sets the result. Only HTTP_OK has columns and a row. */
    enum http_code code;
    struct slice message;
    const struct rest_column *columns;
    uint32_t column_count;
    const struct value *row;
};

struct rest_request {
    struct arena *arena;   /* Holds all results. They also point into the body. */
    struct waiter *waiter; /* If it is not NULL, the fiber yields during long work. */
    uint64_t seed;         /* Keeps a client from preparing collisions in hash tables. */

    struct rest_operation *operations;
    uint32_t operation_count, shape_count;
    bool is_batch;
    const char *reason; /* The cause of any result other than HTTP_OK. */
};

/* Parses the body for any path but that of a scan into `request`, whose first three fields the
 * caller has set. The operations all read, all delete, or all set columns. */
enum http_code rest_parse(struct rest_request *request, struct slice path, struct slice body);

/* ---- rest_scan.c ---- */

#define REST_SCAN_ROWS_MAX 10000
/* The most nodes of a filter, and also the most ranges and the most values in all their bounds. */
#define REST_SCAN_TERMS_MAX 256

enum rest_test {
    REST_EQ,
    REST_NE,
    REST_LT,
    REST_LE,
    REST_GT,
    REST_GE,
    REST_ISNULL,
    REST_ISNOTNULL,
    REST_AND,
    REST_OR,
    REST_NAND,
    REST_NOR,
};

struct rest_filter {
    enum rest_test test;
    uint32_t operand_count; /* It is above 0 for the tests from REST_AND on. */
    struct slice column;
    const struct json *value; /* It is NULL unless the test is a comparison. */
};

struct rest_bound {
    const struct json *values; /* They belong to the first `count` key columns. */
    uint32_t count;
    bool is_inclusive;
};

enum rest_order { REST_ANY_ORDER, REST_ASCENDING, REST_DESCENDING };

struct rest_scan {
    struct rest_shape shape;   /* Its key has the columns of the index. */
    struct slice index;        /* It is empty for a scan of the table. */
    struct rest_bound *bounds; /* The lower and the upper bound of each range. */
    uint32_t range_count;
    enum rest_order order;
    struct rest_filter *filters; /* The nodes of the tree, in prefix order. */
    uint32_t filter_count;
    uint64_t limit;
};

/* Uses only the first three fields of `request`, and its reason. `path` has the segments with the
 * database and the table, still percent-encoded. */
enum http_code rest_parse_scan(struct rest_request *request, const struct slice path[2],
                               struct slice body, struct rest_scan *scan_out);

/* ---- rest_value.c ---- */

enum rest_form rest_form_of(const struct column_type *type);
/* Decodes a value for a column of this type, which is NULL if the column is unknown. Binary strings
 * and bits arrive in Base64, and a TIMESTAMP in UTC. Returns NULL, or what the value should have
 * been. */
const char *rest_read_value(const struct rest_request *request, const struct json *given,
                            const struct column_type *type, struct value *value_out);
/* Prints the results. A request that is no batch must have a result with HTTP_OK. */
enum http_code rest_print_response(struct rest_request *request, struct slice *body_out);

struct rest_rows {
    const struct rest_column *columns;
    uint32_t column_count;
    const struct value *values; /* They are row_count times column_count. */
    uint64_t row_count;
};
enum http_code rest_print_rows(struct rest_request *request, const struct rest_rows *rows,
                               struct slice *body_out);

#endif
