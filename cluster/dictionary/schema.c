/* schema.c: builds dictionary versions from the controller's updates, and looks tables up in them.
 *
 * Running statements keep their version while newer ones arrive. A DICTIONARY message holds only
 * the changed entries. The new version starts as a copy-on-write copy of the previous one, so an
 * update stays cheap even with 100,000 tables. A version is freed with its last reference.
 */
#include "cluster/dictionary/schema.h"

#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "row/table/dictionary_table.h"
#include "row/table/partition.h"
#include "wire/meta.h"

#define TABLES_OPENED_MAX 4096 /* The limit of the cache of decoded tables (DICTIONARY-SCHEMA-3). */

void schemas_open(struct schemas *schemas, struct chunk_source *source) {
    *schemas = (struct schemas){.source = source};
    list_open(&schemas->versions);
    list_open(&schemas->pinned);
}

/* ---- tables ---- */

static const struct key_layout *row_partition_of(const struct table *table,
                                                 const struct index_table *index_table,
                                                 struct arena *arena) {
    const struct key_layout *key = table->partition_key;
    struct key_part parts[INDEX_PART_COUNT_MAX];
    for (uint32_t i = 0; i < key->part_count; i++) {
        uint16_t column = 0;
        while (index_table->base_columns[column] != key->parts[i].column) column++;
        parts[i] = key->parts[i];
        parts[i].column = column;
    }
    return key_layout_of_parts(index_table->layout, parts, key->part_count, arena);
}

static void index_table_open(struct schema_table *entry, uint32_t index, struct arena *arena) {
    struct index_table *index_table = &entry->index_tables[index];
    struct table_definition *definition =
        table_of_index(entry->table.definition, index, arena, &index_table->base_columns);
    index_table->layout = row_layout_of_table(definition, arena);
    index_table->key =
        key_layout_of_index(definition, 0, index_table->layout, KEY_INDEX_PARTS, arena);
    index_table->partition = key_layout_of_partition(definition, index_table->layout, arena);
    index_table->definition = definition;
    if (!index_is_multi_valued(&entry->table.definition->indexes[index]) &&
        table_routing_part_count(&entry->table, index, arena) == 0)
        index_table->row_partition = row_partition_of(&entry->table, index_table, arena);
    entry->has_index_tables = true;
}

/* Decodes a table definition and derives its row and key layouts. Returns NULL if it is invalid. */
static struct schema_table *table_derive(const struct schema *schema, struct slice bytes,
                                         struct arena *arena) {
    struct table_definition *definition;
    if (table_decode(bytes, arena, &definition) != STATUS_OK) return NULL;
    struct schema_table *entry = arena_new(arena, struct schema_table);
    struct row_layout *layout = row_layout_of_table(definition, arena);
    const struct key_layout **keys =
        arena_array(arena, const struct key_layout *, definition->index_count);
    entry->index_tables = arena_array(arena, struct index_table, definition->index_count);
    memset(entry->index_tables, 0, definition->index_count * sizeof *entry->index_tables);
    entry->table = (struct table){
        .definition = definition,
        .layout = layout,
        .index_keys = keys,
        .partition_key = key_layout_of_partition(definition, layout, arena),
        .map_number = table_is_in_system_shard(definition) ? MAP_SYSTEM : MAP_DEFAULT,
    };
    entry->table.child_key_count = schema_child_keys(schema, definition->database, definition->name,
                                                     arena, &entry->table.child_keys);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        keys[i] = key_layout_of_index(definition, i, layout, KEY_INDEX_PARTS, arena);
        if (index_has_table(&definition->indexes[i])) index_table_open(entry, i, arena);
    }
    entry->table.partitions = partition_rule_of(definition, layout, arena);
    return entry;
}

const struct table *schema_table_decode(const struct schema *schema, struct slice bytes,
                                        struct arena *arena) {
    struct schema_table *entry = table_derive(schema, bytes, arena);
    return entry == NULL ? NULL : &entry->table;
}

