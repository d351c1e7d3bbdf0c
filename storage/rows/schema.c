/* schema.c: applies schema changes to a shard, and caches table layouts and compiled filters.
 *
 *     SCHEMA_CREATE    creates a table with an empty fragment
 *     SCHEMA_REPLACE   does the same for TRUNCATE, and may use the memory reserve
 *     SCHEMA_ALTER     installs a new definition, whose new indexes start empty; the previous
 *                      version stays valid (ROWS-SCHEMA-1)
 *     SCHEMA_REVERT    undoes an ALTER that not all shards accepted; plans from before that
 *                      ALTER stay valid, so it need not wait for writing transactions
 *     SCHEMA_BACKFILL  fills an index that already gets new entries; each replica does this
 *                      itself, a few rows at a time
 *     SCHEMA_RECLAIM   makes a provisional DROP COLUMN final; each replica then frees the column's
 *                      space itself, a few rows at a time
 *     SCHEMA_DROP      hides the table at once, and frees its rows incrementally
 *
 * An ALTER waits in the log for a running backfill, so that an index is complete on every replica
 * when it becomes public. Indexes pass through the intermediate states of Rae et al., "Online,
 * Asynchronous Schema Change in F1", VLDB 2013.
 */
#include "storage/rows/schema.h"

#include "base/hash.h"
#include "base/machine.h"
#include "row/table/expiry.h"
#include "storage/log/checkpoint.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_repair.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/memory_compact.h"
#include "wire/meta.h"

#define TABLES_LOADED_MAX       1024 /* per shard; tables that are in use may exceed it */
#define EVICTION_CANDIDATES_MAX 64   /* tables that one eviction pass examines */
#define WORK_TABLES_MAX         64   /* tables that one schema_work call advances */
#define LOAD_WORK_ROWS          16u  /* the cost of loading a table, in rows */
/* The cache of layouts shrinks to this while the process lacks memory (M1). */
#define TABLES_LOADED_MIN 64
/* The structs of a table and its fragment. They are on the heap, but count as pinned (M6). */
#define TABLE_HEAP_BYTES 640

void schema_open(struct shard_schema *schema, struct chunk_source *source, struct memory *memory,
                 struct fragments *fragments) {
    CHECK(fragments != NULL && memory != NULL);
    *schema = (struct shard_schema){.source = source, .memory = memory, .fragments = fragments};
    schema->apply_rows = STEP_ROWS_MAX;
    pool_open(&schema->pool, source, sizeof(struct shard_table), FRAGMENTS_MAX);
    map_open(&schema->tables, source);
    list_open(&schema->loaded);
    list_open(&schema->working);
}

/* ---- loading and unloading tables (ROWS-SCHEMA-5) ---- */

static void table_forget_programs(struct shard_table *table) {
    for (uint32_t i = 0; table->programs != NULL && i < TABLE_PROGRAM_SLOTS; i++)
        if (table->programs[i].program != NULL) arena_close(&table->programs[i].program_arena);
    table->programs = NULL;
}

static void table_unload(struct shard_schema *schema, struct shard_table *table) {
    if (table->layout == NULL) return;
    table_forget_programs(table);
    if (table->fragment != NULL) fragment_unload_schema(table->fragment);
    table->layout = NULL;
    arena_close(&table->layout_arena);
    list_remove(&table->loaded_link);
    schema->loaded_count--;
}

struct slice schema_definition_of(const struct shard_schema *schema,
                                  const struct shard_table *table) {
    CHECK(table->definition_handle != MEMORY_NONE);
    return slice_of(memory_at(schema->memory, table->definition_handle), table->definition_bytes);
}

static void table_load(struct shard_schema *schema, struct shard_table *table) {
    table->is_used = true;
    if (table->layout != NULL) return;
    struct table_definition *definition = NULL;
    enum status status =
        table_decode(schema_definition_of(schema, table), &table->layout_arena, &definition);
    CHECK(status == STATUS_OK); /* the same bytes were decoded when they were stored */
    table->layout = fragment_schema_make(definition, &table->layout_arena);
    fragment_load_schema(table->fragment, table->layout);
    list_push_last(&schema->loaded, &table->loaded_link);
    schema->loaded_count++;
}

static bool table_may_unload(const struct shard_table *table) {
    return table->use_count == 0 && !list_holds(&table->work_link) &&
           fragment_may_unload_schema(table->fragment);
}

