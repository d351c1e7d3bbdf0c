/* table_lock_implied.c: finds the objects that LOCK TABLES locks without naming them.
 *
 * MySQL calls this prelocking. A breadth-first search follows these edges:
 *
 *   a changed table   to the objects that its triggers for that change name, to the parents of its
 *                     foreign keys, and to its children
 *   a view, routine   to the objects that it names
 *
 * The search visits an object once for each combination of changes, so it ends in spite of cycles.
 */
#include "sql/query/table_lock_private.h"

#include "base/grow.h"
#include "base/slice_map.h"
#include "sql/catalog/routine.h"
#include "sql/parse/ast_uses.h"
#include "sql/parse/parse.h"

/* Only a foreign key leads to the table. The actions of foreign keys fire no triggers. */
#define BY_KEY (AST_LOCKS_FOR_UPDATE << 1)

struct implied_search {
    struct session *session;
    struct arena *arena;
    struct ast_uses queue;
    struct slice_map seen;
    struct implied_locks *found;
};

static void enqueue(struct implied_search *search, const struct ast_object_use *use) {
    struct ast_uses *queue = &search->queue;
    struct buffer key = buffer_of(search->arena);
    buffer_append(&key, use->schema);
    buffer_append(&key, use->name);
    buffer_printf(&key, " %zu %u %u", use->schema.size, use->kind, use->changes);
    waiter_count(search->session->waiter, KIB);
    const struct slice bytes = buffer_slice(&key);
    if (slice_map_put(&search->seen, bytes, search) != NULL) return;
    queue->items = array_grow(search->arena, queue->items, queue->count, &queue->capacity,
                              sizeof *queue->items);
    /* The names point into the key, because the wait for the locks replaces the dictionary. */
    queue->items[queue->count++] = (struct ast_object_use){
        use->kind, slice_of(bytes.data, use->schema.size),
        slice_of(bytes.data + use->schema.size, use->name.size), use->changes};
}

static void enqueue_table(struct implied_search *search, struct slice database, struct slice name,
                          uint32_t changes) {
    enqueue(search, &(struct ast_object_use){AST_USE_TABLE, database, name, changes});
}

static void enqueue_all(struct implied_search *search, struct ast_uses *uses,
                        struct slice database) {
    for (uint32_t i = 0; i < uses->count; i++) {
        if (uses->items[i].schema.size == 0) uses->items[i].schema = database;
        enqueue(search, &uses->items[i]);
    }
}

static void follow_program(struct implied_search *search, struct slice database,
                           const struct stored_routine *program) {
    struct ast_uses uses = {.arena = search->arena, .waiter = search->session->waiter};
    const struct ast_routine *ast = routine_parse(search->session, program);
    if (ast != NULL) ast_uses_of_routine(&uses, ast);
    enqueue_all(search, &uses, database);
}

static void follow_view(struct implied_search *search, const struct view *view, uint32_t changes) {
    struct ast_uses uses = {.arena = search->arena, .waiter = search->session->waiter};
    const struct parse_input input = {.text = view->text, .waiter = uses.waiter};
    struct parse_result result;
    if (parse_statement(search->arena, &input, &result) == STATUS_OK &&
        result.statement->kind == AST_SELECT)
        ast_uses_of_query(&uses, result.statement->query, changes);
    enqueue_all(search, &uses, view->database);
}

static void follow_triggers(struct implied_search *search, const struct ast_object_use *use) {
    struct stored_triggers triggers;
    triggers_of(search->session, use->schema, use->name, search->arena, &triggers);
    for (uint32_t i = 0; i < triggers.count; i++)
        if ((use->changes & 1u << triggers.items[i].event) != 0)
            follow_program(search, use->schema, &triggers.items[i]);
}

/* Returns the changes that a foreign key makes in the child table for those of the parent. */
static uint32_t child_changes(const struct foreign_key_definition *key, uint32_t changes) {
    uint32_t caused = foreign_key_action_writes(key->on_update) ? changes & AST_UPDATES : 0;
    if ((changes & AST_DELETES) != 0 && foreign_key_action_writes(key->on_delete))
        caused |= key->on_delete == FOREIGN_KEY_CASCADE ? AST_DELETES : AST_UPDATES;
    return caused;
}

