/* info_tables.c: the virtual tables that list databases, tables, columns, indexes and partitions.
 *
 * They show only the objects on which the principal has some privilege. Virtual tables are listed
 * with their databases.
 */
#include "cluster/dictionary.h"
#include "cluster/monitor/tables.h"
#include "cluster/statistics.h"
#include "cluster/table.h"
#include "row/table/expiry.h"
#include "row/table/partition.h"
#include "row/table/spatial_key.h"
#include "row/text/collation.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/monitor/table_window.h"
#include "sql/catalog/monitor/threads.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/storage_option.h"
#include "sql/catalog/system_table.h"
#include "sql/catalog/tablespace.h"
#include "sql/catalog/unfinished.h"
#include "sql/common/engine.h"
#include "sql/session/encryption.h"

#define SIZES_WAIT_US 1000000
/* This outlasts a failover, and still lets a listing answer during an outage. */
#define COUNTER_WAIT_US 3000000

#define CATALOG "def"

/* The position of the column TABLE_ROWS in two tables. */
enum { TABLES_ROWS_COLUMN = 7, PARTITIONS_ROWS_COLUMN = 12 };

/* ---- walking ---- */

typedef enum status on_database(struct info_row *row, struct slice database);

static enum status each_database(struct info_row *row, on_database *visit) {
    struct session *session = row->session;
    struct info_walk walk = {0};
    struct slice name;
    enum status status = visit(row, SLICE_LITERAL("information_schema"));
    while (status == STATUS_OK && info_walk_next(row, &walk, &name)) {
        bool is_asked = info_wants(row, name, SLICE_EMPTY);
        if (is_asked && privilege_sees_database(session, name)) status = visit(row, name);
    }
    if (status == STATUS_OK) status = visit(row, SLICE_LITERAL("performance_schema"));
    const bool lists_sys = !schema_has_database(session->schema, SYS_DATABASE) &&
                           privilege_sees_database(session, SYS_DATABASE) &&
                           !session_is_dump_program(session); /* BUILT-IN-2 */
    return status == STATUS_OK && lists_sys ? visit(row, SYS_DATABASE) : status;
}

static bool is_wanted(const struct info_row *row, struct slice database) {
    return row->database.size == 0 || slice_equal(row->database, database) ||
           (catalog_is_virtual(database) && slice_equal_nocase(row->database, database));
}

static bool may_list(struct info_row *row, struct slice database) {
    return is_wanted(row, database) && info_wants(row, database, SLICE_EMPTY);
}

static bool may_see(struct info_row *row, struct slice database, struct slice name) {
    bool is_virtual = catalog_is_virtual(database);
    bool is_other = row->table.size > 0 && !slice_equal(row->table, name) && !is_virtual;
    if (is_other || !is_wanted(row, database) || !info_wants(row, database, name)) return false;
    return is_virtual || privilege_any_on_table(row->session, database, name);
}

/* A dump with the virtual tables of `mysql` would replace the grant tables of the MySQL server that
 * loads it with empty ones. Other clients, such as phpMyAdmin, must find those tables. */
static bool is_hidden_from_dump(const struct info_row *row) {
    return slice_equal(row->database, SYSTEM_DATABASE) && row->table.size == 0 &&
           session_is_dump_program(row->session);
}

static enum status each_virtual(struct info_row *row, struct slice database, info_on_table *visit) {
    if (is_hidden_from_dump(row) || !may_list(row, database)) return STATUS_OK;
    const struct virtual_table *table;
    enum status status = STATUS_OK;
    for (uint32_t i = 0;
         status == STATUS_OK && (table = info_schema_at(row->session->server->info, i)) != NULL;
         i++) {
        bool is_here = slice_equal_nocase(table->definition->database, database);
        const struct slice name = table->definition->name;
        if (is_here && may_see(row, table->definition->database, name) &&
            built_in_table(row->session, database, name) != NULL)
            status = visit(row, table->definition, NULL);
    }
    return status;
}