void schema_evict(struct shard_schema *schema) {
    const uint32_t count_max =
        schema->memory->lent_page_count > 0 ? TABLES_LOADED_MIN : TABLES_LOADED_MAX;
    for (uint32_t i = 0; i < EVICTION_CANDIDATES_MAX && schema->loaded_count > count_max; i++) {
        struct shard_table *table =
            CONTAINER_OF(list_first(&schema->loaded), struct shard_table, loaded_link);
        if (!table->is_used && table_may_unload(table)) {
            table_unload(schema, table);
            continue;
        }
        table->is_used = false;
        list_remove(&table->loaded_link);
        list_push_last(&schema->loaded, &table->loaded_link);
    }
}

bool schema_compact(struct shard_schema *schema, struct shard_table *table,
                    struct fragment_compaction *progress, uint32_t *budget_io) {
    const bool loads = table->layout == NULL && !fragment_is_empty(table->fragment);
    table->definition_handle =
        memory_move(schema->memory, table->definition_handle, table->definition_bytes);
    if (loads) table_load(schema, table);
    const bool is_done = fragment_compact(table->fragment, progress, budget_io);
    if (!loads) return is_done;
    table_unload(schema, table); /* a pass must not displace the tables in use */
    *budget_io -= MIN(*budget_io, LOAD_WORK_ROWS);
    return is_done;
}

bool schema_evict_rows(struct shard_schema *schema, struct shard_table *table,
                       struct fragment_eviction *eviction) {
    if (table->layout != NULL || !fragment_is_evictable(table->fragment))
        return fragment_evict(table->fragment, eviction);
    table_load(schema, table);
    const bool is_done = fragment_evict(table->fragment, eviction);
    table_unload(schema, table);
    eviction->budget -= MIN(eviction->budget, LOAD_WORK_ROWS);
    return is_done;
}

/* ---- tables ---- */

static void definition_give(struct shard_schema *schema, uint32_t handle, size_t size) {
    schema->memory->pinned_bytes -= size + TABLE_HEAP_BYTES;
    memory_give(schema->memory, handle, size);
}

static void table_free(struct shard_schema *schema, struct shard_table *table) {
    CHECK(table->fragment == NULL && table->layout == NULL);
    map_remove(&schema->tables, table->table_id);
    definition_give(schema, table->definition_handle, table->definition_bytes);
    arena_close(&table->backfill_arena);
    pool_give(&schema->pool, table);
}

void schema_close(struct shard_schema *schema) {
    uint64_t cursor = 0;
    struct shard_table *table;
    while ((table = map_next(&schema->tables, &cursor, NULL)) != NULL) {
        table_unload(schema, table);
        definition_give(schema, table->definition_handle, table->definition_bytes);
        arena_close(&table->backfill_arena);
        arena_close(&table->reclaim_arena);
    }
    map_close(&schema->tables);
    pool_abandon(&schema->pool);
}

struct shard_table *schema_peek(const struct shard_schema *schema, uint32_t table_id) {
    struct shard_table *table = map_find(&schema->tables, table_id);
    return table == NULL || table->is_dropped ? NULL : table;
}

struct shard_table *schema_find(struct shard_schema *schema, uint32_t table_id) {
    struct shard_table *table = schema_peek(schema, table_id);
    if (table != NULL) table_load(schema, table);
    return table;
}

struct shard_table *schema_next(const struct shard_schema *schema, uint32_t table_id) {
    const struct fragment *fragment = fragments_next(schema->fragments, table_id);
    while (fragment != NULL) {
        uint32_t id = fragment_table_id(fragment);
        struct shard_table *table = schema_peek(schema, id);
        if (table != NULL) return table;
        if (id == UINT32_MAX) return NULL;
        /* skip a table that is being dropped */
        fragment = fragments_next(schema->fragments, id + 1);
    }
    return NULL;
}

enum status schema_use(struct shard_schema *schema, uint32_t table_id, uint32_t version,
                       struct shard_table **table_out) {
    CHECK(table_out != NULL);
    struct shard_table *table = schema_find(schema, table_id);
    *table_out = table;
    if (table == NULL) return STATUS_OLD_SCHEMA; /* dropped, or truncated under a new id */
    if (version != 0 && version < MAX(table->previous, table->columns_version))
        return STATUS_OLD_SCHEMA;
    return table->lost_count == 0 ? STATUS_OK : fragment_refuse(table->fragment);
}

