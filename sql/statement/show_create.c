/* show_create.c: prints the definition of a table or database exactly as MySQL does.
 *
 * The exact form matters, because dumps are restored from it and tools such as SQLAlchemy parse it
 * with regular expressions.
 *
 *   CREATE TABLE `t` (
 *     `a` int NOT NULL AUTO_INCREMENT,
 *     `b` varchar(10) COLLATE utf8mb4_bin DEFAULT 'x',
 *     PRIMARY KEY (`a`),
 *     KEY `b` (`b`(4))
 *   ) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci
 *
 * As in MySQL, the output omits the table's character set and its default collation, and DEFAULT
 * NULL on TEXT, BLOB and JSON columns.
 */
#include "base/codec/hex.h"
#include "row/table/spatial_key.h"
#include "row/text/collation.h"
#include "row/type/member_bytes.h"
#include "row/type/temporal.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/storage_option.h"
#include "sql/catalog/tablespace.h"
#include "sql/common/engine.h"
#include "sql/common/foreign_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/database_quota.h"
#include "sql/ddl/ndb_comment.h"
#include "sql/expr/full_text.h"
#include "sql/parse/ast_print.h"
#include "sql/parse/lexer.h"
#include "sql/session/encryption.h"
#include "sql/statement/show.h"
#include "sql/statement/statement.h"

/* ---- SHOW CREATE TABLE ---- */

/* MySQL damages an ill-formed member here. It is printed in hexadecimal, so that a dump keeps
 * it. */
static void put_type(struct buffer *out, const struct column_type *type, struct arena *arena) {
    bool has_ill_formed = false;
    for (uint32_t i = 0; i < type->member_count; i++)
        has_ill_formed |= member_is_ill_formed(type->collation, type->members[i]);
    if (!has_ill_formed) {
        column_type_print(type, out);
        return;
    }
    buffer_append_text(out, column_type_name(type));
    for (uint32_t i = 0; i < type->member_count; i++) {
        const struct slice name = column_text_to_utf8(type->collation, type->members[i], arena);
        buffer_append_byte(out, i == 0 ? '(' : ',');
        if (member_is_ill_formed(type->collation, type->members[i])) {
            buffer_append_text(out, "0x");
            hex_append(name, HEX_UPPER, out);
        } else {
            quote_string(out, name);
        }
    }
    buffer_append_byte(out, ')');
}

static void put_collation(struct buffer *out, const struct table_definition *definition,
                          const struct column_type *type) {
    bool is_text =
        column_kind_is_text(type->kind) || type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
    if (!is_text) return;
    const struct charset *charset = collation_charset(type->collation);
    bool is_same_charset = charset == collation_charset(definition->collation);
    if (!is_same_charset) buffer_printf(out, " CHARACTER SET %s", charset->name);
    const uint16_t id = collation_mysql_id(type->collation);
    const bool is_implied = is_same_charset ? id == collation_mysql_id(definition->collation)
                                            : charset->id != CHARSET_UTF8MB4;
    if (!is_implied || id != collation_mysql_id(charset->collation_default))
        buffer_printf(out, " COLLATE %s", collation_find(type->collation)->name);
}

