/* gtid.c: sets of GTIDs as sorted arrays of ranges (GTID-1), with their text and binary forms.
 *
 * A lookup is a binary search. The operations on two sets take one such search for each range, and
 * input in any order is sorted once, so no client can cause quadratic work.
 */
#include "binlog/format/gtid.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/codec/hex.h"
#include "base/grow.h"
#include "binlog/format/private.h"

/* The first and the last byte of the source count, in the binary form of a set with tags. */
#define FORMAT_TAGGED 1

static int source_compare(const struct gtid_source *a, const struct gtid_source *b) {
    return memcmp(a, b, sizeof *a);
}

static bool is_tag_start(int byte) { return isalpha(byte) || byte == '_'; }

bool gtid_set_tag(struct gtid_source *source, struct slice tag) {
    memset(source->tag, 0, sizeof source->tag);
    if (tag.size > GTID_TAG_BYTES_MAX) return false;
    for (size_t i = 0; i < tag.size; i++) {
        if (!is_tag_start(tag.data[i]) && (i == 0 || !isdigit(tag.data[i]))) return false;
        source->tag[i] = (char)tolower(tag.data[i]);
    }
    return true;
}

/* ---- operations ---- */

/* Returns the index of the first range that is of a later source, or ends at or after `number`. */
static uint32_t set_search(const struct gtid_set *set, const struct gtid_source *source,
                           uint64_t number) {
    uint32_t low = 0, high = set->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = source_compare(&set->ranges[middle].source, source);
        if (order < 0 || (order == 0 && set->ranges[middle].last < number)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Returns the range at `index` if it is of this source and begins at or before `number`. */
static const struct gtid_range *set_reaching(const struct gtid_set *set, uint32_t index,
                                             const struct gtid_source *source, uint64_t number) {
    if (index >= set->count) return NULL;
    const struct gtid_range *range = &set->ranges[index];
    return source_compare(&range->source, source) == 0 && range->first <= number ? range : NULL;
}

static const struct gtid_range *set_find(const struct gtid_set *set,
                                         const struct gtid_source *source, uint64_t number) {
    return set_reaching(set, set_search(set, source, number), source, number);
}

static void set_append(struct gtid_set *set, const struct gtid_range *range) {
    set->ranges = array_grow(set->arena, set->ranges, set->count, &set->capacity, sizeof *range);
    set->ranges[set->count++] = *range;
}

static int range_compare(const void *left, const void *right) {
    const struct gtid_range *a = left, *b = right;
    const int order = source_compare(&a->source, &b->source);
    return order != 0 ? order : (a->first > b->first) - (a->first < b->first);
}

/* Restores GTID-1 after ranges were appended in any order. */
static void set_normalize(struct gtid_set *set) {
    if (set->count < 2) return;
    qsort(set->ranges, set->count, sizeof *set->ranges, range_compare);
    uint32_t kept = 1;
    for (uint32_t i = 1; i < set->count; i++) {
        struct gtid_range *last = &set->ranges[kept - 1];
        if (set_reaching(set, i, &last->source, last->last + 1) != NULL) {
            last->last = MAX(last->last, set->ranges[i].last);
        } else {
            set->ranges[kept++] = set->ranges[i];
        }
    }
    set->count = kept;
}

struct gtid_set gtid_set_copy(const struct gtid_set *set, struct arena *arena) {
    struct gtid_set copy = {.arena = arena, .count = set->count, .capacity = set->count};
    if (set->count == 0) return copy;
    copy.ranges = arena_alloc(arena, set->count * sizeof *set->ranges);
    memcpy(copy.ranges, set->ranges, set->count * sizeof *set->ranges);
    return copy;
}

void gtid_set_add_range(struct gtid_set *set, const struct gtid_range *range) {
    if (range->last < range->first) return;
    CHECK(range->first > 0);
    struct gtid_range merged = *range;
    const uint32_t from = set_search(set, &merged.source, merged.first - 1), count = set->count;
    uint32_t to = from;
    for (; set_reaching(set, to, &merged.source, merged.last + 1) != NULL; to++) {
        merged.first = MIN(merged.first, set->ranges[to].first);
        merged.last = MAX(merged.last, set->ranges[to].last);
    }
    if (to == from) set_append(set, &merged); /* This only makes room. */
    memmove(set->ranges + from + 1, set->ranges + to, (count - to) * sizeof merged);
    set->ranges[from] = merged;
    set->count = count - (to - from) + 1;
}

void gtid_set_add(struct gtid_set *set, const struct gtid *gtid) {
    gtid_set_add_range(set, &(struct gtid_range){gtid->source, gtid->number, gtid->number});
}

struct gtid_set gtid_set_union(const struct gtid_set *a, const struct gtid_set *b,
                               struct arena *arena) {
    struct gtid_set both = gtid_set_copy(a, arena);
    for (uint32_t i = 0; i < b->count; i++) set_append(&both, &b->ranges[i]);
    set_normalize(&both);
    return both;
}

struct gtid_set gtid_set_subtract(const struct gtid_set *a, const struct gtid_set *b,
                                  struct arena *arena) {
    struct gtid_set difference = gtid_set_empty(arena);
    for (uint32_t i = 0; i < a->count; i++) {
        struct gtid_range rest = a->ranges[i];
        for (uint32_t at = set_search(b, &rest.source, rest.first);; at++) {
            const struct gtid_range *hole = set_reaching(b, at, &rest.source, rest.last);
            if (hole == NULL) break;
            if (hole->first > rest.first)
                set_append(&difference,
                           &(struct gtid_range){rest.source, rest.first, hole->first - 1});
            rest.first = hole->last + 1;
        }
        if (rest.first <= rest.last) set_append(&difference, &rest);
    }
    return difference;
}

bool gtid_set_contains(const struct gtid_set *set, const struct gtid *gtid) {
    return set_find(set, &gtid->source, gtid->number) != NULL;
}

bool gtid_set_is_subset(const struct gtid_set *part, const struct gtid_set *whole) {
    for (uint32_t i = 0; i < part->count; i++) {
        const struct gtid_range *range = &part->ranges[i];
        if (gtid_set_next_missing(whole, &range->source, range->first) <= range->last) return false;
    }
    return true;
}

static_assert(sizeof(struct gtid_range) == GTID_UUID_BYTES + GTID_TAG_BYTES_MAX + 16, "no padding");

bool gtid_set_intersects(const struct gtid_set *a, const struct gtid_set *b) {
    for (uint32_t i = 0; i < a->count; i++) {
        const struct gtid_range *range = &a->ranges[i];
        const uint32_t at = set_search(b, &range->source, range->first);
        if (set_reaching(b, at, &range->source, range->last) != NULL) return true;
    }
    return false;
}

uint64_t gtid_set_size(const struct gtid_set *set) {
    uint64_t size = 0;
    for (uint32_t i = 0; i < set->count; i++)
        size += set->ranges[i].last - set->ranges[i].first + 1;
    return size;
}

uint64_t gtid_set_next_missing(const struct gtid_set *set, const struct gtid_source *source,
                               uint64_t from) {
    const struct gtid_range *range = set_find(set, source, from);
    return range == NULL ? from : range->last + 1;
}

uint64_t gtid_set_last(const struct gtid_set *set, const struct gtid_source *source) {
    const uint32_t end = set_search(set, source, UINT64_MAX);
    const struct gtid_range *range =
        end == 0 ? NULL : set_reaching(set, end - 1, source, UINT64_MAX);
    return range == NULL ? 0 : range->last;
}

/* ---- the text form ---- */

static int peek(const struct reader *text) { return text->at == text->end ? 0 : *text->at; }

static void skip_space(struct reader *text) {
    while (isspace(peek(text))) text->at++;
}

/* Skips white space, and then this punctuation and the white space after it, if it is there. */
static bool accept_mark(struct reader *text, char mark) {
    skip_space(text);
    if (peek(text) != mark) return false;
    text->at++;
    skip_space(text);
    return true;
}

static bool has_dash_before(size_t byte_index) {
    return byte_index == 4 || byte_index == 6 || byte_index == 8 || byte_index == 10;
}

static void read_uuid(struct reader *text, uint8_t uuid_out[GTID_UUID_BYTES]) {
    memset(uuid_out, 0, GTID_UUID_BYTES);
    const bool has_dashes = reader_left(text) > 8 && text->at[8] == '-';
    for (size_t i = 0; i < GTID_UUID_BYTES; i++) {
        if (has_dashes && has_dash_before(i) && reader_u8(text) != '-') reader_fail(text);
        if (!hex_decode(reader_take(text, 2), 1, &uuid_out[i])) reader_fail(text);
    }
}

static uint64_t read_number(struct reader *text) {
    uint64_t number = 0;
    while (isdigit(peek(text)) && number <= GTID_NUMBER_MAX / 10)
        number = number * 10 + (reader_u8(text) - '0');
    if (number == 0 || number > GTID_NUMBER_MAX || isdigit(peek(text))) reader_fail(text);
    return number;
}

static void read_tag(struct reader *text, struct gtid_source *source) {
    const uint8_t *start = text->at;
    while (is_tag_start(peek(text)) || isdigit(peek(text))) text->at++;
    if (!gtid_set_tag(source, slice_of(start, (size_t)(text->at - start)))) reader_fail(text);
}

static enum status text_end(struct reader *text) {
    skip_space(text);
    return text->failed || reader_left(text) > 0 ? STATUS_INVALID : STATUS_OK;
}

enum status gtid_uuid_parse(struct slice text, uint8_t uuid_out[GTID_UUID_BYTES]) {
    struct reader reader = reader_of(text);
    read_uuid(&reader, uuid_out);
    return text_end(&reader);
}

enum status gtid_parse(struct slice text, struct gtid *gtid_out) {
    struct reader reader = reader_of(text);
    *gtid_out = (struct gtid){0};
    skip_space(&reader);
    read_uuid(&reader, gtid_out->source.uuid);
    if (!accept_mark(&reader, ':')) return STATUS_INVALID;
    if (is_tag_start(peek(&reader))) {
        read_tag(&reader, &gtid_out->source);
        if (!accept_mark(&reader, ':')) return STATUS_INVALID;
    }
    gtid_out->number = read_number(&reader);
    return text_end(&reader);
}

/* Reads a UUID with its tags and ranges. A tag applies to the ranges after it. */
static enum status read_ranges(struct reader *text, struct gtid_set *set) {
    struct gtid_range range = {0};
    read_uuid(text, range.source.uuid);
    while (accept_mark(text, ':')) {
        if (is_tag_start(peek(text))) {
            read_tag(text, &range.source);
            continue;
        }
        range.first = read_number(text);
        range.last = accept_mark(text, '-') ? read_number(text) : range.first;
        if (set->count == GTID_RANGES_MAX) return STATUS_TOO_LARGE;
        if (!text->failed && range.first <= range.last) set_append(set, &range);
    }
    return text->failed ? STATUS_INVALID : STATUS_OK;
}

enum status gtid_set_parse(struct slice text, struct arena *arena, struct gtid_set *set_out) {
    struct reader reader = reader_of(text);
    struct gtid_set set = *set_out = gtid_set_empty(arena);
    do {
        skip_space(&reader);
        if (reader_left(&reader) == 0 || peek(&reader) == ',') continue;
        const enum status status = read_ranges(&reader, &set);
        if (status != STATUS_OK) return status;
    } while (accept_mark(&reader, ','));
    if (text_end(&reader) != STATUS_OK) return STATUS_INVALID;
    set_normalize(&set);
    *set_out = set;
    return STATUS_OK;
}

void gtid_uuid_print(const uint8_t uuid[GTID_UUID_BYTES], struct buffer *out) {
    for (size_t i = 0; i < GTID_UUID_BYTES; i++) {
        if (has_dash_before(i)) buffer_append_byte(out, '-');
        hex_append(slice_of(&uuid[i], 1), HEX_LOWER, out);
    }
}

static void print_tag(const struct gtid_source *source, struct buffer *out) {
    if (gtid_tag(source).size == 0) return;
    buffer_append_byte(out, ':');
    buffer_append(out, gtid_tag(source));
}

void gtid_print(const struct gtid *gtid, struct buffer *out) {
    gtid_uuid_print(gtid->source.uuid, out);
    print_tag(&gtid->source, out);
    buffer_printf(out, ":%" PRIu64, gtid->number);
}

static bool starts_source(const struct gtid_set *set, uint32_t index) {
    return index == 0 ||
           source_compare(&set->ranges[index - 1].source, &set->ranges[index].source) != 0;
}

void gtid_set_print(const struct gtid_set *set, struct buffer *out) {
    for (uint32_t i = 0; i < set->count; i++) {
        const struct gtid_range *range = &set->ranges[i];
        if (i == 0 || memcmp(range[-1].source.uuid, range->source.uuid, GTID_UUID_BYTES) != 0) {
            if (i > 0) buffer_append(out, SLICE_LITERAL(",\n"));
            gtid_uuid_print(range->source.uuid, out);
        }
        if (starts_source(set, i)) print_tag(&range->source, out);
        buffer_printf(out, ":%" PRIu64, range->first);
        if (range->last > range->first) buffer_printf(out, "-%" PRIu64, range->last);
    }
}

/* ---- the binary form ---- */

static enum status decode_ranges(struct reader *reader, const struct gtid_source *source,
                                 struct gtid_set *set) {
    const uint64_t count = reader_u64(reader);
    if (count > reader_left(reader) / 16) return STATUS_CORRUPT;
    if (count > GTID_RANGES_MAX - set->count) return STATUS_TOO_LARGE;
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t first = reader_u64(reader), end = reader_u64(reader);
        if (first == 0 || end <= first || end - 1 > GTID_NUMBER_MAX) return STATUS_CORRUPT;
        set_append(set, &(struct gtid_range){*source, first, end - 1});
    }
    return STATUS_OK;
}

enum status gtid_set_decode(struct slice bytes, struct arena *arena, struct gtid_set *set_out) {
    struct reader reader = reader_of(bytes);
    struct gtid_set set = *set_out = gtid_set_empty(arena);
    const uint64_t head = reader_u64(&reader);
    const bool has_tags = head >> 56 == FORMAT_TAGGED;
    const uint64_t source_count = has_tags ? head << 8 >> 16 : head;
    for (uint64_t i = 0; i < source_count; i++) {
        const struct slice uuid = reader_take(&reader, GTID_UUID_BYTES);
        const struct slice tag = reader_take(&reader, has_tags ? read_varlen(&reader) : 0);
        if (reader.failed) return STATUS_CORRUPT;
        struct gtid_source source = gtid_source_of(uuid.data);
        if (!gtid_set_tag(&source, tag)) return STATUS_CORRUPT;
        const enum status status = decode_ranges(&reader, &source, &set);
        if (status != STATUS_OK) return status;
    }
    if (reader.failed || reader_left(&reader) > 0) return STATUS_CORRUPT;
    set_normalize(&set);
    *set_out = set;
    return STATUS_OK;
}

void gtid_set_encode(const struct gtid_set *set, struct buffer *out) {
    uint64_t source_count = 0;
    bool has_tags = false;
    for (uint32_t i = 0; i < set->count; i++) {
        source_count += starts_source(set, i);
        has_tags = has_tags || gtid_tag(&set->ranges[i].source).size > 0;
    }
    const uint64_t tagged = (uint64_t)FORMAT_TAGGED << 56 | source_count << 8 | FORMAT_TAGGED;
    put_le(out, has_tags ? tagged : source_count, 8);
    for (uint32_t i = 0; i < set->count; i++) {
        const struct gtid_range *range = &set->ranges[i];
        if (starts_source(set, i)) {
            const struct slice tag = gtid_tag(&range->source);
            buffer_append(out, slice_of(range->source.uuid, GTID_UUID_BYTES));
            if (has_tags) put_le(out, tag.size << 1, 1); /* in the form of read_varlen */
            buffer_append(out, tag);
            put_le(out, set_search(set, &range->source, UINT64_MAX) - i, 8);
        }
        put_le(out, range->first, 8);
        put_le(out, range->last + 1, 8);
    }
}