static struct schema_table *table_open(const struct schema *schema, struct slice bytes) {
    struct arena arena;
    arena_open(&arena, schema->schemas->source, 0);
    struct schema_table *entry = table_derive(schema, bytes, &arena);
    if (entry == NULL) {
        arena_close(&arena);
        return NULL;
    }
    entry->counts = &schema->schemas->counts;
    entry->counts->opened++;
    entry->table_arena = arena;
    return entry;
}

void schema_table_close(struct schema_table *table) {
    /* Copy the arena first, because the table that contains it is allocated in it. */
    struct arena arena = table->table_arena;
    table->counts->closed++;
    arena_close(&arena);
}

/* Returns the entry's table, which it decodes at the first use. Returns NULL if `entry` is NULL or
 * its definition cannot be decoded. */
static const struct table *entry_table(const struct schema *schema, struct schema_entry *entry) {
    if (entry == NULL) return NULL;
    schema->schemas->counts.hits += entry->table != NULL;
    if (entry->table == NULL) {
        entry->table = table_open(schema, entry->bytes);
        if (entry->table != NULL) entry->table->entry = entry;
        schema->schemas->opened_count++;
    }
    return entry->table == NULL ? NULL : &entry->table->table;
}

/* ---- versions ---- */

static struct schema *schema_make(struct schemas *schemas, uint32_t version) {
    struct schema *schema = schemas->source->take(schemas->source, sizeof *schema);
    *schema = (struct schema){.version = version, .ref_count = 1, .schemas = schemas};
    cow_map_open(&schema->tables, schemas->source, COW_MAP_BY_NAME);
    cow_map_open(&schema->ids, schemas->source, COW_MAP_BY_ID);
    cow_map_open(&schema->databases, schemas->source, COW_MAP_BY_NAME);
    cow_map_open(&schema->objects, schemas->source, COW_MAP_BY_NAME);
    cow_map_open(&schema->constraints, schemas->source, COW_MAP_BY_NAME);
    cow_map_open(&schema->child_keys, schemas->source, COW_MAP_BY_NAME);
    cow_map_open(&schema->expiring, schemas->source, COW_MAP_BY_ID);
    return schema;
}

static struct schema *schema_copy(struct schemas *schemas, const struct schema *from,
                                  uint32_t version) {
    struct schema *schema = schema_make(schemas, version);
    cow_map_copy(&schema->tables, &from->tables);
    cow_map_copy(&schema->ids, &from->ids);
    cow_map_copy(&schema->databases, &from->databases);
    cow_map_copy(&schema->objects, &from->objects);
    cow_map_copy(&schema->constraints, &from->constraints);
    cow_map_copy(&schema->child_keys, &from->child_keys);
    cow_map_copy(&schema->expiring, &from->expiring);
    return schema;
}

static void schema_free(struct schemas *schemas, struct schema *schema) {
    cow_map_close(&schema->tables);
    cow_map_close(&schema->ids);
    cow_map_close(&schema->databases);
    cow_map_close(&schema->objects);
    cow_map_close(&schema->constraints);
    cow_map_close(&schema->child_keys);
    cow_map_close(&schema->expiring);
    schemas->source->give(schemas->source, schema, sizeof *schema);
}

static void schema_unref(struct schemas *schemas, struct schema *schema) {
    CHECK(schema->ref_count > 0);
    if (--schema->ref_count > 0) return;
    list_remove(&schema->link);
    schema_free(schemas, schema);
}

/* Makes `schema` the newest dictionary version, and drops the reference that the cache itself held
 * to the previous one (DICTIONARY-SCHEMA-1). */
static void schemas_set_newest(struct schemas *schemas, struct schema *schema) {
    struct schema *old = schemas->newest;
    list_push_last(&schemas->versions, &schema->link);
    schemas->newest = schema;
    schemas->opened_count = 0;
    schema->serial = ++schemas->serial_last;
    if (old != NULL) schema_unref(schemas, old);
}

