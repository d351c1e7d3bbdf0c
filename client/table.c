/* table.c: table handles, which are made from the output of SHOW FULL COLUMNS and SHOW KEYS.
 *
 * The library checks that a handle's key is a unique index, because an update or delete by any
 * other columns would silently change many rows.
 */
#include <stdlib.h>
#include <strings.h>

#include "client/private.h"

/* The positions of the columns in the two outputs. */
enum { COLUMN_NAME = 0, COLUMN_TYPE = 1, COLUMN_COLLATION = 2, COLUMN_EXTRA = 6 };
enum { INDEX_IS_NOT_UNIQUE = 1, INDEX_NAME = 2, INDEX_COLUMN = 4, INDEX_PREFIX = 7 };

/* A handle that is being made. */
struct builder {
    struct tessera_table *table;
    const struct tessera_result *columns, *indexes;
    size_t count; /* The entries of table->columns so far. */
    struct failure *failure;
};

/* Returns "" for NULL, and for a column that the server did not send. */
static const char *cell(const struct tessera_result *result, size_t row, size_t column) {
    if (column >= result->column_count) return "";
    const struct tessera_value *value = &result->values[row * result->column_count + column];
    return value->type == TESSERA_TEXT ? value->as.bytes.data : "";
}

/* Returns whether the text is one of the words, or begins with one and "(" or " ". */
static bool is_one_of(const char *text, const char *words) {
    size_t size = strcspn(text, "( ");
    while (*words != '\0') {
        size_t word_size = strcspn(words, " ");
        if (word_size == size && strncasecmp(text, words, size) == 0) return true;
        words += word_size + strspn(words + word_size, " ");
    }
    return false;
}

static enum key_class key_class_of(const char *type, const char *collation) {
    if (is_one_of(type, "tinyint smallint mediumint int bigint"))
        return strstr(type, "unsigned") != NULL ? KEY_UNSIGNED : KEY_SIGNED;
    if (is_one_of(type, "decimal float double bit year")) return KEY_NUMBER;
    if (is_one_of(type, "binary varbinary tinyblob blob mediumblob longblob")) return KEY_BYTES;
    if (!is_one_of(type, "char varchar tinytext text mediumtext longtext")) return KEY_OTHER;
    if (is_one_of(collation, "ascii_bin latin1_bin utf8_bin utf8mb3_bin utf8mb4_bin"))
        return KEY_TEXT_PADDED;
    /* CHAR is left out, because it loses its trailing spaces when it is read. */
    bool is_exact = is_one_of(collation, "utf8mb4_0900_bin") && is_one_of(type, "varchar");
    return is_exact ? KEY_TEXT_EXACT : KEY_TEXT;
}

/* ---- Columns ---- */

static bool has_column(const struct builder *builder, const char *name) {
    for (size_t i = 0; i < builder->count; i++) {
        if (strcasecmp(builder->table->columns[i].name, name) == 0) return true;
    }
    return false;
}

static enum tessera_status add_column(struct builder *builder, const char *name) {
    const struct tessera_result *columns = builder->columns;
    struct tessera_table *table = builder->table;
    size_t row = 0;
    while (row < columns->row_count && strcasecmp(cell(columns, row, COLUMN_NAME), name) != 0)
        row++;
    if (row == columns->row_count) {
        return tessera_failure_set(builder->failure, TESSERA_INVALID,
                                   "table %s has no column '%s' that this account may use",
                                   table->name, name);
    }
    if (has_column(builder, name)) {
        return tessera_failure_set(builder->failure, TESSERA_INVALID,
                                   "column '%s' appears twice in the key and the columns", name);
    }
    const char *copy = tessera_heap_copy(&table->heap, slice_of_text(name));
    if (copy == NULL) return tessera_failure_no_memory(builder->failure);
    table->columns[builder->count++] = (struct table_column){
        copy, key_class_of(cell(columns, row, COLUMN_TYPE), cell(columns, row, COLUMN_COLLATION))};
    return TESSERA_OK;
}

