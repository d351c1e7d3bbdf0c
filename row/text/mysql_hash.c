/* mysql_hash.c: hashes the weights in a sort key as MySQL hashes those of the string.
 *
 * collation.c describes the sort keys (COLLATION-1, COLLATION-2). MySQL's collations of Unicode 9
 * apply FNV-1a (Fowler, Noll and Vo) to whole weights, and all others add the weights' bytes.
 */
#include "row/text/mysql_hash.h"

#include "row/text/collation_private.h"

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

/* The printable ASCII characters in their order, and their primary weights in DUCET 9. */
static const char ascii_order[] =
    " _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz";
static const uint16_t ascii_weights[sizeof ascii_order - 1] = {
    0x0209, 0x020b, 0x020d, 0x0222, 0x0234, 0x0239, 0x0260, 0x0266, 0x0277, 0x0305, 0x030c, 0x0317,
    0x0318, 0x0319, 0x031a, 0x031b, 0x031c, 0x038e, 0x038f, 0x0394, 0x0395, 0x0396, 0x0398, 0x0399,
    0x0482, 0x0485, 0x0616, 0x061a, 0x061b, 0x061c, 0x061e, 0x0620, 0x1c12, 0x1c3d, 0x1c3e, 0x1c3f,
    0x1c40, 0x1c41, 0x1c42, 0x1c43, 0x1c44, 0x1c45, 0x1c46, 0x1c47, 0x1c60, 0x1c7a, 0x1c8f, 0x1caa,
    0x1ce5, 0x1cf4, 0x1d18, 0x1d32, 0x1d4c, 0x1d65, 0x1d77, 0x1daa, 0x1db9, 0x1ddd, 0x1e0c, 0x1e21,
    0x1e33, 0x1e71, 0x1e95, 0x1eb5, 0x1ee3, 0x1ef5, 0x1eff, 0x1f0b, 0x1f21};

/* Translates the weight of such a character into DUCET 9, and returns any other unchanged. */
static uint16_t weight_in_mysql(const struct ducet *ducet, uint16_t weight) {
    for (size_t low = 0, high = ARRAY_COUNT(ascii_weights); low < high;) {
        const size_t middle = (low + high) / 2;
        const uint16_t own = ducet->ascii[(uint8_t)ascii_order[middle]];
        if (own == weight) return ascii_weights[middle];
        if (own < weight)
            low = middle + 1;
        else
            high = middle;
    }
    return weight;
}

/* A weight of 0 separates the levels. */
static void add_levels(struct mysql_hash *hash, const struct collation *collation, struct slice key,
                       uint32_t padded_bytes) {
    struct reader reader = reader_of(key);
    size_t count = 0;
    hash->sum ^= FNV_BASIS;
    for (uint32_t level = 1;; count++) {
        const int32_t weight = sort_key_next_weight(collation, level, &reader);
        if (weight == WEIGHT_END && level++ == collation->levels) break;
        hash->sum ^= weight_in_mysql(collation->ducet, (uint16_t)MAX(weight, 0));
        hash->sum *= FNV_PRIME;
    }
    for (size_t i = count; i < padded_bytes; i++)
        hash->sum = (hash->sum ^ ascii_weights[0]) * FNV_PRIME;
}

static void add_weight(struct mysql_hash *hash, const struct collation *collation,
                       uint32_t weight) {
    if (collation->order == COLLATION_ORDER_DUCET) mysql_hash_byte(hash, (uint8_t)(weight >> 8));
    mysql_hash_byte(hash, (uint8_t)weight);
    if (collation->order == COLLATION_ORDER_GENERAL) mysql_hash_byte(hash, (uint8_t)(weight >> 8));
}

void mysql_hash_sort_key(struct mysql_hash *hash, uint16_t collation_id, struct slice key,
                         uint32_t padded_bytes) {
    const struct collation *collation = collation_find(collation_id);
    if (collation->pad_space) {
        struct reader reader = reader_of(key);
        for (int32_t weight; (weight = sort_key_next_weight(collation, 1, &reader)) != WEIGHT_END;)
            add_weight(hash, collation, (uint32_t)weight);
    } else if (collation->order == COLLATION_ORDER_DUCET) {
        add_levels(hash, collation, key, padded_bytes);
    } else {
        for (size_t at = 0; at + 2 < key.size; at += key.data[at] == 0 ? 2 : 1)
            mysql_hash_byte(hash, key.data[at]);
    }
}

enum mysql_hash_match mysql_hash_match_of(uint16_t collation_id) {
    const struct collation *collation = collation_find(collation_id);
    const bool is_unicode =
        collation->charset == CHARSET_UTF8MB3 || collation->charset == CHARSET_UTF8MB4;
    if (collation_id == COLLATION_BINARY) return MYSQL_HASH_ALL;
    if (collation_id == COLLATION_UTF8MB4_0900_AI_CI) return MYSQL_HASH_PRINTABLE_ASCII;
    if (!collation->pad_space || collation->tailoring != NULL) return MYSQL_HASH_NONE;
    if (is_unicode || collation_id == COLLATION_LATIN1_SWEDISH_CI ||
        collation_id == COLLATION_ASCII_GENERAL_CI)
        return MYSQL_HASH_ALL;
    return collation->is_binary && !charset_is_recoded(collation->charset) ? MYSQL_HASH_ALL
                                                                           : MYSQL_HASH_NONE;
}
