/* tablespace.c: stores tablespaces and log file groups, and lists them in information_schema.FILES.
 *
 * They are the object "tablespaces" of the database `mysql`. Numbers are varints, and a text has
 * its size in front:
 *
 *   object | format | entry .. |
 *   entry  | kind | name | group | unit bytes | file count | (name, initial bytes) .. |
 */
#include "sql/catalog/tablespace.h"

#include "base/format_level.h"
#include "base/grow.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/engine.h"
#include "sql/common/quote.h"

/* ---- the stored format ---- */

static void put_entry(struct buffer *out, const struct tablespace *entry) {
    buffer_append_varint(out, entry->kind);
    buffer_append_sized(out, entry->name);
    buffer_append_sized(out, entry->group);
    buffer_append_varint(out, entry->unit_bytes);
    buffer_append_varint(out, entry->file_count);
    for (uint32_t i = 0; i < entry->file_count; i++) {
        buffer_append_sized(out, entry->files[i].name);
        buffer_append_varint(out, entry->files[i].initial_bytes);
    }
}

static bool take_entry(struct reader *reader, struct arena *arena, struct tablespace *out) {
    const uint64_t kind = reader_varint(reader);
    out->name = reader_slice(reader);
    out->group = reader_slice(reader);
    out->unit_bytes = reader_varint(reader);
    const uint64_t count = reader_varint(reader);
    if (kind > TABLESPACE_LOGFILE_GROUP || count > TABLESPACE_FILE_COUNT_MAX) return false;
    out->kind = (enum tablespace_kind)kind;
    out->file_count = out->file_capacity = (uint32_t)count;
    out->files = arena_array(arena, struct tablespace_file, count);
    for (uint32_t i = 0; i < count; i++) {
        out->files[i].name = reader_slice(reader);
        out->files[i].initial_bytes = reader_varint(reader);
    }
    return !reader->failed;
}

bool tablespaces_decode(struct slice bytes, struct arena *arena, struct tablespaces *all_out) {
    struct reader reader = reader_of(bytes);
    struct tablespace entry;
    *all_out = (struct tablespaces){0};
    if (reader_varint(&reader) != FORMAT_LEVEL) return false;
    while (reader_left(&reader) > 0) {
        if (all_out->count == TABLESPACE_COUNT_MAX || !take_entry(&reader, arena, &entry))
            return false;
        all_out->items =
            array_grow(arena, all_out->items, all_out->count, &all_out->capacity, sizeof entry);
        all_out->items[all_out->count++] = entry;
    }
    return true;
}

struct tablespaces tablespaces_read(struct session *session) {
    struct arena *arena = session->frame->arena;
    struct tablespaces all = {0};
    struct slice bytes;
    if (schema_object(session->schema, SYSTEM_DATABASE, TABLESPACES_OBJECT, &bytes))
        (void)tablespaces_decode(arena_copy(arena, bytes), arena, &all);
    return all;
}

enum status tablespaces_write(struct session *session, const struct tablespaces *all) {
    struct buffer out = buffer_of(session->frame->arena);
    buffer_append_varint(&out, FORMAT_LEVEL);
    for (uint32_t i = 0; i < all->count; i++) put_entry(&out, &all->items[i]);
    struct slice before;
    const bool exists =
        schema_object(session->schema, SYSTEM_DATABASE, TABLESPACES_OBJECT, &before);
    struct ddl_change change = {.kind = exists ? DDL_PUT_OBJECT : DDL_ADD_OBJECT,
                                .database = SYSTEM_DATABASE,
                                .name = TABLESPACES_OBJECT,
                                .object = buffer_slice(&out),
                                .based_on = schema_version(session->schema)};
    return dictionary_change(session, &change);
}

/* ---- names ---- */

struct tablespace *tablespaces_find(const struct tablespaces *all, struct slice name) {
    for (uint32_t i = 0; i < all->count; i++)
        if (!tablespace_is_group(&all->items[i]) && slice_equal(all->items[i].name, name))
            return &all->items[i];
    return NULL;
}

struct tablespace *tablespaces_find_group(const struct tablespaces *all, struct slice name) {
    for (uint32_t i = 0; i < all->count; i++)
        if (tablespace_is_group(&all->items[i]) && slice_equal(all->items[i].name, name))
            return &all->items[i];
    return NULL;
}

bool tablespace_name_is_reserved(struct slice name) {
    const struct slice prefix = SLICE_LITERAL("innodb_");
    return slice_equal(name, SYSTEM_DATABASE) || slice_has_prefix(name, prefix);
}

bool tablespace_name_is_plain(struct slice name) {
    for (size_t i = 0; i < name.size; i++)
        if (strchr(",`/", name.data[i]) != NULL) return false;
    return name.size > 0;
}

bool tablespace_exists(struct session *session, struct slice name) {
    const struct arena_mark mark = arena_mark(session->frame->arena);
    const struct tablespaces all = tablespaces_read(session);
    const bool exists = tablespaces_find(&all, name) != NULL;
    arena_release(session->frame->arena, &mark);
    return exists;
}

