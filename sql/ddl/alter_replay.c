/* alter_replay.c: gives a table the definition that an ALTER TABLE has made on its source (A3).
 *
 * The local table may come from a backup or a dump, so it has other ids and another row layout. The
 * source's two definitions say by their ids what has stayed, and each of those things keeps its
 * local storage:
 *
 *     after --the source's id--> before --position or name--> the local table
 *
 *   (ALTER-REPLAY-1) No constraint is validated, because the source has done or waived that. Only
 *       a rebuild repeats the tests that the same rows have passed under the same settings.
 *   (ALTER-REPLAY-2) If the source has rebuilt the table, the replay does so by the same method.
 *       The methods differ in the generated values that they compute again.
 *   (ALTER-REPLAY-3) Stored rows and index entries are kept only if they suit the new definition,
 *       whatever the ids say, because a client may have forged those.
 */
#include "sql/ddl/alter_replay.h"

#include "base/grow.h"

#include "cluster/dictionary.h"
#include "row/table/spatial_key.h"
#include "row/type/convert.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/ndb_comment.h"
#include "sql/expr/full_text.h"
#include "sql/parse/ast_make.h"

/* ---- details ---- */

static const enum variable converting_variables[ALTER_SETTING_COUNT_MAX] = {
    VARIABLE_sql_mode,
    VARIABLE_time_zone,
    VARIABLE_lc_time_names,
    VARIABLE_block_encryption_mode,
    VARIABLE_collation_connection,
    VARIABLE_div_precision_increment,
    VARIABLE_default_week_format,
    VARIABLE_max_allowed_packet};

struct slice alter_details_encode(const struct ddl_alter *alter, const struct ddl_change *change) {
    struct buffer out = buffer_of(alter->table.arena);
    const bool rebuilds = change->kind == DDL_REBUILD_TABLE;
    const bool blocks = rebuilds && change->definition->shadow == NULL;
    buffer_append_byte(
        &out, (uint8_t)((rebuilds ? ALTER_DETAIL_REBUILDS : 0) |
                        (blocks ? ALTER_DETAIL_BLOCKS_WRITERS : 0) |
                        (alter->lowers_counter ? ALTER_DETAIL_LOWERS_COUNTER : 0) |
                        (alter->table.recomputes ? ALTER_DETAIL_RECOMPUTES : 0) |
                        (rebuilds && !alter_trusts_rows(alter) ? ALTER_DETAIL_TESTS_ROWS : 0) |
                        (alter->only_drops_keys ? ALTER_DETAIL_ONLY_DROPS_KEYS : 0)));
    buffer_append_byte(&out, ARRAY_COUNT(converting_variables));
    for (size_t i = 0; i < ARRAY_COUNT(converting_variables); i++) {
        const struct value value =
            settings_read(alter->table.session, AST_SCOPE_SESSION, converting_variables[i]);
        buffer_append_byte(&out, value.kind == VALUE_STRING);
        if (value.kind == VALUE_STRING)
            buffer_append_sized(&out, value_slice(&value));
        else
            buffer_append_varint(&out, value.u);
    }
    for (uint32_t i = 0; alter->order != NULL && i < alter->order->count; i++) {
        buffer_append_byte(&out, alter->order->items[i].descending);
        buffer_append_sized(&out, alter->order->items[i].expr->column.column);
    }
    return buffer_slice(&out);
}

