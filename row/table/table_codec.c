/* table_codec.c: serialisation of table definitions, for the dictionary and for messages.
 *
 *   | format | table fields | constraints | columns | slots | indexes | partitions |
 *
 * Numbers are LEB128 varints, and strings and values carry their sizes. The decoder is safe on
 * untrusted bytes. It never reads past the end, it bounds every count before allocating memory, and
 * it returns only definitions that pass table_check.
 */
#include "base/format_level.h"
#include "row/format/row_private.h"

/* This bit in the serialised table options says that the physical order of the columns follows
 * them (struct table_slots). */
#define HAS_SLOTS (1u << 24)
/* This bit in the serialised partitioning flags says that a subpartitioning clause follows. Each
 * item then has a subpartition name, and only a partition's first item has the partition's name and
 * values. */
#define HAS_SUBPARTITIONS 128u
/* A constraint's state shares one varint with is_enforced or on_delete: state * STATE_UNIT + that
 * field. */
#define STATE_UNIT 16u
/* A column's id shares one varint with its default_kind: id * COLUMN_ID_UNIT + default_kind. */
#define COLUMN_ID_UNIT 256u
/* A column's hints share one varint with its options: hints * COLUMN_HINT_UNIT + options. */
#define COLUMN_HINT_UNIT 256u
/* This bit in the serialised table options says that a shadow table follows the partitions. */
#define HAS_SHADOW (1u << 20)

#define OTHER_FLAGS                                                                                \
    (TABLE_HIDDEN | TABLE_FROZEN | TABLE_VIEW | TABLE_TEMPORARY | HAS_SLOTS | HAS_SHADOW)
#define XOR_FLAG(NAME, ...) ^TABLE_##NAME
static_assert((OTHER_FLAGS TABLE_OPTIONS(XOR_FLAG)) == (OTHER_FLAGS | TABLE_DECLARED_MASK),
              "each option has a bit of its own");

/* --- writing --- */

static void put_text(struct buffer *out, struct slice text) {
    put_varint(out, text.size);
    buffer_append(out, text);
}

static void put_column(struct buffer *out, const struct column_definition *column) {
    put_text(out, column->name);
    column_type_encode(&column->type, out);
    put_varint(out, (uint64_t)column->id * COLUMN_ID_UNIT + column->default_kind);
    put_varint(out, column->hints * COLUMN_HINT_UNIT + column->options);
    value_encode(&column->default_value, out);
    value_encode(&column->absent_value, out);
    put_text(out, column->default_text);
    put_text(out, column->comment);
}

static void put_slots(struct buffer *out, const struct table_definition *table) {
    const struct table_slots *slots = table->slots;
    put_varint(out, slots->count);
    put_varint(out, slots->is_provisional);
    for (uint32_t i = 0; i < table->column_count; i++) put_varint(out, slots->of_column[i]);
    put_varint(out, slots->former_count);
    for (uint32_t i = 0; i < slots->former_count; i++) {
        put_varint(out, slots->former[i].slot);
        put_varint(out, slots->former[i].until);
        put_varint(out, slots->former[i].is_nullable + 2u * slots->former[i].is_variable);
        put_varint(out, slots->former[i].width);
    }
}

static void put_index(struct buffer *out, const struct index_definition *index) {
    put_text(out, index->name);
    put_varint(out, index->id);
    put_varint(out, index->kind);
    put_varint(out, index->state);
    put_varint(out, index->is_invisible + 2u * index->names_btree + 4u * index->is_implicit +
                        8u * index->is_global + 16u * index->names_hash);
    put_varint(out, index->index_table_id);
    put_text(out, index->comment);
    put_varint(out, index->part_count);
    for (uint16_t i = 0; i < index->part_count; i++) {
        put_varint(out, index->parts[i].column);
        put_varint(out, index->parts[i].flags);
        put_varint(out, index->parts[i].prefix_chars);
    }
}

static void put_check(struct buffer *out, const struct check_definition *check) {
    put_varint(out, check->ordinal);
    put_text(out, check->ordinal == 0 ? check->name : SLICE_EMPTY);
    put_varint(out, check->state * STATE_UNIT + check->is_enforced);
    put_text(out, check->text);
}

