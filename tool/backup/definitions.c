/* definitions.c: decodes and checks the definitions of a backup. */
#include "tool/backup/definitions.h"

#include "base/grow.h"
#include "base/text.h"
#include "wire/bucket_set.h"
#include "wire/pack.h"

static const struct {
    const char *name;
    const char *head, *text; /* How these two fields must begin. */
} kinds[] = {
    [ITEM_CLUSTER] = {"cluster", "", ""},
    [ITEM_SNAPSHOT] = {"snapshot", "", ""},
    [ITEM_TIME] = {"time", "", ""},
    [ITEM_LEVEL] = {"level", "", ""},
    [ITEM_BINLOG] = {"binlog", "", ""},
    [ITEM_BUCKETS] = {"buckets", "", ""},
    [ITEM_DATABASE] = {"database", "", " "},
    [ITEM_TABLE] = {"table", "CREATE TABLE ", " ("},
    [ITEM_UNSHARDED_TABLE] = {"unsharded table", "CREATE TABLE ", " ("},
    [ITEM_UNFINISHED_TABLE] = {"unfinished table", "CREATE TABLE ", " ("},
    [ITEM_VIEW] = {"view", "CREATE ALGORITHM=", " "},
    [ITEM_INVALID_VIEW] = {"invalid view", "CREATE ALGORITHM=", " "},
    [ITEM_ROUTINE] = {"routine", "", "CREATE DEFINER="},
    [ITEM_TRIGGER] = {"trigger", "", "CREATE DEFINER="},
    [ITEM_EVENT] = {"event", "", "CREATE DEFINER="},
    [ITEM_ACCOUNT] = {"account", "", "CREATE USER "},
    [ITEM_GRANT] = {"grant", "", "GRANT "},
    [ITEM_TABLESPACE] = {"tablespace", "", "CREATE TABLESPACE "},
    [ITEM_VARIABLE] = {"variable", "", "SET PERSIST"},
};

void definitions_append(struct buffer *out, const struct slice fields[ITEM_FIELD_COUNT]) {
    for (uint32_t i = 0; i < ITEM_FIELD_COUNT; i++) {
        pack_u32(out, (uint32_t)fields[i].size);
        buffer_append(out, fields[i]);
    }
}

static bool begins_with(struct slice text, const char *prefix) {
    return slice_equal(slice_part(text, 0, strlen(prefix)), slice_of_text(prefix));
}

/* Returns whether the item has one of the other statements that its kind allows. */
static bool item_has_other_form(const struct backup_item *item) {
    if (item->kind == ITEM_GRANT) return begins_with(item->text, "SET DEFAULT ROLE ");
    return item->kind == ITEM_TABLESPACE && (begins_with(item->text, "ALTER TABLESPACE ") ||
                                             begins_with(item->text, "CREATE LOGFILE GROUP ") ||
                                             begins_with(item->text, "ALTER LOGFILE GROUP "));
}

static bool item_is_legal(const struct backup_item *item) {
    const char *text = item_has_other_form(item) ? "" : kinds[item->kind].text;
    return begins_with(item->head, kinds[item->kind].head) && begins_with(item->text, text) &&
           (item->copy_text.size == 0 || begins_with(item->copy_text, text)) &&
           item->database.size <= IDENTIFIER_BYTES_MAX &&
           item->name.size <= 8 * IDENTIFIER_BYTES_MAX;
}

static bool item_read(struct reader *reader, struct backup_item *item_out) {
    struct slice kind, number;
    struct slice *const fields[ITEM_FIELD_COUNT] = {&kind,
                                                    &item_out->database,
                                                    &item_out->name,
                                                    &number,
                                                    &item_out->head,
                                                    &item_out->text,
                                                    &item_out->copy_text,
                                                    &item_out->current_database,
                                                    &item_out->sql_mode,
                                                    &item_out->collation,
                                                    &item_out->zone};
    for (uint32_t i = 0; i < ITEM_FIELD_COUNT; i++) *fields[i] = reader_slice32(reader);
    if (reader->failed || text_parse_u64(number, &item_out->number) != STATUS_OK) return false;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        item_out->kind = (enum backup_item_kind)i;
        if (slice_equal(kind, slice_of_text(kinds[i].name))) return item_is_legal(item_out);
    }
    return false;
}

static bool buckets_are_whole(const struct definitions *definitions) {
    struct bucket_set all = {0}, set;
    for (uint32_t i = 0; i < definitions->bucket_set_count; i++) {
        if (bucket_set_decode(definitions->buckets[i], &set) != STATUS_OK ||
            bucket_set_is_empty(&set) || bucket_set_overlaps(&all, &set))
            return false;
        bucket_set_unite(&all, &set);
    }
    return bucket_set_count(&all) == BUCKET_COUNT;
}

enum status definitions_decode(struct slice bytes, struct arena *arena,
                               struct definitions *definitions_out) {
    struct definitions all = {0};
    uint32_t capacity = 0;
    for (struct reader reader = reader_of(bytes); reader_left(&reader) > 0; all.item_count++) {
        all.items = array_grow(arena, all.items, all.item_count, &capacity, sizeof *all.items);
        if (!item_read(&reader, &all.items[all.item_count])) return STATUS_CORRUPT;
    }
    all.tables = arena_array(arena, uint32_t, all.item_count);
    all.buckets = arena_array(arena, struct slice, all.item_count);
    for (uint32_t i = 0; i < all.item_count; i++) {
        const struct backup_item *item = &all.items[i];
        if (item_is_table(item)) all.tables[all.table_count++] = i;
        if (item->kind == ITEM_BUCKETS) all.buckets[all.bucket_set_count++] = item->text;
    }
    *definitions_out = all;
    return buckets_are_whole(&all) ? STATUS_OK : STATUS_CORRUPT;
}

struct manifest definitions_manifest(const struct definitions *definitions) {
    struct manifest manifest = {.table_count = definitions->table_count};
    for (uint32_t i = 0; i < definitions->item_count; i++) {
        const struct backup_item *item = &definitions->items[i];
        if (item->kind == ITEM_CLUSTER) manifest.cluster_id = item->number;
        if (item->kind == ITEM_SNAPSHOT) manifest.snapshot = item->number;
        if (item->kind == ITEM_TIME) manifest.snapshot_us = item->number;
        if (item->kind == ITEM_LEVEL) manifest.format_level = (uint32_t)item->number;
        if (item->kind != ITEM_BINLOG) continue;
        manifest.binlog_uuid = item->copy_text;
        manifest.gtid_set = item->text;
        manifest.binlog_file = item->name;
        (void)!text_parse_u64(item->database, &manifest.binlog_count);
        manifest.binlog_position = item->number;
    }
    return manifest;
}