bool alter_details_decode(struct slice bytes, struct arena *arena,
                          struct alter_details *details_out) {
    struct reader reader = reader_of(bytes);
    struct ast_orders *order = &details_out->order;
    *details_out = (struct alter_details){0};
    if (bytes.size == 0) return true;
    details_out->flags = reader_u8(&reader);
    details_out->setting_count = reader_u8(&reader);
    if (details_out->setting_count > ALTER_SETTING_COUNT_MAX) return false;
    details_out->settings = arena_array(arena, struct alter_setting, details_out->setting_count);
    for (uint32_t i = 0; i < details_out->setting_count; i++)
        details_out->settings[i] = (struct alter_setting){
            converting_variables[i], reader_u8(&reader) != 0
                                         ? value_of_string(reader_slice(&reader), COLLATION_DEFAULT)
                                         : value_of_uint(reader_varint(&reader))};
    while (reader_left(&reader) > 0 && order->count < TABLE_COLUMN_COUNT_MAX) {
        struct ast_order item = {.descending = reader_u8(&reader) != 0};
        item.expr = ast_make_column(arena, reader_slice(&reader));
        order->items = array_grow(arena, order->items, order->count, &order->capacity, sizeof item);
        order->items[order->count++] = item;
    }
    return !reader.failed;
}

/* ---- the local storage of what has stayed ---- */

/* The local rows may lack a column that the source's rows store, and the other way round. */
static void keep_column(struct ddl_alter *alter, struct column_definition *column,
                        const struct column_definition *local) {
    column->options &= (uint8_t)~COLUMN_PARTLY_RECORDED;
    if (column_is_virtual(column)) column->options |= local->options & COLUMN_PARTLY_RECORDED;
    column->absent_value = local->absent_value;
    if (column->absent_value.kind == VALUE_STRING)
        column->absent_value.collation = column->type.collation;
    if (value_is_null(&column->absent_value) || value_fits(&column->absent_value, &column->type))
        return;
    column->absent_value = value_null();
    alter->needs_copy = true;
}

static void follow_columns(struct ddl_alter *alter, const struct alter_replay *replay,
                           struct table_definition *wanted) {
    struct ddl_table *table = &alter->table;
    ddl_place_open(alter, 0);
    for (uint32_t i = 0; i < table->column_count; i++) alter->sources[i] = -1;
    for (uint32_t i = 0, count = table_visible_column_count(alter->old); i < count; i++) {
        const int32_t place =
            table_follow_column(replay->before, replay->before->columns[i].name, replay->after);
        waiter_count(table->session->waiter, count);
        if (place < 0) continue;
        alter->sources[place] = (int32_t)i;
        keep_column(alter, &table->columns[place], &alter->old->columns[i]);
    }
    ddl_place_identify(alter);
    ddl_virtuals_redefine(alter);
    struct column_definition *columns =
        arena_array(table->arena, struct column_definition, wanted->column_count);
    for (uint32_t i = 0; i < wanted->column_count; i++) {
        const bool is_declared = i < table->column_count;
        columns[i] = is_declared ? table->columns[i] : wanted->columns[i];
        if (is_declared && alter->sources[i] < 0 && column_is_virtual(&columns[i]))
            ddl_virtual_mark_new(&columns[i]);
    }
    wanted->columns = columns;
}

/* Returns whether two hidden columns have the same values. The expression of a FULLTEXT index has
 * its rules, and then the names of its columns, which an ALTER may change. */
static bool computes_alike(const struct column_definition *a, const struct column_definition *b) {
    struct full_text_rules left, right;
    if ((a->options & b->options & COLUMN_HIDDEN) == 0) return false;
    if (!ddl_is_word_list(a)) return slice_equal(a->default_text, b->default_text);
    return full_text_rules_of(a->default_text, &left) &&
           full_text_rules_of(b->default_text, &right) && left.parser == right.parser &&
           left.chars_min == right.chars_min && left.chars_max == right.chars_max &&
           slice_equal(left.stop_words, right.stop_words);
}