static void schemas_drop_partial(struct schemas *schemas) {
    if (schemas->partial != NULL) schema_free(schemas, schemas->partial);
    schemas->partial = NULL;
    schemas->partial_next = 0;
}

void schemas_close(struct schemas *schemas) {
    schemas_drop_pins(schemas);
    schemas_drop_partial(schemas);
    /* Also free the dictionary versions that are still referenced, because the fibers that hold
     * them will never run again. */
    LIST_EACH(link, &schemas->versions) {
        list_remove(link);
        schema_free(schemas, CONTAINER_OF(link, struct schema, link));
    }
    schemas->newest = schemas->old = NULL;
}

/* ---- constraints ---- */

/* Builds the lookup key of a constraint name. Names are case-insensitive, and each kind of
 * constraint has its own namespace. */
static struct slice constraint_key(enum constraint_kind kind, struct slice name,
                                   struct arena *arena) {
    uint8_t *key = arena_alloc(arena, name.size + 1);
    key[0] = (uint8_t)kind;
    for (size_t i = 0; i < name.size; i++) {
        bool is_upper = name.data[i] >= 'A' && name.data[i] <= 'Z';
        key[i + 1] = is_upper ? (uint8_t)(name.data[i] + 32) : name.data[i];
    }
    return slice_of(key, name.size + 1);
}

/* A key in schema->child_keys is | parent's name | 00 | child's id u64 | foreign key's index u16 |,
 * with big-endian numbers. This is the size of what follows the name. */
#define CHILD_KEY_BYTES 11

static struct slice child_key_lookup_key(struct slice parent,
                                         const struct table_child_key *child_key,
                                         struct arena *arena) {
    uint8_t *key = arena_alloc(arena, parent.size + CHILD_KEY_BYTES);
    if (parent.size > 0) memcpy(key, parent.data, parent.size);
    uint8_t *at = key + parent.size;
    *at++ = 0;
    store_be64(at, child_key->table_id);
    store_be16(at + 8, (uint16_t)child_key->foreign_key);
    return slice_of(key, parent.size + CHILD_KEY_BYTES);
}

enum noting { NOTING_PUT, NOTING_REMOVE };

/* The context for adding one table's constraints to the maps of a schema, or for removing them. */
struct constraint_notes {
    struct schema *schema;
    enum noting noting;
    uint64_t table_id;
    struct arena arena;
    struct table_definition seen;
};

static void note_entry(struct constraint_notes *notes, struct cow_map *cow_map,
                       const struct schema_entry *key) {
    if (notes->noting == NOTING_REMOVE) {
        const struct schema_entry *found = cow_map_find(cow_map, key);
        bool is_own = found != NULL && found->table_id == notes->table_id;
        if (is_own) cow_map_remove(cow_map, key);
        return;
    }
    struct schema_entry *entry = schema_entry_make(cow_map->source, key);
    cow_map_put(cow_map, entry);
    schema_entry_release(cow_map->source, entry);
}

static void note_name(struct constraint_notes *notes, enum constraint_kind kind,
                      struct slice name) {
    /* Do not record the constraint names of a hidden table. It is the copy that ALTER TABLE fills,
     * and has the same constraint names as the original table. */
    if ((notes->seen.options & TABLE_HIDDEN) != 0) return;
    struct schema_entry key = {.table_id = notes->table_id,
                               .database = notes->seen.database,
                               .name = constraint_key(kind, name, &notes->arena)};
    note_entry(notes, &notes->schema->constraints, &key);
}

/* Replaces the dictionary entry of the foreign key's parent table by an undecoded copy. The next
 * lookup then decodes it again, and rebuilds its list of the foreign keys that reference it
 * (DICTIONARY-SCHEMA-4). */