/* Visits the tables and views of a database, merged in the order of their names. */
static enum status each_named(struct info_row *row, struct slice database, info_on_table *visit) {
    struct info_walk tables = {.database = database};
    struct info_walk views = {.database = database, .prefix = VIEW_PREFIX};
    struct slice table, view;
    bool has_table = info_walk_next(row, &tables, &table);
    bool has_view = info_walk_next(row, &views, &view);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && (has_table || has_view)) {
        bool is_view = has_view && (!has_table || slice_compare(view, table) < 0);
        if (is_view) {
            if (may_see(row, database, view))
                status = visit(row, view_definition(row->session, database, view), NULL);
            has_view = info_walk_next(row, &views, &view);
        } else {
            /* A system table is shown only to a SHOW that names it, so dumps leave it out. */
            bool is_listed =
                !system_table_is_named(database, table) || slice_equal(row->table, table);
            const struct table *base = is_listed && may_see(row, database, table)
                                           ? unfinished_find_visible(row->session, database, table)
                                           : NULL;
            if (base != NULL) status = visit(row, base->definition, base);
            has_table = info_walk_next(row, &tables, &table);
        }
    }
    return status;
}

/* Returns whether the listing includes the objects of a built-in schema (BUILT-IN-2). A SHOW that
 * names one of them finds it also beside a stored database, unless it is hidden. */
static bool lists_built_in(struct info_row *row, struct slice database) {
    struct session *session = row->session;
    struct slice view;
    if (row->table.size == 0) return !schema_has_database(session->schema, database);
    return schema_table(session->schema, database, row->table) == NULL &&
           !catalog_view(session, database, row->table, &view);
}

static enum status each_built_in(struct info_row *row, info_on_table *visit) {
    enum status status = each_virtual(row, SLICE_LITERAL("performance_schema"), visit);
    const bool lists_sys = may_list(row, SYS_DATABASE) && lists_built_in(row, SYS_DATABASE);
    struct slice view;
    for (uint32_t i = 0;
         lists_sys && status == STATUS_OK && (view = built_in_view_name(i)).size > 0; i++)
        if (may_see(row, SYS_DATABASE, view))
            status = visit(row, view_definition(row->session, SYS_DATABASE, view), NULL);
    const bool lists_tessera = row->database.size > 0 && lists_built_in(row, TESSERA_DATABASE);
    return status == STATUS_OK && lists_tessera ? each_virtual(row, TESSERA_DATABASE, visit)
                                                : status;
}

enum status info_each_table(struct info_row *row, info_on_table *visit) {
    struct session *session = row->session;
    struct info_walk databases = {0};
    struct slice name;
    const struct table *own = temporary_find(session, row->database, row->table);
    /* Only a SHOW that names a temporary table sees it. */
    if (own != NULL) return visit(row, own->definition, own);
    enum status status = each_virtual(row, SLICE_LITERAL("information_schema"), visit);
    while (status == STATUS_OK && info_walk_next(row, &databases, &name)) {
        if (!may_list(row, name)) continue;
        status = each_named(row, name, visit);
        if (status == STATUS_OK && slice_equal(name, SYSTEM_DATABASE))
            status = each_virtual(row, name, visit);
    }
    return status == STATUS_OK ? each_built_in(row, visit) : status;
}

void info_table_name(struct info_row *row, struct slice database, struct slice name) {
    info_literal(row, CATALOG);
    info_text(row, database);
    info_text(row, name);
}

/* ---- SCHEMATA ---- */

static enum status row_of_database(struct info_row *row, struct slice database) {
    uint16_t collation = database_collation(row->session, database);
    info_literal(row, CATALOG);
    info_text(row, database);
    info_literal(row, collation_charset(collation)->name);
    info_literal(row, collation_find(collation)->name);
    info_null(row);
    info_literal(row, encryption_is_on(row->session->server) ? "YES" : "NO");
    return info_emit(row);
}

enum status info_schemata(struct info_row *row) { return each_database(row, row_of_database); }

static enum status row_of_extension(struct info_row *row, struct slice database) {
    info_literal(row, CATALOG);
    info_text(row, database);
    info_literal(
        row, database_options_of(row->session->schema, database).is_read_only ? "READ ONLY=1" : "");
    return info_emit(row);
}

enum status info_schemata_extensions(struct info_row *row) {
    return each_database(row, row_of_extension);
}

/* ---- TABLES ---- */

/* Returns whether the query uses any of the row's next `count` columns. */
static bool is_read(const struct info_row *row, uint32_t count) {
    return (row->columns >> row->at & (((uint64_t)1 << count) - 1)) != 0;
}

/* Returns fresh statistics, so that a cardinality is right just after a bulk load. After
 * SIZES_WAIT_US it returns the cached ones, so that a list of very many tables stays fast. */