static void put_default(struct buffer *out, const struct column_definition *column,
                        struct arena *arena) {
    bool is_long = column_kind_is_blob(column->type.kind) && column_type_has_zero(&column->type);
    switch ((enum default_kind)column->default_kind) {
    case DEFAULT_NONE: return;
    case DEFAULT_NOW:
        buffer_append_text(out, " DEFAULT ");
        buffer_append(out, column_now_text(&column->type, arena));
        return;
    case DEFAULT_EXPRESSION:
        buffer_append_text(out, " DEFAULT (");
        buffer_append(out, column->default_text);
        buffer_append_text(out, ")");
        return;
    case DEFAULT_VALUE: break;
    }
    if (value_is_null(&column->default_value)) {
        if (!is_long) buffer_append_text(out, " DEFAULT NULL");
        return;
    }
    buffer_append_text(out, " DEFAULT ");
    struct slice text = column_default_text(column, arena);
    const struct slice member = column->type.member_count > 0
                                    ? value_text_typed(&column->default_value, &column->type, arena)
                                    : SLICE_EMPTY;
    const bool is_binary =
        column->default_value.kind == VALUE_STRING && column->type.collation == COLLATION_BINARY;
    if (column->type.kind == COLUMN_BIT) {
        buffer_append(out, text);
    } else if (is_binary && charset_check(CHARSET_UTF8MB3, text) < text.size) {
        buffer_append_text(out, "0x"); /* A client would damage such bytes between quotes. */
        hex_append(text, HEX_UPPER, out);
    } else if (member_is_ill_formed(column->type.collation, member)) {
        buffer_append_text(out, "0x");
        hex_append(member_to_bytes(column->type.collation, member, arena), HEX_UPPER, out);
    } else {
        quote_string(out, text);
    }
}

static void put_generated(struct buffer *out, const struct column_definition *column) {
    if ((column->options & COLUMN_GENERATED) == 0) return;
    buffer_append_text(out, " GENERATED ALWAYS AS (");
    buffer_append(out, column->default_text);
    buffer_append_text(out, column->options & COLUMN_GENERATED_STORED ? ") STORED" : ") VIRTUAL");
}

static void put_hints(struct buffer *out, const struct column_definition *column) {
    if (column->hints & COLUMN_HINT_DISK) buffer_append_text(out, " /*!50606 STORAGE DISK */");
    if (column->hints & COLUMN_HINT_MEMORY) buffer_append_text(out, " /*!50606 STORAGE MEMORY */");
    if (column->hints & COLUMN_HINT_FIXED)
        buffer_append_text(out, " /*!50606 COLUMN_FORMAT FIXED */");
    if (column->hints & COLUMN_HINT_DYNAMIC)
        buffer_append_text(out, " /*!50606 COLUMN_FORMAT DYNAMIC */");
}

static void put_column(struct session *session, struct buffer *out,
                       const struct table_definition *definition, uint32_t place,
                       enum vector_type vector_type) {
    const struct column_definition *column = &definition->columns[place];
    struct arena *arena = session->frame->arena;
    session_quote_name(session, out, column->name);
    buffer_append_text(out, " ");
    const bool hides_type = column_type_is_vector(&column->type) && vector_type == VECTOR_TYPE_BLOB;
    if (hides_type) buffer_append_text(out, "blob /*T![vector] ");
    put_type(out, &column->type, arena);
    if (hides_type) buffer_append_text(out, " */");
    put_collation(out, definition, &column->type);
    put_generated(out, column);
    if (!column_type_is_nullable(&column->type))
        buffer_append_text(out, " NOT NULL");
    else if (column->type.kind == COLUMN_TIMESTAMP && (column->options & COLUMN_GENERATED) == 0)
        buffer_append_text(out, " NULL");
    if (column->type.flags & COLUMN_HAS_SRID)
        buffer_printf(out, " /*!80003 SRID %u */", (unsigned)column->type.srid);
    put_hints(out, column);
    if (column->options & COLUMN_AUTO_INCREMENT)
        buffer_append_text(out, " AUTO_INCREMENT");
    else
        put_default(out, column, arena);
    if (column->options & COLUMN_ON_UPDATE_NOW) {
        buffer_append_text(out, " ON UPDATE ");
        buffer_append(out, column_now_text(&column->type, arena));
    }
    if (column->options & COLUMN_INVISIBLE) buffer_append_text(out, " /*!80023 INVISIBLE */");
    if (column->comment.size > 0) {
        buffer_append_text(out, " COMMENT ");
        quote_string(out, column->comment);
    }
}