static void parent_invalidate(struct schema *schema,
                              const struct foreign_key_definition *foreign_key) {
    struct schema_entry key = {.database = foreign_key->database, .name = foreign_key->table};
    const struct schema_entry *parent = cow_map_find(&schema->tables, &key);
    if (parent == NULL) return;
    struct schema_entry *closed = schema_entry_make(schema->schemas->source, parent);
    cow_map_put(&schema->tables, closed);
    cow_map_put(&schema->ids, closed);
    schema_entry_release(schema->schemas->source, closed);
}

static void note_foreign_key(struct constraint_notes *notes, uint32_t place) {
    const struct foreign_key_definition *foreign_key = &notes->seen.foreign_keys[place];
    const struct table_child_key child_key = {notes->table_id, place};
    struct schema_entry key = {
        .table_id = notes->table_id,
        .database = foreign_key->database,
        .name = child_key_lookup_key(foreign_key->table, &child_key, &notes->arena)};
    note_name(notes, CONSTRAINT_FOREIGN_KEY, foreign_key->name);
    note_entry(notes, &notes->schema->child_keys, &key);
    parent_invalidate(notes->schema, foreign_key);
}

static void note_constraints(struct schema *schema, const struct schema_entry *entry,
                             enum noting noting) {
    struct table_head head;
    bool has_some = table_read_head(entry->bytes, &head) == STATUS_OK &&
                    head.check_count + head.foreign_key_count > 0;
    if (!has_some) return;
    struct constraint_notes notes = {schema, noting, head.id, {0}, {0}};
    arena_open(&notes.arena, schema->schemas->source, 0);
    if (table_read_constraints(entry->bytes, &notes.arena, &notes.seen) == STATUS_OK) {
        for (uint32_t i = 0; i < notes.seen.check_count; i++)
            note_name(&notes, CONSTRAINT_CHECK, notes.seen.checks[i].name);
        for (uint32_t i = 0; i < notes.seen.foreign_key_count; i++) note_foreign_key(&notes, i);
    }
    arena_close(&notes.arena);
}

uint32_t schema_child_keys(const struct schema *schema, struct slice database, struct slice name,
                           struct arena *arena, const struct table_child_key **child_keys_out) {
    const struct table_child_key none = {0};
    const struct schema_entry first = {.database = database,
                                       .name = child_key_lookup_key(name, &none, arena)};
    struct slice prefix = slice_part(first.name, 0, name.size + 1);
    struct table_child_key *child_keys = NULL;
    uint32_t count = 0, capacity = 0;
    struct cow_map_place place = cow_map_seek(&schema->child_keys, &first);
    for (const struct schema_entry *entry;
         (entry = cow_map_next(&schema->child_keys, &place)) != NULL;) {
        bool is_one = slice_equal(entry->database, database) &&
                      entry->name.size == name.size + CHILD_KEY_BYTES &&
                      slice_has_prefix(entry->name, prefix);
        if (!is_one) break;
        child_keys = array_grow(arena, child_keys, count, &capacity, sizeof *child_keys);
        const uint8_t *foreign_key = entry->name.data + entry->name.size - 2;
        child_keys[count++] = (struct table_child_key){entry->table_id, load_be16(foreign_key)};
    }
    *child_keys_out = child_keys;
    return count;
}

uint64_t schema_constraint(const struct schema *schema, struct slice database,
                           enum constraint_kind kind, struct slice name) {
    struct arena arena;
    arena_open(&arena, schema->schemas->source, 0);
    const struct schema_entry key = {.database = database,
                                     .name = constraint_key(kind, name, &arena)};
    const struct schema_entry *found = cow_map_find(&schema->constraints, &key);
    arena_close(&arena);
    return found == NULL ? 0 : found->table_id;
}

/* ---- removing and evicting tables ---- */

static void table_remove(struct schema *schema, struct schema_entry *entry) {
    if (entry == NULL) return;
    /* Keep the entry alive, because it is also the key for the removals. */
    entry->ref_count++;
    cow_map_remove(&schema->tables, entry);
    cow_map_remove(&schema->ids, entry);
    cow_map_remove(&schema->expiring, entry);
    note_constraints(schema, entry, NOTING_REMOVE);
    schema_entry_release(schema->schemas->source, entry);
}

