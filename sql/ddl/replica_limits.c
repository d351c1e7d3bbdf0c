/* replica_limits.c: the limits of MySQL and InnoDB that Tessera does not have.
 *
 * The numbers are those of a server with default settings (MySQL manual, "Limits on Table Column
 * Count and Row Size" and "InnoDB Row Formats").
 */
#include "base/text.h"
#include "cluster/binlog/client.h"
#include "cluster/transaction.h"
#include "row/table/spatial_key.h"
#include "row/text/unicode.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/engine.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/replica.h"
#include "sql/expr/full_text.h"

#define MYSQL_ROW_BYTES_MAX    65535
#define MYSQL_KEY_COUNT_MAX    64
#define MYSQL_COLUMN_COUNT_MAX 1017
#define MEMBER_CHARS_MAX       255
#define FILE_NAME_BYTES_MAX    255
/* The defaults of innodb_ft_min_token_size, innodb_ft_max_token_size and ngram_token_size. */
#define WORD_CHARS_MIN 3
#define WORD_CHARS_MAX 84
#define NGRAM_CHARS    2
/* A page of 16 KiB must hold two records, and a compressed page one besides its header. */
#define PAGE_KIB                16
#define RECORD_BYTES_MAX        8125
#define COMPRESSED_HEADER_BYTES 128
#define RECORD_HEADER_BYTES     18 /* This includes the transaction id and the undo pointer. */
#define ROW_ID_BYTES            6
/* A value moves to an overflow page only if it is longer than this. */
#define INLINE_BYTES_MAX 40
/* The row formats COMPACT and REDUNDANT keep a prefix of such a value and a pointer in the record,
 * and can index only that prefix. */
#define PREFIX_BYTES  768
#define POINTER_BYTES 20

bool ddl_is_logged(struct session *session) {
    return cluster_binlog(session_cluster(session)) != NULL && !session->is_unlogged;
}

bool ddl_is_replicated(const struct session *session) {
    return session->is_applier || session->binlog_input != NULL || session->gtid_next != NULL;
}

bool ddl_is_repeated(struct session *session) {
    return ddl_is_replicated(session) || session->history_tag.size > 0 ||
           (!session->settings->checks_foreign_keys &&
            settings_read(session, AST_SCOPE_SESSION, VARIABLE_unique_checks).i == 0);
}

bool ddl_loads_dump(struct session *session) {
    return ddl_is_repeated(session) && !ddl_is_replicated(session) &&
           session->history_tag.size == 0;
}

void ddl_note_obstacle(struct session *session, const char *obstacle) {
    if (session->frame->replica_obstacle == NULL) session->frame->replica_obstacle = obstacle;
}

enum status ddl_report_divergence(struct session *session, const char *action) {
    ddl_note_obstacle(session, action);
    if (!session->frame->repeats_mysql) return STATUS_OK;
    return diagnostics_error_text(session->frame->diagnostics, ER_NOT_SUPPORTED_YET,
                                  "A replica of MySQL cannot %s. Dump the table again, filter it "
                                  "out up to the GTIDs of that dump, and load it there",
                                  action);
}

static bool is_long(const struct column_type *type) {
    return column_kind_is_blob(type->kind) || type->kind == COLUMN_JSON;
}

static bool is_variable(const struct column_type *type) {
    return is_long(type) || type->kind == COLUMN_VARCHAR || type->kind == COLUMN_VARBINARY;
}

/* MySQL has a hidden column for an expression in a key, but not for Tessera's other purposes. */
static bool is_in_mysql(const struct table_definition *table, uint32_t column) {
    if ((table->columns[column].options & COLUMN_HIDDEN) == 0) return true;
    if (column_is_cell(&table->columns[column])) return false;
    for (uint32_t i = 1; i < table->index_count; i++)
        if (table->indexes[i].kind != INDEX_INVERTED &&
            index_has_column(&table->indexes[i], column))
            return true;
    return false;
}

static const char *row_obstacle(const struct table_definition *table) {
    uint32_t bytes = 0, null_count = 0, count = 0;
    bool is_fixed = true; /* Such a row has one more bit, which marks it as deleted. */
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_type *type = &table->columns[i].type;
        if (!is_in_mysql(table, i)) continue;
        count++;
        bytes += column_type_mysql_bytes(type);
        null_count += column_type_is_nullable(type);
        is_fixed = is_fixed && !is_variable(type);
    }
    if (count > MYSQL_COLUMN_COUNT_MAX)
        return "have more than 1,017 columns and expressions in keys in a table";
    if (bytes + (null_count + is_fixed + 7) / 8 <= MYSQL_ROW_BYTES_MAX) return NULL;
    return "have columns of more than 65,535 bytes in all. Change some of them to TEXT or BLOB";
}

static bool has_format(const struct table_definition *table, const char *name) {
    return slice_equal(storage_option_get(table, STORAGE_OPTION_ROW_FORMAT), slice_of_text(name));
}

static uint64_t block_kib_of(const struct table_definition *table) {
    const struct slice text = storage_option_get(table, STORAGE_OPTION_KEY_BLOCK_SIZE);
    uint64_t kib;
    return text_parse_u64(text, &kib) == STATUS_OK ? kib : 0;
}