static void follow_keys(struct implied_search *search, const struct table *table,
                        uint32_t changes) {
    const struct foreign_key_definition *keys = table->definition->foreign_keys;
    if ((changes & (AST_INSERTS | AST_UPDATES)) != 0)
        for (uint32_t i = 0; i < table->definition->foreign_key_count; i++)
            enqueue_table(search, keys[i].database, keys[i].table, BY_KEY);
    if ((changes & (AST_UPDATES | AST_DELETES)) == 0) return;
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct table *child =
            schema_table_by_id(search->session->schema, table->child_keys[i].table_id);
        if (child == NULL || (child->definition->options & TABLE_HIDDEN) != 0) continue;
        keys = child->definition->foreign_keys;
        enqueue_table(search, child->definition->database, child->definition->name,
                      BY_KEY | child_changes(&keys[table->child_keys[i].foreign_key], changes));
    }
}

static void visit_table(struct implied_search *search, const struct ast_object_use *use) {
    struct session *session = search->session;
    const struct table *table = schema_table(session->schema, use->schema, use->name);
    const bool writes = (use->changes & ~BY_KEY) != 0, is_named = (use->changes & BY_KEY) == 0;
    struct view view;
    if (table != NULL)
        follow_keys(search, table, use->changes);
    else if (is_named && view_find(session, use->schema, use->name, &view))
        follow_view(search, &view, use->changes);
    else
        return;
    if (writes && is_named) follow_triggers(search, use);
    const struct table_access access = {use->schema, use->name,
                                        writes ? TABLE_LOCK_WRITE : TABLE_LOCK_READ};
    wanted_locks_add(session, &search->found->all, &access);
    if (is_named) wanted_locks_add(session, &search->found->usable, &access);
}

static void visit_routine(struct implied_search *search, const struct ast_object_use *use) {
    const enum ast_routine_kind kind = use->kind == AST_USE_FUNCTION ? AST_FUNCTION : AST_PROCEDURE;
    const struct ast_name name = {.schema = use->schema, .object = use->name};
    struct stored_routine stored;
    if (use->schema.size == 0 || !routine_find(search->session, kind, &name, &stored, NULL)) return;
    const struct table_access access = {
        use->schema, routine_lock_name(search->arena, kind, use->name), TABLE_LOCK_READ};
    wanted_locks_add(search->session, &search->found->all, &access);
    follow_program(search, use->schema, &stored);
}

static enum status check_limits(struct session *session, const struct implied_locks *found) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (waiter_must_stop(session->waiter)) return diagnostics_status(diagnostics, STATUS_CANCELLED);
    if (arena_over_budget(session->frame->arena))
        return diagnostics_error(diagnostics, ER_OUT_OF_SORTMEMORY);
    return wanted_locks_check_count(session, &found->all);
}

enum status table_lock_find_implied(struct session *session, const struct wanted_locks *named,
                                    struct implied_locks *out) {
    struct implied_search search = {
        .session = session, .arena = session->frame->arena, .found = out};
    enum status status = STATUS_OK;
    *out = (struct implied_locks){0};
    slice_map_open(&search.seen, session_source(session), session->server->options.seed);
    for (uint32_t i = 0; i < named->count; i++) {
        const struct table_access *lock = &named->items[i];
        enqueue_table(&search, lock->database, lock->table,
                      lock->mode == TABLE_LOCK_WRITE ? AST_INSERTS | AST_UPDATES | AST_DELETES : 0);
    }
    for (uint32_t i = 0; i < search.queue.count && status == STATUS_OK; i++) {
        const struct ast_object_use use = search.queue.items[i];
        waiter_count(session->waiter, KIB);
        if (use.kind == AST_USE_TABLE)
            visit_table(&search, &use);
        else
            visit_routine(&search, &use);
        status = check_limits(session, out);
    }
    slice_map_close(&search.seen);
    return status;
}