/* Cuts the first name off a list, in place. Returns NULL if the list is malformed. */
static char *cut_name(char **list) {
    char *name = *list + strspn(*list, " "), *at = name, *end = name;
    if (*name == '`') {
        for (at++; *at != '`' || at[1] == '`'; at++) {
            if (*at == '\0') return NULL;
            if (*at == '`') at++;
            *end++ = *at;
        }
        at += 1 + strspn(at + 1, " ");
    } else {
        at += strcspn(at, ",");
        for (end = at; end > name && end[-1] == ' ';) end--;
    }
    if (end == name || (*at != ',' && *at != '\0')) return NULL;
    *list = *at == ',' ? at + 1 : NULL;
    *end = '\0';
    return name;
}

static enum tessera_status add_listed(struct builder *builder, const char *names) {
    if (*names == '\0') return TESSERA_OK;
    char *list = tessera_heap_copy(&builder->table->heap, slice_of_text(names));
    if (list == NULL) return tessera_failure_no_memory(builder->failure);
    enum tessera_status status = TESSERA_OK;
    while (list != NULL && status == TESSERA_OK) {
        const char *name = cut_name(&list);
        if (name == NULL) {
            return tessera_failure_set(builder->failure, TESSERA_INVALID,
                                       "'%s' is not a list of names with commas between them",
                                       names);
        }
        status = add_column(builder, name);
    }
    return status;
}

static enum tessera_status add_remaining(struct builder *builder) {
    enum tessera_status status = TESSERA_OK;
    for (size_t row = 0; row < builder->columns->row_count && status == TESSERA_OK; row++) {
        const char *name = cell(builder->columns, row, COLUMN_NAME);
        const char *extra = cell(builder->columns, row, COLUMN_EXTRA);
        /* The space excludes DEFAULT_GENERATED, which is an ordinary column. */
        bool is_special = strstr(extra, " GENERATED") != NULL || strstr(extra, "INVISIBLE") != NULL;
        if (!is_special && !has_column(builder, name)) status = add_column(builder, name);
    }
    return status;
}

/* ---- The key ---- */

static enum tessera_status add_primary_key(struct builder *builder) {
    const struct tessera_result *indexes = builder->indexes;
    enum tessera_status status = TESSERA_OK;
    for (size_t row = 0; row < indexes->row_count && status == TESSERA_OK; row++) {
        if (strcmp(cell(indexes, row, INDEX_NAME), "PRIMARY") == 0)
            status = add_column(builder, cell(indexes, row, INDEX_COLUMN));
    }
    if (status != TESSERA_OK || builder->count > 0) return status;
    return tessera_failure_set(builder->failure, TESSERA_INVALID,
                               "table %s has no primary key. Add one, or name a unique key",
                               builder->table->name);
}

/* Compares the columns so far with each unique index. The rows of an index are adjacent. */
static enum tessera_status check_key(struct builder *builder) {
    const struct tessera_result *indexes = builder->indexes;
    bool is_unique = false;
    for (size_t first = 0, end = 0; first < indexes->row_count; first = end) {
        const char *index = cell(indexes, first, INDEX_NAME);
        bool is_covered = true, has_prefix = false;
        for (; end < indexes->row_count && strcmp(cell(indexes, end, INDEX_NAME), index) == 0;
             end++) {
            is_covered &= has_column(builder, cell(indexes, end, INDEX_COLUMN));
            has_prefix |= *cell(indexes, end, INDEX_PREFIX) != '\0';
        }
        if (strcmp(cell(indexes, first, INDEX_IS_NOT_UNIQUE), "0") != 0) continue;
        bool is_key = is_covered && end - first == builder->count;
        builder->table->has_other_unique_key |= !is_key || is_unique || has_prefix;
        is_unique |= is_key;
    }
    if (is_unique) return TESSERA_OK;
    return tessera_failure_set(builder->failure, TESSERA_INVALID,
                               "the key is not a unique index of table %s. Use tessera_query for "
                               "other conditions",
                               builder->table->name);
}

static enum tessera_status build(struct builder *builder,
                                 const struct tessera_table_options *options) {
    struct tessera_table *table = builder->table;
    struct client_heap *heap = &table->heap;
    table->name = tessera_heap_copy(heap, slice_of_text(options->name));
    table->columns = tessera_heap_take(heap, builder->columns->row_count * sizeof *table->columns);
    if (options->database != NULL)
        table->database = tessera_heap_copy(heap, slice_of_text(options->database));
    if (table->name == NULL || table->columns == NULL ||
        (options->database != NULL && table->database == NULL)) {
        return tessera_failure_no_memory(builder->failure);
    }
    enum tessera_status status =
        options->key == NULL ? add_primary_key(builder) : add_listed(builder, options->key);
    if (status == TESSERA_OK) status = check_key(builder);
    if (status != TESSERA_OK) return status;
    table->key_count = builder->count;
    table->can_group_reads = true;
    for (size_t i = 0; i < table->key_count; i++)
        table->can_group_reads &= table->columns[i].key_class <= KEY_TEXT_PADDED;
    status =
        options->columns == NULL ? add_remaining(builder) : add_listed(builder, options->columns);
    table->column_count = builder->count - table->key_count;
    return status;
}

