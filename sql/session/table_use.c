/* table_use.c: names of used objects, and the search for transactions that block a table lock. */
#include "sql/session/table_use.h"

#include "base/grow.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "sql/session/session.h"

/* ---- names ---- */

static void names_append(struct buffer *out, const struct table_access *access) {
    buffer_append_le32(out, (uint32_t)access->database.size);
    buffer_append(out, access->database);
    buffer_append_le32(out, (uint32_t)access->table.size);
    buffer_append(out, access->table);
}

static void names_read(struct reader *reader, struct table_access *access) {
    access->database = reader_slice32(reader);
    access->table = reader_slice32(reader);
}

/* Reads the names of a use that has TABLE_USE_NAMED, and returns the offset at which they end. */
static size_t names_of(const struct table_uses *uses, const struct table_use *use,
                       struct table_access *access) {
    struct slice names = buffer_slice(&uses->names);
    struct reader reader =
        reader_of(slice_part(names, use->table_id & ~TABLE_USE_NAMED, names.size));
    names_read(&reader, access);
    return names.size - reader_left(&reader);
}

uint64_t table_use_id_of_name(struct table_uses *uses, const struct table_access *access) {
    size_t end = 0;
    for (uint32_t i = 0; i < uses->count; i++) {
        struct table_access used;
        if ((uses->items[i].table_id & TABLE_USE_NAMED) == 0) continue;
        size_t used_end = names_of(uses, &uses->items[i], &used);
        if (table_access_overlaps(&used, access)) return uses->items[i].table_id;
        end = MAX(end, used_end);
    }
    uses->names.size = end; /* This frees the names of uses that have ended. */
    names_append(&uses->names, access);
    return TABLE_USE_NAMED | end;
}

/* A use identifies its table by id, whereas a lock identifies it by name. The newest dictionary
 * version can translate between them, because neither changes while a transaction uses the table.
 */
bool table_use_access(const struct schema *schema, const struct table_uses *uses,
                      const struct table_use *use, struct table_access *access_out) {
    access_out->mode = (enum table_lock_mode)use->mode;
    if ((use->table_id & TABLE_USE_NAMED) != 0) {
        names_of(uses, use, access_out);
        return true;
    }
    const struct table *table = schema_table_by_id(schema, use->table_id);
    if (table == NULL) return false;
    access_out->database = table->definition->database;
    access_out->table = table->definition->name;
    return true;
}

bool table_uses_have_table(const struct table_uses *uses) {
    for (uint32_t i = 0; i < uses->count; i++)
        if ((uses->items[i].table_id & TABLE_USE_NAMED) == 0) return true;
    return false;
}

/* ---- the search ---- */

/* Returns whether a transaction's use of an object blocks one of the requested locks. */
static bool use_conflicts(const struct schema *schema, const struct table_uses *uses,
                          const struct table_use *use, const struct table_use_question *question) {
    struct table_access used;
    if (!table_use_access(schema, uses, use, &used)) return false;
    if (question->lock_count == 1 && question->locks[0].mode == TABLE_LOCK_ALL_READ)
        return uses->is_writing && used.mode == TABLE_LOCK_WRITE;
    const struct table_access *lock =
        table_accesses_find(question->locks, question->lock_count, &used);
    return lock != NULL && table_accesses_conflict(lock, &used);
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

/* The format is a u32 before_version, and then a u8 mode, a database and a table for each lock. */
void table_use_encode(const struct table_use_question *question, struct buffer *out) {
    buffer_append_le32(out, question->before_version);
    for (uint32_t i = 0; i < question->lock_count; i++) {
        const struct table_access *lock = &question->locks[i];
        buffer_append_byte(out, (uint8_t)lock->mode);
        names_append(out, lock);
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
        names_read(reader, lock);
    }
    if (reader->failed) return STATUS_CORRUPT;
    question.locks = locks;
    return table_use_exists(server, &question) ? STATUS_BUSY : STATUS_OK;
}