static void put_parts(struct session *session, struct buffer *out,
                      const struct table_definition *definition,
                      const struct index_definition *index) {
    /* The first part of a full-text index is a hidden column of words. */
    uint32_t first = index->kind == INDEX_INVERTED ? 1 : 0;
    buffer_append_text(out, " (");
    for (uint32_t i = first; i < index->part_count; i++) {
        const struct index_part *part = &index->parts[i];
        if (i > first) buffer_append_text(out, ",");
        const struct column_definition *column =
            &definition->columns[spatial_key_source(definition, part->column)];
        if (column->options & COLUMN_HIDDEN) {
            buffer_append_text(out, "(");
            buffer_append(out, column->default_text);
            buffer_append_text(out, ")");
        } else {
            session_quote_name(session, out, column->name);
        }
        if (part->prefix_chars > 0) buffer_printf(out, "(%u)", (unsigned)part->prefix_chars);
        if (part->flags & INDEX_PART_DESCENDING) buffer_append_text(out, " DESC");
    }
    buffer_append_text(out, ")");
}

static const char *key_word(enum index_kind kind) {
    switch (kind) {
    case INDEX_PRIMARY: return "PRIMARY KEY";
    case INDEX_UNIQUE: return "UNIQUE KEY ";
    case INDEX_ORDERED: return "KEY ";
    case INDEX_INVERTED: return "FULLTEXT KEY ";
    case INDEX_SPATIAL: return "SPATIAL KEY ";
    }
    UNREACHABLE();
}

static void put_parser(struct buffer *out, const struct table_definition *definition,
                       const struct index_definition *index) {
    struct full_text_rules rules;
    if (index->kind != INDEX_INVERTED) return;
    bool is_read =
        full_text_rules_of(definition->columns[index->parts[0].column].default_text, &rules);
    if (is_read && rules.parser == WORD_PARSER_NGRAM)
        buffer_append_text(out, " /*!50100 WITH PARSER `ngram` */ ");
    if (!is_read || full_text_rules_are_default(&rules)) return;
    buffer_printf(out, " /*T![word_rules] WORD_RULES='%u %u", (unsigned)rules.chars_min,
                  (unsigned)rules.chars_max);
    buffer_append(out, rules.stop_words);
    buffer_append_text(out, "' */");
}

static void put_index(struct session *session, struct buffer *out,
                      const struct table_definition *definition,
                      const struct index_definition *index) {
    buffer_append_text(out, key_word(spatial_key_declared_kind(definition, index)));
    if (index->kind != INDEX_PRIMARY) session_quote_name(session, out, index->name);
    put_parts(session, out, definition, index);
    if (index->names_btree) buffer_append_text(out, " USING BTREE");
    if (index->names_hash) buffer_append_text(out, " USING HASH");
    if (index->comment.size > 0) {
        buffer_append_text(out, " COMMENT ");
        quote_string(out, index->comment);
    }
    if (index->is_invisible) buffer_append_text(out, " /*!80000 INVISIBLE */");
    if (index->is_global) buffer_append_text(out, " /*T![global_index] GLOBAL */");
    put_parser(out, definition, index);
}

struct slice show_column(struct session *session, const struct table_definition *definition,
                         uint32_t place) {
    struct buffer out = buffer_of(session->frame->arena);
    put_column(session, &out, definition, place, VECTOR_TYPE_BLOB);
    return buffer_slice(&out);
}

static void put_check(struct session *session, struct buffer *out,
                      const struct check_definition *check) {
    buffer_append_text(out, "CONSTRAINT ");
    if (check->name.size > 0) session_quote_name(session, out, check->name);
    buffer_append_text(out, " CHECK (");
    buffer_append(out, check->text);
    buffer_append_text(out, ")");
    if (!check->is_enforced) buffer_append_text(out, " /*!80016 NOT ENFORCED */");
}