static void put_foreign_key(struct buffer *out, const struct foreign_key_definition *foreign_key) {
    put_varint(out, foreign_key->ordinal);
    put_text(out, foreign_key->ordinal == 0 ? foreign_key->name : SLICE_EMPTY);
    put_text(out, foreign_key->database);
    put_text(out, foreign_key->table);
    put_varint(out, foreign_key->state * STATE_UNIT + foreign_key->on_delete);
    put_varint(out, foreign_key->on_update);
    put_varint(out, foreign_key->part_count);
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        put_varint(out, foreign_key->columns[i]);
        put_text(out, foreign_key->parent_columns[i]);
    }
}

static void put_constraints(struct buffer *out, const struct table_definition *table) {
    put_varint(out, table->check_count);
    put_varint(out, table->foreign_key_count);
    for (uint32_t i = 0; i < table->check_count; i++) put_check(out, &table->checks[i]);
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        put_foreign_key(out, &table->foreign_keys[i]);
}

static void put_partition(struct buffer *out, const struct table_definition *table,
                          uint32_t place) {
    const struct partition_definition *partition = &table->partitioning->items[place];
    bool is_first = place % partitioning_width(table->partitioning) == 0;
    if (is_first) put_text(out, partition->name);
    if (table->partitioning->sub != NULL) put_text(out, partition->sub_name);
    put_text(out, partition->comment);
    put_varint(out, partition->table_id);
    put_varint(out, partition->index_table_ids == NULL ? 0 : table->index_count);
    for (uint32_t i = 0; partition->index_table_ids != NULL && i < table->index_count; i++)
        put_varint(out, partition->index_table_ids[i]);
    if (!is_first) return;
    put_varint(out, partition->value_count);
    for (uint32_t i = 0; i < partition->value_count; i++) value_encode(&partition->values[i], out);
}

static void put_level(struct buffer *out, const struct partitioning *level) {
    put_varint(out, level == NULL ? 0 : level->count);
    if (level == NULL) return;
    put_varint(out, level->kind);
    put_varint(out, level->flags | (level->sub == NULL ? 0 : HAS_SUBPARTITIONS));
    put_varint(out, level->column_count);
    for (uint32_t i = 0; i < level->column_count; i++) put_varint(out, level->columns[i]);
}

static void put_partitioning(struct buffer *out, const struct table_definition *table) {
    const struct partitioning *partitioning = table->partitioning;
    put_level(out, partitioning);
    if (partitioning == NULL) return;
    if (partitioning->sub != NULL) put_level(out, partitioning->sub);
    for (uint32_t i = 0; i < partitioning->count; i++) put_partition(out, table, i);
}

static void put_shadow(struct buffer *out, const struct table_shadow *shadow) {
    if (shadow == NULL) return;
    put_varint(out, shadow->table_id);
    put_varint(out, shadow->state);
    put_text(out, shadow->conversion);
}

static void put_ndb(struct buffer *out, const struct table_definition *table) {
    const struct shard_clause *clause = table->shard_clause;
    put_varint(out, 2u * table->names_shard_key + table->is_ndb);
    put_varint(out, table->skipped_key_parts);
    put_varint(out, clause == NULL ? 0 : clause->count);
    if (clause == NULL) return;
    put_varint(out, clause->flags);
    put_varint(out, clause->column_count);
    for (uint32_t i = 0; i < clause->column_count; i++) put_text(out, clause->columns[i]);
}

#define PUT_VALUE(type, member) put_varint(out, table->member);
#define PUT_OPTION(NAME, bit, name, traits, VALUES)                                                \
    if (table->options & TABLE_##NAME) {                                                           \
        VALUES(PUT_VALUE)                                                                          \
    }
static void put_option_values(struct buffer *out, const struct table_definition *table) {
    TABLE_OPTIONS(PUT_OPTION)
}

void table_encode(const struct table_definition *table, struct buffer *out) {
    put_varint(out, FORMAT_LEVEL);
    put_varint(out, table->id);
    put_varint(out, table->schema_version);
    put_varint(out, table->creation_version);
    put_varint(out, table->restore_id);
    put_varint(out, table->base_table_id);
    put_text(out, table->database);
    put_text(out, table->name);
    put_text(out, table->comment);
    put_text(out, table->storage_options);
    put_varint(out, table->auto_increment);
    put_varint(out, table->created_epoch_s);
    put_varint(out, table->options | (table->slots != NULL ? HAS_SLOTS : 0) |
                        (table->shadow != NULL ? HAS_SHADOW : 0));
    put_varint(out, table->collation);
    put_varint(out, table->collation_weights_version);
    put_varint(out, table->partition_part_count);
    put_varint(out, 2u * table->shard_run_bits + table->names_run_length);
    put_constraints(out, table);
    put_varint(out, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) put_column(out, &table->columns[i]);
    if (table->slots != NULL) put_slots(out, table);
    put_varint(out, table->index_count + (uint64_t)table->spatial_key_count);
    for (uint32_t i = 0; i < table->index_count; i++) put_index(out, &table->indexes[i]);
    for (uint32_t i = 0; i < table->spatial_key_count; i++) put_index(out, &table->spatial_keys[i]);
    put_partitioning(out, table);
    put_ndb(out, table);
    put_shadow(out, table->shadow);
    put_option_values(out, table);
    put_varint(out, table->auto_id_cache);
}

