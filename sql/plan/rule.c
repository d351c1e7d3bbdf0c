/* plan/rule.c: the names of the planner's rules, and the parser of the switches that list them. */
#include "sql/plan/rule.h"

#define R(rule, name) [RULE_##rule] = (name),
static const char *const names[] = {
#include "sql/plan/rule.def"
};
#undef R

const char *rule_name(enum plan_rule rule) { return names[rule]; }

static uint64_t bit_of(struct slice name) {
    for (uint32_t i = 0; i < RULE_COUNT; i++)
        if (slice_equal(name, slice_of_text(names[i]))) return (uint64_t)1 << i;
    return 0;
}

uint64_t rules_off_in(struct slice text) {
    uint64_t off = 0;
    for (size_t at = 0, end; at < text.size; at = end + 1) {
        for (end = at; end < text.size && text.data[end] != ',';) end++;
        const struct slice item = slice_part(text, at, end - at), suffix = SLICE_LITERAL("=off");
        bool is_off = item.size > suffix.size &&
                      slice_equal(slice_part(item, item.size - suffix.size, suffix.size), suffix);
        if (is_off) off |= bit_of(slice_part(item, 0, item.size - suffix.size));
    }
    return off;
}