static const struct table_statistics *statistics_of(struct info_row *row,
                                                    const struct table *base) {
    struct cluster *cluster = session_cluster(row->session);
    struct waiter *waiter = row->session->waiter;
    if (base == NULL) return NULL;
    if (row->sizes_until_us == 0) row->sizes_until_us = waiter->now_us + SIZES_WAIT_US;
    bool waits = waiter->now_us < row->sizes_until_us;
    if (waits && cluster_statistics_refresh(cluster, waiter, base) != STATUS_OK) return NULL;
    return cluster_statistics(cluster, base);
}

static void put_sizes(struct info_row *row, const struct table *base) {
    if (base != NULL)
        info_put_sizes(row, ALL_PARTITIONS);
    else
        for (uint32_t i = 0; i < SIZE_COLUMN_COUNT; i++) info_uint(row, 0);
}

/* Asks the shards only if the query reads one of the sizes, which begin with TABLE_ROWS. */
static enum status each_with_sizes(struct info_row *row, uint32_t table_rows_column,
                                   info_on_table *visit) {
    const bool has_sizes =
        (row->columns >> table_rows_column & ((1u << SIZE_COLUMN_COUNT) - 1)) != 0;
    return has_sizes ? info_each_sized_table(row, visit) : info_each_table(row, visit);
}

/* Adds AUTO_INCREMENT, which costs a request to the system shard. After one has failed, the listing
 * sends no more, because each would wait as long. */
static void put_counter(struct info_row *row, const struct table *base) {
    struct session *session = row->session;
    uint64_t next;
    if (base == NULL || table_auto_increment_column(base->definition) < 0 || !is_read(row, 1) ||
        row->lacks_counters) {
        info_null(row);
    } else if (cluster_sequence_peek_within(session_cluster(session), session->waiter, base,
                                            COUNTER_WAIT_US, &next) == STATUS_OK) {
        info_uint(row, catalog_limit_counter(base->definition, next));
    } else {
        row->lacks_counters = true;
        diagnostics_warn_text(
            session->frame->diagnostics, ER_UNKNOWN_ERROR,
            "Some AUTO_INCREMENT values are unknown, because a shard has not answered");
        info_null(row);
    }
}

static enum status row_of_view(struct info_row *row, const struct table_definition *definition) {
    info_table_name(row, definition->database, definition->name);
    info_literal(row, "VIEW");
    info_nulls(row, row->count - 5);
    info_text(row, definition->comment);
    return info_emit(row);
}

static struct slice create_options_of(struct info_row *row,
                                      const struct table_definition *definition) {
    struct slice options = storage_option_create_options(definition, row->arena);
    if ((definition->options & TABLE_PURGE_HELD) != 0)
        options =
            slice_of_text(arena_printf(row->arena, "purge=held%s%s", options.size > 0 ? " " : "",
                                       arena_text(row->arena, options)));
    if (!encryption_is_on(row->session->server)) return options;
    return slice_of_text(arena_printf(row->arena, "ENCRYPTION='Y'%s%s", options.size > 0 ? " " : "",
                                      arena_text(row->arena, options)));
}

static enum status row_of_table(struct info_row *row, const struct table_definition *definition,
                                const struct table *base) {
    bool is_virtual = base == NULL;
    if (definition->options & TABLE_VIEW) return row_of_view(row, definition);
    info_table_name(row, definition->database, definition->name);
    const bool is_table_in_mysql =
        slice_equal(definition->database, SYSTEM_DATABASE) ||
        slice_equal(definition->database, SLICE_LITERAL("performance_schema"));
    info_literal(row, is_virtual && !is_table_in_mysql ? "SYSTEM VIEW" : "BASE TABLE");
    if (is_virtual)
        info_null(row);
    else
        info_literal(row, engine_name_of(definition));
    info_int(row, 10);
    if (is_virtual)
        info_null(row);
    else
        info_literal(row, storage_option_row_format(definition));
    put_sizes(row, base);
    put_counter(row, base);
    info_time(row, definition->created_epoch_s * 1000000);
    info_nulls(row, 2);
    if (is_virtual)
        info_null(row);
    else
        info_literal(row, collation_find(definition->collation)->name);
    info_null(row);
    info_text(row, create_options_of(row, definition));
    info_text(row, definition->comment);
    return info_emit(row);
}

enum status info_tables(struct info_row *row) {
    return each_with_sizes(row, TABLES_ROWS_COLUMN, row_of_table);
}

/* No attribute for a storage engine is ever stored, so the *_EXTENSIONS tables have only names. */
static enum status row_of_table_extension(struct info_row *row,
                                          const struct table_definition *definition,
                                          const struct table *base) {
    (void)base;
    info_table_name(row, definition->database, definition->name);
    info_nulls(row, 2);
    return info_emit(row);
}