/* Empties the cache of decoded tables, by replacing the newest version with a copy in which no
 * table is decoded (DICTIONARY-SCHEMA-3). */
static void schemas_evict_tables(struct schemas *schemas) {
    schemas->counts.overflows++;
    const struct schema *old = schemas->newest;
    struct schema *schema = schema_copy(schemas, old, old->version);
    struct cow_map_place place = {0};
    for (const struct schema_entry *entry; (entry = cow_map_next(&old->ids, &place)) != NULL;) {
        if (entry->table == NULL) continue;
        struct schema_entry *closed = schema_entry_make(schemas->source, entry);
        cow_map_put(&schema->tables, closed);
        cow_map_put(&schema->ids, closed);
        schema_entry_release(schemas->source, closed);
    }
    schemas_set_newest(schemas, schema);
}

/* ---- updates from the controller ---- */

static void push_name(struct cow_map *cow_map, const struct schema_entry *key) {
    struct schema_entry *entry = schema_entry_make(cow_map->source, key);
    cow_map_put(cow_map, entry);
    schema_entry_release(cow_map->source, entry);
}

/* Adds a table. It replaces the table with the same id, which may have been renamed, and any table
 * with the same name. */
static enum status push_table(struct schema *schema, struct schema_entry *key) {
    struct table_head head;
    if (table_read_head(key->bytes, &head) != STATUS_OK) return STATUS_CORRUPT;
    key->table_id = head.id;
    table_remove(schema, cow_map_find(&schema->ids, key));
    table_remove(schema, cow_map_find(&schema->tables, key));
    struct schema_entry *entry = schema_entry_make(schema->schemas->source, key);
    cow_map_put(&schema->tables, entry);
    cow_map_put(&schema->ids, entry);
    note_constraints(schema, entry, NOTING_PUT);
    if (head.options & TABLE_EXPIRES)
        push_name(&schema->expiring, &(struct schema_entry){.table_id = head.id});
    schema_entry_release(schema->schemas->source, entry);
    return STATUS_OK;
}

static enum status push_entry(struct schema *schema, struct reader *reader) {
    uint8_t kind = reader_u8(reader);
    struct schema_entry key = {.database = reader_slice(reader)};
    key.name = reader_slice(reader);
    key.bytes = reader_slice(reader);
    if (reader->failed) return STATUS_CORRUPT;
    switch ((enum dictionary_entry)kind) {
    case DICTIONARY_DATABASE: push_name(&schema->databases, &key); return STATUS_OK;
    case DICTIONARY_TABLE: return push_table(schema, &key);
    case DICTIONARY_OBJECT: push_name(&schema->objects, &key); return STATUS_OK;
    case DICTIONARY_DROPPED_DATABASE: cow_map_remove(&schema->databases, &key); return STATUS_OK;
    case DICTIONARY_DROPPED_TABLE:
        table_remove(schema, cow_map_find(&schema->tables, &key));
        return STATUS_OK;
    case DICTIONARY_DROPPED_OBJECT: cow_map_remove(&schema->objects, &key); return STATUS_OK;
    }
    return STATUS_CORRUPT;
}

static enum status push_entries(struct schema *schema, const struct dictionary *dictionary) {
    struct reader reader = reader_of(dictionary->entries);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < dictionary->entry_count && status == STATUS_OK; i++)
        status = push_entry(schema, &reader);
    return status == STATUS_OK && reader_left(&reader) == 0 ? STATUS_OK : STATUS_CORRUPT;
}

static enum status take_change(struct schemas *schemas, const struct dictionary *dictionary) {
    const struct schema *old = schemas->newest;
    if (old == NULL || dictionary->from_version > old->version) return STATUS_OLD_SCHEMA;
    struct schema *schema = schema_copy(schemas, old, dictionary->version);
    enum status status = push_entries(schema, dictionary);
    if (status == STATUS_OK)
        schemas_set_newest(schemas, schema);
    else
        schema_free(schemas, schema);
    return status;
}

