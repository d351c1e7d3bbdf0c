/* steps/names.c: the scoped symbol table for the names in a stored program.
 *
 * The names form a stack, and the end of a block pops the names that it declared. A chained hash
 * table indexes the stack. Each bucket points to its newest name, and each name points to the next
 * older one in its bucket. A lookup therefore finds the innermost declaration first.
 *
 * A linear search would be too slow, because generated programs can have tens of thousands of
 * names.
 */
#include "sql/parse/keyword.h"
#include "sql/parse/steps/steps.h"

#define HASH_COUNT 1024u

static uint32_t hash_of(struct slice name) {
    uint32_t hash = KEYWORD_HASH_START;
    for (size_t i = 0; i < name.size; i++) hash = keyword_hash_step(hash, name.data[i]);
    return (hash ^ hash >> 16) % HASH_COUNT;
}

static uint32_t place_of(const struct steps_names *names, struct slice name) {
    uint32_t place = names->count == 0 ? STEPS_NONE : names->newest[hash_of(name)];
    while (place != STEPS_NONE && !slice_equal_nocase(names->items[place].name, name))
        place = names->items[place].older;
    return place;
}

uint32_t steps_find(const struct steps_names *names, struct slice name) {
    uint32_t place = place_of(names, name);
    return place == STEPS_NONE ? STEPS_NONE : names->items[place].number;
}

bool steps_is_declared(const struct steps_names *names, uint32_t from, struct slice name) {
    uint32_t place = place_of(names, name);
    return place != STEPS_NONE && place >= from;
}

void steps_add_name(struct steps_parser *r, struct steps_names *names, struct slice name,
                    uint32_t number) {
    if (names->newest == NULL) {
        names->newest = arena_array(r->p->arena, uint32_t, HASH_COUNT);
        memset(names->newest, 0xFF, HASH_COUNT * sizeof *names->newest); /* Fill with STEPS_NONE. */
    }
    uint32_t *newest = &names->newest[hash_of(name)];
    struct steps_name *added = build_push(r->p, names, sizeof *added);
    *added = (struct steps_name){name, number, *newest};
    *newest = names->count - 1;
}

void steps_forget_names(struct steps_names *names, uint32_t count) {
    while (names->count > count) {
        const struct steps_name *last = &names->items[--names->count];
        names->newest[hash_of(last->name)] = last->older;
    }
}
