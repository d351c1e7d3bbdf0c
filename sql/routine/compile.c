/* compile.c: compiles stored programs, and caches them for all sessions of a SQL daemon.
 *
 *   object of the dictionary --CREATE statement's text--> parser --> steps
 *                                                                     |-> a prepared statement each
 *
 *   (ROUTINE-COMPILE-1) A cached program stays valid in a newer dictionary version as long as its
 *       dictionary object has the same bytes. A trigger is compiled again for each version, because
 *       it depends on the columns of its table.
 *   (ROUTINE-COMPILE-2) Programs are reference-counted. A program that leaves the cache while it
 *       runs is freed by its last user.
 *   (ROUTINE-COMPILE-3) A program's memory is charged to the session that compiles it until the
 *       cache takes it over. It then counts against the cache's limit until it is freed, even after
 *       eviction.
 *
 * A program's SQL text and parse trees live in its own arena. The plans of its statements are in
 * the daemon's plan cache, keyed by their text, and do not point into the program. An expression
 * without a plan is bound when it first runs, and its bound form joins the program's arena.
 */
#include "base/slice_map.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/text/collation.h"
#include "sql/routine/private.h"
#include "sql/session/plan_cache.h"

#define CACHE_BYTES_MAX (64 * MIB)

struct routine_cache {
    struct chunk_source *source;
    struct slice_map by_key;
    struct list by_use; /* The LRU list, with the most recently used program first. */
    uint64_t bytes;
};

/* ---- the cache ---- */

struct routine_cache *routine_cache_open(struct arena *arena, struct chunk_source *source,
                                         uint64_t seed) {
    struct routine_cache *cache = arena_new(arena, struct routine_cache);
    cache->source = source;
    slice_map_open(&cache->by_key, source, seed);
    list_open(&cache->by_use);
    return cache;
}

static void routine_free(struct routine_cache *cache, struct compiled_routine *routine) {
    cache->bytes -= routine->cached_bytes;
    /* The arena is copied first, because `routine` itself lives in it. */
    struct arena arena = routine->arena;
    arena_close(&arena);
}

static void drop(struct routine_cache *cache, struct compiled_routine *routine) {
    CHECK(routine->is_kept);
    void *dropped = slice_map_remove(&cache->by_key, routine->key);
    CHECK(dropped == routine);
    list_remove(&routine->link);
    routine->is_kept = 0;
    if (routine->use_count == 0) routine_free(cache, routine);
}

void routine_cache_close(struct routine_cache *cache) {
    while (!list_is_empty(&cache->by_use)) {
        struct compiled_routine *routine =
            CONTAINER_OF(list_first(&cache->by_use), struct compiled_routine, link);
        routine->use_count = 0;
        drop(cache, routine);
    }
    slice_map_close(&cache->by_key);
}

/* Evicts the least recently used programs that are not running, until `size` more bytes fit.
 * Returns false if they do not. */
static bool make_room(struct routine_cache *cache, uint64_t size) {
    if (size > CACHE_BYTES_MAX / 2) return false;
    for (uint32_t left = cache->by_key.count; cache->bytes + size > CACHE_BYTES_MAX; left--) {
        if (left == 0) return false;
        struct compiled_routine *last =
            CONTAINER_OF(list_last(&cache->by_use), struct compiled_routine, link);
        list_remove(&last->link);
        list_push_first(&cache->by_use, &last->link);
        if (last->use_count == 0) drop(cache, last);
    }
    return true;
}

static void keep(struct routine_cache *cache, struct compiled_routine *routine) {
    struct compiled_routine *old = slice_map_find(&cache->by_key, routine->key);
    if (old != NULL) drop(cache, old);
    if (!make_room(cache, routine->arena.used_bytes)) return;
    /* The program's memory was charged to the session that compiled it. From here on it is charged
     * to the cache (ROUTINE-COMPILE-3). */
    meter_move_arena(&routine->arena, cache->source);
    void *before = slice_map_put(&cache->by_key, routine->key, routine);
    CHECK(before == NULL);
    routine->is_kept = 1;
    list_push_first(&cache->by_use, &routine->link);
    routine->cached_bytes = routine->arena.used_bytes;
    cache->bytes += routine->cached_bytes;
}

/* Returns the cached program if it is valid in the session's dictionary version, or else NULL. It
 * stays valid while its stored bytes are unchanged, except that a trigger is compiled again for
 * each dictionary version (ROUTINE-COMPILE-1). */
