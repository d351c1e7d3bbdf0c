/* protocol/http/rest.h: the JSON requests and responses of RonDB's REST interface, version 0.1.0.
 *
 *     pk-read   {"filters": [{"column": C, "value": V}], "readColumns": [{"column": C}],
 *                "operationId": ID}
 *     batch     {"operations": [{"method": "POST", "relative-url": "DB/TABLE/pk-read",
 *                                "body": ..}]}
 *
 * Both become a list of reads. The caller runs them, stores each result in its read, and prints the
 * response.
 */
#ifndef PROTOCOL_HTTP_REST_H
#define PROTOCOL_HTTP_REST_H

#include "protocol/http/http.h"
#include "row/type/value.h"

#define REST_READS_MAX          10000
#define REST_RESPONSE_BYTES_MAX ((size_t)256 * MIB)

struct json;
struct waiter;

struct rest_names {
    const struct slice *items;
    uint32_t count;
};

/* The names of a read. The reads of a request that have the same names share one shape. */
struct rest_shape {
    struct slice database, table;
    struct rest_names key;
    struct rest_names columns; /* If there are none, all columns outside the key are read. */
    uint32_t index;            /* The shape's number in its request, from 0. */
};

struct rest_column {
    struct slice name;
    uint32_t place; /* The index of the column's value in a row. */
    bool is_binary; /* A string in this column is printed in Base64. */
};

struct rest_read {
    const struct rest_shape *shape;
    const struct json **key; /* One number or string for each name in shape->key. */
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

    struct rest_read *reads;
    uint32_t read_count, shape_count;
    bool is_batch;
    const char *reason; /* The cause of any result other than HTTP_OK. */
};

/* These parse a body into `request`, whose first three fields the caller has set. `path` has the
 * segments with the database and the table, still percent-encoded. */
enum http_code rest_parse_read(struct rest_request *request, const struct slice path[2],
                               struct slice body);
enum http_code rest_parse_batch(struct rest_request *request, struct slice body);

/* ---- rest_value.c ---- */

bool rest_type_is_binary(const struct column_type *type);
/* Decodes a filter's value for a column of this type. Binary strings and bits arrive in Base64, and
 * a TIMESTAMP in UTC. Returns NULL, or what the value should have been. */
const char *rest_read_value(const struct json *given, const struct column_type *type,
                            struct arena *arena, struct value *value_out);
/* Prints the results of the reads. A request that is no batch must have a result with HTTP_OK. */
enum http_code rest_print_response(struct rest_request *request, struct slice *body_out);

#endif
