#include "sql/function/function.h"

#include "tests/unit/sql/bind_world.h"

Test(function, lists_are_ascending_and_no_name_is_in_two) {
    const struct function_list *list;
    for (size_t i = 0; (list = function_list_at(i)) != NULL; i++) {
        for (uint32_t f = 0; f < list->count; f++) {
            const char *name = list->functions[f].name;
            if (f > 0) cr_expect(strcmp(list->functions[f - 1].name, name) < 0, "%s", name);
            cr_expect_eq(function_find(slice_of_text(name)), &list->functions[f], "%s", name);
            cr_expect_not_null(list->functions[f].resolve, "%s", name);
        }
    }
}

/* Returns the functions of all lists in turn, and then NULL. */
static const struct function *function_at(size_t index) {
    const struct function_list *list;
    for (size_t i = 0; (list = function_list_at(i)) != NULL; i++) {
        if (index < list->count) return &list->functions[index];
        index -= list->count;
    }
    return NULL;
}

Test(function, a_signature_has_a_type_for_each_argument) {
    static const char letters[] = "sbikrnfdtmhjgcvxz";
    const struct function *function;
    for (size_t i = 0; (function = function_at(i)) != NULL; i++) {
        cr_assert_not_null(function->signature, "%s", function->name);
        const size_t head = strspn(function->signature, letters);
        const char *rest = function->signature + head;
        const size_t repeated = *rest == '|' ? strspn(rest + 1, letters) : 0;
        if (repeated > 0) rest += 1 + repeated;
        cr_expect(*rest == '\0', "%s has an unknown letter", function->name);
        cr_expect(repeated > 0 || head == function->args_max,
                  "%s needs one letter for each argument", function->name);
    }
}

Test(function, properties_do_not_contradict_each_other) {
    const uint32_t repeatable = FUNCTION_PURE | FUNCTION_READS_SETTINGS;
    const uint32_t varying = FUNCTION_NOT_DETERMINISTIC | FUNCTION_WAITS | FUNCTION_READS_SESSION;
    const struct function *function;
    for (size_t i = 0; (function = function_at(i)) != NULL; i++) {
        const uint32_t flags = function->flags;
        const char *name = function->name;
        cr_expect_neq(flags & repeatable, repeatable, "%s", name);
        if (flags & varying) cr_expect_eq(flags & repeatable, 0, "%s", name);
        if (flags & FUNCTION_WAITS) cr_expect_eq(flags & FUNCTION_IN_DEFAULT, 0, "%s", name);
        if (function->partitions != PARTITIONS_NEVER || (flags & FUNCTION_BUILDS_DATES) != 0)
            cr_expect_neq(flags & repeatable, 0, "%s", name);
        /* The planner checks the type of one argument only. */
        if (function->leakproof != LEAKPROOF_NEVER)
            cr_expect(function->args_min == 1 && function->args_max == 1, "%s", name);
    }
}

Test(function, aliases_have_the_same_properties) {
    const struct function *a, *b;
    for (size_t i = 0; (a = function_at(i)) != NULL; i++) {
        for (size_t k = i + 1; (b = function_at(k)) != NULL; k++) {
            if (a->resolve != b->resolve || a->eval != b->eval || a->kind != b->kind ||
                a->variant != b->variant || a->id != b->id)
                continue;
            cr_expect(a->flags == b->flags && a->leakproof == b->leakproof &&
                          a->partitions == b->partitions,
                      "%s and %s differ", a->name, b->name);
        }
    }
}

/* The count rises only with FORMAT_LEVEL_RUNNING_MIN, because a daemon of the previous series
 * cannot run a view that calls a later function. */
Test(function, a_new_function_has_a_format_level) {
    const struct function *function;
    size_t count = 0;
    for (size_t i = 0; (function = function_at(i)) != NULL; i++)
        count += function->format_level == 0 && (function->flags & FUNCTION_INTERNAL) == 0;
    cr_expect_eq(count, 398, "%zu functions have no format level", count);
}

Test(function, names_are_found_without_regard_to_case) {
    cr_expect_not_null(function_find(SLICE_LITERAL("coalesce")));
    cr_expect_not_null(function_find(SLICE_LITERAL("Count")));
    cr_expect_null(function_find(SLICE_LITERAL("coalesc")));
    cr_expect_null(function_find(SLICE_LITERAL("coalescee")));
    cr_expect_null(function_find(SLICE_LITERAL("")));
    const struct function *function;
    for (size_t i = 0; (function = function_at(i)) != NULL; i++)
        cr_expect_null(function_find(slice_of(function->name, strlen(function->name) + 1)));
}