static bool keeps_prefixes(const struct table_definition *table) {
    return has_format(table, "COMPACT") || has_format(table, "REDUNDANT");
}

/* Returns the most bytes that a value and its length take in a record. */
static uint32_t field_bytes(const struct column_type *type, uint32_t inline_bytes_max) {
    if (is_long(type)) return inline_bytes_max + 1;
    if (!column_kind_is_string(type->kind)) return column_type_mysql_bytes(type);
    const uint32_t bytes = column_type_bytes_max(type);
    if (!is_variable(type) && bytes == type->length) return bytes;
    return (bytes <= UINT8_MAX ? bytes : MIN(bytes, inline_bytes_max)) + 1;
}

static const char *record_obstacle(const struct table_definition *table) {
    const uint32_t inline_bytes_max =
        keeps_prefixes(table) ? PREFIX_BYTES + POINTER_BYTES : INLINE_BYTES_MAX;
    uint64_t bytes = RECORD_HEADER_BYTES, bytes_max = RECORD_BYTES_MAX, null_count = 0;
    if (primary_key_presented(table) == NULL) bytes += ROW_ID_BYTES;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if (column->options & (COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN)) continue;
        bytes += field_bytes(&column->type, inline_bytes_max);
        null_count += column_type_is_nullable(&column->type);
    }
    const uint64_t block_kib = block_kib_of(table);
    if (block_kib > 0) bytes_max = MIN(bytes_max, block_kib * KIB - COMPRESSED_HEADER_BYTES);
    if (bytes + (null_count + 7) / 8 <= bytes_max) return NULL;
    return "fit the longest rows of this table into a page of InnoDB";
}

static uint32_t part_bytes(const struct table_definition *table, const struct index_part *part) {
    const struct column_type *type = &table->columns[part->column].type;
    if (!column_kind_is_string(type->kind) || (part->flags & INDEX_PART_ARRAY) != 0)
        return column_type_mysql_bytes(type);
    if (part->prefix_chars == 0) return column_type_bytes_max(type);
    return part->prefix_chars * collation_charset(type->collation)->bytes_per_char_max;
}

static const char *key_obstacle(const struct table_definition *table) {
    const int32_t counter = table_auto_increment_column(table);
    const bool has_short_parts = keeps_prefixes(table);
    bool counter_begins_key = counter < 0;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if (index->kind == INDEX_INVERTED) continue;
        counter_begins_key = counter_begins_key || index->parts[0].column == counter;
        if (slice_is_word(index->name, "GEN_CLUST_INDEX"))
            return "use an index name that InnoDB reserves";
        for (uint32_t p = 0; p < index->part_count; p++) {
            const uint32_t bytes = part_bytes(table, &index->parts[p]);
            if (bytes == 0) return "index a column of length 0";
            if (has_short_parts && bytes >= PREFIX_BYTES)
                return "index more than 767 bytes of a column in this ROW_FORMAT";
        }
    }
    if (!counter_begins_key) return "have an AUTO_INCREMENT column that begins no key";
    const int count =
        table->index_count + table->spatial_key_count - (table_row_id_column(table) >= 0);
    return count > MYSQL_KEY_COUNT_MAX ? "have more than 64 keys in a table" : NULL;
}

static const char *option_obstacle(const struct table_definition *table) {
    const uint64_t block_kib = block_kib_of(table);
    const bool has_blocks = block_kib > 0;
    if (block_kib > PAGE_KIB || (block_kib & (block_kib - 1)) != 0)
        return "use this KEY_BLOCK_SIZE";
    const struct slice method = storage_option_get(table, STORAGE_OPTION_COMPRESSION);
    if (has_blocks && (keeps_prefixes(table) || has_format(table, "DYNAMIC")))
        return "combine KEY_BLOCK_SIZE with this ROW_FORMAT";
    if (method.size > 0 && !slice_equal_nocase(method, SLICE_LITERAL("none")) &&
        (has_blocks || has_format(table, "COMPRESSED")))
        return "combine COMPRESSION with a compressed ROW_FORMAT";
    return NULL;
}

bool ddl_reserves_names(const struct ddl_table *table) {
    return !table->definition.is_ndb && !engine_is_replaced(&table->definition) &&
           !ddl_was_accepted(table);
}

/* Release 0.9.0 accepts names that differ only in the case of letters outside ASCII. */
bool ddl_names_clash(const struct ddl_table *table, struct slice a, struct slice b) {
    return ddl_was_accepted(table) ? slice_equal_nocase(a, b) : unicode_equal_nocase(a, b);
}

bool ddl_is_system_column(struct slice name) {
    return slice_is_word(name, "DB_ROW_ID") || slice_is_word(name, "DB_TRX_ID") ||
           slice_is_word(name, "DB_ROLL_PTR");
}