/* --- reading --- */

struct decoder {
    struct reader reader;
    struct arena *arena;
};

/* Reads a varint. A value above `max` marks the reader as failed and gives 0. */
static uint64_t take_number(struct decoder *decoder, uint64_t max) {
    uint64_t number = reader_varint(&decoder->reader);
    if (number <= max) return number;
    reader_fail(&decoder->reader);
    return 0;
}

/* Reads the element count of a list. Every element takes at least one byte, so a count above the
 * remaining input marks the reader as failed. */
static uint16_t take_count(struct decoder *decoder, uint16_t max) {
    uint64_t count = take_number(decoder, max);
    if (count <= reader_left(&decoder->reader)) return (uint16_t)count;
    reader_fail(&decoder->reader);
    return 0;
}

static struct slice take_text(struct decoder *decoder) {
    return arena_copy(decoder->arena, reader_slice(&decoder->reader));
}

static struct value take_value(struct decoder *decoder) {
    struct value value = value_decode(&decoder->reader, decoder->arena);
    return value_copy(&value, decoder->arena);
}

static void take_column(struct decoder *decoder, struct column_definition *column) {
    *column = (struct column_definition){.name = take_text(decoder)};
    column_type_decode(&decoder->reader, decoder->arena, &column->type);
    uint64_t number = take_number(decoder, (uint64_t)UINT32_MAX * COLUMN_ID_UNIT + UINT8_MAX);
    column->id = (uint32_t)(number / COLUMN_ID_UNIT);
    column->default_kind = (uint8_t)(number % COLUMN_ID_UNIT);
    number = take_number(decoder, COLUMN_HINTS_ALL * COLUMN_HINT_UNIT + UINT8_MAX);
    column->hints = (uint8_t)(number / COLUMN_HINT_UNIT);
    column->options = (uint8_t)(number % COLUMN_HINT_UNIT);
    column->default_value = take_value(decoder);
    column->absent_value = take_value(decoder);
    column->default_text = take_text(decoder);
    column->comment = take_text(decoder);
}

static void take_slots(struct decoder *decoder, struct table_definition *table) {
    if ((table->options & HAS_SLOTS) == 0) return;
    table->options &= ~HAS_SLOTS;
    struct table_slots *slots = arena_new(decoder->arena, struct table_slots);
    uint16_t *of_column = arena_array(decoder->arena, uint16_t, table->column_count);
    slots->count = (uint16_t)take_number(decoder, TABLE_SLOT_COUNT_MAX);
    slots->is_provisional = (uint8_t)take_number(decoder, 1);
    for (uint32_t i = 0; i < table->column_count; i++)
        of_column[i] = (uint16_t)take_number(decoder, TABLE_SLOT_COUNT_MAX);
    /* A slot has at most two former forms: NOT NULL, and nullable before it was dropped. */
    slots->former_count = take_count(decoder, 2 * TABLE_SLOT_COUNT_MAX);
    struct former_slot *former =
        arena_array(decoder->arena, struct former_slot, slots->former_count);
    for (uint32_t i = 0; i < slots->former_count; i++) {
        former[i].slot = (uint16_t)take_number(decoder, TABLE_SLOT_COUNT_MAX);
        former[i].until = (uint16_t)take_number(decoder, TABLE_SLOT_COUNT_MAX);
        uint64_t flags = take_number(decoder, 3);
        former[i].is_nullable = (flags & 1) != 0;
        former[i].is_variable = (flags & 2) != 0;
        former[i].width = (uint8_t)take_number(decoder, UINT8_MAX);
    }
    slots->of_column = of_column;
    slots->former = former;
    table->slots = slots;
}