struct slice tablespace_of_table(struct session *session, const struct table_definition *table) {
    const struct slice name = storage_option_get(table, STORAGE_OPTION_TABLESPACE);
    if (name.size == 0 || tablespace_name_is_reserved(name)) return name;
    return tablespace_exists(session, name) ? name : SLICE_EMPTY;
}

/* ---- printing ---- */

static const char *engine_of(const struct tablespace *entry) {
    return entry->kind == TABLESPACE_OF_INNODB ? ENGINE_INNODB_NAME : ENGINE_NDB_NAME;
}

struct slice tablespace_statement(const struct tablespace *entry, uint32_t number,
                                  struct arena *arena) {
    const bool is_group = tablespace_is_group(entry);
    const struct tablespace_file *file = number < entry->file_count ? &entry->files[number] : NULL;
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "%s %s ", number == 0 ? "CREATE" : "ALTER",
                  is_group ? "LOGFILE GROUP" : "TABLESPACE");
    quote_name(&out, entry->name);
    if (file != NULL) {
        buffer_printf(&out, " ADD %s ", is_group ? "UNDOFILE" : "DATAFILE");
        quote_string(&out, file->name);
    }
    if (number == 0 && entry->kind == TABLESPACE_OF_NDB) {
        buffer_printf(&out, " USE LOGFILE GROUP ");
        quote_name(&out, entry->group);
    }
    if (number == 0)
        buffer_printf(&out, " %s %llu", is_group ? "UNDO_BUFFER_SIZE" : "EXTENT_SIZE",
                      (unsigned long long)entry->unit_bytes);
    if (file != NULL)
        buffer_printf(&out, " INITIAL_SIZE %llu", (unsigned long long)file->initial_bytes);
    buffer_printf(&out, " ENGINE %s", engine_of(entry));
    return buffer_slice(&out);
}

/* ---- information_schema.FILES ---- */

/* The size of an extent that NDB reports for an undo file. */
#define UNDO_EXTENT_BYTES 4

static void put_name(struct info_row *row, struct slice name) {
    if (name.size == 0)
        info_null(row);
    else
        info_text(row, name);
}

/* Adds the columns from FREE_EXTENTS to AUTOEXTEND_SIZE. All extents are free. */
static void put_sizes(struct info_row *row, const struct tablespace *entry, uint64_t bytes) {
    const uint64_t extent_bytes =
        tablespace_is_group(entry) ? UNDO_EXTENT_BYTES : entry->unit_bytes;
    const uint64_t sizes[] = {bytes / MAX(extent_bytes, (uint64_t)1), extent_bytes, bytes, bytes};
    info_int(row, (int64_t)sizes[0]);
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) info_int(row, (int64_t)sizes[i]);
    info_null(row);
}

/* `file` has no name in the one row of a tablespace without files. mysqldump reads the size of the
 * undo buffer from the column EXTRA. */
static enum status row_of_file(struct info_row *row, const struct tablespace *entry,
                               const struct tablespace_file *file, uint32_t id) {
    const bool is_group = tablespace_is_group(entry);
    const bool is_data = entry->kind == TABLESPACE_OF_NDB && file->name.size > 0;
    info_int(row, id);
    put_name(row, file->name);
    info_literal(row, is_group ? "UNDO LOG" : is_data ? "DATAFILE" : "TABLESPACE");
    put_name(row, is_group ? SLICE_EMPTY : entry->name);
    info_literal(row, "");
    info_nulls(row, 2);
    put_name(row, is_group ? entry->name : entry->group);
    info_null(row);
    info_literal(row, engine_of(entry));
    info_nulls(row, 3);
    put_sizes(row, entry, file->initial_bytes);
    info_nulls(row, row->count - row->at - 2);
    info_literal(row, "NORMAL");
    if (is_group)
        info_literal(row, arena_printf(row->arena, "UNDO_BUFFER_SIZE=%llu",
                                       (unsigned long long)entry->unit_bytes));
    else
        info_null(row);
    return info_emit(row);
}

/* MySQL always demands PROCESS. An empty table needs no privilege here, so that mysqldump does not
 * complain in a cluster without tablespaces. An account that may create them may also list them. */
enum status info_files(struct info_row *row) {
    const struct tablespaces all = tablespaces_read(row->session);
    enum status status = STATUS_OK;
    if (all.count > 0 && (privilege_global(row->session) & PRIVILEGE(CREATE_TABLESPACE)) == 0)
        status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    uint32_t id = 0;
    for (uint32_t i = 0; i < all.count && status == STATUS_OK; i++) {
        const struct tablespace *entry = &all.items[i];
        if (entry->file_count == 0)
            status = row_of_file(row, entry, &(struct tablespace_file){0}, ++id);
        for (uint32_t f = 0; f < entry->file_count && status == STATUS_OK; f++)
            status = row_of_file(row, entry, &entry->files[f], ++id);
    }
    return status;
}