/* Returns OK if a request planned with schema `version` may read the index. That includes an index
 * that is being dropped, as long as it has all entries (ROWS-SCHEMA-3). */
static enum status index_check_readable(const struct shard_table *table,
                                        const struct index_definition *index, uint32_t version) {
    if (index->state == INDEX_PUBLIC) return STATUS_OK;
    const bool is_planned_before = version != 0 && version < table->version;
    const bool is_dropped = !index_is_uncommitted(index);
    if (index->state == INDEX_WRITE_ONLY && (is_planned_before || is_dropped)) return STATUS_OK;
    return is_planned_before && is_dropped ? STATUS_OLD_SCHEMA : STATUS_INVALID;
}

enum status table_index_ordinal(const struct shard_table *table, uint32_t version,
                                uint32_t index_id, uint32_t *ordinal_out) {
    CHECK(table->layout != NULL);
    const struct table_definition *definition = table->layout->definition;
    *ordinal_out = 0;
    if (index_id == 0) return STATUS_OK;
    for (uint32_t i = 1; i < definition->index_count; i++) {
        if (definition->indexes[i].id != index_id) continue;
        *ordinal_out = i;
        return index_check_readable(table, &definition->indexes[i], version);
    }
    return STATUS_INVALID;
}

enum status table_program_open(struct shard_schema *schema, struct shard_table *table,
                               struct slice bytes, const struct program **program_out) {
    *program_out = NULL;
    if (bytes.size == 0) return STATUS_OK;
    uint64_t hash = hash_bytes(bytes);
    if (table->programs == NULL)
        table->programs =
            arena_array(&table->layout_arena, struct table_program, TABLE_PROGRAM_SLOTS);
    struct table_program *slot = &table->programs[hash % TABLE_PROGRAM_SLOTS];
    if (slot->program != NULL && slot->hash == hash && slice_equal(slot->bytes, bytes)) {
        *program_out = slot->program;
        return STATUS_OK;
    }
    if (slot->program != NULL) arena_close(&slot->program_arena);
    *slot = (struct table_program){.hash = hash};
    arena_open(&slot->program_arena, schema->source, 0);
    struct program *program = NULL;
    enum status status = program_open(bytes, table->layout->row, &slot->program_arena, &program);
    if (status != STATUS_OK) {
        arena_close(&slot->program_arena);
        return status;
    }
    slot->bytes = arena_copy(&slot->program_arena, bytes);
    slot->program = program;
    *program_out = program;
    CHECK(program != NULL);
    return STATUS_OK;
}

/* ---- changes ---- */

static bool schema_has_dropped(const struct shard_schema *schema, uint32_t table_id) {
    for (uint32_t i = 0; i < MIN(schema->dropped_next, (uint32_t)SCHEMA_DROPPED_KEPT); i++)
        if (schema->dropped[i] == table_id) return true;
    return false;
}

/* Decodes a table definition into `arena`. Returns INVALID if it belongs to another table than
 * `table_id`. */
static enum status schema_decode(uint32_t table_id, struct slice bytes, struct arena *arena,
                                 struct table_definition **definition_out) {
    enum status status = table_decode(bytes, arena, definition_out);
    if (status != STATUS_OK) return status;
    return (*definition_out)->id == table_id ? STATUS_OK : STATUS_INVALID;
}

/* Checks that the change's definition is valid and that the shard has room for it. This happens
 * before the change is logged, so that a full shard can refuse it and keep running. */
static enum status schema_check_definition(const struct shard_schema *schema,
                                           const struct record_schema *change,
                                           struct arena *scratch) {
    struct table_definition *definition = NULL;
    bool has_to = change->schema_change >= SCHEMA_REPLACE;
    enum memory_need need = has_to ? MEMORY_APPLY : MEMORY_SHRINK;
    enum status status = schema_decode(change->table_id, change->definition, scratch, &definition);
    if (status != STATUS_OK) return status;
    if (change->schema_change == SCHEMA_CREATE &&
        memory_pins_exceed(schema->memory, MEMORY_PINS_MAX))
        return STATUS_FULL;
    if (change->schema_change == SCHEMA_ALTER && (definition->options & TABLE_STORAGE_MEMORY) &&
        !fragment_may_pin(schema_peek(schema, change->table_id)->fragment))
        return STATUS_FULL;
    bool has_room = fragments_have_room(schema->fragments, need, change->definition.size);
    if (change->schema_change == SCHEMA_CREATE || change->schema_change == SCHEMA_REPLACE)
        has_room = has_room && fragments_have_slots(schema->fragments, need);
    if (has_room) return STATUS_OK;
    /* A change that must not fail, such as the replacement table of a TRUNCATE, gets BUSY and is
     * retried once dropped tables are freed. */
    return has_to ? STATUS_BUSY : STATUS_FULL;
}

