/* fuzz_json.c: fuzzes the JSON parser. No input may crash it, and an accepted document must be
 * unchanged after it is printed and parsed again. */
#include "row/json/json_lazy.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct json json, again;
    struct json_fault fault;
    if (json_parse(slice_of(data, size), &arena, &json, &fault) == STATUS_OK) {
        struct value text = json_value(&json, &arena);
        struct json_reading reading = {.is_normal = true};
        CHECK(json_read(value_slice(&text), &arena, &reading, &again) == STATUS_OK);
        struct value second = json_value(&again, &arena);
        CHECK(slice_equal(value_slice(&text), value_slice(&second)));
        CHECK(json_compare(&json, &again) == 0);
        json_text_hash(value_slice(&text), 1);
    }
    /* The reader of stored JSON must also survive any bytes, because a row may be corrupted. */
    struct json_reading stored = {.is_normal = true};
    if (json_read(slice_of(data, size), &arena, &stored, &json) == STATUS_OK)
        json_value(&json, &arena);
    struct work_budget work = {0};
    const struct json_source source = {json_tags_split(slice_of(data, size)), &arena, &work, NULL};
    json = json_lazy_root(&source);
    if (json_lazy_follow(&json, &(struct json_leg){.kind = JSON_LEG_CELL, .from = {0, true}}, 1) &&
        json_expand(&json) == STATUS_OK)
        json_value(&json, &arena);
    CHECK(json_text_compare(slice_of(data, size), slice_of(data, size)) == 0);
    arena_close(&arena);
    return 0;
}