/* ---- Handles ---- */

/* Runs the two SHOW statements. The batch must be closed without another submission. */
static enum tessera_status describe(struct tessera_batch *batch,
                                    const struct tessera_table_options *options) {
    static const char *const heads[] = {"SHOW FULL COLUMNS FROM ", "SHOW KEYS FROM "};
    struct tessera_connection *connection = batch->connection;
    struct tessera_statement statements[ARRAY_COUNT(heads)];
    struct vector texts[ARRAY_COUNT(heads)] = {0};
    bool has_memory = true;
    for (size_t i = 0; i < ARRAY_COUNT(heads); i++) {
        vector_text(&texts[i], heads[i]);
        tessera_statement_put_table(&texts[i], options->database, options->name);
        vector_zeros(&texts[i], 1);
        has_memory &= !texts[i].failed;
        statements[i] = (struct tessera_statement){
            .connection = connection, .sql = (const char *)texts[i].data, .is_direct = true};
        (void)tessera_query(batch, &statements[i], NULL, 0);
    }
    enum tessera_status status = has_memory ? tessera_execute(batch, TESSERA_AUTOCOMMIT)
                                            : tessera_failure_no_memory(&connection->failure);
    for (size_t i = 0; i < ARRAY_COUNT(heads); i++) tessera_vector_free(&texts[i]);
    return status;
}

static enum tessera_status fill(struct tessera_table *table, struct tessera_batch *batch,
                                const struct tessera_table_options *options) {
    struct failure *failure = &batch->connection->failure;
    table->connection = batch->connection;
    table->heap.total_max = SIZE_MAX;
    enum tessera_status status = describe(batch, options);
    if (status != TESSERA_OK) return status;
    struct builder builder = {.table = table,
                              .columns = tessera_batch_result(batch, 0),
                              .indexes = tessera_batch_result(batch, 1),
                              .failure = failure};
    /* The limit is MySQL's. It bounds the quadratic searches above. */
    if (builder.columns->row_count > 4096 || builder.indexes->row_count > 4096)
        return tessera_failure_set(failure, TESSERA_INVALID, "the table has too many columns");
    return build(&builder, options);
}

enum tessera_status tessera_table_open(struct tessera_connection *connection,
                                       const struct tessera_table_options *options,
                                       struct tessera_table **table_out) {
    struct failure *failure = &connection->failure;
    *table_out = NULL;
    if (options == NULL || options->name == NULL)
        return tessera_failure_set(failure, TESSERA_INVALID, "the table has no name");
    if (connection->pipeline.open_txn != 0) {
        return tessera_failure_set(failure, TESSERA_INVALID,
                                   "a transaction is open. Open the table before it begins");
    }
    struct tessera_table *table = calloc(1, sizeof *table);
    struct tessera_batch *batch = tessera_batch_open(connection);
    enum tessera_status status = table == NULL || batch == NULL ? tessera_failure_no_memory(failure)
                                                                : fill(table, batch, options);
    tessera_batch_close(batch);
    if (status != TESSERA_OK) {
        tessera_table_free(table);
        return status;
    }
    SLIST_INSERT_HEAD(&connection->tables, table, link);
    *table_out = table;
    return TESSERA_OK;
}

void tessera_table_free(struct tessera_table *table) {
    if (table != NULL) tessera_heap_free(&table->heap);
    free(table);
}

size_t tessera_table_key_count(const struct tessera_table *table) { return table->key_count; }

size_t tessera_table_column_count(const struct tessera_table *table) { return table->column_count; }

const char *tessera_table_key_name(const struct tessera_table *table, size_t index) {
    return index < table->key_count ? table->columns[index].name : NULL;
}

const char *tessera_table_column_name(const struct tessera_table *table, size_t index) {
    return index < table->column_count ? table->columns[table->key_count + index].name : NULL;
}
