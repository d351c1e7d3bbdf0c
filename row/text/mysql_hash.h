/* mysql_hash.h: the hash function with which MySQL places rows under PARTITION BY KEY. */
#ifndef ROW_TEXT_MYSQL_HASH_H
#define ROW_TEXT_MYSQL_HASH_H

#include "base/bytes.h"

struct mysql_hash {
    uint64_t sum, step;
};
#define MYSQL_HASH_EMPTY ((struct mysql_hash){1, 4})

static inline void mysql_hash_byte(struct mysql_hash *hash, uint8_t byte) {
    hash->sum ^= (hash->sum % 64 + hash->step) * byte + hash->sum * 256;
    hash->step += 3;
}
static inline void mysql_hash_null(struct mysql_hash *hash) { hash->sum ^= 2 * hash->sum + 1; }

/* Adds the string whose collation_sort_key is `key`. `padded_bytes` is the size to which MySQL pads
 * the value of a CHAR column, or 0. */
void mysql_hash_sort_key(struct mysql_hash *hash, uint16_t collation_id, struct slice key,
                         uint32_t padded_bytes);

/* The strings of a collation that get the same hash as in MySQL. The others have other weights. */
enum mysql_hash_match { MYSQL_HASH_ALL, MYSQL_HASH_PRINTABLE_ASCII, MYSQL_HASH_NONE };
enum mysql_hash_match mysql_hash_match_of(uint16_t collation_id);

#endif