static uint32_t table_ordinal_any(const struct shard_table *table, uint32_t index_id) {
    const struct table_definition *definition = table->layout->definition;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].id == index_id) return i;
    return 0;
}

static_assert(TABLE_INDEX_COUNT_MAX - 1 <= 64,
              "backfills_begun has a bit for each secondary index");

/* Returns OK if the index needs a backfill, END if it has had one (ROWS-SCHEMA-7), or INVALID. */
static enum status table_check_backfill(const struct shard_table *table, uint32_t index_id) {
    const uint32_t ordinal = table_ordinal_any(table, index_id);
    if (ordinal == 0) return STATUS_INVALID;
    const bool is_public = table->layout->definition->indexes[ordinal].state == INDEX_PUBLIC;
    return is_public || (table->backfills_begun & BIT(ordinal - 1)) != 0 ? STATUS_END : STATUS_OK;
}

/* Returns BUSY while open transactions have written to the table, and closes it to new writers
 * meanwhile. A schema version may end only when no transaction uses it (V3). */
static enum status schema_check_uses(struct shard_table *table) {
    table->is_closing = table->use_count > 0;
    return table->is_closing ? STATUS_BUSY : STATUS_OK;
}

/* A drop closes the table even if it has no writer, because one could arrive before the drop's log
 * record is applied. Statements may still mirror their writes in the shadow table of a failed
 * rebuild.
 */
static enum status schema_check_drop(struct shard_table *table) {
    table->is_closing = true;
    return table->use_count > 0 ? STATUS_BUSY : STATUS_OK;
}

/* Returns whether the table has a DROP COLUMN to make final. A definition after the request's
 * version belongs to a later ALTER, which may not be published yet. */
static bool table_awaits_reclaim(const struct shard_table *table,
                                 const struct record_schema *change) {
    if (table == NULL || table->version > change->version) return false;
    const struct table_slots *slots = table->layout->definition->slots;
    return slots != NULL && slots->is_provisional;
}

enum status schema_check(struct shard_schema *schema, const struct record_schema *change,
                         struct arena *scratch) {
    struct shard_table *table = schema_find(schema, change->table_id);
    enum status status;
    switch ((enum schema_change)change->schema_change) {
    case SCHEMA_CREATE:
    case SCHEMA_REPLACE:
        if (table != NULL) return table->version >= change->version ? STATUS_END : STATUS_DUPLICATE;
        if (schema_has_dropped(schema, change->table_id)) return STATUS_END;
        return schema_check_definition(schema, change, scratch);
    case SCHEMA_ALTER:
        if (table == NULL) return STATUS_NOT_FOUND;
        if (table->version >= change->version) return STATUS_END;
        status = schema_check_definition(schema, change, scratch);
        return status == STATUS_OK ? schema_check_uses(table) : status;
    case SCHEMA_REVERT:
        if (table == NULL) return STATUS_NOT_FOUND;
        if (table->version >= change->version) return STATUS_END;
        return schema_check_definition(schema, change, scratch);
    case SCHEMA_DROP: return table == NULL ? STATUS_END : schema_check_drop(table);
    case SCHEMA_BACKFILL:
        if (table == NULL) return STATUS_NOT_FOUND;
        return table_check_backfill(table, change->index_id);
    case SCHEMA_RECLAIM:
        if (!table_awaits_reclaim(table, change)) return STATUS_END;
        return fragments_have_room(schema->fragments, MEMORY_APPLY, table->definition_bytes)
                   ? STATUS_OK
                   : STATUS_BUSY;
    case SCHEMA_SYNC: return STATUS_OK;
    case SCHEMA_FENCE:
    case SCHEMA_AWAIT_STREAM:
    case SCHEMA_AWAIT: break; /* these requests change no schema */
    }
    return STATUS_INVALID;
}

