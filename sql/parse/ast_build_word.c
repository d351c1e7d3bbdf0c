/* ast_build_word.c: maps keyword tokens to the enum values of the syntax tree.
 *
 * A grammar rule lists its alternative keywords on one line, and a table here gives the value of
 * each. A keyword that is in the rule but not in the table is a programming error, so the lookup
 * aborts the process.
 */
#include "sql/parse/ast_build.h"
#include "sql/parse/grammar.h"

struct word_value {
    uint16_t token;
    uint16_t value;
};

static int value_of(const struct word_value *words, size_t count, const struct token *word) {
    for (size_t i = 0; i < count; i++) {
        if (words[i].token == word->kind) return words[i].value;
    }
    UNREACHABLE();
}

int build_unit(const struct token *word) {
    static const struct word_value words[] = {
        {TOKEN_MICROSECOND, AST_UNIT_MICROSECOND},
        {TOKEN_SECOND, AST_UNIT_SECOND},
        {TOKEN_MINUTE, AST_UNIT_MINUTE},
        {TOKEN_HOUR, AST_UNIT_HOUR},
        {TOKEN_DAY, AST_UNIT_DAY},
        {TOKEN_WEEK, AST_UNIT_WEEK},
        {TOKEN_MONTH, AST_UNIT_MONTH},
        {TOKEN_QUARTER, AST_UNIT_QUARTER},
        {TOKEN_YEAR, AST_UNIT_YEAR},
        {TOKEN_SECOND_MICROSECOND, AST_UNIT_SECOND_MICROSECOND},
        {TOKEN_MINUTE_MICROSECOND, AST_UNIT_MINUTE_MICROSECOND},
        {TOKEN_MINUTE_SECOND, AST_UNIT_MINUTE_SECOND},
        {TOKEN_HOUR_MICROSECOND, AST_UNIT_HOUR_MICROSECOND},
        {TOKEN_HOUR_SECOND, AST_UNIT_HOUR_SECOND},
        {TOKEN_HOUR_MINUTE, AST_UNIT_HOUR_MINUTE},
        {TOKEN_DAY_MICROSECOND, AST_UNIT_DAY_MICROSECOND},
        {TOKEN_DAY_SECOND, AST_UNIT_DAY_SECOND},
        {TOKEN_DAY_MINUTE, AST_UNIT_DAY_MINUTE},
        {TOKEN_DAY_HOUR, AST_UNIT_DAY_HOUR},
        {TOKEN_YEAR_MONTH, AST_UNIT_YEAR_MONTH},
    };
    return value_of(words, ARRAY_COUNT(words), word);
}

int build_type_word(const struct token *word) {
    static const struct word_value words[] = {
        {TOKEN_TINYINT, AST_TYPE_TINYINT},
        {TOKEN_SMALLINT, AST_TYPE_SMALLINT},
        {TOKEN_MEDIUMINT, AST_TYPE_MEDIUMINT},
        {TOKEN_INT, AST_TYPE_INT},
        {TOKEN_BIGINT, AST_TYPE_BIGINT},
        {TOKEN_FIXED, AST_TYPE_DECIMAL},
        {TOKEN_DECIMAL, AST_TYPE_DECIMAL},
        {TOKEN_FLOAT, AST_TYPE_FLOAT},
        {TOKEN_DOUBLE, AST_TYPE_DOUBLE},
        {TOKEN_BIT, AST_TYPE_BIT},
        {TOKEN_BOOLEAN, AST_TYPE_BOOL},
        {TOKEN_DATE, AST_TYPE_DATE},
        {TOKEN_TIME, AST_TYPE_TIME},
        {TOKEN_DATETIME, AST_TYPE_DATETIME},
        {TOKEN_TIMESTAMP, AST_TYPE_TIMESTAMP},
        {TOKEN_YEAR, AST_TYPE_YEAR},
        {TOKEN_BINARY, AST_TYPE_BINARY},
        {TOKEN_VARCHAR, AST_TYPE_VARCHAR},
        {TOKEN_VARBINARY, AST_TYPE_VARBINARY},
        {TOKEN_TINYTEXT, AST_TYPE_TINYTEXT},
        {TOKEN_TEXT, AST_TYPE_TEXT},
        {TOKEN_MEDIUMTEXT, AST_TYPE_MEDIUMTEXT},
        {TOKEN_LONGTEXT, AST_TYPE_LONGTEXT},
        {TOKEN_TINYBLOB, AST_TYPE_TINYBLOB},
        {TOKEN_BLOB, AST_TYPE_BLOB},
        {TOKEN_MEDIUMBLOB, AST_TYPE_MEDIUMBLOB},
        {TOKEN_LONGBLOB, AST_TYPE_LONGBLOB},
        {TOKEN_JSON, AST_TYPE_JSON},
        {TOKEN_GEOMETRY, AST_TYPE_GEOMETRY},
        {TOKEN_POINT, AST_TYPE_POINT},
        {TOKEN_LINESTRING, AST_TYPE_LINESTRING},
        {TOKEN_POLYGON, AST_TYPE_POLYGON},
        {TOKEN_MULTIPOINT, AST_TYPE_MULTIPOINT},
        {TOKEN_MULTILINESTRING, AST_TYPE_MULTILINESTRING},
        {TOKEN_MULTIPOLYGON, AST_TYPE_MULTIPOLYGON},
        {TOKEN_GEOMETRYCOLLECTION, AST_TYPE_GEOMETRYCOLLECTION},
    };
    return value_of(words, ARRAY_COUNT(words), word);
}

