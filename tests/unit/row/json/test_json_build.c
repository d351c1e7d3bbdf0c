/* test_json_build.c: tests for building and inspecting small JSON documents. */
#include <criterion/criterion.h>

#include "row/json/json_build.h"
#include "tests/unit/base/chunks.h"

static struct chunks chunks;
static struct arena arena;

static void open_arena(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
}
static void close_arena(void) { arena_close(&arena); }

TestSuite(json_build, .init = open_arena, .fini = close_arena);

static const struct json *parsed(struct slice text) {
    struct json *json = arena_new(&arena, struct json);
    struct json_fault fault;
    cr_assert_eq(json_parse(text, &arena, json, &fault), STATUS_OK);
    return json;
}

Test(json_build, members_are_printed_in_the_order_of_the_calls) {
    struct json_builder json = json_build_object(&arena), list = json_build_array(&arena);
    struct json_builder empty = json_build_object(&arena);
    json_add_number(&list, NULL, UINT64_MAX);
    json_add_bool(&list, NULL, false);
    json_add(&list, NULL, &empty.value);
    json_add(&json, "list", &list.value);
    json_add_text(&json, "b", "");
    json_add_bool(&json, "a", true);
    cr_expect_str_eq(arena_text(&arena, json_build_text(&json)),
                     "{\"list\": [18446744073709551615, false, {}], \"b\": \"\", \"a\": true}");
}

Test(json_build, quotes_and_control_characters_are_escaped) {
    const char *path = "/a\"b\\c\n\x01\xc3\xa9";
    struct json_builder json = json_build_object(&arena);
    json_add_text(&json, "path", path);
    struct slice text = json_build_text(&json);
    cr_expect_str_eq(arena_text(&arena, text), "{\"path\": \"/a\\\"b\\\\c\\n\\u0001\xc3\xa9\"}");
    cr_expect(json_is_text(json_get(parsed(text), "path"), path));
}

Test(json_build, bytes_that_are_not_utf8_are_replaced) {
    struct json_builder json = json_build_object(&arena);
    json_add_text(&json, "path", "\xffx\xc3");
    cr_expect(json_is_text(json_get(parsed(json_build_text(&json)), "path"),
                           "\xef\xbf\xbdx\xef\xbf\xbd"));
}

Test(json_build, strings_are_copied) {
    char name[] = "sql1";
    struct json_builder json = json_build_object(&arena);
    json_add_text(&json, "name", name);
    name[3] = '2';
    cr_expect(json_is_text(json_get(&json.value, "name"), "sql1"));
}

Test(json_build, members_are_found_by_their_whole_name) {
    const struct json *json =
        parsed(SLICE_LITERAL("{\"shards\": [{\"last\": 1}], \"state\": \"serving\", \"last\": 7}"));
    cr_expect_eq(json_as_number(json_get(json, "last")), 7);
    cr_expect(json_is_text(json_get(json, "state"), "serving"));
    cr_expect_not(json_is_text(json_get(json, "state"), "serv"));
    cr_expect_null(json_get(json, "shard"));
}

Test(json_build, a_long_array_keeps_its_order) {
    struct json_builder list = json_build_array(&arena);
    for (uint64_t i = 0; i < 100; i++) json_add_number(&list, NULL, i << 56);
    const struct json *json = parsed(json_build_text(&list));
    cr_assert_eq(json_array_length(json), 100);
    for (uint64_t i = 0; i < 100; i++) cr_expect_eq(json_as_number(&json->items[i]), i << 56);
}

Test(json_build, a_document_of_another_shape_reads_as_empty) {
    const struct json *json = parsed(SLICE_LITERAL("{\"text\": \"7\", \"negative\": -1}"));
    cr_expect_null(json_get(json_get(json_get(json, "text"), "a"), "b"));
    cr_expect_eq(json_array_length(json), 0);
    cr_expect_eq(json_array_length(NULL), 0);
    cr_expect_eq(json_as_number(json_get(json, "text")), 0);
    cr_expect_eq(json_as_number(json_get(json, "negative")), 0);
    cr_expect_eq(json_as_number(NULL), 0);
    cr_expect_not(json_is_text(NULL, ""));
}