/* ALTER-REPLAY-3 */
static bool has_same_entries(const struct ddl_alter *alter, const struct table_definition *wanted,
                             const struct index_definition *index,
                             const struct index_definition *local) {
    bool is_same = index->kind == local->kind && index->is_global == local->is_global &&
                   index->part_count == local->part_count;
    for (uint32_t i = 0; is_same && i < index->part_count; i++) {
        const struct index_part *part = &index->parts[i], *was = &local->parts[i];
        const uint16_t column = spatial_key_source(wanted, part->column);
        is_same = part->flags == was->flags && part->prefix_chars == was->prefix_chars &&
                  (column < alter->table.column_count
                       ? alter->sources[column] == spatial_key_source(alter->old, was->column)
                       : computes_alike(&wanted->columns[part->column],
                                        &alter->old->columns[was->column]));
    }
    return is_same;
}

/* Returns the local index that an index of `after` continues, or NULL. */
static const struct index_definition *local_index(const struct ddl_alter *alter,
                                                  const struct alter_replay *replay, uint32_t id) {
    const struct index_definition *was = id == 0 ? NULL : table_secondary_index(replay->before, id);
    for (uint32_t i = 1; was != NULL && i < alter->old->index_count; i++) {
        const struct index_definition *local = &alter->old->indexes[i];
        if (local->state == INDEX_PUBLIC && slice_equal(local->name, was->name)) return local;
    }
    return NULL;
}

static void follow_indexes(struct ddl_alter *alter, const struct alter_replay *replay,
                           struct table_definition *wanted) {
    struct index_definition *indexes =
        arena_array(alter->table.arena, struct index_definition, wanted->index_count);
    indexes[0] = wanted->indexes[0];
    wanted->indexes = indexes;
    for (uint32_t i = 1; i < wanted->index_count; i++) {
        struct index_definition index = replay->after->indexes[i];
        const struct index_definition *local = local_index(alter, replay, index.id);
        const bool is_kept = local != NULL && table_secondary_index(wanted, local->id) == NULL &&
                             has_same_entries(alter, wanted, &index, local);
        index.id = is_kept ? local->id : 0;
        index.index_table_id = is_kept ? local->index_table_id : 0;
        alter->needs_copy |= !is_kept && index_has_key_list(&index);
        indexes[i] = index;
    }
}

/* A partition without an id is new or truncated. Those that stay keep their order. */
static void follow_partitions(struct ddl_alter *alter, const struct alter_replay *replay,
                              struct table_definition *wanted) {
    const struct partitioning *before = replay->before->partitioning;
    const struct partitioning *local = alter->old->partitioning;
    const uint32_t count = before == NULL || local == NULL ? 0 : MIN(before->count, local->count);
    if (wanted->partitioning == NULL) return;
    struct partitioning *made = arena_new(alter->table.arena, struct partitioning);
    *made = *wanted->partitioning;
    struct partition_definition *items =
        arena_array(alter->table.arena, struct partition_definition, made->count);
    for (uint32_t i = 0, at = 0; i < made->count; i++) {
        const uint64_t id = made->items[i].table_id;
        items[i] = made->items[i];
        items[i].table_id = 0;
        items[i].index_table_ids = NULL;
        while (id != 0 && at < count && before->items[at].table_id != id) at++;
        if (id != 0 && at < count) items[i].table_id = local->items[at++].table_id;
    }
    made->items = items;
    wanted->partitioning = made;
}

/* The controller lets a new foreign key wait for the users of its parent (ALTER-REPLAY-1). */
static struct table_definition with_trusted_keys(const struct ddl_alter *alter,
                                                 const struct table_definition *wanted) {
    struct table_definition pending = *wanted;
    struct foreign_key_definition *keys =
        arena_array(alter->table.arena, struct foreign_key_definition, wanted->foreign_key_count);
    for (uint32_t i = 0; i < wanted->foreign_key_count; i++) {
        keys[i] = wanted->foreign_keys[i];
        keys[i].state = CONSTRAINT_TRUSTED;
        for (uint32_t k = 0; k < alter->old->foreign_key_count; k++) {
            const struct foreign_key_definition *old = &alter->old->foreign_keys[k];
            if (slice_equal(old->name, keys[i].name) && slice_equal(old->table, keys[i].table) &&
                slice_equal(old->database, keys[i].database))
                keys[i].state = CONSTRAINT_PUBLIC;
        }
    }
    pending.foreign_keys = keys;
    return pending;
}