int build_comparator(const struct token *word) {
    static const struct word_value words[] = {
        {TOKEN_EQ, AST_EXPR_EQUAL},         {TOKEN_NULL_SAFE_EQ, AST_EXPR_NULL_SAFE_EQUAL},
        {TOKEN_NE, AST_EXPR_NOT_EQUAL},     {TOKEN_LT, AST_EXPR_LESS},
        {TOKEN_LE, AST_EXPR_LESS_EQUAL},    {TOKEN_GT, AST_EXPR_GREATER},
        {TOKEN_GE, AST_EXPR_GREATER_EQUAL},
    };
    return value_of(words, ARRAY_COUNT(words), word);
}

int build_select_word(const struct token *word) {
    static const struct word_value words[] = {
        {TOKEN_ALL, AST_SELECT_ALL},
        {TOKEN_DISTINCT, AST_SELECT_DISTINCT},
        {TOKEN_HIGH_PRIORITY, AST_SELECT_HIGH_PRIORITY},
        {TOKEN_STRAIGHT_JOIN, AST_SELECT_STRAIGHT_JOIN},
        {TOKEN_SQL_SMALL_RESULT, AST_SELECT_SMALL_RESULT},
        {TOKEN_SQL_BIG_RESULT, AST_SELECT_BIG_RESULT},
        {TOKEN_SQL_BUFFER_RESULT, AST_SELECT_BUFFER_RESULT},
        {TOKEN_SQL_NO_CACHE, AST_SELECT_NO_CACHE},
        {TOKEN_SQL_CALC_FOUND_ROWS, AST_SELECT_CALC_FOUND_ROWS},
    };
    return value_of(words, ARRAY_COUNT(words), word);
}

#define TRAITS_OF(NAME, traits, ...) [AST_OPTION_##NAME] = (traits),
#define OR_IS_KIND(NAME, ...)        || kind == AST_OPTION_##NAME
bool ast_option_has_trait(enum ast_option_kind kind, enum option_trait trait) {
    static const uint8_t traits[] = {OPTION_LIST(TRAITS_OF)};
    const bool is_own = false OWN_OPTIONS(OR_IS_KIND);
    return (traits[kind] & trait) != 0 || (is_own && trait == OPTION_LOCAL);
}

#define WORD_OF(NAME, ...) {TOKEN_##NAME, AST_OPTION_##NAME},
int build_option_word(struct parser *p, const struct token *word) {
    static const struct word_value words[] = {{TOKEN_TABLE_CHECKSUM, AST_OPTION_CHECKSUM},
                                              KEYWORD_OPTIONS(WORD_OF)};
    const int kind = value_of(words, ARRAY_COUNT(words), word);
    if (ast_option_has_trait((enum ast_option_kind)kind, OPTION_LOCAL)) build_local_clause(p, word);
    return kind;
}
