/* show_alter.c: prints the clauses of an ALTER TABLE that leads from one definition to another.
 *
 * A column is followed by its id. An index or a constraint is dropped and added again if SHOW
 * CREATE TABLE prints it differently. The result is correct, but may do more work than necessary.
 */
#include "row/table/partition.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/partition.h"
#include "sql/common/quote.h"
#include "sql/statement/show.h"

static void put_clause(struct buffer *out, const char *verb, struct slice name) {
    buffer_printf(out, " %s ", verb);
    if (name.size > 0) quote_name(out, name);
}

static void put_columns(struct session *session, const struct shown_alter *alter,
                        struct buffer *out) {
    const struct table_definition *before = alter->before, *after = alter->after;
    for (uint32_t i = 0, count = table_visible_column_count(before); i < count; i++) {
        waiter_count(session->waiter, count);
        if (table_follow_column(before, before->columns[i].name, after) >= 0) continue;
        put_clause(out, "DROP COLUMN", before->columns[i].name);
        buffer_append_byte(out, ',');
    }
    bool has_moved = before->collation != after->collation; /* Columns omit the table's own. */
    for (uint32_t i = 0, count = table_visible_column_count(after); i < count; i++) {
        const int32_t was = table_follow_column(after, after->columns[i].name, before);
        const struct slice text = show_column(session, after, i);
        waiter_count(session->waiter, count);
        has_moved |= was != (int32_t)i;
        if (!has_moved && slice_equal(text, show_column(session, before, i))) continue;
        put_clause(out, was < 0 ? "ADD" : "CHANGE",
                   was < 0 ? SLICE_EMPTY : before->columns[was].name);
        buffer_append_byte(out, ' ');
        buffer_append(out, text);
        put_clause(out, i == 0 ? "FIRST" : "AFTER",
                   i == 0 ? SLICE_EMPTY : after->columns[i - 1].name);
        buffer_append_byte(out, ',');
    }
}

static bool has_key(const struct shown_keys *keys, struct slice text, struct waiter *waiter) {
    waiter_count(waiter, keys->count);
    for (uint32_t i = 0; i < keys->count; i++)
        if (slice_equal(keys->items[i].text, text)) return true;
    return false;
}

static void put_keys(struct session *session, const struct shown_alter *alter, struct buffer *out) {
    const struct shown_keys before = show_keys(session, alter->before);
    const struct shown_keys after = show_keys(session, alter->after);
    for (uint32_t i = 0; i < before.count; i++) {
        if (has_key(&after, before.items[i].text, session->waiter)) continue;
        buffer_append_text(out, " DROP");
        put_clause(out, before.items[i].kind, before.items[i].name);
        buffer_append_byte(out, ',');
    }
    for (uint32_t i = 0; i < after.count; i++) {
        if (has_key(&before, after.items[i].text, session->waiter)) continue;
        buffer_append_text(out, " ADD ");
        buffer_append(out, after.items[i].text);
        buffer_append_byte(out, ',');
    }
}

/* Prints a DROP or TRUNCATE PARTITION, which comes alone. Returns false if the ALTER is neither. */
static bool put_emptied_partitions(const struct shown_alter *alter, struct buffer *out) {
    const struct partitioning *before = alter->before->partitioning;
    const struct partitioning *after = alter->after->partitioning;
    if (alter->rebuilds || before == NULL || after == NULL || after->count > before->count)
        return false;
    const bool drops = after->count < before->count;
    const size_t start = out->size;
    for (uint32_t i = 0; i < before->count; i += drops ? partitioning_width(before) : 1) {
        const struct partition_definition *item = &before->items[i];
        if (drops ? partition_find(after, item->name) != PARTITION_NONE
                  : after->items[i].table_id != 0)
            continue;
        put_clause(out,
                   out->size > start ? ","
                   : drops           ? "DROP PARTITION"
                                     : "TRUNCATE PARTITION",
                   drops || before->sub == NULL ? item->name : item->sub_name);
    }
    return out->size > start;
}

void show_alter_clauses(struct session *session, const struct shown_alter *alter,
                        struct buffer *out) {
    struct buffer before = buffer_of(out->arena), after = buffer_of(out->arena);
    if (put_emptied_partitions(alter, out)) return;
    put_columns(session, alter, out);
    put_keys(session, alter, out);
    if (alter->more.size > 0) {
        buffer_append_byte(out, ' ');
        buffer_append(out, alter->more);
        buffer_append_byte(out, ',');
    }
    const uint64_t counter = alter->after->auto_increment;
    if (counter != alter->before->auto_increment)
        buffer_printf(out, " AUTO_INCREMENT=%llu", (unsigned long long)counter);
    show_put_options(out, alter->after);
    if (alter->after->comment.size == 0) buffer_append_text(out, " COMMENT=''");
    partition_print_clause(&before, alter->before);
    partition_print_clause(&after, alter->after);
    if (slice_equal(buffer_slice(&before), buffer_slice(&after))) return;
    buffer_append(out,
                  after.size > 0 ? buffer_slice(&after) : SLICE_LITERAL(" REMOVE PARTITIONING"));
}