static struct compiled_routine *find(struct session *session, struct slice key,
                                     struct slice bytes) {
    struct routine_cache *cache = session->server->routines;
    struct compiled_routine *routine = slice_map_find(&cache->by_key, key);
    if (routine == NULL) return NULL;
    uint32_t version = schema_version(session->schema);
    bool is_same = routine->schema_version == version ||
                   (routine->stored.kind != AST_TRIGGER && slice_equal(routine->bytes, bytes));
    if (!is_same) return NULL;
    routine->schema_version = version;
    list_remove(&routine->link);
    list_push_first(&cache->by_use, &routine->link);
    return routine;
}

struct compiled_routine *routine_acquire_cached(struct session *session, struct slice key) {
    struct compiled_routine *routine = slice_map_find(&session->server->routines->by_key, key);
    if (routine == NULL || routine->schema_version != schema_version(session->schema)) return NULL;
    routine->use_count++;
    return routine;
}

void routine_release(struct session *session, struct compiled_routine *routine) {
    CHECK(routine->use_count > 0);
    if (routine->is_kept) { /* The run may have bound further expressions. */
        session->server->routines->bytes += routine->arena.used_bytes - routine->cached_bytes;
        routine->cached_bytes = routine->arena.used_bytes;
    }
    if (--routine->use_count == 0 && !routine->is_kept)
        routine_free(session->server->routines, routine);
}

/* ---- compiling ---- */

enum status routine_type_of(struct session *session, const struct ast_type *ast, uint16_t collation,
                            struct arena *arena, struct column_type *out) {
    enum status status = bind_type(ast, collation, arena, session->frame->diagnostics, out);
    out->flags &= (uint8_t)~COLUMN_NOT_NULL;
    out->collation = settings_collation_version(session, out->collation);
    return status;
}

/* Returns the type that a stored program's variable has when it is passed as a parameter to one of
 * the program's statements. ENUM and SET become VARCHAR. */
static struct column_type plain_type(const struct column_type *type) {
    struct column_type plain = *type;
    if (type->kind == COLUMN_ENUM || type->kind == COLUMN_SET) {
        uint32_t length = 0;
        for (uint32_t i = 0; i < type->member_count; i++)
            length += (uint32_t)type->members[i].size + 1;
        plain = column_type_varchar(length, type->collation);
    }
    plain.flags &= COLUMN_UNSIGNED | COLUMN_ZEROFILL;
    return plain;
}

/* Resolves the trigger variable NEW.c or OLD.c to a column of the table, and gives it that column's
 * type. */
static enum status compile_column(struct session *session, struct compiled_routine *routine,
                                  uint32_t place) {
    const struct ast_routine_variable *variable = &routine->ast->variables.items[place];
    const struct table *table =
        schema_table(session->schema, routine->database, routine->stored.table);
    uint32_t count = table == NULL ? 0 : table_visible_column_count(table->definition);
    for (uint32_t i = 0; i < count; i++) {
        const struct column_definition *column = &table->definition->columns[i];
        if (!slice_equal_nocase(column->name, variable->name)) continue;
        routine->columns[place] = i;
        routine->variables[place].type = column->type;
        routine->variables[place].type.flags &= (uint8_t)~COLUMN_NOT_NULL;
        if (column->type.kind == COLUMN_TIMESTAMP)
            routine->variables[place].type.kind = COLUMN_DATETIME;
        /* Encoding and decoding makes a deep copy, so ENUM and SET members live as long as the
         * program. */
        struct buffer type = buffer_of(&routine->arena);
        column_type_encode(&routine->variables[place].type, &type);
        struct reader reader = reader_of(buffer_slice(&type));
        column_type_decode(&reader, &routine->arena, &routine->variables[place].type);
        return STATUS_OK;
    }
    return diagnostics_error(session->frame->diagnostics, ER_BAD_FIELD_ERROR,
                             arena_text(session->frame->arena, variable->name),
                             variable->is_new ? "NEW" : "OLD");
}

/* Resolves the types of all variables. A string type without a character set gets the collation
 * that the database had when the program was created. */
