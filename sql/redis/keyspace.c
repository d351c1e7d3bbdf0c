/* keyspace.c: the table that holds the keys of Redis clients, and its rows as entries.
 *
 * The table is an ordinary one. SQL may write any bytes to it, or even alter it, so nothing that is
 * read from it is trusted.
 */
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "cluster/table.h"
#include "row/table/expiry.h"
#include "row/type/temporal.h"
#include "sql/catalog/routine.h"
#include "sql/query/transaction.h"
#include "sql/redis/private.h"

enum { IS_HASH, EXPIRES_AT, VERSION, VALUE, COLUMN_COUNT };
enum { STORED_STRING, STORED_PACKED, STORED_SPLIT }; /* The values of is_hash. */
static const struct slice columns[] = {REDIS_NAME("is_hash"), REDIS_NAME("expires_at"),
                                       REDIS_NAME("version"), REDIS_NAME("value")};
static const struct key_target target = {.database = REDIS_NAME(REDIS_DATABASE),
                                         .table = REDIS_NAME(REDIS_KEYSPACE_TABLE),
                                         .columns = columns,
                                         .column_count = COLUMN_COUNT,
                                         .key_count = 2},
                               target_without_value = {.database = REDIS_NAME(REDIS_DATABASE),
                                                       .table = REDIS_NAME(REDIS_KEYSPACE_TABLE),
                                                       .columns = columns,
                                                       .column_count = VALUE,
                                                       .key_count = 2};

/* ---- rows ---- */

static const struct value *key_of(struct redis_group *group, const struct redis_entry *entry) {
    struct value *key = arena_alloc(group->arena, 2 * sizeof *key);
    key[0] = value_of_uint(entry->database);
    key[1] = value_of_binary(entry->name);
    return key;
}

struct key_operation redis_keyspace_read(struct redis_group *group,
                                         const struct redis_entry *entry) {
    return (struct key_operation){.target = group->needs_values ? &target : &target_without_value,
                                  .key = key_of(group, entry)};
}

void redis_keyspace_take(struct redis_group *group, struct redis_entry *entry,
                         const struct key_operation *read) {
    const struct value *row = read->rows;
    entry->error = read->error;
    entry->is_stored = read->row_count > 0;
    if (!entry->is_stored) return;
    const bool expires = !value_is_null(&row[EXPIRES_AT]);
    if (row[IS_HASH].kind != VALUE_INT ||
        (group->needs_values && row[VALUE].kind != VALUE_STRING) ||
        (expires && row[EXPIRES_AT].kind != VALUE_DATETIME)) {
        entry->error = redis_table_altered(group, REDIS_KEYSPACE);
        return;
    }
    const int64_t expires_ms = expires ? temporal_to_epoch_us(row[EXPIRES_AT].i) / 1000 : 0;
    if (expires && expires_ms <= group->now_ms) return;
    entry->type = row[IS_HASH].i != STORED_STRING ? REDIS_HASH_TYPE : REDIS_STRING_TYPE;
    entry->expires_ms = expires_ms;
    if (!group->needs_values) return;
    entry->value = value_slice(&row[VALUE]);
    entry->version = row[VERSION].kind == VALUE_INT ? row[VERSION].u : 0;
    if (row[IS_HASH].i == STORED_SPLIT) redis_split_take(group, entry);
}

static struct value expiry_value(int64_t expires_ms) {
    int64_t packed;
    if (expires_ms == 0) return value_null();
    enum status status = temporal_from_epoch_us(expires_ms * 1000, &packed);
    CHECK(status == STATUS_OK); /* redis_set_expiry has limited the time. */
    return value_of_temporal(VALUE_DATETIME, packed, 3);
}

/* Brings the value of a hash up to date, and returns its form. */
static int64_t store_hash(struct redis_group *group, struct redis_entry *entry) {
    redis_hash_pack(group, entry);
    if (group->error == NULL) redis_split_if_large(group, entry);
    if (redis_is_split(entry)) {
        entry->value = redis_split_header(group, entry); /* SPLIT-HASH-1 */
        return STORED_SPLIT;
    }
    if (entry->value.size > REDIS_HASH_BYTES_MAX && group->error == NULL)
        group->error = redis_own_error(
            group, "ERR a hash above 16 MiB needs a row for each field, but the account lacks the "
                   "privileges on " REDIS_DATABASE ".* or the memory to write them");
    return STORED_PACKED;
}
static_assert(REDIS_HASH_BYTES_MAX == 16 * MIB, "the error message states the limit");

struct key_operation redis_keyspace_delete(const struct value *key) {
    return (struct key_operation){.kind = KEY_DELETE, .target = &target, .key = key};
}

void redis_keyspace_write(struct redis_group *group, struct redis_entry *entry) {
    const bool was_stored = entry->is_stored;
    entry->is_dirty = false;
    entry->is_stored = entry->type != REDIS_ABSENT;
    if (!was_stored && !entry->is_stored) return;
    struct key_operation *write = redis_add_operation(group, &group->writes);
    *write = redis_keyspace_delete(key_of(group, entry));
    if (!entry->is_stored) return;
    struct value *values = arena_alloc(group->arena, COLUMN_COUNT * sizeof *values);
    values[IS_HASH] =
        value_of_int(entry->type == REDIS_HASH_TYPE ? store_hash(group, entry) : STORED_STRING);
    values[VALUE] = value_of_binary(entry->value);
    values[EXPIRES_AT] = expiry_value(entry->expires_ms);
    values[VERSION] = value_of_int((int64_t)(random_u64(&group->session->random) >> 1));
    write->kind = KEY_UPSERT;
    write->values = values;
    group->write_bytes += redis_key_bytes(entry->name, entry->value.size);
}