static void take_index(struct decoder *decoder, struct index_definition *index) {
    *index = (struct index_definition){.name = take_text(decoder)};
    index->id = (uint32_t)take_number(decoder, UINT32_MAX);
    index->kind = (uint8_t)take_number(decoder, UINT8_MAX);
    index->state = (uint8_t)take_number(decoder, UINT8_MAX);
    uint64_t flags = take_number(decoder, 31);
    index->is_invisible = (flags & 1) != 0;
    index->names_btree = (flags & 2) != 0;
    index->is_implicit = (flags & 4) != 0;
    index->is_global = (flags & 8) != 0;
    index->names_hash = (flags & 16) != 0;
    index->index_table_id = take_number(decoder, UINT64_MAX);
    index->comment = take_text(decoder);
    index->part_count = take_count(decoder, INDEX_PART_COUNT_MAX);
    struct index_part *parts = arena_array(decoder->arena, struct index_part, index->part_count);
    for (uint16_t i = 0; i < index->part_count; i++) {
        parts[i].column = (uint16_t)take_number(decoder, UINT16_MAX);
        parts[i].flags = (uint16_t)take_number(decoder, UINT16_MAX);
        parts[i].prefix_chars = (uint32_t)take_number(decoder, UINT32_MAX);
    }
    index->parts = parts;
}

static void take_check(struct decoder *decoder, struct slice table,
                       struct check_definition *check) {
    *check = (struct check_definition){.ordinal = (uint32_t)take_number(decoder, UINT32_MAX)};
    check->name = take_text(decoder);
    if (check->ordinal != 0) check->name = table_check_name(table, check->ordinal, decoder->arena);
    uint64_t number = take_number(decoder, UINT8_MAX);
    check->is_enforced = (uint8_t)(number % STATE_UNIT);
    check->state = (uint8_t)(number / STATE_UNIT);
    check->text = take_text(decoder);
}

static void take_foreign_key(struct decoder *decoder, struct slice table,
                             struct foreign_key_definition *out) {
    *out = (struct foreign_key_definition){.ordinal = (uint32_t)take_number(decoder, UINT32_MAX)};
    out->name = take_text(decoder);
    if (out->ordinal != 0) out->name = table_foreign_key_name(table, out->ordinal, decoder->arena);
    out->database = take_text(decoder);
    out->table = take_text(decoder);
    uint64_t number = take_number(decoder, UINT8_MAX);
    out->on_delete = (uint8_t)(number % STATE_UNIT);
    out->state = (uint8_t)(number / STATE_UNIT);
    out->on_update = (uint8_t)take_number(decoder, UINT8_MAX);
    out->part_count = take_count(decoder, INDEX_PART_COUNT_MAX);
    uint16_t *columns = arena_array(decoder->arena, uint16_t, out->part_count);
    struct slice *parent_columns = arena_array(decoder->arena, struct slice, out->part_count);
    for (uint16_t i = 0; i < out->part_count; i++) {
        columns[i] = (uint16_t)take_number(decoder, UINT16_MAX);
        parent_columns[i] = take_text(decoder);
    }
    out->columns = columns;
    out->parent_columns = parent_columns;
}

static void take_constraints(struct decoder *decoder, struct table_definition *table) {
    table->check_count = take_count(decoder, TABLE_CHECK_COUNT_MAX);
    table->foreign_key_count = take_count(decoder, TABLE_FOREIGN_KEY_MAX);
    struct check_definition *checks =
        arena_array(decoder->arena, struct check_definition, table->check_count);
    struct foreign_key_definition *foreign_keys =
        arena_array(decoder->arena, struct foreign_key_definition, table->foreign_key_count);
    for (uint32_t i = 0; i < table->check_count && !decoder->reader.failed; i++)
        take_check(decoder, table->name, &checks[i]);
    for (uint32_t i = 0; i < table->foreign_key_count && !decoder->reader.failed; i++)
        take_foreign_key(decoder, table->name, &foreign_keys[i]);
    table->checks = checks;
    table->foreign_keys = foreign_keys;
}

