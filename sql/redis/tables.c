/* tables.c: the definitions of the tables in the database `redis`, and their creation.
 *
 *   (REDIS-TABLES-1) The server creates a missing table for any account that may insert into it.
 *       The definitions are fixed, so the account gains nothing that it could choose.
 *   (REDIS-TABLES-2) The *origin* is a digest of the cluster's identity and of the ids of the three
 *       tables. Another cluster has another one, and so has this one after a table was replaced.
 */
#include "cluster/monitor/tables.h"
#include "base/codec/digest.h"
#include "cluster/binlog/client.h"
#include "cluster/database_quota.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/persisted.h"
#include "sql/redis/private.h"
#include "sql/statement/backup.h"

static const char *const names[] = {REDIS_KEYSPACE_TABLE, REDIS_FIELDS_TABLE, REDIS_HASHES_TABLE};

/* The most other tables of the database whose sizes an eviction asks for. */
#define OTHER_TABLES_MAX 256

/* `version` changes with every write, so that WATCH notices one that stores the same value again.
 * `position` orders the keys for SCAN, whose cursor must be a number. The constraint repeats
 * header_check of split_hash.c, because a hash whose row SQL had renamed would lose its fields. Its
 * name ends with a number, since a former keyspace may have kept its own under another name. */
#define KEYSPACE_DEFINITION                                                                        \
    "CREATE TABLE IF NOT EXISTS " REDIS_KEYSPACE " ("                                              \
    "db TINYINT UNSIGNED NOT NULL DEFAULT 0, "                                                     \
    "name VARBINARY(3000) NOT NULL, "                                                              \
    "is_hash BOOLEAN NOT NULL DEFAULT FALSE, "                                                     \
    "value LONGBLOB NOT NULL, "                                                                    \
    "expires_at DATETIME(3), "                                                                     \
    "version BIGINT NOT NULL DEFAULT 0, "                                                          \
    "position INT UNSIGNED AS (CRC32(name)) VIRTUAL INVISIBLE, "                                   \
    "PRIMARY KEY (db, name), KEY by_position (db, position), KEY by_expiry (expires_at), "         \
    "CONSTRAINT rename_or_copy_large_hashes_with_redis_commands_%u CHECK (is_hash <> 2 OR "        \
    "SUBSTRING_INDEX(value, ' ', -1) = "                                                           \
    "CONV(HEX(REVERSE(UNHEX(LEFT(SHA2(CONCAT(CHAR(db), name), 256), 8)))), 16, 10))"               \
    ") COMMENT 'NDB_TABLE=TTL=0@expires_at'"
static_assert(REDIS_KEY_BYTES_MAX == 3000, "the size of the columns `name`");

static const char *const split_definitions[] = {
    "CREATE TABLE IF NOT EXISTS " REDIS_FIELDS " ("
    "id BIGINT UNSIGNED NOT NULL, "
    "digest BINARY(16) NOT NULL, "
    "field LONGBLOB NOT NULL, "
    "value LONGBLOB NOT NULL, "
    "PRIMARY KEY (id, digest)"
    ") SHARD_KEY = (id)",
    "CREATE TABLE IF NOT EXISTS " REDIS_HASHES " ("
    "id BIGINT UNSIGNED NOT NULL PRIMARY KEY, "
    "db TINYINT UNSIGNED NOT NULL, "
    "name VARBINARY(3000) NOT NULL, "
    "origin INT UNSIGNED NOT NULL)",
    NULL,
};

const struct table *redis_find_table(const struct sql_server *server, const char *name) {
    const struct schema *schema = schema_current(server->options.cluster);
    return schema == NULL
               ? NULL
               : schema_table(schema, SLICE_LITERAL(REDIS_DATABASE), slice_of_text(name));
}

uint32_t redis_tables_origin(const struct sql_server *server) { /* REDIS-TABLES-2 */
    struct server_identity identity;
    uint64_t ids[ARRAY_COUNT(names)];
    uint8_t digest[DIGEST_SHA256_BYTES];
    if (!cluster_server_identity(server->options.cluster, &identity)) return 0;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct table *table = redis_find_table(server, names[i]);
        if (table == NULL) return 0;
        ids[i] = table->definition->id;
    }
    const struct slice parts[] = {slice_of(identity.uuid, sizeof identity.uuid),
                                  slice_of(ids, sizeof ids)};
    digest_sha256(parts, ARRAY_COUNT(parts), digest);
    struct reader reader = reader_of(slice_of(digest, sizeof digest));
    const uint32_t origin = reader_u32(&reader);
    return MAX(origin, 1u);
}

bool redis_may_clean(struct sql_server *server) {
    const struct schema *schema = schema_current(server->options.cluster);
    if (schema == NULL) return false;
    persisted_renew(server, schema);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct table *table = redis_find_table(server, names[i]);
        if (table != NULL && restore_owns(schema, table->definition)) return false;
    }
    return !server->is_read_only && persisted_is_loaded(server);
}

bool redis_may(struct session *session, uint64_t privileges, const char *table) {
    struct schema *const outer = session->schema;
    session->schema = schema_hold(session_cluster(session));
    const uint64_t held =
        privilege_table(session, SLICE_LITERAL(REDIS_DATABASE), slice_of_text(table));
    schema_release(session_cluster(session), session->schema);
    session->schema = outer;
    return (held & privileges) == privileges;
}

