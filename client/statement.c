/* statement.c: the SQL text of the operations, and the application's own statements.
 *
 *     read    SELECT c FROM t WHERE a=? AND b=? [LOCK IN SHARE MODE | FOR UPDATE]
 *     reads   SELECT a,b,c FROM t WHERE (a,b) IN ((?,?),(?,?))
 *     insert  INSERT INTO t (a,b,c) VALUES (?,?,?)
 *     upsert  the same, for one or more rows, with ON DUPLICATE KEY UPDATE c=VALUES(c)
 *     update  UPDATE t SET c=? WHERE a=? AND b=?
 *     delete  DELETE FROM t WHERE a=? AND b=?
 *
 * The statements name their columns, so they keep their meaning when the table gets more.
 */
#include <strings.h>

#include "client/private.h"
#include "row/mysql_error.h"

static void put_name(struct vector *sql, const char *name) {
    vector_text(sql, "`");
    for (; *name != '\0'; name++) {
        if (*name == '`') vector_text(sql, "`");
        vector_bytes(sql, name, 1);
    }
    vector_text(sql, "`");
}

void tessera_statement_put_table(struct vector *sql, const char *database, const char *name) {
    if (database != NULL) {
        put_name(sql, database);
        vector_text(sql, ".");
    }
    put_name(sql, name);
}

/* A range of a table's columns. */
struct columns {
    const struct table_column *first;
    size_t count;
};

static struct columns key_of(const struct tessera_table *table) {
    return (struct columns){table->columns, table->key_count};
}

static struct columns values_of(const struct tessera_table *table) {
    return (struct columns){table->columns + table->key_count, table->column_count};
}

static struct columns all_of(const struct tessera_table *table) {
    return (struct columns){table->columns, table->key_count + table->column_count};
}

/* Appends the pattern for each column. In it, @ stands for the column's name. */
static void put_each(struct vector *sql, struct columns columns, const char *pattern,
                     const char *separator) {
    for (size_t i = 0; i < columns.count; i++) {
        if (i > 0) vector_text(sql, separator);
        for (const char *at = pattern; *at != '\0'; at++) {
            if (*at == '@') put_name(sql, columns.first[i].name);
            if (*at != '@') vector_bytes(sql, at, 1);
        }
    }
}

static void put_tuple(struct vector *sql, struct columns columns, const char *pattern) {
    vector_text(sql, "(");
    put_each(sql, columns, pattern, ",");
    vector_text(sql, ")");
}

static void put_head(struct vector *sql, const char *words, const struct tessera_table *table) {
    vector_text(sql, words);
    tessera_statement_put_table(sql, table->database, table->name);
}

static void put_where(struct vector *sql, const struct tessera_table *table) {
    vector_text(sql, " WHERE ");
    put_each(sql, key_of(table), "@=?", " AND ");
}

static void put_where_in(struct vector *sql, const struct tessera_table *table, uint32_t count) {
    struct columns key = key_of(table);
    vector_text(sql, " WHERE ");
    for (uint32_t i = 0; i <= count; i++) {
        const char *pattern = i == 0 ? "@" : "?";
        if (i > 0) vector_text(sql, i == 1 ? " IN (" : ",");
        if (key.count == 1) put_each(sql, key, pattern, "");
        if (key.count > 1) put_tuple(sql, key, pattern);
    }
    vector_text(sql, ")");
}

size_t tessera_statement_key_columns(const struct tessera_table *table, uint32_t key_count) {
    return key_count > 1 || table->column_count == 0 ? table->key_count : 0;
}

static void put_read(struct vector *sql, const struct tessera_table *table, uint32_t key_count) {
    bool has_key = tessera_statement_key_columns(table, key_count) > 0;
    vector_text(sql, "SELECT ");
    put_each(sql, has_key ? all_of(table) : values_of(table), "@", ",");
    put_head(sql, " FROM ", table);
    if (key_count == 1) put_where(sql, table);
    if (key_count > 1) put_where_in(sql, table, key_count);
}

static void put_insert(struct vector *sql, const struct tessera_table *table, uint32_t row_count) {
    put_head(sql, "INSERT INTO ", table);
    vector_text(sql, " ");
    put_tuple(sql, all_of(table), "@");
    for (uint32_t i = 0; i < row_count; i++) {
        vector_text(sql, i == 0 ? " VALUES " : ",");
        put_tuple(sql, all_of(table), "?");
    }
}