enum status info_tables_extensions(struct info_row *row) {
    return info_each_table(row, row_of_table_extension);
}

/* ---- COLUMNS ---- */

static void put_lengths(struct info_row *row, const struct column_type *type) {
    bool is_listed = type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
    if ((!column_kind_is_string(type->kind) && !is_listed) || column_type_is_spatial(type)) {
        info_nulls(row, 2);
        return;
    }
    uint64_t octets = column_type_bytes_max(type), chars = octets;
    uint32_t bytes_per_char = collation_charset(type->collation)->bytes_per_char_max;
    if (is_listed) {
        chars = column_members_chars(type);
        octets = chars * bytes_per_char;
    } else if (column_type_is_vector(type)) {
        chars = octets = column_type_display_length(type, 1);
    } else if (type->kind == COLUMN_CHAR || type->kind == COLUMN_VARCHAR) {
        chars = type->length;
    } else {
        chars /= charset_unit(collation_charset(type->collation)->id);
    }
    info_uint(row, chars);
    info_uint(row, octets);
}

static void put_numeric(struct info_row *row, const struct column_type *type) {
    static const uint8_t digits[][2] = {[COLUMN_TINYINT] = {3, 3},
                                        [COLUMN_SMALLINT] = {5, 5},
                                        [COLUMN_MEDIUMINT] = {7, 7},
                                        [COLUMN_INT] = {10, 10},
                                        [COLUMN_BIGINT] = {19, 20}};
    if (column_kind_is_integer(type->kind)) {
        info_uint(row, digits[type->kind][column_type_is_unsigned(type)]);
        info_uint(row, 0);
    } else if (type->kind == COLUMN_DECIMAL) {
        info_uint(row, type->precision);
        info_uint(row, type->scale);
    } else if (column_kind_is_real(type->kind)) {
        const bool is_declared = type->scale != SCALE_NOT_FIXED && type->length > 0;
        info_uint(row, is_declared ? type->length : type->kind == COLUMN_FLOAT ? 12 : 22);
        if (type->scale == SCALE_NOT_FIXED)
            info_null(row);
        else
            info_uint(row, type->scale);
    } else if (type->kind == COLUMN_BIT) {
        info_uint(row, type->length);
        info_null(row);
    } else {
        info_nulls(row, 2);
    }
    bool has_fraction = column_kind_is_temporal(type->kind) && type->kind != COLUMN_DATE &&
                        type->kind != COLUMN_YEAR;
    if (has_fraction)
        info_uint(row, type->scale);
    else
        info_null(row);
}

static void put_collation(struct info_row *row, const struct column_type *type) {
    bool is_text =
        column_kind_is_text(type->kind) || type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
    if (!is_text) {
        info_nulls(row, 2);
        return;
    }
    info_literal(row, collation_charset(type->collation)->name);
    info_literal(row, collation_find(type->collation)->name);
}

void info_type(struct info_row *row, const struct column_type *type) {
    put_lengths(row, type);
    put_numeric(row, type);
    put_collation(row, type);
}

static enum status row_of_column(struct info_row *row, const struct table_definition *definition,
                                 uint32_t place) {
    const struct column_definition *column = &definition->columns[place];
    info_table_name(row, definition->database, definition->name);
    info_text(row, column->name);
    info_uint(row, place + 1);
    struct value text = column_default(column, row->arena);
    info_value(row, &text);
    info_literal(row, column_type_is_nullable(&column->type) ? "YES" : "NO");
    info_literal(row, column_type_name(&column->type));
    info_type(row, &column->type);
    struct buffer type = buffer_of(row->arena);
    column_type_print(&column->type, &type);
    info_text(row, buffer_slice(&type));
    info_literal(row, column_key(definition, place));
    info_text(row, column_extra(column, row->arena));
    info_text(row, column_privileges(row->session, definition, place, row->arena));
    info_text(row, column->comment);
    bool is_generated = (column->options & COLUMN_GENERATED) != 0;
    info_text(row, is_generated ? column->default_text : SLICE_EMPTY);
    if (column->type.flags & COLUMN_HAS_SRID)
        info_uint(row, column->type.srid);
    else
        info_null(row);
    return info_emit(row);
}

