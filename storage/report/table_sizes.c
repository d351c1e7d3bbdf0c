/* table_sizes.c: a shard's largest tables for `tessera status`, and the sizes of given tables. */
#include "storage/report/table_sizes.h"

#include "row/json/json_build.h"
#include "storage/report/row_count.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_spill.h"
#include "storage/state/message.h"

/* Smaller tables are not listed, and neither are more than LISTED_MAX. */
enum { LISTED_MAX = 16, LISTED_ROWS_MIN = 100 };

struct table_size {
    uint64_t row_count;
    struct table_head head;
};

/* The largest tables in descending order. The last entry is only the bound for all others. */
struct ranking {
    struct table_size sizes[LISTED_MAX + 1];
};

/* Returns false for tables in the system shard, and for the hidden tables of global indexes, whose
 * names begin with a dollar sign. */
static bool is_sharded_by_key(const struct table_head *head) {
    const struct table_definition table = {.database = head->database, .options = head->options};
    bool is_index =
        (head->options & TABLE_HIDDEN) != 0 && head->name.size > 0 && head->name.data[0] == '$';
    return !is_index && !table_is_in_system_shard(&table);
}

static void ranking_offer(struct ranking *ranking, uint64_t row_count, struct slice definition) {
    struct table_size size = {.row_count = row_count};
    uint32_t at = LISTED_MAX;
    if (row_count <= ranking->sizes[at].row_count ||
        table_read_head(definition, &size.head) != STATUS_OK || !is_sharded_by_key(&size.head))
        return;
    for (; at > 0 && ranking->sizes[at - 1].row_count < row_count; at--)
        ranking->sizes[at] = ranking->sizes[at - 1];
    ranking->sizes[at] = size;
}

static void size_describe(const struct table_size *size, struct json_builder *list) {
    struct json_builder json = json_build_object(list->arena);
    json_add_number(&json, "id", size->head.id);
    json_add_slice(&json, "database", size->head.database);
    json_add_slice(&json, "name", size->head.name);
    json_add_number(&json, "rows", size->row_count);
    json_add(list, NULL, &json.value);
}

void table_sizes_describe(const struct shard *shard, struct json_builder *json) {
    if (!shard_is_primary(shard) || !bucket_set_is_empty(&shard->ownership.hidden)) return;
    struct ranking ranking = {0};
    uint64_t cursor = 0;
    for (const struct shard_table *table;
         (table = map_next(&shard->schema.tables, &cursor, NULL)) != NULL;)
        if (!table->is_dropped)
            ranking_offer(&ranking, fragment_expected_row_count(table->fragment),
                          schema_definition_of(&shard->schema, table));
    struct json_builder tables = json_build_object(json->arena);
    struct json_builder largest = json_build_array(json->arena);
    uint32_t count = 0;
    for (; count < LISTED_MAX && ranking.sizes[count].row_count >= LISTED_ROWS_MIN; count++)
        size_describe(&ranking.sizes[count], &largest);
    const struct bucket_set owned = ownership_owned(shard);
    json_add_number(&tables, "buckets", bucket_set_count(&owned));
    json_add(&tables, "largest", &largest.value);
    json_add_number(&tables, "other_rows_max", ranking.sizes[count].row_count);
    json_add(json, "tables", &tables.value);
}

/* Returns false if the counts may be too high, because they await a reindex after damage (R13). */
static bool sizes_append(struct shard *shard, uint32_t table_id, struct buffer *out) {
    uint8_t
        bytes[sizeof(uint64_t) + 1 + TABLE_INDEX_COUNT_MAX * (sizeof(uint32_t) + sizeof(uint64_t))];
    struct writer writer = writer_of(bytes, sizeof bytes);
    const struct shard_table *table = schema_peek(&shard->schema, table_id);
    struct fragment_index_size indexes[TABLE_INDEX_COUNT_MAX];
    const uint32_t count = table == NULL ? 0 : fragment_index_sizes(table->fragment, indexes);
    writer_u64(&writer, table == NULL
                            ? 0
                            : row_count_estimate(shard, table_id,
                                                 fragment_expected_row_count(table->fragment)));
    writer_u8(&writer, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) {
        writer_u32(&writer, indexes[i].id);
        writer_u64(&writer, indexes[i].bytes);
    }
    buffer_append(out, writer_written(&writer));
    return table == NULL || fragment_index_health(table->fragment) == INDEXES_SOUND;
}

void table_sizes_on_request(struct shard *shard, const struct message *message,
                            struct effects *out) {
    const struct slice ids = message->sizes.table_ids;
    if (ids.size % sizeof(uint32_t) != 0 || ids.size / sizeof(uint32_t) > SIZES_TABLES_MAX) {
        shard_refuse(shard, message, STATUS_INVALID, out);
        return;
    }
    struct buffer sizes = buffer_of(out->arena);
    uint8_t status = STATUS_OK;
    for (size_t at = 0; at < ids.size; at += sizeof(uint32_t))
        if (!sizes_append(shard, load_le32(ids.data + at), &sizes)) status = STATUS_DAMAGED;
    shard_answer(shard, message, MESSAGE_SIZES_REPLY, out)->sizes_reply =
        (struct sizes_reply){.status = status, .sizes = buffer_slice(&sizes)};
}

/* Buckets that move are stored in two shards for a while. Each shard leaves out the part of its
 * bytes that its hidden buckets would have if they were complete, so the sum errs low. */
static uint64_t owned_part(const struct shard *shard, uint64_t bytes) {
    if (bucket_set_is_empty(&shard->ownership.hidden)) return bytes;
    const struct bucket_set owned = ownership_owned(shard);
    const uint32_t owned_count = bucket_set_count(&owned);
    return bytes * owned_count / (owned_count + bucket_set_count(&shard->ownership.hidden));
}

void table_sizes_on_quota_use(struct shard *shard, const struct message *message,
                              struct effects *out) {
    const struct slice ids = message->quota_use.table_ids;
    if (ids.size % sizeof(uint32_t) != 0 || ids.size / sizeof(uint32_t) > QUOTA_USE_TABLES_MAX) {
        shard_refuse(shard, message, STATUS_INVALID, out);
        return;
    }
    uint64_t bytes = 0;
    for (size_t at = 0; at < ids.size; at += sizeof(uint32_t)) {
        const struct shard_table *table = schema_peek(&shard->schema, load_le32(ids.data + at));
        if (table != NULL) bytes += fragment_stored_bytes(table->fragment) + table->branch_bytes;
    }
    struct quota_used reply = {.status = STATUS_OK, .stored_bytes = owned_part(shard, bytes)};
    const struct cpu_quota *quota =
        cpu_quotas_renew(&shard->store->cpu_quotas, &message->quota_use);
    if (quota != NULL) {
        reply.cpu_us = quota->used_ns / 1000;
        reply.delay_us = quota->delay_us;
        reply.debt_us = scheduler_quota_debt_us(&shard->store->scheduler, quota);
    }
    shard_answer(shard, message, MESSAGE_QUOTA_USED, out)->quota_used = reply;
}