/* ---- the change ---- */

static struct table_definition wanted_of(struct ddl_alter *alter,
                                         const struct alter_replay *replay) {
    const struct table_definition *old = alter->old;
    struct table_definition wanted = *replay->after;
    ddl_table_of(&alter->table, alter->table.session, replay->after);
    wanted.id = old->id;
    wanted.schema_version = old->schema_version;
    wanted.creation_version = old->creation_version;
    wanted.restore_id = old->restore_id;
    /* The table of progress exists while a point-in-time restore replays its changes. */
    if (old->restore_id != 0 &&
        schema_table_by_id(alter->table.session->schema, old->restore_id) != NULL)
        expiry_hold_purge(alter->table.session, &wanted);
    if (!alter->needs_copy && !wanted.names_run_length && table_may_have_runs(&wanted))
        wanted.shard_run_bits = old->shard_run_bits; /* RUN-LENGTH-1 */
    follow_columns(alter, replay, &wanted);
    follow_indexes(alter, replay, &wanted);
    follow_partitions(alter, replay, &wanted);
    /* A restore or a dump has put the counter of its time into the local definition. */
    const int32_t counter = table_auto_increment_column(&wanted);
    if (!alter->lowers_counter && counter >= 0 && alter->sources[counter] >= 0 &&
        alter->sources[counter] == table_auto_increment_column(old))
        wanted.auto_increment = MAX(wanted.auto_increment, old->auto_increment);
    return wanted;
}

enum status alter_replay_run(struct session *session, const struct alter_replay *replay) {
    const struct ast_name name = {.schema = replay->after->database, .object = replay->after->name};
    const uint8_t flags = replay->details.flags;
    const struct alter_clauses clauses = {.blocks_writers =
                                              (flags & ALTER_DETAIL_BLOCKS_WRITERS) != 0};
    struct ddl_alter alter;
    enum status status = alter_open(&alter, session, &name);
    if (status != STATUS_OK) return status;
    alter.is_replayed = true;
    alter.rename = replay->rename;
    alter.order = replay->details.order.count > 0 ? &replay->details.order : NULL;
    alter.needs_copy = (flags & ALTER_DETAIL_REBUILDS) != 0; /* ALTER-REPLAY-2 */
    alter.lowers_counter = (flags & ALTER_DETAIL_LOWERS_COUNTER) != 0;
    alter.is_in_place_in_mysql = (flags & ALTER_DETAIL_TESTS_ROWS) == 0;
    alter.only_drops_keys = (flags & ALTER_DETAIL_ONLY_DROPS_KEYS) != 0;
    struct table_definition wanted = wanted_of(&alter, replay);
    alter.table.recomputes = (flags & ALTER_DETAIL_RECOMPUTES) != 0;
    status = alter_inherit_slots(&alter, &clauses, &wanted);
    if (status != STATUS_OK) return status;
    const struct table_definition pending = with_trusted_keys(&alter, &wanted);
    if (table_check(&pending) != STATUS_OK)
        return diagnostics_error(alter.table.diagnostics, ER_REPLICA_CORRUPT_EVENT);
    const bool rebuilds =
        alter.needs_copy || (!alter.leaves_columns && ddl_virtuals_need_rebuild(&alter, &pending));
    status = rebuilds ? STATUS_UNSUPPORTED : alter_in_place(&alter, &pending);
    if (status == STATUS_UNSUPPORTED && alter.table.diagnostics->error.number == 0 &&
        !alter.leaves_columns)
        status = alter_by_rebuild(&alter, &clauses, &wanted);
    if (status == STATUS_OK && alter.leaves_columns) alter_drop_unused_columns(session, &name);
    return status;
}