/* Returns false if a shard has not answered. */
static bool add_size(const struct table_size *size, uint64_t *bytes_io) {
    for (uint32_t shard = 0; shard < size->shard_count; shard++) {
        if (!size->has_answered[shard]) return false;
        for (uint32_t partition = 0; partition < size->partition_count; partition++)
            for (uint32_t index = 0; index < size->index_count; index++)
                *bytes_io += table_size_cell(size, partition, index, shard)->bytes;
    }
    return true;
}

void redis_measure_tables(struct session *session, struct arena *arena) {
    struct cluster *cluster = session_cluster(session);
    struct table_size sizes[ARRAY_COUNT(names)] = {0};
    uint32_t count = 0;
    uint64_t bytes = 0;
    struct database_use use;
    /* A quota counts less overhead, and clients compare the figure with maxmemory. */
    const enum status status =
        database_quota_measure(cluster, session->waiter, SLICE_LITERAL(REDIS_DATABASE), &use);
    if (status == STATUS_OK) session->server->redis_stored_bytes = use.stored_bytes;
    if (status != STATUS_NOT_FOUND) return;
    CHECK(session->schema == NULL);
    session->schema = schema_hold(cluster);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        sizes[count].table = redis_find_table(session->server, names[i]);
        count += sizes[count].table != NULL;
    }
    bool is_known = count == 0 ||
                    cluster_table_sizes(cluster, session->waiter, sizes, count, arena) == STATUS_OK;
    for (uint32_t i = 0; i < count && is_known; i++) is_known = add_size(&sizes[i], &bytes);
    schema_release(cluster, session->schema);
    session->schema = NULL;
    if (is_known) session->server->redis_stored_bytes = bytes;
}

static bool is_own_table(struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (slice_equal(name, slice_of_text(names[i]))) return true;
    return false;
}

uint64_t redis_other_tables_bytes(struct session *session, struct arena *arena) {
    struct cluster *cluster = session_cluster(session);
    const struct slice database = SLICE_LITERAL(REDIS_DATABASE);
    const struct table **tables = arena_array(arena, const struct table *, OTHER_TABLES_MAX);
    struct schema_cursor cursor = {0};
    struct slice name;
    uint32_t count = 0;
    CHECK(session->schema == NULL);
    session->schema = schema_hold(cluster);
    while (count < OTHER_TABLES_MAX &&
           schema_next_table(session->schema, database, &cursor, &name)) {
        tables[count] = is_own_table(name) ? NULL : schema_table(session->schema, database, name);
        count += tables[count] != NULL;
    }
    const uint64_t bytes = database_quota_measure_tables(cluster, session->waiter, tables, count);
    schema_release(cluster, session->schema);
    session->schema = NULL;
    return bytes;
}

const struct key_error *redis_table_altered(struct redis_group *group, const char *table) {
    return redis_own_error(
        group, arena_printf(group->arena,
                            "ERR the columns of the table %s have other types than the Redis port "
                            "needs; change them back, or rename the table",
                            table));
}

struct outcome {
    struct result_sink sink;
    struct arena *arena;
    struct key_error *error;
};

static void on_ok(struct result_sink *sink, const struct result_ok *ok) { (void)sink, (void)ok; }

static void on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                     struct slice message) {
    struct outcome *outcome = CONTAINER_OF(sink, struct outcome, sink);
    (void)sqlstate;
    outcome->error = arena_new(outcome->arena, struct key_error);
    outcome->error->number = number;
    outcome->error->message = arena_copy(outcome->arena, message);
}

const struct key_error *redis_run_sql(struct redis_group *group, const char *text) {
    struct outcome outcome = {.sink = {.ok = on_ok, .error = on_error}, .arena = group->arena};
    session_query(group->session, slice_of_text(text), &outcome.sink);
    return outcome.error;
}

static bool create(struct redis_group *group, const char *table, const char *const *definitions) {
    struct session *session = group->session;
    const struct key_error *cause = NULL;
    /* An administrator acts as such, because read_only does not apply to all accounts. */
    if (redis_may(session, PRIVILEGE(INSERT), table) && !redis_may(session, PRIVILEGE(CREATE), ""))
        session->client.kind = PRINCIPAL_REDIS; /* REDIS-TABLES-1 */
    for (; *definitions != NULL && cause == NULL; definitions++)
        cause = redis_run_sql(group, *definitions);
    session->client.kind = PRINCIPAL_CLIENT;
    if (cause == NULL) return true;
    struct key_error *error = arena_new(group->arena, struct key_error);
    error->number = cause->number;
    error->message = slice_of_text(
        arena_printf(group->arena,
                     "the table " REDIS_DATABASE ".%s is missing, and cannot be created: %s. The "
                     "first write of an account that may insert into it creates it",
                     table, arena_text(group->arena, cause->message)));
    group->error = error;
    return false;
}

bool redis_create_keyspace(struct redis_group *group) {
    const struct schema *schema = schema_current(session_cluster(group->session));
    const char *const definitions[] = {
        "CREATE DATABASE IF NOT EXISTS " REDIS_DATABASE,
        arena_printf(group->arena, KEYSPACE_DEFINITION,
                     schema == NULL ? 0 : (unsigned)schema_version(schema)),
        NULL};
    return create(group, REDIS_KEYSPACE_TABLE, definitions);
}

bool redis_create_split_tables(struct redis_group *group) {
    return create(group, REDIS_FIELDS_TABLE, split_definitions);
}
