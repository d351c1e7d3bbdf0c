/* row/redis_message.h: the commands and replies of the Redis protocol, apart from their encoding.
 *
 * protocol/ decodes commands and encodes replies, and sql/redis/ runs the commands. The two do not
 * know each other, so the types that pass between them are defined here.
 */
#ifndef ROW_REDIS_MESSAGE_H
#define ROW_REDIS_MESSAGE_H

#include "base/text.h"

/* A command has at least one word, and the first is its name. */
struct redis_command {
    const struct slice *words;
    uint32_t word_count;
};

enum redis_item_kind {
    REDIS_STATUS,     /* `text` is a line such as OK. */
    REDIS_ERROR,      /* `text` starts with a code such as ERR or WRONGTYPE. */
    REDIS_INTEGER,    /* `number` is the value. */
    REDIS_STRING,     /* `text` may hold any bytes. */
    REDIS_VERBATIM,   /* `text` is meant for people. RESP 2 sends it as a string. */
    REDIS_NULL,       /* A missing string. */
    REDIS_NULL_ARRAY, /* A missing array. RESP 3 has only one null. */
    REDIS_ARRAY,      /* `number` elements follow. */
    REDIS_SET,        /* `number` elements follow. RESP 2 sends it as an array. */
    REDIS_MAP,        /* `number` keys follow, each with its value. RESP 2 sends an array. */
    REDIS_BOOLEAN,    /* `number` is 0 or 1. RESP 2 sends it as an integer. */
    REDIS_DOUBLE,     /* `text` is the number. RESP 2 sends it as a string. */
    REDIS_BIG_NUMBER, /* Likewise. */
    REDIS_VERSION,    /* Nothing is sent. The later items use RESP `number`, which is 2 or 3. */
};

/* A reply is a tree, which is passed as the list of its nodes in preorder. */
struct redis_item {
    enum redis_item_kind kind;
    union {
        struct slice text;
        int64_t number;
    };
};

/* Parses an integer as Redis does: without spaces, a plus sign or leading zeros. */
static inline bool redis_parse_integer(struct slice text, int64_t *value_out) {
    if (text.size == 0 || text.size > TEXT_I64_BYTES_MAX) return false;
    uint8_t first = text.data[text.data[0] == '-' && text.size > 1];
    bool is_canonical = (first >= '1' && first <= '9') || (first == '0' && text.size == 1);
    return is_canonical && text_parse_i64(text, value_out) == STATUS_OK;
}

#endif
