/* gtid.h: MySQL's global transaction identifiers (GTIDs), and sets of them.
 *
 * A GTID is the UUID of the server on which a transaction first committed, an optional tag, and a
 * number that starts at 1. A set has a text form and a binary form:
 *
 *   text     3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:11:blue:1-2,\n4d8b564f-..:7
 *   binary   | source count: u64 | source .. |
 *   source   | uuid: 16 | tag | range count: u64 | first: u64 | last + 1: u64 | .. |
 *
 * The binary form has tags only if the set has one. The count then stands between two bytes of 1.
 *
 *   (GTID-1) The ranges of a set are sorted by UUID, tag and number. Two ranges of one source
 *       neither overlap nor touch, so equal sets have equal ranges.
 */
#ifndef BINLOG_FORMAT_GTID_H
#define BINLOG_FORMAT_GTID_H

#include "base/arena.h"
#include "base/status.h"

#define GTID_UUID_BYTES      16
#define GTID_UUID_TEXT_BYTES 36
#define GTID_TAG_BYTES_MAX   32
#define GTID_NUMBER_MAX      ((uint64_t)INT64_MAX - 1)
/* A set that is parsed or decoded with more ranges is refused. It would take 64 MiB. */
#define GTID_RANGES_MAX (1u << 20)

/* The origin of transactions, which MySQL calls a TSID. Two of them compare with memcmp. */
struct gtid_source {
    uint8_t uuid[GTID_UUID_BYTES];
    char tag[GTID_TAG_BYTES_MAX]; /* in lower case and padded with NULs; all NULs without a tag */
};
struct gtid {
    struct gtid_source source;
    uint64_t number; /* 1 to GTID_NUMBER_MAX, or 0 for an anonymous transaction */
};
struct gtid_range {
    struct gtid_source source;
    uint64_t first, last; /* Both belong to the range. */
};
/* A set grows in its arena. A copy of the struct shares the ranges, so use gtid_set_copy before
 * changing one of the two. */
struct gtid_set {
    struct arena *arena;
    struct gtid_range *ranges;
    uint32_t count, capacity;
};

static inline struct gtid_source gtid_source_of(const uint8_t uuid[GTID_UUID_BYTES]) {
    struct gtid_source source = {0};
    memcpy(source.uuid, uuid, GTID_UUID_BYTES);
    return source;
}
static inline bool gtid_equal(const struct gtid *a, const struct gtid *b) {
    return a->number == b->number && memcmp(&a->source, &b->source, sizeof a->source) == 0;
}
static inline struct slice gtid_tag(const struct gtid_source *source) {
    return slice_of(source->tag, strnlen(source->tag, GTID_TAG_BYTES_MAX));
}
/* Sets the tag, which may be empty. Returns false unless it matches [a-z_][a-z0-9_]{0,31} in either
 * case. */
MUST_USE bool gtid_set_tag(struct gtid_source *source, struct slice tag);

/* Parses 32 hexadecimal digits, with or without the four dashes. Returns INVALID otherwise. */
MUST_USE enum status gtid_uuid_parse(struct slice text, uint8_t uuid_out[GTID_UUID_BYTES]);
void gtid_uuid_print(const uint8_t uuid[GTID_UUID_BYTES], struct buffer *out);
/* Parses "uuid:number" or "uuid:tag:number". Returns INVALID otherwise, which is
 * ER_MALFORMED_GTID_SPECIFICATION (1774). */
MUST_USE enum status gtid_parse(struct slice text, struct gtid *gtid_out);
void gtid_print(const struct gtid *gtid, struct buffer *out);

static inline struct gtid_set gtid_set_empty(struct arena *arena) {
    return (struct gtid_set){.arena = arena};
}
struct gtid_set gtid_set_copy(const struct gtid_set *set, struct arena *arena);
/* Adds the numbers from range->first to range->last, or nothing if last is below first. */
void gtid_set_add_range(struct gtid_set *set, const struct gtid_range *range);
void gtid_set_add(struct gtid_set *set, const struct gtid *gtid);
struct gtid_set gtid_set_union(const struct gtid_set *a, const struct gtid_set *b,
                               struct arena *arena);
/* Returns the GTIDs of `a` that are not in `b`. */
struct gtid_set gtid_set_subtract(const struct gtid_set *a, const struct gtid_set *b,
                                  struct arena *arena);

bool gtid_set_contains(const struct gtid_set *set, const struct gtid *gtid);
bool gtid_set_is_subset(const struct gtid_set *part, const struct gtid_set *whole);
bool gtid_set_intersects(const struct gtid_set *a, const struct gtid_set *b);
/* Returns the number of GTIDs in the set, modulo 2^64. */
uint64_t gtid_set_size(const struct gtid_set *set);
/* Returns the smallest number of the source, from `from` on, that the set lacks. */
uint64_t gtid_set_next_missing(const struct gtid_set *set, const struct gtid_source *source,
                               uint64_t from);
/* Returns the largest number of the source in the set, or 0. */
uint64_t gtid_set_last(const struct gtid_set *set, const struct gtid_source *source);

/* Parses the text form, in any order and with MySQL's freedom of white space and commas. Returns
 * INVALID, which is ER_MALFORMED_GTID_SET_SPECIFICATION (1772), or TOO_LARGE beyond
 * GTID_RANGES_MAX. */
MUST_USE enum status gtid_set_parse(struct slice text, struct arena *arena,
                                    struct gtid_set *set_out);
/* Appends the text form as MySQL shows it, with a comma and a newline between UUIDs. */
void gtid_set_print(const struct gtid_set *set, struct buffer *out);
/* Decodes the binary form of COM_BINLOG_DUMP_GTID and of the Previous_gtids event. Returns CORRUPT
 * or TOO_LARGE. */
MUST_USE enum status gtid_set_decode(struct slice bytes, struct arena *arena,
                                     struct gtid_set *set_out);
void gtid_set_encode(const struct gtid_set *set, struct buffer *out);

#endif
