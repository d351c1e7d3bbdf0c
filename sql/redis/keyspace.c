/* keyspace.c: the table that holds the keys of Redis clients, and its rows as entries.
 *
 * The table is an ordinary one. SQL may write any bytes to it, or even alter it, so nothing that is
 * read from it is trusted.
 */
#include "cluster/dictionary.h"
#include "row/type/temporal.h"
#include "sql/redis/private.h"

#define NAME(text)                                                                                 \
    { (const uint8_t *)(text), sizeof(text) - 1 }

/* `version` changes with every write, so that WATCH notices one that stores the same value again.
 * `position` orders the keys for SCAN, whose cursor must be a number. */
static const char *const definition[] = {
    "CREATE DATABASE IF NOT EXISTS redis",
    "CREATE TABLE IF NOT EXISTS " REDIS_KEYSPACE " ("
    "db TINYINT UNSIGNED NOT NULL DEFAULT 0, "
    "name VARBINARY(3000) NOT NULL, "
    "is_hash BOOLEAN NOT NULL DEFAULT FALSE, "
    "value LONGBLOB NOT NULL, "
    "expires_at DATETIME(3), "
    "version BIGINT NOT NULL DEFAULT 0, "
    "position INT UNSIGNED AS (CRC32(name)) VIRTUAL INVISIBLE, "
    "PRIMARY KEY (db, name), KEY by_position (db, position), KEY by_expiry (expires_at)"
    ") COMMENT 'NDB_TABLE=TTL=0@expires_at'",
};
static_assert(REDIS_KEY_BYTES_MAX == 3000, "the size of the column `name`");

enum { IS_HASH, VALUE, EXPIRES_AT, VERSION, COLUMN_COUNT };
static const struct slice columns[] = {NAME("is_hash"), NAME("value"), NAME("expires_at"),
                                       NAME("version")};
static const struct key_target target = {.database = NAME("redis"),
                                         .table = NAME("keyspace"),
                                         .columns = columns,
                                         .column_count = COLUMN_COUNT,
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
    return (struct key_operation){.target = &target, .key = key_of(group, entry)};
}

const struct key_error *redis_keyspace_altered(struct redis_group *group) {
    return redis_own_error(group, "ERR the columns of the table " REDIS_KEYSPACE
                                  " have other types than the Redis port needs; change them back, "
                                  "or rename the table");
}

void redis_keyspace_take(struct redis_group *group, struct redis_entry *entry,
                         const struct key_operation *read) {
    const struct value *row = read->rows;
    entry->error = read->error;
    entry->is_stored = read->row_count > 0;
    if (!entry->is_stored) return;
    const bool expires = !value_is_null(&row[EXPIRES_AT]);
    if (row[IS_HASH].kind != VALUE_INT || row[VALUE].kind != VALUE_STRING ||
        (expires && row[EXPIRES_AT].kind != VALUE_DATETIME)) {
        entry->error = redis_keyspace_altered(group);
        return;
    }
    const int64_t expires_ms = expires ? temporal_to_epoch_us(row[EXPIRES_AT].i) / 1000 : 0;
    if (expires && expires_ms <= group->now_ms) return;
    entry->type = row[IS_HASH].i != 0 ? REDIS_HASH_TYPE : REDIS_STRING_TYPE;
    entry->value = value_slice(&row[VALUE]);
    entry->expires_ms = expires_ms;
    entry->version = row[VERSION].kind == VALUE_INT ? row[VERSION].u : 0;
}

static struct value expiry_value(int64_t expires_ms) {
    int64_t packed;
    if (expires_ms == 0) return value_null();
    enum status status = temporal_from_epoch_us(expires_ms * 1000, &packed);
    CHECK(status == STATUS_OK); /* redis_set_expiry has limited the time. */
    return value_of_temporal(VALUE_DATETIME, packed, 3);
}

void redis_keyspace_write(struct redis_group *group, struct redis_entry *entry) {
    const bool was_stored = entry->is_stored;
    entry->is_dirty = false;
    entry->is_stored = entry->type != REDIS_ABSENT;
    if (!was_stored && !entry->is_stored) return;
    struct key_operation *write = redis_add_operation(group, &group->writes);
    *write =
        (struct key_operation){.kind = KEY_DELETE, .target = &target, .key = key_of(group, entry)};
    if (!entry->is_stored) return;
    redis_hash_pack(group, entry);
    struct value *values = arena_alloc(group->arena, COLUMN_COUNT * sizeof *values);
    values[IS_HASH] = value_of_int(entry->type == REDIS_HASH_TYPE);
    values[VALUE] = value_of_binary(entry->value);
    values[EXPIRES_AT] = expiry_value(entry->expires_ms);
    values[VERSION] = value_of_int((int64_t)(random_u64(&group->session->random) >> 1));
    write->kind = KEY_UPSERT;
    write->values = values;
}

/* ---- creating the table ---- */

bool redis_keyspace_is_missing(const struct key_operation *operation) {
    const uint16_t number = operation->error->number;
    return (number == ER_NO_SUCH_TABLE || number == ER_BAD_DB_ERROR) &&
           (operation->kind == KEY_STATEMENT || operation->target == &target);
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

struct creation {
    struct result_sink sink;
    struct redis_group *group;
    struct key_error *error;
};

static void on_ok(struct result_sink *sink, const struct result_ok *ok) { (void)sink, (void)ok; }

static void on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                     struct slice message) {
    struct creation *creation = CONTAINER_OF(sink, struct creation, sink);
    struct arena *arena = creation->group->arena;
    (void)sqlstate;
    creation->error = arena_new(arena, struct key_error);
    creation->error->number = number;
    creation->error->message = slice_of_text(
        arena_printf(arena,
                     "the table " REDIS_KEYSPACE " is missing, and cannot be created: %s. The "
                     "first write of an account with the CREATE privilege creates it",
                     arena_text(arena, message)));
}

bool redis_keyspace_create(struct redis_group *group) {
    struct creation creation = {.sink = {.ok = on_ok, .error = on_error}, .group = group};
    for (size_t i = 0; i < ARRAY_COUNT(definition) && creation.error == NULL; i++)
        session_query(group->session, slice_of_text(definition[i]), &creation.sink);
    if (creation.error != NULL) group->error = creation.error;
    return creation.error == NULL;
}