/* Appends the assignments of the handle's columns. SQL needs at least one, so a handle without
 * columns assigns a key column to itself. */
static void put_assignments(struct vector *sql, const struct tessera_table *table,
                            const char *pattern) {
    put_each(sql, values_of(table), pattern, ",");
    if (table->column_count == 0) put_each(sql, (struct columns){table->columns, 1}, "@=@", "");
}

/* ON DUPLICATE KEY UPDATE changes the row that conflicts in any unique key, but an upsert must
 * change no row with another key. This assignment changes nothing if the keys are equal, and fails
 * otherwise. An overflow is the one error that an expression can raise in every SQL mode. */
static void put_upsert_guard(struct vector *sql, const struct tessera_table *table) {
    struct columns first = {table->columns, 1};
    put_each(sql, first, "@=IF(EXP(IF(", "");
    put_each(sql, key_of(table), "@<=>VALUES(@)", " AND ");
    put_each(sql, first, ",0,1000)),@,NULL)", "");
}

bool tessera_statement_is_upsert_conflict(const struct operation *operation,
                                          const struct tessera_error *error) {
    return operation->kind == OPERATION_UPSERT && operation->table->has_other_unique_key &&
           error->number == ER_DATA_OUT_OF_RANGE && strcasestr(error->message, "exp(") != NULL;
}

static void put_upsert(struct vector *sql, const struct tessera_table *table, uint32_t row_count) {
    put_insert(sql, table, row_count);
    vector_text(sql, " ON DUPLICATE KEY UPDATE ");
    if (table->has_other_unique_key) {
        put_upsert_guard(sql, table);
        if (table->column_count == 0) return;
        vector_text(sql, ",");
    }
    put_assignments(sql, table, "@=VALUES(@)");
}

void tessera_statement_put(struct vector *sql, const struct operation *operation,
                           uint32_t key_count) {
    const struct tessera_table *table = operation->table;
    switch (operation->kind) {
    case OPERATION_READ: put_read(sql, table, key_count); return;
    case OPERATION_READ_SHARED:
        put_read(sql, table, 1);
        vector_text(sql, " LOCK IN SHARE MODE");
        return;
    case OPERATION_READ_EXCLUSIVE:
        put_read(sql, table, 1);
        vector_text(sql, " FOR UPDATE");
        return;
    case OPERATION_INSERT: put_insert(sql, table, 1); return;
    case OPERATION_UPSERT: put_upsert(sql, table, key_count); return;
    case OPERATION_UPDATE:
        put_head(sql, "UPDATE ", table);
        vector_text(sql, " SET ");
        put_assignments(sql, table, "@=?");
        put_where(sql, table);
        return;
    case OPERATION_DELETE:
        put_head(sql, "DELETE FROM ", table);
        put_where(sql, table);
        return;
    case OPERATION_QUERY: vector_text(sql, operation->statement->sql); return;
    }
}

/* ---- The application's statements ---- */

static bool begins_with(const char *sql, const char *word) {
    sql += strspn(sql, " \t\r\n(");
    return strncasecmp(sql, word, strlen(word)) == 0;
}

enum tessera_status tessera_statement_open(struct tessera_connection *connection, const char *sql,
                                           struct tessera_statement **statement_out) {
    /* WITH counts as a write, because UPDATE or DELETE may follow it. */
    static const char *const writes[] = {"WITH", "INSERT", "REPLACE", "UPDATE", "DELETE"};
    bool is_write = false;
    *statement_out = NULL;
    if (sql == NULL) sql = "";
    for (size_t i = 0; i < ARRAY_COUNT(writes); i++) is_write |= begins_with(sql, writes[i]);
    if (!is_write && !begins_with(sql, "SELECT")) {
        return tessera_failure_set(&connection->failure, TESSERA_INVALID,
                                   "a statement must begin with SELECT, WITH, INSERT, REPLACE, "
                                   "UPDATE or DELETE. Use a MySQL client for others");
    }
    struct tessera_statement *statement = tessera_heap_take(&connection->heap, sizeof *statement);
    const char *text = tessera_heap_copy(&connection->heap, slice_of_text(sql));
    if (statement == NULL || text == NULL) return tessera_failure_no_memory(&connection->failure);
    *statement =
        (struct tessera_statement){.connection = connection, .sql = text, .writes = is_write};
    *statement_out = statement;
    return TESSERA_OK;
}
