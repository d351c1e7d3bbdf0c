/* child_index.c: the index from a parent's name to the tables whose foreign keys name it.
 *
 * RENAME, DROP and ALTER TABLE need the children of their tables. The controller serves all
 * accounts and the failure detector on one thread, so that search must not depend on the size of
 * the dictionary. The index is derived from the definitions, and a parent need not exist.
 */
#include "meta/state/state.h"

struct parent {
    struct slice key; /* Like meta_table.key. The bytes are stored directly after the struct. */
    struct list children;
};

/* Lists a table under one that it references. Only its first foreign key to that one is linked. */
struct child_link {
    struct list_link link;
    struct parent *parent;
    const struct meta_table *child;
};

static struct parent *parent_find_or_add(struct meta_state *state, struct slice key) {
    struct parent *parent = slice_map_find(&state->dictionary.parents, key);
    if (parent != NULL) return parent;
    parent = state->source->take(state->source, sizeof *parent + key.size);
    parent->key = slice_of(memcpy(parent + 1, key.data, key.size), key.size);
    list_open(&parent->children);
    slice_map_put(&state->dictionary.parents, parent->key, parent);
    return parent;
}

static void child_link(struct meta_state *state, struct meta_table *table,
                       const struct table_definition *constraints, struct arena *arena) {
    table->link_count = constraints->foreign_key_count;
    table->links = state->source->take(state->source, table->link_count * sizeof *table->links);
    for (uint32_t i = 0; i < table->link_count; i++) {
        const struct foreign_key_definition *key = &constraints->foreign_keys[i];
        struct parent *parent =
            parent_find_or_add(state, object_key(arena, key->database, key->table));
        struct list_link *last = list_last(&parent->children);
        table->links[i] = (struct child_link){.parent = parent, .child = table};
        if (last == NULL || CONTAINER_OF(last, struct child_link, link)->child != table)
            list_push_last(&parent->children, &table->links[i].link);
    }
}

enum status child_index_add(struct meta_state *state, struct meta_table *table) {
    struct table_definition constraints;
    struct arena scratch;
    arena_open(&scratch, state->source, 0);
    enum status status = table_read_constraints(table->definition_bytes, &scratch, &constraints);
    if (status == STATUS_OK && constraints.foreign_key_count > 0)
        child_link(state, table, &constraints, &scratch);
    arena_close(&scratch);
    return status;
}

void child_index_remove(struct meta_state *state, struct meta_table *table) {
    if (table->link_count == 0) return;
    for (uint32_t i = 0; i < table->link_count; i++) {
        if (!list_holds(&table->links[i].link)) continue;
        struct parent *parent = table->links[i].parent;
        list_remove(&table->links[i].link);
        if (!list_is_empty(&parent->children)) continue;
        slice_map_remove(&state->dictionary.parents, parent->key);
        state->source->give(state->source, parent, sizeof *parent + parent->key.size);
    }
    state->source->give(state->source, table->links, table->link_count * sizeof *table->links);
}

struct child_cursor child_index_seek(const struct meta_dictionary *dictionary, struct slice key) {
    const struct parent *parent = slice_map_find(&dictionary->parents, key);
    if (parent == NULL) return (struct child_cursor){0};
    return (struct child_cursor){&parent->children, list_first(&parent->children)};
}

const struct meta_table *child_index_next(struct child_cursor *cursor) {
    struct list_link *link = cursor->next;
    if (link == NULL) return NULL;
    cursor->next = list_next(cursor->children, link);
    return CONTAINER_OF(link, struct child_link, link)->child;
}

bool child_index_has_newer(const struct meta_dictionary *dictionary, struct slice key,
                           uint32_t version) {
    struct child_cursor cursor = child_index_seek(dictionary, key);
    for (const struct meta_table *child; (child = child_index_next(&cursor)) != NULL;)
        if (child->version > version) return true;
    return false;
}
