/* table_use.c: the search for open transactions that block a table lock. */
#include "sql/session/table_use.h"

#include "base/grow.h"
#include "sql/session/session.h"

/* Returns whether a transaction's use of a table blocks one of the requested locks. A use
 * identifies its table by id, whereas a lock identifies it by name. The newest dictionary version
 * can translate between them, because neither changes while a transaction uses the table. */
static bool use_conflicts(const struct schema *schema, const struct table_uses *uses,
                          const struct table_use *use, const struct table_use_question *question) {
    const struct table *table = schema_table_by_id(schema, use->table_id);
    if (table == NULL) return false;
    const struct table_access used = {.database = table->definition->database,
                                      .table = table->definition->name};
    for (uint32_t i = 0; i < question->lock_count; i++) {
        const struct table_access *lock = &question->locks[i];
        if (lock->mode != TABLE_LOCK_WRITE && use->mode != TABLE_LOCK_WRITE) continue;
        if (lock->mode == TABLE_LOCK_ALL_READ ? uses->is_writing
                                              : table_access_overlaps(lock, &used))
            return true;
    }
    return false;
}

bool table_use_exists(const struct sql_server *server, const struct table_use_question *question) {
    const struct schema *schema = schema_current(server->options.cluster);
    uint32_t incarnation = cluster_incarnation(server->options.cluster);
    if (schema == NULL) return false; /* No transaction has begun since this daemon joined. */
    LIST_EACH(link, &server->sessions) {
        const struct table_uses *uses = &CONTAINER_OF(link, struct session, link)->table_uses;
        if (uses == question->own) continue;
        /* The transaction began before this daemon was declared dead and joined again, so it cannot
         * commit and blocks nothing (V5). */
        if (uses->incarnation != incarnation) continue;
        for (uint32_t i = 0; i < uses->count; i++) {
            const struct table_use *use = &uses->items[i];
            if (use->since_version >= question->before_version) break;
            if (use_conflicts(schema, uses, use, question)) return true;
        }
    }
    return false;
}

static void append_u32(struct buffer *out, uint32_t value) {
    uint8_t bytes[sizeof value];
    store_le32(bytes, value);
    buffer_append(out, slice_of(bytes, sizeof bytes));
}

/* The format is a u32 before_version, and then a u8 mode, a database and a table for each lock. */
void table_use_encode(const struct table_use_question *question, struct buffer *out) {
    append_u32(out, question->before_version);
    for (uint32_t i = 0; i < question->lock_count; i++) {
        const struct table_access *lock = &question->locks[i];
        buffer_append_byte(out, (uint8_t)lock->mode);
        append_u32(out, (uint32_t)lock->database.size);
        buffer_append(out, lock->database);
        append_u32(out, (uint32_t)lock->table.size);
        buffer_append(out, lock->table);
    }
}

enum status table_use_answer(const struct sql_server *server, struct reader *reader,
                             struct arena *arena) {
    struct table_use_question question = {.before_version = reader_u32(reader)};
    struct table_access *locks = NULL;
    uint32_t capacity = 0;
    while (!reader->failed && reader_left(reader) > 0) {
        locks = array_grow(arena, locks, question.lock_count, &capacity, sizeof *locks);
        struct table_access *lock = &locks[question.lock_count++];
        lock->mode = (enum table_lock_mode)reader_u8(reader);
        lock->database = reader_take(reader, reader_u32(reader));
        lock->table = reader_take(reader, reader_u32(reader));
    }
    if (reader->failed) return STATUS_CORRUPT;
    question.locks = locks;
    return table_use_exists(server, &question) ? STATUS_BUSY : STATUS_OK;
}