static enum status rows_of_columns(struct info_row *row, const struct table_definition *definition,
                                   const struct table *base) {
    info_on_column *const *visit = row->context;
    uint32_t count =
        base == NULL ? definition->column_count : table_visible_column_count(definition);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        if (privilege_sees_column(row->session, definition, i))
            status = (*visit)(row, definition, i);
    return status;
}

enum status info_each_column(struct info_row *row, info_on_column *visit) {
    row->context = &visit;
    const enum status status = info_each_table(row, rows_of_columns);
    row->context = NULL;
    return status;
}

enum status info_columns(struct info_row *row) { return info_each_column(row, row_of_column); }

static enum status row_of_column_extension(struct info_row *row,
                                           const struct table_definition *definition,
                                           uint32_t place) {
    info_table_name(row, definition->database, definition->name);
    info_text(row, definition->columns[place].name);
    info_nulls(row, 2);
    return info_emit(row);
}

enum status info_columns_extensions(struct info_row *row) {
    return info_each_column(row, row_of_column_extension);
}

/* ---- STATISTICS ---- */

static void put_part(struct info_row *row, const struct table_definition *definition,
                     const struct index_definition *index, uint32_t part) {
    const struct index_part *piece = &index->parts[part];
    const struct column_definition *column =
        &definition->columns[spatial_key_source(definition, piece->column)];
    /* The first key part of a FULLTEXT index is a hidden column of words, which is not numbered. */
    bool is_full_text = index->kind == INDEX_INVERTED;
    info_uint(row, is_full_text ? part : part + 1);
    if (column->options & COLUMN_HIDDEN)
        info_null(row);
    else
        info_text(row, column->name);
    if (is_full_text)
        info_null(row);
    else
        info_literal(row, piece->flags & INDEX_PART_DESCENDING ? "D" : "A");
}

/* The SUB_PART of a SPATIAL index. MySQL shows the size of a bounding box in bytes. */
#define SPATIAL_SUB_PART 32

/* The purge's reads are not counted, so sys.schema_unused_indexes needs to be told of its index. */
static bool serves_purge(const struct table_definition *table,
                         const struct index_definition *index) {
    const int32_t found = table_expires(table) ? expiry_find_index(table) : -1;
    return found >= 0 && index == &table->indexes[found];
}

static enum status row_of_part(struct info_row *row, const struct table *base,
                               const struct index_definition *index, uint32_t part) {
    const struct table_definition *definition = base->definition;
    const struct column_definition *column =
        &definition->columns[spatial_key_source(definition, index->parts[part].column)];
    info_table_name(row, definition->database, definition->name);
    bool is_full_text = index->kind == INDEX_INVERTED;
    bool is_spatial = spatial_key_is(definition, index);
    info_int(row, is_full_text || is_spatial || index->kind == INDEX_ORDERED);
    info_text(row, definition->database);
    info_text(row, index->name);
    put_part(row, definition, index, part);
    const struct table_statistics *statistics = is_read(row, 1) ? statistics_of(row, base) : NULL;
    info_uint(row, statistics == NULL ? 0
                   : index_has_key_list(index) || is_spatial
                       ? statistics->rows
                       : statistics->distinct[index - definition->indexes]);
    if (is_spatial)
        info_uint(row, SPATIAL_SUB_PART);
    else if (index->parts[part].prefix_chars == 0)
        info_null(row);
    else
        info_uint(row, index->parts[part].prefix_chars);
    info_null(row);
    info_literal(row, column_type_is_nullable(&column->type) ? "YES" : "");
    info_literal(row, is_full_text        ? "FULLTEXT"
                      : is_spatial        ? "SPATIAL"
                      : index->names_hash ? "HASH"
                                          : "BTREE");
    info_literal(row, serves_purge(definition, index) ? "finds expired rows" : "");
    info_text(row, index->comment);
    info_literal(row, index->is_invisible ? "NO" : "YES");
    if (column->options & COLUMN_HIDDEN)
        info_text(row, column->default_text);
    else
        info_null(row);
    return info_emit(row);
}

static enum status rows_of_indexes(struct info_row *row, const struct table_definition *definition,
                                   const struct table *base) {
    if (base == NULL) return STATUS_OK;
    bool has_row_id = table_row_id_column(definition) >= 0;
    enum status status = STATUS_OK;
    for (uint32_t i = has_row_id ? 1 : 0; i < definition->index_count; i++) {
        if (definition->indexes[i].state != INDEX_PUBLIC) continue;
        uint32_t p = definition->indexes[i].kind == INDEX_INVERTED ? 1 : 0;
        for (; p < definition->indexes[i].part_count && status == STATUS_OK; p++)
            status = row_of_part(row, base, &base->definition->indexes[i], p);
    }
    for (uint32_t i = 0; i < definition->spatial_key_count && status == STATUS_OK; i++)
        status = row_of_part(row, base, &definition->spatial_keys[i], 0);
    return status;
}

