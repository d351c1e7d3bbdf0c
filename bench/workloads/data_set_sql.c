/* data_set_sql.c: a benchmark's tables in a SQL database.
 *
 *   (DATA-SET-SQL-1) Tables are created only in a database that is empty, or in place of the
 *       same workload's tables. The table with the record is the first to be created and the last
 *       to be dropped. While the record names a workload, the tables with that workload's names are
 *       therefore the benchmark's own.
 *   (DATA-SET-SQL-2) A database is dropped only if the record says that the benchmark has created
 *       it, and if nothing else is left in it.
 */
#include <stdio.h>

#include "bench/workloads/data_set.h"
#include "bench/workloads/statement.h"

#define TESSERA_MARK "-tessera-"

/* The versions look like "8.4.2", "10.11.19-MariaDB-0+deb12u1" and "8.4.3-tessera-0.9.0". */
static void sql_identify(struct client *client) {
    struct bench *bench = client->bench;
    const struct reply reply = bench_text(client, "SELECT @@version");
    const char *version = reply_text(&reply, 0, 0), *own = strstr(version, TESSERA_MARK);
    const char *product = strstr(version, "MariaDB") != NULL ? "MariaDB" : "MySQL";
    bench->is_tessera = own != NULL;
    bench->server_name =
        own != NULL
            ? arena_printf(bench->arena, "Tessera %s", own + strlen(TESSERA_MARK))
            : arena_printf(bench->arena, "%s %.*s", product, (int)strcspn(version, "-"), version);
}

static bool database_is_empty(struct client *client) {
    const char *name = client->bench->database;
    const struct reply reply = bench_text(
        client,
        "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = '%s' UNION ALL "
        "SELECT 1 FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = '%s' UNION ALL "
        "SELECT 1 FROM information_schema.EVENTS WHERE EVENT_SCHEMA = '%s' LIMIT 1",
        name, name, name);
    return client_is_ok(client) && reply.row_count == 0;
}

static struct data_set sql_find(struct client *client) {
    if (database_is_empty(client)) return (struct data_set){.state = DATA_SET_ABSENT};
    const struct reply table =
        bench_text(client,
                   "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = '%s' AND "
                   "TABLE_NAME = '" DATA_SET_RECORD "'",
                   client->bench->database);
    if (table.row_count == 0) return (struct data_set){.state = DATA_SET_FOREIGN};
    const struct reply record = bench_text(
        client, "SELECT benchmark, scale, owns_database, is_loaded FROM " DATA_SET_RECORD);
    if (record.row_count != 1) return (struct data_set){.state = DATA_SET_FOREIGN};
    struct data_set set = {.state = reply_number(&record, 0, 3) != 0 ? DATA_SET_LOADED
                                                                     : DATA_SET_PARTIAL,
                           .scale = reply_real(&record, 0, 1),
                           .owns_database = reply_number(&record, 0, 2) != 0};
    snprintf(set.layout, sizeof set.layout, "%s", reply_text(&record, 0, 0));
    return set;
}

static void table_create(struct client *client, const struct bench_table *table) {
    struct buffer text = buffer_of(&client->arena);
    buffer_printf(&text, "CREATE TABLE %s (%s", table->name, table->columns);
    for (uint32_t i = 0; i < BENCH_INDEXES_MAX && table->indexes[i] != NULL; i++)
        buffer_printf(&text, ", KEY index%u (%s)", i + 1, table->indexes[i]);
    const bool has_options = client->bench->is_tessera && table->tessera_options != NULL;
    buffer_printf(&text, ") %s", has_options ? table->tessera_options : "");
    bench_text_of(client, buffer_slice(&text));
}

static void sql_create(struct client *client, struct data_set *set) {
    const struct bench *bench = client->bench;
    const struct reply existing =
        bench_text(client, "SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '%s'",
                   bench->database);
    set->owns_database = existing.row_count == 0;
    if (set->owns_database) bench_text(client, "CREATE DATABASE `%s`", bench->database);
    bench_text(client, "USE `%s`", bench->database);
    bench_text(client, "CREATE TABLE " DATA_SET_RECORD " (benchmark VARCHAR(40) PRIMARY KEY, "
                       "scale DOUBLE, owns_database BOOL, is_loaded BOOL)");
    bench_text(client, "INSERT INTO " DATA_SET_RECORD " VALUES ('%s', %.17g, %d, 0)", set->layout,
               set->scale, set->owns_database);
    for (uint32_t i = 0; i < bench->workload->table_count; i++)
        table_create(client, &bench->workload->tables[i]);
}

static void sql_complete(struct client *client, const struct data_set *set) {
    const struct workload *workload = client->bench->workload;
    do {
        for (uint32_t i = 0; i < workload->table_count; i++)
            bench_text(client, "ANALYZE TABLE %s", workload->tables[i].name);
        bench_text(client, "UPDATE " DATA_SET_RECORD " SET is_loaded = 1 WHERE benchmark = '%s'",
                   set->layout);
    } while (client_recover(client));
}

static void sql_remove(struct client *client, const struct data_set *set) {
    const struct bench *bench = client->bench;
    struct buffer text = buffer_of(&client->arena);
    for (uint32_t i = 0; i < bench->workload->table_count; i++)
        buffer_printf(&text, "%s %s", i == 0 ? "DROP TABLE IF EXISTS" : ",",
                      bench->workload->tables[i].name);
    do bench_text_of(client, buffer_slice(&text));
    while (client_recover(client));
    bench_text(client, "DROP TABLE " DATA_SET_RECORD); /* DATA-SET-SQL-1 */
    if (set->owns_database && database_is_empty(client))
        bench_text(client, "DROP DATABASE `%s`", bench->database); /* DATA-SET-SQL-2 */
}

const struct data_store sql_data_store = {.identify = sql_identify,
                                          .find = sql_find,
                                          .create = sql_create,
                                          .complete = sql_complete,
                                          .remove = sql_remove};