struct shown_keys show_keys(struct session *session, const struct table_definition *definition) {
    struct arena *arena = session->frame->arena;
    const struct table_definition declared = table_with_spatial_keys(definition, arena);
    const struct table_definition shown = table_without_pending(definition, arena);
    const struct foreign_key_definition **foreign_keys = foreign_keys_by_name(&shown, arena);
    const struct check_definition **checks = table_checks_by_name(&shown, arena);
    const uint32_t count =
        (uint32_t)declared.index_count + shown.foreign_key_count + shown.check_count;
    struct shown_keys keys = {arena_array(arena, struct shown_key, count), 0};
    for (uint32_t i = table_row_id_column(definition) >= 0 ? 1 : 0; i < declared.index_count; i++) {
        const struct index_definition *index = &declared.indexes[i];
        struct buffer out = buffer_of(arena);
        if (index->state != INDEX_PUBLIC) continue;
        put_index(session, &out, definition, index);
        keys.items[keys.count++] = (struct shown_key){"KEY", index->name, buffer_slice(&out)};
    }
    for (uint32_t i = 0; i < shown.foreign_key_count; i++) {
        struct buffer out = buffer_of(arena);
        foreign_key_print(&out, &shown, foreign_keys[i],
                          session->settings->sql_mode & SQL_MODE_ANSI_QUOTES ? '"' : '`');
        keys.items[keys.count++] =
            (struct shown_key){"FOREIGN KEY", foreign_keys[i]->name, buffer_slice(&out)};
    }
    for (uint32_t i = 0; i < shown.check_count; i++) {
        struct buffer out = buffer_of(arena);
        put_check(session, &out, checks[i]);
        keys.items[keys.count++] = (struct shown_key){"CHECK", checks[i]->name, buffer_slice(&out)};
    }
    return keys;
}

/* These print the values of OWN_OPTIONS, or nothing for an option that is not set. */
static void put_auto_id_cache(struct buffer *out, const struct table_definition *definition) {
    if (definition->auto_id_cache != 0) buffer_printf(out, "%u", definition->auto_id_cache);
}

static void put_plain_comment(struct buffer *out, const struct table_definition *definition) {
    if (ndb_comment_needs_plain_option(definition, out->arena)) buffer_append_text(out, "1");
    if ((definition->options & (TABLE_EXPIRES | TABLE_RINGS)) != 0 && !definition->is_ndb)
        buffer_append_text(out, "0"); /* NDB-COMMENT-5 */
}

static void put_run_length(struct buffer *out, const struct table_definition *definition) {
    if (definition->names_run_length) buffer_printf(out, "%u", 1u << definition->shard_run_bits);
}

static void put_shard_key(struct buffer *out, const struct table_definition *definition) {
    if (!definition->names_shard_key) return;
    for (uint32_t i = 0; i < definition->partition_part_count; i++) {
        buffer_append_text(out, i == 0 ? "(" : ",");
        quote_name(out, definition->columns[table_shard_key_part(definition, i)->column].name);
    }
    buffer_append_text(out, ")");
}

#define FORM_OF(NAME, traits, apply, feature, put) {" /*T![" feature "] " #NAME "=", put},
static void put_own_options(struct buffer *out, const struct table_definition *definition) {
    static const struct {
        const char *before;
        void (*put)(struct buffer *out, const struct table_definition *definition);
    } forms[] = {OWN_OPTIONS(FORM_OF)};
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        struct buffer value = buffer_of(out->arena);
        forms[i].put(&value, definition);
        if (value.size == 0) continue;
        buffer_append_text(out, forms[i].put == put_plain_comment ? " " LEXER_PLAIN_COMMENT
                                                                  : forms[i].before);
        buffer_append(out, buffer_slice(&value));
        buffer_append_text(out, " */");
    }
}