/* Copies an encoded definition into row memory and returns its handle. */
static enum status definition_keep(struct shard_schema *schema, struct slice bytes,
                                   uint32_t *allocation_out) {
    enum status status = memory_take(schema->memory, bytes.size, MEMORY_APPLY, allocation_out);
    if (status != STATUS_OK) return status;
    memcpy(memory_at(schema->memory, *allocation_out), bytes.data, bytes.size);
    schema->memory->pinned_bytes += bytes.size + TABLE_HEAP_BYTES;
    return STATUS_OK;
}

static enum status table_create(struct shard_schema *schema, uint32_t table_id, uint32_t version,
                                struct slice definition_bytes) {
    struct table_definition *definition = NULL;
    struct arena scratch;
    uint32_t allocation = MEMORY_NONE;
    arena_open(&scratch, schema->source, 0);
    enum status status = schema_decode(table_id, definition_bytes, &scratch, &definition);
    struct fragment *fragment = NULL;
    if (status == STATUS_OK) status = definition_keep(schema, definition_bytes, &allocation);
    if (status == STATUS_OK) {
        /* Pass only the definition. The row and key layouts are computed when the table is first
         * looked up. */
        const struct fragment_schema indexes = {.definition = definition};
        status = fragment_open(schema->fragments, &indexes, &fragment);
        if (status == STATUS_OK)
            fragment_unload_schema(fragment);
        else
            definition_give(schema, allocation, definition_bytes.size);
    }
    arena_close(&scratch);
    if (status != STATUS_OK) return status;
    struct shard_table *table = pool_take(&schema->pool);
    CHECK(table != NULL); /* the pool has an entry for every fragment */
    table->table_id = table_id;
    table->version = table->previous = version;
    table->fragment = fragment;
    table->definition_handle = allocation;
    table->definition_bytes = (uint32_t)definition_bytes.size;
    arena_open(&table->layout_arena, schema->source, 0);
    arena_open(&table->backfill_arena, schema->source, 0);
    arena_open(&table->reclaim_arena, schema->source, 0);
    map_put(&schema->tables, table_id, table);
    schema->version_max = MAX(schema->version_max, version);
    return STATUS_OK;
}

/* Keeps the table in schema->working exactly while it has background work. */
static void table_note_work(struct shard_schema *schema, struct shard_table *table) {
    bool has_work = table->is_dropped ? table->fragment != NULL
                                      : table->backfill_index_id != 0 || table->is_reclaiming;
    if (has_work == list_holds(&table->work_link)) return;
    if (has_work) {
        list_push_last(&schema->working, &table->work_link);
        schema->work_count++;
    } else {
        list_remove(&table->work_link);
        schema->work_count--;
    }
}

static void table_backfill_begin(struct shard_schema *schema, struct shard_table *table,
                                 uint32_t index_id) {
    table->backfill_index_id = index_id;
    table->backfill.resume = buffer_of(&table->backfill_arena);
    fragment_follow_backfill(table->fragment, &table->backfill);
    table_note_work(schema, table);
}

static void table_backfill_end(struct shard_schema *schema, struct shard_table *table) {
    table->backfill_index_id = 0;
    table->backfill.row_count = table->backfill_generation = 0;
    table->is_backfill_damaged = false;
    fragment_follow_backfill(table->fragment, NULL);
    arena_close(&table->backfill_arena);
    table_note_work(schema, table);
}

static void table_reclaim_end(struct shard_schema *schema, struct shard_table *table) {
    table->is_reclaiming = false;
    arena_close(&table->reclaim_arena);
    table_note_work(schema, table);
}

/* Starts or stops the scan that frees dropped columns, before the table gets the layout `next`. An
 * uncommitted DROP COLUMN stops it, because that column's values must survive a rollback. */
static void table_reclaim_follow(struct shard_schema *schema, struct shard_table *table,
                                 const struct fragment_schema *next) {
    const struct fragment_schema *now = table->layout;
    if (now->may_reclaim == next->may_reclaim &&
        now->row->version_count_min == next->row->version_count_min)
        return;
    table_reclaim_end(schema, table);
    table->is_reclaiming = next->may_reclaim;
    if (next->may_reclaim) fragment_want_compaction(table->fragment);
    table->reclaim_resume = buffer_of(&table->reclaim_arena);
    table_note_work(schema, table);
}

/* Continues the table's index backfill for up to `budget` rows. Returns END when the index is
 * complete, OK if rows remain, FULL, NOT_CACHED or DAMAGED. */