static void take_partition(struct decoder *decoder, const struct table_definition *table,
                           struct partition_definition *items, uint32_t place) {
    struct partition_definition *partition = &items[place];
    bool is_first = place % partitioning_width(table->partitioning) == 0;
    *partition =
        is_first ? (struct partition_definition){.name = take_text(decoder)} : items[place - 1];
    if (table->partitioning->sub != NULL) partition->sub_name = take_text(decoder);
    partition->comment = take_text(decoder);
    partition->table_id = take_number(decoder, UINT64_MAX);
    uint16_t index_table_count = take_count(decoder, table->index_count);
    if (index_table_count != 0 && index_table_count != table->index_count)
        reader_fail(&decoder->reader);
    uint64_t *hidden = arena_array(decoder->arena, uint64_t, index_table_count);
    for (uint32_t i = 0; i < index_table_count; i++) hidden[i] = take_number(decoder, UINT64_MAX);
    partition->index_table_ids = index_table_count == 0 ? NULL : hidden;
    if (!is_first) return;
    uint64_t value_count = take_number(decoder, reader_left(&decoder->reader));
    struct value *values = arena_array(decoder->arena, struct value, value_count);
    for (uint32_t i = 0; i < value_count && !decoder->reader.failed; i++)
        values[i] = take_value(decoder);
    partition->value_count = (uint32_t)value_count;
    partition->values = values;
}

/* Reads a PARTITION BY or SUBPARTITION BY clause without its items. Returns NULL if the table has
 * none. */
static struct partitioning *take_level(struct decoder *decoder) {
    uint16_t count = take_count(decoder, PARTITION_COUNT_MAX);
    if (count == 0) return NULL;
    struct partitioning *level = arena_new(decoder->arena, struct partitioning);
    level->count = count;
    level->kind = (uint8_t)take_number(decoder, UINT8_MAX);
    level->flags = (uint8_t)take_number(decoder, UINT8_MAX);
    level->column_count = take_count(decoder, INDEX_PART_COUNT_MAX);
    uint16_t *columns = arena_array(decoder->arena, uint16_t, level->column_count);
    for (uint32_t i = 0; i < level->column_count; i++)
        columns[i] = (uint16_t)take_number(decoder, UINT16_MAX);
    level->columns = columns;
    return level;
}

static void take_partitioning(struct decoder *decoder, struct table_definition *table) {
    struct partitioning *partitioning = take_level(decoder);
    if (partitioning == NULL) return;
    if (partitioning->flags & HAS_SUBPARTITIONS) {
        partitioning->flags &= (uint8_t)~HAS_SUBPARTITIONS;
        partitioning->sub = take_level(decoder);
        if (partitioning->sub == NULL) reader_fail(&decoder->reader);
    }
    struct partition_definition *items =
        arena_array(decoder->arena, struct partition_definition, partitioning->count);
    partitioning->items = items;
    table->partitioning = partitioning;
    for (uint32_t i = 0; i < partitioning->count && !decoder->reader.failed; i++)
        take_partition(decoder, table, items, i);
}

static void take_ndb(struct decoder *decoder, struct table_definition *table) {
    const uint64_t flags = take_number(decoder, 3);
    table->names_shard_key = (uint8_t)(flags / 2);
    table->is_ndb = (uint8_t)(flags % 2);
    table->skipped_key_parts = (uint16_t)take_number(decoder, UINT16_MAX);
    const uint16_t count = (uint16_t)take_number(decoder, PARTITION_COUNT_MAX);
    if (count == 0) return;
    struct shard_clause *clause = arena_new(decoder->arena, struct shard_clause);
    clause->count = count;
    clause->flags = (uint8_t)take_number(decoder, UINT8_MAX);
    clause->column_count = take_count(decoder, INDEX_PART_COUNT_MAX);
    struct slice *columns = arena_array(decoder->arena, struct slice, clause->column_count);
    for (uint32_t i = 0; i < clause->column_count; i++) columns[i] = take_text(decoder);
    clause->columns = columns;
    table->shard_clause = clause;
}

static void take_shadow(struct decoder *decoder, struct table_definition *table) {
    if ((table->options & HAS_SHADOW) == 0) return;
    struct table_shadow *shadow = arena_new(decoder->arena, struct table_shadow);
    shadow->table_id = take_number(decoder, UINT64_MAX);
    shadow->state = (uint8_t)take_number(decoder, INDEX_LOADING);
    shadow->conversion = take_text(decoder);
    table->options &= ~HAS_SHADOW;
    table->shadow = shadow;
}

#define TAKE_VALUE(type, member) table->member = (type)take_number(decoder, (type)UINT64_MAX);
#define TAKE_OPTION(NAME, bit, name, traits, VALUES)                                               \
    if (table->options & TABLE_##NAME) {                                                           \
        VALUES(TAKE_VALUE)                                                                         \
    }
static void take_option_values(struct decoder *decoder, struct table_definition *table) {
    TABLE_OPTIONS(TAKE_OPTION)
}