/* A trigger may ask for the connection, and may wait for anything. */
static bool has_triggers(struct redis_group *group, const struct cluster *cluster) {
    const struct slice key = routine_key(group->arena, AST_TRIGGER, target.table);
    struct slice bytes;
    return schema_object(schema_current(cluster), target.database, key, &bytes) && bytes.size > 0;
}

uint16_t redis_keyspace_shard(struct redis_group *group, struct slice name) {
    const struct cluster *cluster = session_cluster(group->session);
    const struct table *table = redis_find_table(group->session->server, REDIS_KEYSPACE_TABLE);
    const struct value values[] = {value_of_uint(group->client->database), value_of_binary(name)};
    struct buffer key = buffer_of(group->arena);
    if (table == NULL || !cluster_is_ready(cluster) ||
        table_primary(table->definition)->part_count != target.key_count ||
        has_triggers(group, cluster) ||
        key_of_values(table->index_keys[0], values, target.key_count, &key) != STATUS_OK)
        return 0;
    return cluster_shard_of_key(cluster, table, buffer_slice(&key));
}

/* ---- counts ---- */

/* Returns whether the groups of the table's tallies are databases, and their times the keys'. */
static bool has_tallies(const struct table_definition *table) {
    const struct index_part *first = &table_primary(table)->parts[0];
    const struct column_type *type = &table->columns[first->column].type;
    return first->column == table_find_column(table, SLICE_LITERAL("db")) && first->flags == 0 &&
           type->kind == COLUMN_TINYINT && (type->flags & COLUMN_UNSIGNED) != 0 &&
           table->expiry_column == table_find_column(table, columns[EXPIRES_AT]);
}

/* Returns the tallies that the shards keep, or NULL. After a failure, a scan reports the cause. */
static struct group_tally *kept_tallies(struct session *session, struct arena *arena) {
    struct group_tally *tallies = NULL;
    session->schema = schema_hold(session_cluster(session));
    const struct table *table = schema_table(session->schema, target.database, target.table);
    const bool is_known = table != NULL && has_tallies(table->definition) &&
                          txn_tally(session->transaction->txn, table, arena, &tallies) == STATUS_OK;
    schema_release(session_cluster(session), session->schema);
    session->schema = NULL;
    return is_known ? tallies : NULL;
}

const struct group_tally *redis_keyspace_tally(struct redis_group *group, uint8_t first,
                                               uint8_t last) {
    const struct key_statement scan = REDIS_STATEMENT(
        "SELECT db, COUNT(*), COUNT(expires_at), CAST(IFNULL(SUM(TIMESTAMPDIFF(SECOND, "
        "'1970-01-01', expires_at)), 0) AS SIGNED) FROM " REDIS_KEYSPACE
        " WHERE db BETWEEN ? AND ? GROUP BY db LIMIT ?",
        3);
    struct value values[] = {value_of_uint(first), value_of_uint(last), value_of_uint(0)};
    struct arena *scratch = &group->client->scratch;
    /* Under LIMIT 0 it reads no row, but it checks the privileges and waits for table locks. */
    if (redis_query(group, scan, values, group->arena) == NULL) return NULL;
    arena_reset(scratch);
    struct group_tally *tallies =
        group->lacks_keyspace ? NULL : kept_tallies(group->session, scratch);
    if (tallies != NULL) return tallies;
    values[2] = value_of_uint(TALLY_GROUP_COUNT);
    const struct key_operation *read = redis_query(group, scan, values, group->arena);
    if (read == NULL) return NULL;
    tallies = arena_array(scratch, struct group_tally, TALLY_GROUP_COUNT);
    for (uint64_t i = 0; i < read->row_count; i++) {
        const struct value *row = &read->rows[4 * i];
        tallies[row[0].u % TALLY_GROUP_COUNT] = (struct group_tally){row[1].u, row[2].u, row[3].u};
    }
    return tallies;
}

/* ---- a missing table ---- */

bool redis_keyspace_is_missing(const struct key_operation *operation) {
    const uint16_t number = operation->error->number;
    return (number == ER_NO_SUCH_TABLE || number == ER_BAD_DB_ERROR) &&
           (operation->kind == KEY_STATEMENT || operation->target->columns == columns);
}

bool redis_keyspace_look_again(struct redis_group *group) {
    struct cluster *cluster = session_cluster(group->session);
    if (schema_catch_up(cluster, group->waiter) != STATUS_OK) {
        group->error = redis_own_error(group, "ERR cannot find out whether " REDIS_KEYSPACE
                                              " exists; try again");
        return false;
    }
    group->lacks_keyspace =
        schema_table(schema_current(cluster), target.database, target.table) == NULL;
    return true;
}