static enum status table_backfill_work(struct shard_schema *schema, struct shard_table *table,
                                       uint32_t budget, enum lsm_pressure limit) {
    CHECK(table->backfill_index_id != 0 && table->fragment != NULL);
    uint32_t ordinal = table_ordinal_any(table, table->backfill_index_id);
    if (ordinal == 0) return STATUS_END; /* the index was dropped */
    fragments_tell_watchers(schema->fragments, table->table_id);
    if (table->backfill_generation == 0) {
        enum status status = fragments_await_room(schema->fragments, limit);
        if (status != STATUS_OK) return status;
        /* Only resident rows get entries in memory, and eviction makes up for them. */
        status =
            fragment_backfill(table->fragment, ordinal, budget, MEMORY_APPLY, &table->backfill);
        if (status == STATUS_NOT_CACHED) return fragments_await_tree(schema->fragments);
        table->is_backfill_damaged = status == STATUS_DAMAGED;
        if (status != STATUS_END) return status;
    }
    if ((fragment_space(table->fragment, ordinal) != 0 ||
         fragments_have_spilled(schema->fragments)) &&
        fragments_await_flush(schema->fragments, &table->backfill_generation) != STATUS_OK)
        return STATUS_NOT_CACHED;
    table->backfilled_rows += fragment_row_count(table->fragment);
    return STATUS_END;
}

static bool table_gains_index(const struct shard_table *table,
                              const struct table_definition *definition) {
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (table_ordinal_any(table, definition->indexes[i].id) == 0) return true;
    return false;
}

/* Continues a backfill for which a log record waits. Returns END while rows remain. */
static enum status table_backfill_finish(struct shard_schema *schema, struct shard_table *table) {
    if (table->backfill_index_id == 0) return STATUS_OK;
    enum status status = table_backfill_work(schema, table, schema->apply_rows, LSM_STALLED);
    if (status != STATUS_END) return status == STATUS_OK ? STATUS_END : status;
    table_backfill_end(schema, table);
    return STATUS_OK;
}

/* Finishes or abandons a running backfill before the table gets the definition `next`. Damage holds
 * up only a definition that publishes the index, so that a failed ALTER can be rolled back. */
static enum status table_backfill_settle(struct shard_schema *schema, struct shard_table *table,
                                         const struct table_definition *next) {
    if (table->backfill_index_id == 0) return STATUS_OK;
    const struct index_definition *index = table_secondary_index(next, table->backfill_index_id);
    if (index == NULL || index->state == INDEX_DELETE_ONLY) {
        table_backfill_end(schema, table);
        return STATUS_OK;
    }
    const enum status status = table_backfill_finish(schema, table);
    if (status != STATUS_DAMAGED) return status;
    if (index->state != INDEX_PUBLIC) return STATUS_OK;
    return fragment_backfill_around_damage(table->fragment);
}

/* Returns the bitmap backfills_begun, renumbered for the index positions in `next`. */
static uint64_t table_backfills_in(const struct shard_table *table,
                                   const struct table_definition *next) {
    uint64_t begun = 0;
    for (uint32_t i = 1; i < next->index_count; i++) {
        const uint32_t ordinal = table_ordinal_any(table, next->indexes[i].id);
        if (ordinal == 0 || next->indexes[i].state == INDEX_DELETE_ONLY) continue;
        if ((table->backfills_begun & BIT(ordinal - 1)) != 0) begun |= BIT(i - 1);
    }
    return begun;
}

static uint32_t expiry_slot_of(const struct fragment_schema *layout) {
    const struct table_definition *definition = layout->definition;
    if ((definition->options & TABLE_EXPIRES) == 0) return UINT32_MAX;
    return layout->row->columns[definition->expiry_column].slot;
}

/* Returns whether the purge of expired rows will need figures that the sorted files lack. */
static bool table_gains_expiry(const struct shard_table *table,
                               const struct fragment_schema *next) {
    return expiry_slot_of(next) != UINT32_MAX &&
           expiry_slot_of(next) != expiry_slot_of(table->layout) &&
           expiry_find_index(next->definition) < 0;
}

/* Switches the table to `definition`, and takes ownership of the `arena` that holds it. If this
 * returns FULL, nothing has changed. */