static enum status compile_variables(struct session *session, struct compiled_routine *routine) {
    const struct ast_routine_variables *list = &routine->ast->variables;
    const struct collation *collation = collation_find_name(routine->stored.database_collation);
    uint16_t collation_id = collation != NULL ? collation->id : COLLATION_DEFAULT;
    routine->variables = arena_array(&routine->arena, struct column_definition, list->count + 1);
    routine->types = arena_array(&routine->arena, struct column_type, list->count + 1);
    routine->columns = arena_array(&routine->arena, uint32_t, list->count + 1);
    for (uint32_t i = 0; i < list->count; i++) {
        struct column_definition *variable = &routine->variables[i];
        *variable =
            (struct column_definition){.name = list->items[i].name, .type = {.kind = COLUMN_NULL}};
        enum status status = STATUS_OK;
        if (list->items[i].type != NULL)
            status = routine_type_of(session, list->items[i].type, collation_id, &routine->arena,
                                     &variable->type);
        else if (list->items[i].is_new || list->items[i].is_old)
            status = compile_column(session, routine, i);
        if (status != STATUS_OK) return status;
        routine->types[i] = plain_type(&variable->type);
    }
    return STATUS_OK;
}

struct query routine_query(struct session *session, const struct ast_fragment *fragment,
                           struct arena *arena) {
    struct query query = {0};
    uint32_t count = fragment->variables.count;
    bool is_evaluated = fragment->expr != NULL && !query_is_needed(fragment->expr);
    if (fragment->text.size == 0 || is_evaluated) return query;
    if (!query_normalise(session, fragment->text, arena, &query))
        query = (struct query){.text = fragment->text, .parse_mode = session->settings->parse_mode};
    query.parameter_count = count;
    return query;
}

static void compile_queries(struct session *session, struct compiled_routine *routine) {
    const struct ast_routine *ast = routine->ast;
    uint32_t count = ast->steps.count + ast->cursors.count;
    routine->queries = arena_array(&routine->arena, struct query, count + 1);
    for (uint32_t i = 0; i < ast->steps.count; i++) {
        struct query *query = &routine->queries[i];
        *query = routine_query(session, &ast->steps.items[i].fragment, &routine->arena);
        query->memo = arena_new(&routine->arena, struct plan_memo);
        query->expr_memo = arena_new(&routine->arena, struct expr_memo);
        query->expr_memo->arena = &routine->arena;
    }
    for (uint32_t i = 0; i < ast->cursors.count; i++)
        routine->queries[ast->steps.count + i] =
            routine_query(session, &ast->cursors.items[i].query, &routine->arena);
}

static enum status parse(struct session *session, struct compiled_routine *routine) {
    struct parse_result result;
    const struct parse_input input = {.text =
                                          routine_show_create(&routine->stored, &routine->arena),
                                      .mode = session->settings->parse_mode | PARSE_NO_PARAMETERS,
                                      .waiter = session->waiter};
    enum status status = parse_statement(&routine->arena, &input, &result);
    if (status != STATUS_OK) return query_parse_error(session, status, &result.error);
    routine->ast = result.statement->routine;
    return STATUS_OK;
}

/* Every byte is a character of latin1, so the text may be in any character set. */
static bool is_like(struct slice text, const char *pattern) {
    return collation_like(COLLATION_LATIN1_SWEDISH_CI, text, slice_of_text(pattern), '\\');
}

static enum status compile(struct session *session, struct compiled_routine *routine) {
    struct reader reader = reader_of(routine->bytes);
    bool is_whole = routine_decode(&reader, &routine->arena, &routine->stored);
    CHECK(is_whole); /* The caller has already decoded the same bytes. */
    routine->reads_insert_id = is_like(routine->stored.body, "%last_insert_id%") ||
                               is_like(routine->stored.body, "%identity%");
    enum status status = parse(session, routine);
    if (status == STATUS_OK) status = compile_variables(session, routine);
    if (status == STATUS_OK) compile_queries(session, routine);
    return status;
}

enum status routine_acquire(struct session *session, struct slice database,
                            const struct stored_routine *stored, struct slice bytes,
                            struct compiled_routine **out) {
    struct slice key = routine_full_key(session->frame->arena, database,
                                        (enum ast_routine_kind)stored->kind, stored->name);
    struct compiled_routine *routine = find(session, key, bytes);
    if (routine == NULL) {
        struct arena arena;
        arena_open(&arena, session_source(session), session->server->statement_bytes_max);
        routine = arena_new(&arena, struct compiled_routine);
        routine->arena = arena;
        routine->key = arena_copy(&routine->arena, key);
        routine->bytes = arena_copy(&routine->arena, bytes);
        routine->database = arena_copy(&routine->arena, database);
        routine->schema_version = schema_version(session->schema);
        enum status status = compile(session, routine);
        if (status != STATUS_OK) {
            routine_free(session->server->routines, routine);
            return status;
        }
        keep(session->server->routines, routine);
    }
    routine->use_count++;
    *out = routine;
    return STATUS_OK;
}