/* Handles a schema change that arrives while the whole dictionary is being transferred in several
 * parts. The change is applied to the parts received so far, and later parts already include it
 * (V6, DICTIONARY-PUSH-3). */
static enum status take_change_in_transfer(struct schemas *schemas,
                                           const struct dictionary *dictionary) {
    struct schema *partial = schemas->partial;
    if (dictionary->version <= partial->version) return STATUS_END;
    if (dictionary->from_version != partial->version) return STATUS_OLD_SCHEMA;
    partial->version = dictionary->version;
    enum status status = PLANTED(SKIP_CHANGES) ? STATUS_OK : push_entries(partial, dictionary);
    return status == STATUS_OK ? STATUS_END : status;
}

/* Adds the two tables that store the dictionary, so that statements can read them (V7). */
static void push_dictionary_tables(struct schema *schema) {
    struct arena arena;
    arena_open(&arena, schema->schemas->source, 0);
    for (uint32_t id = DICTIONARY_TABLE_ID; id <= DICTIONARY_HISTORY_TABLE_ID; id++) {
        const struct table_definition *table = dictionary_table_definition(id, &arena);
        struct schema_entry key = {.database = table->database,
                                   .name = table->name,
                                   .bytes = dictionary_table_encoded(id, &arena)};
        enum status status = push_table(schema, &key);
        CHECK(status == STATUS_OK);
    }
    arena_close(&arena);
}

static enum status take_part(struct schemas *schemas, const struct dictionary *dictionary,
                             uint64_t transfer_id) {
    bool is_known = schemas->partial != NULL && schemas->transfer_id == transfer_id;
    /* Ignore a part of the dictionary transfer that has already been received. */
    if (is_known && dictionary->part < schemas->partial_next) return STATUS_END;
    if (dictionary->part == 0) {
        schemas_drop_partial(schemas);
        schemas->partial = schema_make(schemas, dictionary->version);
        schemas->transfer_id = transfer_id;
    } else if (!is_known || dictionary->part != schemas->partial_next ||
               dictionary->version != schemas->partial->version) {
        return STATUS_OLD_SCHEMA;
    }
    enum status status = push_entries(schemas->partial, dictionary);
    if (status != STATUS_OK) return status;
    schemas->partial_next++;
    if (dictionary->has_more) return STATUS_BUSY;
    push_dictionary_tables(schemas->partial);
    schemas_set_newest(schemas, schemas->partial);
    schemas->partial = NULL;
    return STATUS_OK;
}

enum status schemas_take(struct schemas *schemas, const struct dictionary *dictionary,
                         uint64_t transfer_id) {
    const struct schema *old = schemas->newest;
    enum status status;
    /* The daemon has this version already. */
    if (old != NULL && dictionary->version <= old->version) return STATUS_OK;
    if (dictionary->from_version == 0)
        status = take_part(schemas, dictionary, transfer_id);
    else if (schemas->partial != NULL)
        status = take_change_in_transfer(schemas, dictionary);
    else
        status = take_change(schemas, dictionary);
    if (status == STATUS_OLD_SCHEMA || status == STATUS_CORRUPT) schemas_drop_partial(schemas);
    return status;
}

/* ---- older versions (H3) ---- */

struct schema *schemas_share_version(struct schemas *schemas, uint32_t version) {
    if (schemas->newest->version == version) return schema_share(schemas->newest);
    return schemas->old != NULL && schemas->old->version == version ? schema_share(schemas->old)
                                                                    : NULL;
}

struct schema *schemas_begin_old(struct schemas *schemas) {
    struct schema *schema = schema_make(schemas, 0);
    list_push_first(&schemas->versions, &schema->link);
    return schema;
}