enum status info_statistics(struct info_row *row) { return info_each_table(row, rows_of_indexes); }

/* ---- PARTITIONS ---- */

static void put_partition_expression(struct info_row *row,
                                     const struct table_definition *definition,
                                     const struct partitioning *level) {
    struct buffer text = buffer_of(row->session->frame->arena);
    if (level != NULL) partition_print_expression(&text, definition, level, PARTITION_NAMES_QUOTED);
    info_text_or_null(row, buffer_slice(&text));
}

/* Adds the name, position, method and expression of the partition and of the subpartition. */
static void put_partition_levels(struct info_row *row, const struct table_definition *definition,
                                 uint32_t place) {
    const struct partitioning *partitioning = definition->partitioning, *sub = partitioning->sub;
    info_text(row, partitioning->items[place].name);
    info_text_or_null(row, partitioning->items[place].sub_name);
    info_uint(row, place / partitioning_width(partitioning) + 1);
    if (sub == NULL)
        info_null(row);
    else
        info_uint(row, place % sub->count + 1);
    info_literal(row, partition_method_text(partitioning));
    info_text_or_null(row, sub == NULL ? SLICE_EMPTY : slice_of_text(partition_method_text(sub)));
    put_partition_expression(row, definition, partitioning);
    put_partition_expression(row, definition, sub);
}

/* mysqldump finds the tablespaces of a database in this column. */
static void put_tablespace(struct info_row *row, const struct table_definition *definition) {
    const struct slice name = tablespace_of_table(row->session, definition);
    info_text_or_null(row, tablespace_name_is_reserved(name) ? SLICE_EMPTY : name);
}

/* Adds the columns from PARTITION_NAME to PARTITION_DESCRIPTION for a table without partitions. An
 * NDB table still shows the columns of its PARTITION BY KEY. */
static void put_no_partition(struct info_row *row, const struct table_definition *definition) {
    if (definition->shard_clause == NULL) {
        info_nulls(row, 9);
        return;
    }
    const struct partitioning declared = partition_of_shard_clause(definition, row->arena);
    info_nulls(row, 4);
    info_literal(row, partition_method_text(&declared));
    info_null(row);
    put_partition_expression(row, definition, &declared);
    info_nulls(row, 2);
}

static enum status row_of_one(struct info_row *row, const struct table *base, uint32_t place) {
    const struct table_definition *definition = base->definition;
    const struct partitioning *partitioning = definition->partitioning;
    const struct partition_definition *partition = &partitioning->items[place];
    struct buffer values = buffer_of(row->session->frame->arena);
    if (partitioning->kind >= PARTITION_BY_RANGE)
        partition_print_values(&values, partitioning, place);
    info_table_name(row, definition->database, definition->name);
    put_partition_levels(row, definition, place);
    info_text_or_null(row, buffer_slice(&values));
    info_put_sizes(row, place);
    info_time(row, definition->created_epoch_s * 1000000);
    info_nulls(row, 3);
    info_text(row, partition->comment);
    info_literal(row, "default");
    put_tablespace(row, definition);
    return info_emit(row);
}

/* As in MySQL, a view and a table without partitions each have one row. */
static enum status row_of_partition(struct info_row *row, const struct table_definition *definition,
                                    const struct table *base) {
    if (base == NULL && (definition->options & TABLE_VIEW) == 0) return STATUS_OK;
    enum status status = STATUS_OK;
    bool is_partitioned = base != NULL && base->partitions != NULL;
    uint32_t count = is_partitioned ? base->partitions->partitioning->count : 0;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) status = row_of_one(row, base, i);
    if (count > 0) return status;
    info_table_name(row, definition->database, definition->name);
    put_no_partition(row, definition);
    put_sizes(row, base);
    info_time(row, definition->created_epoch_s * 1000000);
    info_nulls(row, 3);
    info_literal(row, "");
    info_null(row);
    put_tablespace(row, definition);
    return info_emit(row);
}

enum status info_partitions(struct info_row *row) {
    return each_with_sizes(row, PARTITIONS_ROWS_COLUMN, row_of_partition);
}