static enum status table_set_definition(struct shard_schema *schema, struct shard_table *table,
                                        const struct table_definition *definition,
                                        struct arena *arena, struct slice bytes) {
    uint32_t allocation;
    enum status status = definition_keep(schema, bytes, &allocation);
    if (status != STATUS_OK) return status;
    const struct fragment_schema *layout = fragment_schema_make(definition, arena);
    status = fragment_set_schema(table->fragment, layout);
    if (status != STATUS_OK) {
        definition_give(schema, allocation, bytes.size);
        return status;
    }
    definition_give(schema, table->definition_handle, table->definition_bytes);
    table->definition_handle = allocation;
    table->definition_bytes = (uint32_t)bytes.size;
    table->backfills_begun = table_backfills_in(table, definition);
    table_reclaim_follow(schema, table, layout);
    if (table_gains_expiry(table, layout)) fragment_want_compaction(table->fragment);
    table_forget_programs(table);
    arena_close(&table->layout_arena);
    table->layout_arena = *arena;
    table->layout = layout;
    return STATUS_OK;
}

static enum status schema_alter(struct shard_schema *schema, struct shard_table *table,
                                const struct record_schema *change) {
    struct table_definition *definition = NULL;
    struct arena arena;
    arena_open(&arena, schema->source, 0);
    enum status status = schema_decode(change->table_id, change->definition, &arena, &definition);
    bool moves_columns =
        status == STATUS_OK && !table_keeps_positions(definition, table->layout->definition);
    if (status == STATUS_OK) status = table_backfill_settle(schema, table, definition);
    if (status == STATUS_OK && table_gains_index(table, definition)) table->backfilled_rows = 0;
    if (status == STATUS_OK)
        status = table_set_definition(schema, table, definition, &arena, change->definition);
    if (status != STATUS_OK) {
        arena_close(&arena);
        return status;
    }
    if (change->schema_change != SCHEMA_REVERT) table->previous = table->version;
    if (moves_columns)
        table->columns_version = change->schema_change == SCHEMA_REVERT ? 0 : change->version;
    table->version = change->version;
    table->is_closing = false;
    CHECK(table->previous < table->version);
    return STATUS_OK;
}

/* Marks a DROP COLUMN as committed, so that its values may be freed. The encoded definition is
 * updated too, so that checkpoints and copies record that. */
static enum status schema_reclaim(struct shard_schema *schema, struct shard_table *table) {
    struct table_definition *definition = NULL;
    struct arena arena;
    arena_open(&arena, schema->source, 0);
    enum status status = table_decode(schema_definition_of(schema, table), &arena, &definition);
    CHECK(status == STATUS_OK); /* the same bytes were decoded when they were stored */
    struct table_slots *slots = arena_new(&arena, struct table_slots);
    *slots = *definition->slots;
    slots->is_provisional = 0;
    definition->slots = slots;
    struct buffer bytes = buffer_of(&arena);
    table_encode(definition, &bytes);
    status = table_set_definition(schema, table, definition, &arena, buffer_slice(&bytes));
    if (status != STATUS_OK) arena_close(&arena);
    return status;
}

enum status schema_restore(struct shard_schema *schema, const struct item_table *item) {
    if (map_find(&schema->tables, item->table_id) != NULL) return STATUS_CORRUPT;
    if (MAX(item->previous, item->columns_version) > item->version) return STATUS_CORRUPT;
    enum status status = table_create(schema, item->table_id, item->version, item->definition);
    if (status != STATUS_OK) return status;
    struct shard_table *table = schema_peek(schema, item->table_id);
    table->previous = item->previous; /* ROWS-SCHEMA-1 */
    table->columns_version = item->columns_version;
    table->backfills_begun = item->backfills_begun;
    if (item->backfill_index_id != 0) {
        table_backfill_begin(schema, table, item->backfill_index_id);
        buffer_append(&table->backfill.resume, item->backfill_resume);
    }
    return fragment_restore(table->fragment, item->fragment);
}

static void schema_drop(struct shard_schema *schema, struct shard_table *table) {
    CHECK(table->use_count == 0);
    table_backfill_end(schema, table);
    table_reclaim_end(schema, table);
    table->is_dropped = true;
    schema->dropped[schema->dropped_next++ % SCHEMA_DROPPED_KEPT] = table->table_id;
    table_note_work(schema, table);
}