enum status schema_add_pair(struct schema *schema, struct slice key, struct slice value) {
    const uint8_t *slash = memchr(key.data, '/', key.size);
    const struct slice name = slice_part(key, (size_t)(slash + 1 - key.data), key.size);
    const bool is_table = slice_has_prefix(key, SLICE_LITERAL("table/"));
    const size_t head_bytes = (is_table ? 2 : 1) * sizeof(uint32_t);
    if (value.size < head_bytes) return STATUS_CORRUPT;
    struct schema_entry entry = {.database = name,
                                 .bytes = slice_part(value, head_bytes, value.size)};
    if (is_table) {
        struct table_head head;
        if (table_read_head(entry.bytes, &head) != STATUS_OK) return STATUS_CORRUPT;
        entry.database = head.database;
        entry.name = head.name;
        return push_table(schema, &entry);
    }
    const uint8_t *end = memchr(name.data, 0, name.size);
    if (end != NULL) {
        entry.database.size = (size_t)(end - name.data);
        entry.name = slice_part(name, entry.database.size + 1, name.size);
    }
    push_name(end != NULL ? &schema->objects : &schema->databases, &entry);
    return STATUS_OK;
}

void schemas_end_old(struct schema *schema, uint32_t version) {
    struct schemas *schemas = schema->schemas;
    schema->version = version;
    push_dictionary_tables(schema);
    if (schemas->old != NULL) schema_unref(schemas, schemas->old);
    schemas->old = schema_share(schema);
}

/* ---- the functions for sql/ ---- */

struct schema_counts schema_counts(const struct cluster *cluster) {
    return cluster->schemas.counts;
}

struct schema *schema_hold(struct cluster *cluster) {
    struct schemas *schemas = &cluster->schemas;
    CHECK(schemas->newest != NULL);
    if (schemas->opened_count > TABLES_OPENED_MAX) schemas_evict_tables(schemas);
    return schema_share(schemas->newest);
}

struct schema *schema_share(struct schema *schema) {
    schema->ref_count++;
    return schema;
}

void schema_release(struct cluster *cluster, struct schema *schema) {
    schema_unref(&cluster->schemas, schema);
}

const struct schema *schema_current(const struct cluster *cluster) {
    const struct schema *newest = cluster->schemas.newest;
    bool is_current = cluster->incarnation != 0 && newest != NULL &&
                      newest->version >= cluster->schema_version_min;
    return is_current ? newest : NULL;
}

uint32_t schema_version(const struct schema *schema) { return schema->version; }

uint32_t schema_serial(const struct schema *schema) { return schema->serial; }

const struct table *schema_table(const struct schema *schema, struct slice database,
                                 struct slice name) {
    struct schema_entry key = {.database = database, .name = name};
    const struct table *table = entry_table(schema, cow_map_find(&schema->tables, &key));
    bool is_hidden = table != NULL && (table->definition->options & TABLE_HIDDEN) != 0;
    /* The hidden table into which ALTER TABLE copies the rows can be found only by its id. */
    return is_hidden ? NULL : table;
}

const struct table *schema_table_by_id(const struct schema *schema, uint64_t table_id) {
    struct schema_entry key = {.table_id = table_id};
    return entry_table(schema, cow_map_find(&schema->ids, &key));
}

bool schema_has_database(const struct schema *schema, struct slice database) {
    struct schema_entry key = {.database = database};
    return cow_map_find(&schema->databases, &key) != NULL;
}

bool schema_object(const struct schema *schema, struct slice database, struct slice name,
                   struct slice *bytes_out) {
    struct schema_entry key = {.database = database, .name = name};
    const struct schema_entry *found =
        cow_map_find(name.size == 0 ? &schema->databases : &schema->objects, &key);
    if (found == NULL) return false;
    *bytes_out = found->bytes;
    return true;
}

uint64_t schema_expiring_after(const struct schema *schema, uint64_t table_id) {
    const struct schema_entry first = {.table_id = table_id + 1};
    struct cow_map_place place = cow_map_seek(&schema->expiring, &first);
    const struct schema_entry *entry = cow_map_next(&schema->expiring, &place);
    return entry == NULL ? 0 : entry->table_id;
}