static const char *column_obstacle(const struct column_definition *column) {
    const struct column_type *type = &column->type;
    const bool is_document_id = slice_equal(column->name, SLICE_LITERAL("FTS_DOC_ID")) &&
                                type->kind == COLUMN_BIGINT && !column_type_is_nullable(type);
    if (ddl_is_system_column(column->name) ||
        (slice_is_word(column->name, "FTS_DOC_ID") && !is_document_id))
        return "use a column name that InnoDB reserves";
    for (uint32_t i = 0; i < type->member_count; i++)
        if (charset_length(collation_charset(type->collation)->id, type->members[i]) >
            MEMBER_CHARS_MAX)
            return "have a member of more than 255 characters in an ENUM or SET";
    return NULL;
}

/* In a file name, MySQL spells a letter of two UTF-8 bytes as @xx, and other signs as @xxxx. */
static size_t file_name_bytes(struct slice name) {
    size_t bytes = 0;
    for (size_t i = 0; i < name.size; i++) {
        const uint8_t byte = name.data[i], letter = byte | 0x20;
        const bool is_plain =
            (letter >= 'a' && letter <= 'z') || (byte >= '0' && byte <= '9') || byte == '_';
        if ((byte & 0xc0) != 0x80) bytes += is_plain ? 1 : (byte & 0xe0) == 0xc0 ? 3 : 5;
    }
    return bytes;
}

static const char *file_obstacle(const struct table_definition *table) {
    size_t suffix = 0;
    for (uint32_t i = 0; table->partitioning != NULL && i < table->partitioning->count; i++) {
        const struct partition_definition *item = &table->partitioning->items[i];
        suffix = MAX(suffix, strlen("#p##sp#") + file_name_bytes(item->name) +
                                 file_name_bytes(item->sub_name));
    }
    const size_t bytes = file_name_bytes(table->name) + suffix + strlen(".ibd");
    return bytes > FILE_NAME_BYTES_MAX ? "make a file name from so long a name" : NULL;
}

static const char *partition_obstacle(const struct table_definition *table) {
    for (const struct partitioning *level = table->partitioning; level != NULL;
         level = level->sub) {
        uint32_t bytes = 0;
        for (uint32_t i = 0; i < level->column_count; i++) {
            const struct column_definition *column = &table->columns[level->columns[i]];
            bytes += part_bytes(table, &(struct index_part){.column = level->columns[i]});
            if ((column->options & COLUMN_HIDDEN) != 0 && text_mentions(column->default_text, "'"))
                return "partition by an expression with a constant string or date";
        }
        if (bytes > INDEX_KEY_BYTES_MAX) return "partition by columns of more than 3,072 bytes";
    }
    return NULL;
}

/* A name that ends with an underscore stands for all that begin with it. */
static const char *system_name_obstacle(const struct table_definition *table) {
    static const char names[] =
        "catalogs character_sets check_constraints collations column_ columns columns_priv "
        "component db dd_properties default_roles engine_cost events foreign_key_ foreign_keys "
        "func general_log global_grants gtid_executed help_ index_ indexes innodb_ "
        "ndb_binlog_index parameter_ parameters password_history plugin procs_priv proxies_priv "
        "replication_ resource_groups role_edges routines schemata server_cost servers slave_ "
        "slow_log st_ table_ tables tables_priv tablespace_ tablespaces time_zone time_zone_ "
        "triggers user view_ ";
    if (!slice_equal(table->database, SLICE_LITERAL("mysql"))) return NULL;
    for (const char *at = names, *end; (end = strchr(at, ' ')) != NULL; at = end + 1) {
        const struct slice name = slice_of(at, (size_t)(end - at));
        if (end[-1] == '_' ? slice_has_prefix(table->name, name) : slice_equal(table->name, name))
            return "give a table the name of one of its system tables";
    }
    return NULL;
}

const char *ddl_new_index_obstacle(const struct table_definition *table) {
    for (uint32_t i = 1; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        struct full_text_rules rules;
        if (index->kind != INDEX_INVERTED || index->id != 0 ||
            !full_text_rules_of(table->columns[index_list_column(index)].default_text, &rules))
            continue;
        const bool has_default_sizes =
            rules.parser == WORD_PARSER_NGRAM
                ? rules.chars_min == NGRAM_CHARS
                : rules.chars_min == WORD_CHARS_MIN && rules.chars_max == WORD_CHARS_MAX;
        if (!has_default_sizes ||
            !slice_equal(rules.stop_words, slice_of_text(full_text_stop_words)))
            return "learn the stopwords and token sizes of this FULLTEXT index, and uses its own";
    }
    return NULL;
}

const char *ddl_table_obstacle(const struct table_definition *table) {
    const char *obstacle = row_obstacle(table);
    if (obstacle == NULL) obstacle = key_obstacle(table);
    if (obstacle == NULL) obstacle = option_obstacle(table);
    if (obstacle == NULL) obstacle = system_name_obstacle(table);
    if (obstacle == NULL) obstacle = file_obstacle(table);
    if (obstacle == NULL) obstacle = partition_obstacle(table);
    for (uint32_t i = 0; obstacle == NULL && i < table->column_count; i++)
        obstacle = column_obstacle(&table->columns[i]);
    return obstacle != NULL ? obstacle : record_obstacle(table);
}
