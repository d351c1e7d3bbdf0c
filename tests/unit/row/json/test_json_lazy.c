#include "row/json/json_lazy.h"
#include "tests/unit/row/fixture.h"

/* Returns a text of bytes that the scanner must tell apart. */
static struct slice random_text(struct random *random, uint32_t size_max, struct arena *arena) {
    static const char bytes[] = "ab\\\\\"[]{},: \n";
    const size_t size = random_below(random, size_max + 1);
    uint8_t *text = arena_alloc(arena, size);
    for (size_t i = 0; i < size; i++) text[i] = bytes[random_below(random, sizeof bytes - 1)];
    return slice_of(text, size);
}

static struct json random_json(struct random *random, uint32_t depth, struct arena *arena) {
    switch (random_below(random, depth == 0 ? 6 : 12)) {
    case 0: return (struct json){.kind = (uint8_t)random_below(random, JSON_TRUE + 1)};
    case 1: return (struct json){.kind = JSON_INT, .i = (int64_t)random_u64(random) >> 30};
    case 2: return (struct json){.kind = JSON_UINT, .u = random_u64(random) >> 31};
    case 3: return (struct json){.kind = JSON_DOUBLE, .d = random_unit(random)};
    case 4: return (struct json){.kind = JSON_DATE, .text = SLICE_LITERAL("2020-01-02")};
    case 5: return (struct json){.kind = JSON_STRING, .text = random_text(random, 150, arena)};
    default: break;
    }
    struct json list = {.kind = random_chance(random, 0.5) ? JSON_ARRAY : JSON_OBJECT};
    for (uint64_t left = random_below(random, 7); left > 0; left--) {
        struct json item = random_json(random, depth - 1, arena);
        item.key = random_text(random, 2, arena);
        *json_insert(&list, list.count, arena) = item;
    }
    if (list.kind == JSON_OBJECT) json_sort_members(&list);
    return list;
}

static struct slice stored_of(const struct json *json, struct arena *arena) {
    const struct value value = json_value(json, arena);
    return value_slice(&value);
}

/* Checks that each way to an item of `lazy` gives that of `tree`. */
static void expect_same(struct json lazy, const struct json *tree, struct arena *arena) {
    cr_assert(slice_equal(stored_of(&lazy, arena), stored_of(tree, arena)));
    if (tree->kind >= JSON_ARRAY) cr_assert_eq(json_count(&lazy), tree->count);
    struct json expanded = lazy;
    cr_assert_eq(json_expand(&expanded), STATUS_OK);
    cr_assert_eq(expanded.kind, tree->kind);
    cr_assert(slice_equal(stored_of(&expanded, arena), stored_of(tree, arena)));
    for (uint32_t i = 0; i < tree->count; i++) {
        struct json_leg leg = {.kind = JSON_LEG_MEMBER, .name = tree->items[i].key};
        if (tree->kind == JSON_ARRAY)
            leg = (struct json_leg){.kind = JSON_LEG_CELL,
                                    .from = {i % 2 == 1 ? tree->count - 1 - i : i, i % 2 == 1}};
        struct json item = lazy;
        cr_assert(json_lazy_follow(&item, &leg, 1));
        expect_same(item, &tree->items[i], arena);
    }
    const struct json_leg absent[] = {{.kind = JSON_LEG_MEMBER, .name = SLICE_LITERAL("c")},
                                      {.kind = JSON_LEG_CELL, .from = {tree->count + 1, false}},
                                      {.kind = JSON_LEG_CELL, .from = {tree->count + 1, true}}};
    for (uint32_t i = 0; i < ARRAY_COUNT(absent); i++) {
        struct json item = lazy;
        cr_assert_not(json_lazy_follow(&item, &absent[i], 1));
    }
}

Test(json_lazy, a_lazy_tree_equals_the_parsed_one) {
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct fixture fixture;
        struct arena *arena = fixture_open(&fixture);
        struct random random;
        random_open(&random, seed);
        const struct json tree = random_json(&random, 4, arena);
        struct work_budget work = {0};
        struct json_bookmarks marks = {0};
        const struct json_source source = {json_tags_split(stored_of(&tree, arena)), arena, &work,
                                           &marks};
        expect_same(json_lazy_root(&source), &tree, arena);
        fixture_close(&fixture);
    }
}

static void visit_all(struct json *json, struct arena *arena) {
    const struct json_leg legs[] = {{.kind = JSON_LEG_CELL, .from = {0, true}},
                                    {.kind = JSON_LEG_MEMBER, .name = SLICE_LITERAL("a")}};
    struct json found = *json;
    if (json_lazy_follow(&found, legs, ARRAY_COUNT(legs))) stored_of(&found, arena);
    if (json_expand(json) != STATUS_OK) return;
    for (uint32_t i = 0; i < json->count; i++) visit_all(&json->items[i], arena);
}

Test(json_lazy, a_corrupt_text_is_read_within_its_bounds) {
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct fixture fixture;
        struct arena *arena = fixture_open(&fixture);
        struct random random;
        random_open(&random, seed);
        struct work_budget work = {0};
        const struct json_source source = {
            {.text = random_text(&random, 140, arena)}, arena, &work, NULL};
        struct json root = json_lazy_root(&source);
        visit_all(&root, arena);
        fixture_close(&fixture);
    }
}

static struct slice even_members(struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 10000; i < 30000; i += 2)
        buffer_printf(&text, "%s\"%u\": [%u]", text.size == 0 ? "{" : ", ", i, i);
    buffer_append_byte(&text, '}');
    return buffer_slice(&text);
}

Test(json_lazy, a_path_takes_no_memory_and_reads_no_later_member) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct work_budget work = {.limit = 1000};
    const struct json_source source = {{.text = even_members(arena)}, NULL, &work, NULL};
    struct json_leg leg = {.kind = JSON_LEG_MEMBER, .name = SLICE_LITERAL("10100")};
    struct json json = json_lazy_root(&source);
    cr_assert(json_lazy_follow(&json, &leg, 1));
    cr_expect(slice_equal(json_lazy_parts(&json).text, SLICE_LITERAL("[10100]")));
    json = json_lazy_root(&source);
    leg.name = SLICE_LITERAL("10101");
    cr_expect_not(json_lazy_follow(&json, &leg, 1));
    cr_expect_not(work_budget_is_exhausted(&work));
    leg.name = SLICE_LITERAL("29998");
    cr_expect_not(json_lazy_follow(&json, &leg, 1), "The scan ends at the budget's limit.");
    cr_expect(work_budget_is_exhausted(&work));
    fixture_close(&fixture);
}

Test(json_lazy, the_paths_of_a_row_share_one_pass) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct work_budget work = {0};
    struct json_bookmarks marks = {0};
    const struct json_source source = {{.text = even_members(arena)}, NULL, &work, &marks};
    uint64_t first_work = 0;
    for (uint32_t key = 29000; key < 30000; key += 100) {
        const struct json_leg leg = {.kind = JSON_LEG_MEMBER,
                                     .name = slice_of_text(arena_printf(arena, "%u", key))};
        struct json json = json_lazy_root(&source);
        cr_assert(json_lazy_follow(&json, &leg, 1));
        cr_expect(slice_equal(slice_part(json_lazy_parts(&json).text, 1, 5), leg.name));
        if (first_work == 0) first_work = work.spent;
    }
    cr_expect_lt(work.spent, first_work * 11 / 10);
    fixture_close(&fixture);
}