enum status schema_apply(struct shard_schema *schema, const struct record_schema *change) {
    CHECK(change->table_id != 0);
    fragments_tell_watchers(schema->fragments, change->table_id);
    struct shard_table *table = schema_peek(schema, change->table_id);
    if (table != NULL && change->schema_change != SCHEMA_DROP) table_load(schema, table);
    schema->version_max = MAX(schema->version_max, change->version);
    switch ((enum schema_change)change->schema_change) {
    case SCHEMA_CREATE:
    case SCHEMA_REPLACE:
        if (map_find(&schema->tables, change->table_id) != NULL) return STATUS_OK;
        return table_create(schema, change->table_id, change->version, change->definition);
    case SCHEMA_ALTER:
    case SCHEMA_REVERT:
        if (table == NULL || table->version >= change->version) return STATUS_OK;
        return schema_alter(schema, table, change);
    case SCHEMA_DROP:
        if (table != NULL) schema_drop(schema, table);
        return STATUS_OK;
    case SCHEMA_BACKFILL:
        if (table == NULL || table_check_backfill(table, change->index_id) != STATUS_OK)
            return STATUS_OK;
        const enum status earlier = table_backfill_finish(schema, table);
        if (earlier != STATUS_OK) return earlier;
        table_backfill_begin(schema, table, change->index_id);
        fragment_begin_backfill(table->fragment, table_ordinal_any(table, change->index_id));
        table->backfills_begun |= BIT(table_ordinal_any(table, change->index_id) - 1);
        return STATUS_OK;
    case SCHEMA_RECLAIM:
        return table_awaits_reclaim(table, change) ? schema_reclaim(schema, table) : STATUS_OK;
    case SCHEMA_SYNC: return STATUS_OK;
    case SCHEMA_FENCE:
    case SCHEMA_AWAIT_STREAM:
    case SCHEMA_AWAIT: break; /* these requests are never logged */
    }
    return STATUS_CORRUPT;
}

/* Continues the table's drop, its backfill, or else the pass that frees its dropped columns.
 * Returns whether more work can be done now. A pass that lacks memory is tried again by each later
 * call. */
static bool table_work(struct shard_schema *schema, struct shard_table *table, uint32_t budget) {
    if (table->is_dropped) {
        if (!fragment_drop(table->fragment, budget)) return true;
        table->fragment = NULL;
        table_note_work(schema, table);
        table_unload(schema, table);
        table_free(schema, table);
        return false;
    }
    table_load(schema, table);
    if (table->backfill_index_id == 0) {
        enum status status = fragment_reclaim(table->fragment, budget, &table->reclaim_resume);
        if (status == STATUS_END) table_reclaim_end(schema, table);
        return status == STATUS_OK;
    }
    if (table->is_backfill_damaged) return false;
    enum status status = table_backfill_work(schema, table, budget, LSM_PRESSED);
    if (status != STATUS_END) return status == STATUS_OK;
    table_backfill_end(schema, table);
    return table->is_reclaiming;
}

bool schema_has_work(const struct shard_schema *schema) {
    return !list_is_empty(&schema->working) || fragments_have_dropped_trees(schema->fragments);
}

bool schema_work(struct shard_schema *schema, uint32_t budget) {
    uint64_t touched_max = schema->memory->touch_count + budget;
    bool has_more = !fragments_empty(schema->fragments, budget);
    uint32_t count = 0;
    LIST_EACH(link, &schema->working) {
        if (count++ == WORK_TABLES_MAX || schema->memory->touch_count > touched_max) return true;
        has_more |= table_work(schema, CONTAINER_OF(link, struct shard_table, work_link), budget);
    }
    return has_more;
}

bool schema_make_room(struct shard_schema *schema, uint32_t budget) {
    uint64_t touched_max = schema->memory->touch_count + budget;
    bool has_more = !fragments_empty(schema->fragments, budget);
    LIST_EACH(link, &schema->working) {
        struct shard_table *table = CONTAINER_OF(link, struct shard_table, work_link);
        if (schema->memory->touch_count > touched_max) return true;
        if (table->backfill_index_id == 0) has_more |= table_work(schema, table, budget);
    }
    return has_more;
}

bool schema_empty(struct shard_schema *schema, uint32_t budget) {
    struct shard_table *table;
    while (schema->work_count < WORK_TABLES_MAX && (table = schema_next(schema, 0)) != NULL)
        schema_drop(schema, table);
    return !schema_work(schema, budget) && schema->work_count == 0;
}