bool schema_next_database(const struct schema *schema, struct schema_cursor *cursor,
                          struct slice *name_out) {
    struct cow_map_place place = {cursor->block, cursor->at};
    const struct schema_entry *entry = cow_map_next(&schema->databases, &place);
    schema->schemas->counts.listed++;
    *cursor = (struct schema_cursor){place.block, place.at, true};
    if (entry != NULL) *name_out = entry->database;
    return entry != NULL;
}

/* Returns the next entry that belongs to `database`, or NULL after the last one. */
static struct schema_entry *next_inside(const struct cow_map *cow_map, struct slice database,
                                        struct schema_cursor *cursor) {
    struct schema_entry first = {.database = database};
    struct cow_map_place place = {cursor->block, cursor->at};
    if (!cursor->is_begun) place = cow_map_seek(cow_map, &first);
    struct schema_entry *entry = cow_map_next(cow_map, &place);
    if (entry == NULL || !slice_equal(entry->database, database)) return NULL;
    *cursor = (struct schema_cursor){place.block, place.at, true};
    return entry;
}

static bool entry_is_hidden(const struct schema_entry *entry) {
    struct table_head head;
    return table_read_head(entry->bytes, &head) != STATUS_OK || (head.options & TABLE_HIDDEN) != 0;
}

bool schema_next_table(const struct schema *schema, struct slice database,
                       struct schema_cursor *cursor, struct slice *name_out) {
    const struct schema_entry *entry = next_inside(&schema->tables, database, cursor);
    while (entry != NULL && entry_is_hidden(entry))
        entry = next_inside(&schema->tables, database, cursor);
    schema->schemas->counts.listed++;
    if (entry != NULL) *name_out = entry->name;
    return entry != NULL;
}

const struct table *schema_table_after(const struct schema *schema, uint64_t table_id) {
    const struct schema_entry key = {.table_id = table_id + 1};
    struct cow_map_place place = cow_map_seek(&schema->ids, &key);
    return entry_table(schema, cow_map_next(&schema->ids, &place));
}

static struct schema_cursor seek(const struct cow_map *cow_map, struct slice database,
                                 struct slice name) {
    struct schema_entry key = {.database = database, .name = name};
    struct cow_map_place place = cow_map_seek(cow_map, &key);
    return (struct schema_cursor){place.block, place.at, true};
}

struct schema_cursor schema_seek_object(const struct schema *schema, struct slice database,
                                        struct slice name) {
    return seek(&schema->objects, database, name);
}

struct schema_cursor schema_seek_table(const struct schema *schema, struct slice database,
                                       struct slice name) {
    return seek(&schema->tables, database, name);
}

struct schema_cursor schema_seek_database(const struct schema *schema, struct slice name) {
    return seek(&schema->databases, name, SLICE_EMPTY);
}

bool schema_next_object(const struct schema *schema, struct slice database,
                        struct schema_cursor *cursor, struct slice *name_out,
                        struct slice *bytes_out) {
    const struct schema_entry *object = next_inside(&schema->objects, database, cursor);
    schema->schemas->counts.listed++;
    if (object == NULL) return false;
    *name_out = object->name;
    *bytes_out = object->bytes;
    return true;
}

void entry_table_open(struct entry_table *entry, const struct table *table, uint32_t index) {
    const struct index_table *index_table = &schema_table_of(table)->index_tables[index];
    CHECK(index_table->definition != NULL);
    *entry = (struct entry_table){.keys = {index_table->key}};
    entry->schema_table.index_tables = &entry->no_index_table;
    entry->schema_table.is_index_table = true;
    entry->schema_table.table = (struct table){.definition = index_table->definition,
                                               .layout = index_table->layout,
                                               .index_keys = entry->keys,
                                               .partition_key = index_table->partition,
                                               .map_number = table->map_number};
}
