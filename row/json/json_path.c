/* json_path.c: the parser of JSON paths.
 *
 *   path -> $ leg*;  leg -> .name | ."name" | .* | [index] | [index to index] | [*] | **
 *   index -> n | last | last - n
 */
#include "row/json/json_path.h"

struct path_reader {
    struct slice text;
    size_t at;
    struct arena *arena;
};

static bool takes(struct path_reader *r, const char *word) {
    size_t size = strlen(word);
    while (r->at < r->text.size && r->text.data[r->at] == ' ') r->at++;
    if (r->text.size - r->at < size || memcmp(r->text.data + r->at, word, size) != 0) return false;
    r->at += size;
    return true;
}

static bool read_number(struct path_reader *r, uint32_t *out) {
    while (r->at < r->text.size && r->text.data[r->at] == ' ') r->at++;
    size_t start = r->at;
    uint64_t number = 0;
    while (r->at < r->text.size && r->text.data[r->at] >= '0' && r->text.data[r->at] <= '9') {
        number = number * 10 + (uint64_t)(r->text.data[r->at] - '0');
        if (number > UINT32_MAX) return false;
        r->at++;
    }
    *out = (uint32_t)number;
    return r->at > start;
}

/* Returns whether the byte may be part of an unquoted member name: a letter, a digit, _, $ or any
 * non-ASCII byte. */
static bool is_name_byte(uint8_t byte) {
    uint8_t low = byte | 0x20;
    return byte >= 0x80 || byte == '_' || byte == '$' || (low >= 'a' && low <= 'z') ||
           (byte >= '0' && byte <= '9');
}

static bool read_quoted(struct path_reader *r, struct slice *out) {
    size_t start = r->at - 1;
    while (r->at < r->text.size && r->text.data[r->at] != '"') {
        r->at += r->text.data[r->at] == '\\' ? 2 : 1;
    }
    if (r->at >= r->text.size) return false;
    r->at++;
    struct json name;
    struct json_fault fault;
    struct slice text = slice_part(r->text, start, r->at - start);
    if (json_parse(text, r->arena, &name, &fault) != STATUS_OK) return false;
    *out = name.text;
    return true;
}

static bool read_member(struct path_reader *r, struct json_leg *leg) {
    leg->kind = JSON_LEG_ANY_MEMBER;
    if (takes(r, "*")) return true;
    leg->kind = JSON_LEG_MEMBER;
    if (takes(r, "\"")) return read_quoted(r, &leg->name);
    size_t start = r->at;
    while (r->at < r->text.size && is_name_byte(r->text.data[r->at])) r->at++;
    leg->name = slice_part(r->text, start, r->at - start);
    bool is_number = leg->name.size > 0 && leg->name.data[0] >= '0' && leg->name.data[0] <= '9';
    return leg->name.size > 0 && !is_number;
}

static bool read_index(struct path_reader *r, struct json_index *index) {
    index->is_from_last = takes(r, "last");
    bool has_number = !index->is_from_last || takes(r, "-");
    return !has_number || read_number(r, &index->number);
}

/* Returns whether a range's ends are in order. That cannot be known, and is assumed, if only one
 * end counts from the last element. */
static bool is_range(const struct json_leg *leg) {
    if (leg->from.is_from_last != leg->to.is_from_last) return true;
    return leg->from.is_from_last ? leg->from.number >= leg->to.number
                                  : leg->from.number <= leg->to.number;
}

static bool read_cell(struct path_reader *r, struct json_leg *leg) {
    leg->kind = JSON_LEG_ANY_CELL;
    if (takes(r, "*")) return takes(r, "]");
    leg->kind = JSON_LEG_CELL;
    if (!read_index(r, &leg->from)) return false;
    if (takes(r, "to")) {
        leg->kind = JSON_LEG_RANGE;
        if (!read_index(r, &leg->to) || !is_range(leg)) return false;
    }
    return takes(r, "]");
}

static bool read_leg(struct path_reader *r, struct json_leg *leg) {
    *leg = (struct json_leg){0};
    if (takes(r, "**")) {
        leg->kind = JSON_LEG_ANY_DEPTH;
        return r->at < r->text.size; /* A path must not end in **. */
    }
    if (takes(r, ".")) return read_member(r, leg);
    return takes(r, "[") && read_cell(r, leg);
}

/* Returns an upper bound of the number of legs. Each leg begins with '.', '[' or '*'. */
static uint32_t legs_most(struct slice text) {
    uint32_t count = 0;
    for (size_t i = 0; i < text.size && count < JSON_LEGS_MAX; i++) {
        count += text.data[i] == '.' || text.data[i] == '[' || text.data[i] == '*';
    }
    return count;
}

enum status json_path_parse(struct slice text, struct arena *arena, struct json_path *out,
                            size_t *bad_at_out) {
    text = slice_trim_end(text);
    struct path_reader r = {text, 0, arena};
    uint32_t most = legs_most(text);
    *out = (struct json_path){.legs = arena_array(arena, struct json_leg, most)};
    bool is_right = takes(&r, "$");
    uint32_t depths = 0;
    while (is_right && r.at < text.size) {
        struct json_leg *leg = &out->legs[out->count];
        is_right = out->count < most && read_leg(&r, leg);
        if (!is_right) break;
        out->count++;
        out->is_wild = out->is_wild || leg->kind >= JSON_LEG_ANY_MEMBER;
        depths += leg->kind == JSON_LEG_ANY_DEPTH;
    }
    *bad_at_out = MIN(r.at + 1, text.size);
    if (is_right && depths > JSON_DEPTH_LEGS_MAX) return STATUS_UNSUPPORTED;
    return is_right ? STATUS_OK : STATUS_INVALID;
}

int64_t json_index_of(const struct json_index *index, uint32_t count) {
    if (!index->is_from_last) return index->number;
    return MAX((int64_t)count - 1 - index->number, INT64_C(-1));
}

void json_path_print_member(struct slice name, struct buffer *out) {
    bool is_plain = name.size > 0 && !(name.data[0] >= '0' && name.data[0] <= '9');
    for (size_t i = 0; i < name.size && is_plain; i++) is_plain = is_name_byte(name.data[i]);
    buffer_append_byte(out, '.');
    if (is_plain)
        buffer_append(out, name);
    else
        json_print_string(name, out);
}