static void take_head(struct decoder *decoder, struct table_definition *table) {
    if (reader_varint(&decoder->reader) != FORMAT_LEVEL) reader_fail(&decoder->reader);
    table->id = take_number(decoder, UINT64_MAX);
    table->schema_version = take_number(decoder, UINT64_MAX);
    table->creation_version = take_number(decoder, UINT64_MAX);
    table->restore_id = take_number(decoder, UINT64_MAX);
    table->base_table_id = take_number(decoder, UINT64_MAX);
    table->database = take_text(decoder);
    table->name = take_text(decoder);
    table->comment = take_text(decoder);
    table->storage_options = take_text(decoder);
    table->auto_increment = take_number(decoder, UINT64_MAX);
    table->created_epoch_s = take_number(decoder, UINT64_MAX);
    table->options = (uint32_t)take_number(decoder, UINT32_MAX);
    table->collation = (uint16_t)take_number(decoder, UINT16_MAX);
    table->collation_weights_version = (uint16_t)take_number(decoder, UINT16_MAX);
    table->partition_part_count = (uint16_t)take_number(decoder, INDEX_PART_COUNT_MAX);
    uint64_t runs = take_number(decoder, UINT8_MAX);
    table->shard_run_bits = (uint8_t)(runs / 2);
    table->names_run_length = (uint8_t)(runs % 2);
}

enum status table_read_head(struct slice bytes, struct table_head *head_out) {
    struct reader reader = reader_of(bytes);
    if (reader_varint(&reader) != FORMAT_LEVEL) return STATUS_CORRUPT;
    head_out->id = reader_varint(&reader);
    for (int skipped = 4; skipped > 0; skipped--) (void)reader_varint(&reader);
    head_out->database = reader_slice(&reader);
    head_out->name = reader_slice(&reader);
    (void)reader_slice(&reader); /* skip the table's comment */
    (void)reader_slice(&reader); /* skip the table's storage options */
    (void)reader_varint(&reader);
    (void)reader_varint(&reader);
    head_out->options = (uint32_t)reader_varint(&reader) & ~HAS_SLOTS;
    for (int skipped = 3; skipped > 0; skipped--) (void)reader_varint(&reader);
    (void)reader_varint(&reader); /* skip the run length */
    head_out->check_count = (uint32_t)reader_varint(&reader);
    head_out->foreign_key_count = (uint32_t)reader_varint(&reader);
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status table_read_constraints(struct slice bytes, struct arena *arena,
                                   struct table_definition *out) {
    struct decoder decoder = {reader_of(bytes), arena};
    *out = (struct table_definition){0};
    take_head(&decoder, out);
    out->options &= ~HAS_SLOTS;
    take_constraints(&decoder, out);
    return decoder.reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status table_decode(struct slice bytes, struct arena *arena, struct table_definition **out) {
    struct decoder decoder = {reader_of(bytes), arena};
    struct table_definition *table = arena_new(arena, struct table_definition);
    *out = NULL;
    take_head(&decoder, table);
    take_constraints(&decoder, table);
    table->column_count = take_count(&decoder, TABLE_COLUMN_COUNT_MAX);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, table->column_count);
    for (uint32_t i = 0; i < table->column_count && !decoder.reader.failed; i++) {
        take_column(&decoder, &columns[i]);
    }
    table->columns = columns;
    take_slots(&decoder, table);
    table->index_count = take_count(&decoder, TABLE_INDEX_COUNT_MAX);
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, table->index_count);
    for (uint32_t i = 0; i < table->index_count && !decoder.reader.failed; i++) {
        take_index(&decoder, &indexes[i]);
    }
    while (table->index_count > 0 && indexes[table->index_count - 1].kind == INDEX_SPATIAL) {
        table->index_count--; /* SPATIAL keys are serialised after all other indexes. */
        table->spatial_key_count++;
    }
    table->indexes = indexes;
    table->spatial_keys = indexes + table->index_count;
    take_partitioning(&decoder, table);
    take_ndb(&decoder, table);
    take_shadow(&decoder, table);
    take_option_values(&decoder, table);
    table->auto_id_cache = (uint32_t)take_number(&decoder, UINT32_MAX);
    if (decoder.reader.failed || reader_left(&decoder.reader) > 0) return STATUS_CORRUPT;
    if (table_check(table) != STATUS_OK) return STATUS_CORRUPT;
    *out = table;
    return STATUS_OK;
}