void show_put_options(struct buffer *out, const struct table_definition *definition) {
    const struct collation *collation = collation_find(definition->collation);
    const struct charset *charset = collation_charset(definition->collation);
    buffer_printf(out, " DEFAULT CHARSET=%s", charset->name);
    if (!collation->is_default || charset->id == CHARSET_UTF8MB4)
        buffer_printf(out, " COLLATE=%s", collation->name);
    put_own_options(out, definition);
    storage_option_print_tuning(definition, out);
    if (definition->comment.size == 0) return;
    buffer_append_text(out, " COMMENT=");
    quote_string(out, definition->comment);
}

/* Prints CREATE TABLE up to the parenthesis that closes its columns and keys. */
static struct buffer table_elements(struct session *session,
                                    const struct table_definition *definition) {
    struct buffer out = buffer_of(session->frame->arena);
    buffer_append_text(&out, definition->options & TABLE_TEMPORARY ? "CREATE TEMPORARY TABLE "
                                                                   : "CREATE TABLE ");
    session_quote_name(session, &out, definition->name);
    buffer_append_text(&out, " (\n");
    uint32_t columns = table_visible_column_count(definition);
    for (uint32_t i = 0; i < columns; i++) {
        buffer_append_text(&out, i == 0 ? "  " : ",\n  ");
        put_column(session, &out, definition, i, session->settings->vector_type);
    }
    const struct shown_keys keys = show_keys(session, definition);
    for (uint32_t i = 0; i < keys.count; i++) {
        buffer_append_text(&out, ",\n  ");
        buffer_append(&out, keys.items[i].text);
    }
    buffer_append_text(&out, "\n)");
    return out;
}

struct slice show_create_table_at(struct session *session,
                                  const struct table_definition *definition, uint64_t next) {
    struct buffer out = table_elements(session, definition);
    struct table_definition shown = *definition;
    storage_option_set(&shown, STORAGE_OPTION_TABLESPACE, tablespace_of_table(session, definition),
                       session->frame->arena);
    storage_option_print_tablespace(&shown, &out);
    buffer_printf(&out, " ENGINE=%s", engine_name_of(definition));
    if (next > 1) buffer_printf(&out, " AUTO_INCREMENT=%llu", (unsigned long long)next);
    show_put_options(&out, &shown);
    partition_print_clause(&out, definition);
    return buffer_slice(&out);
}

struct slice show_create_table(struct session *session, const struct table_definition *definition,
                               const struct table *base) {
    if ((session->settings->sql_mode & SQL_MODE_ANSI) != 0) { /* Standard SQL has no options. */
        struct buffer out = table_elements(session, definition);
        partition_print_clause(&out, definition);
        return buffer_slice(&out);
    }
    bool has_counter = base != NULL && table_auto_increment_column(definition) >= 0 &&
                       engine_counter_group_index(definition) < 0;
    return show_create_table_at(session, definition,
                                has_counter ? catalog_counter(session, base) : 0);
}

struct slice show_create_database(struct session *session, struct slice name, enum show_form form) {
    struct buffer out = buffer_of(session->frame->arena);
    uint16_t collation = database_collation(session, name);
    const struct charset *charset = collation_charset(collation);
    buffer_append_text(&out, "CREATE DATABASE ");
    if (form == SHOW_IF_NOT_EXISTS) buffer_append_text(&out, "/*!32312 IF NOT EXISTS*/ ");
    session_quote_name(session, &out, name);
    buffer_printf(&out, " /*!40100 DEFAULT CHARACTER SET %s", charset->name);
    if (!collation_find(collation)->is_default || charset->id == CHARSET_UTF8MB4)
        buffer_printf(&out, " COLLATE %s", collation_find(collation)->name);
    buffer_printf(&out, " */ /*!80016 DEFAULT ENCRYPTION='%s' */",
                  encryption_is_on(session->server) ? "Y" : "N");
    const struct database_options options = database_options_of(session->schema, name);
    ddl_quota_print(options.quota, &out);
    if (options.is_read_only) buffer_append_text(&out, " /* READ ONLY = 1 */");
    return buffer_slice(&out);
}
