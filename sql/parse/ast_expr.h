/* sql/parse/ast_expr.h: syntax tree nodes for names, expressions and data types.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_EXPR_H
#define SQL_PARSE_AST_EXPR_H

#include "base/arena.h"

#define AST_DEPTH_MAX 200
/* The ordinal of a literal that the plan cache does not replace by a parameter. Such a literal is a
 * constant of the plan. */
#define AST_NOT_LIFTED UINT32_MAX

struct ast_query;
struct ast_expr;
struct ast_type;

/* The name of a table, view, routine or index, optionally qualified by a database. */
struct ast_name {
    struct slice schema, object;
    uint32_t offset; /* The offset of the name in the SQL text. */
    /* The id of the table that the name was already resolved to, in a statement that the server
     * built itself. The parser always leaves it 0. */
    uint64_t table_id;
};

struct ast_identifiers {
    struct slice *items;
    uint32_t count, capacity;
};

struct ast_names {
    struct ast_name *items;
    uint32_t count, capacity;
};

struct ast_exprs {
    struct ast_expr **items;
    uint32_t count, capacity;
    uint16_t depth; /* The depth of the deepest item. */
};

/* ---- Expressions ---- */

/* The kinds of expressions, each with the operator or keyword that is used to print it. A kind that
 * can have a NOT form, such as NOT IN, uses ast_expr.is_negated for it. */
#define AST_EXPR_LIST(E)                                                                           \
    E(LITERAL, "literal")                                                                          \
    E(COLUMN, "column")                                                                            \
    E(PARAMETER, "parameter")      /* a ? placeholder */                                           \
    E(USER_VARIABLE, "variable")   /* a user variable, @x */                                       \
    E(SYSTEM_VARIABLE, "variable") /* a system variable, @@x */                                    \
    E(STAR, "*")                   /* the argument of COUNT(*) */                                  \
    E(DEFAULT, "default")          /* the keyword DEFAULT in VALUES or SET */                      \
    E(ASSIGN, ":=")                /* an assignment, @x := a */                                    \
    E(OR, "or")                    /* two or more operands */                                      \
    E(XOR, "xor")                  /* two or more operands */                                      \
    E(AND, "and")                  /* two or more operands */                                      \
    E(NOT, "not")                                                                                  \
    E(IS_NULL, "is null") /* IS [NOT] NULL */                                                      \
    E(IS_TRUE, "is true") /* IS [NOT] TRUE */                                                      \
    E(IS_FALSE, "is false")                                                                        \
    E(IS_UNKNOWN, "is unknown")                                                                    \
    E(EQUAL, "=")                                                                                  \
    E(NULL_SAFE_EQUAL, "<=>")                                                                      \
    E(NOT_EQUAL, "<>")                                                                             \
    E(LESS, "<")                                                                                   \
    E(LESS_EQUAL, "<=")                                                                            \
    E(GREATER, ">")                                                                                \
    E(GREATER_EQUAL, ">=")                                                                         \
    E(QUANTIFIED, "any")  /* a comparison with ANY or ALL (query) */                               \
    E(IN_LIST, "in")      /* args[0] [NOT] IN (args[1], ...) */                                    \
    E(IN_QUERY, "in")     /* args[0] [NOT] IN (query) */                                           \
    E(BETWEEN, "between") /* args[0] [NOT] BETWEEN args[1] AND args[2] */                          \
    E(LIKE, "like")       /* args[0] [NOT] LIKE args[1] [ESCAPE args[2]] */                        \
    E(REGEXP, "regexp")   /* args[0] [NOT] REGEXP args[1] */                                       \
    E(SOUNDS_LIKE, "sounds like")                                                                  \
    E(MEMBER_OF, "member of")                                                                      \
    E(BIT_OR, "|")                                                                                 \
    E(BIT_AND, "&")                                                                                \
    E(BIT_XOR, "^")                                                                                \
    E(SHIFT_LEFT, "<<")                                                                            \
    E(SHIFT_RIGHT, ">>")                                                                           \
    E(ADD, "+") /* two or more operands, added left to right */                                    \
    E(SUBTRACT, "-")                                                                               \
    E(MULTIPLY, "*") /* two or more operands, multiplied left to right */                          \
    E(DIVIDE, "/")                                                                                 \
    E(INTEGER_DIVIDE, "div")                                                                       \
    E(MODULO, "%")                                                                                 \
    E(ADD_INTERVAL, "+")      /* args[0] + INTERVAL args[1] unit, or DATE_ADD */                   \
    E(SUBTRACT_INTERVAL, "-") /* args[0] - INTERVAL args[1] unit, or DATE_SUB */                   \
    E(NEGATE, "-")                                                                                 \
    E(BIT_NOT, "~")                                                                                \
    E(CONCAT, "||")                  /* a || b || ..., only under PIPES_AS_CONCAT */               \
    E(BINARY, "binary")              /* BINARY args[0] */                                          \
    E(COLLATE, "collate")            /* args[0] COLLATE name */                                    \
    E(ROW, "row")                    /* a row constructor, (a, b) or ROW(a, b) */                  \
    E(SUBQUERY, "subquery")          /* a scalar or row subquery */                                \
    E(EXISTS, "exists")              /* EXISTS (query) */                                          \
    E(CASE, "case")                  /* `branches` describes the operands */                       \
    E(CAST, "cast")                  /* CAST(a AS type) or CONVERT(a, type) */                     \
    E(CONVERT_USING, "convert")      /* CONVERT(a USING name) */                                   \
    E(EXTRACT, "extract")            /* EXTRACT(unit FROM a) */                                    \
    E(TRIM, "trim")                  /* TRIM([trim] [args[1] FROM] args[0]) */                     \
    E(POSITION, "position")          /* POSITION(args[0] IN args[1]) */                            \
    E(CHAR_USING, "char")            /* CHAR(args USING name) */                                   \
    E(TIMESTAMP_ADD, "timestampadd") /* TIMESTAMPADD(unit, args[0], args[1]) */                    \
    E(TIMESTAMP_DIFF, "timestampdiff")                                                             \
    E(GET_FORMAT, "get_format")       /* GET_FORMAT(name, args[0]) */                              \
    E(MATCH, "match")                 /* MATCH (args[1..]) AGAINST (args[0] mode) */               \
    E(DEFAULT_OF, "default")          /* DEFAULT(args[0]) */                                       \
    E(VALUES_OF, "values")            /* VALUES(args[0]) in ON DUPLICATE KEY UPDATE */             \
    E(WEIGHT_STRING, "weight_string") /* WEIGHT_STRING(args[0] [AS type]) */                       \
    E(JSON_EXTRACT, "->")             /* column -> 'path' */                                       \
    E(JSON_UNQUOTE, "->>")            /* column ->> 'path' */                                      \
    E(JSON_VALUE, "json_value")       /* JSON_VALUE(args[0], args[1] ...) */                       \
    E(CALL, "call")                   /* a call of any other function */

#define AST_EXPR_ENUM(name, text) AST_EXPR_##name,
enum ast_expr_kind { AST_EXPR_LIST(AST_EXPR_ENUM) };
#undef AST_EXPR_ENUM

/* The written form of a literal. The binder chooses its SQL type later. */
enum ast_literal_kind {
    AST_LITERAL_NULL,
    AST_LITERAL_TRUE,
    AST_LITERAL_FALSE,
    AST_LITERAL_INTEGER, /* Up to 2^64-1, stored in `integer`. Larger numbers are DECIMAL. */
    AST_LITERAL_DECIMAL, /* An exact number, whose digits are in `text`. */
    AST_LITERAL_FLOAT,   /* A number with an exponent, stored in `text`. */
    /* A string in the connection's character set, unless `charset` names another. */
    AST_LITERAL_STRING,
    AST_LITERAL_NATIONAL, /* N'...', a string in utf8mb3. */
    AST_LITERAL_HEX,      /* X'...' or 0x..., with the decoded bytes in `text`. */
    AST_LITERAL_BIT,      /* B'...' or 0b..., with the big-endian bytes in `text`. */
    AST_LITERAL_DATE,     /* DATE '...' or {d '...'}, with the string in `text`. */
    AST_LITERAL_TIME,
    AST_LITERAL_TIMESTAMP,
};

enum ast_interval_unit {
    AST_UNIT_MICROSECOND,
    AST_UNIT_SECOND,
    AST_UNIT_MINUTE,
    AST_UNIT_HOUR,
    AST_UNIT_DAY,
    AST_UNIT_WEEK,
    AST_UNIT_MONTH,
    AST_UNIT_QUARTER,
    AST_UNIT_YEAR,
    AST_UNIT_SECOND_MICROSECOND,
    AST_UNIT_MINUTE_MICROSECOND,
    AST_UNIT_MINUTE_SECOND,
    AST_UNIT_HOUR_MICROSECOND,
    AST_UNIT_HOUR_SECOND,
    AST_UNIT_HOUR_MINUTE,
    AST_UNIT_DAY_MICROSECOND,
    AST_UNIT_DAY_SECOND,
    AST_UNIT_DAY_MINUTE,
    AST_UNIT_DAY_HOUR,
    AST_UNIT_YEAR_MONTH,
};

enum ast_scope {
    AST_SCOPE_NONE,
    AST_SCOPE_GLOBAL,
    AST_SCOPE_SESSION,
    AST_SCOPE_PERSIST,
    AST_SCOPE_PERSIST_ONLY,
    AST_SCOPE_LOCAL
};
enum ast_quantifier { AST_ANY, AST_ALL };
enum ast_trim { AST_TRIM_BOTH, AST_TRIM_LEADING, AST_TRIM_TRAILING };
enum ast_match_mode {
    AST_MATCH_DEFAULT,
    AST_MATCH_NATURAL,
    AST_MATCH_NATURAL_EXPANSION,
    AST_MATCH_BOOLEAN,
    AST_MATCH_EXPANSION
};
/* The action of an ON EMPTY or ON ERROR clause in JSON_VALUE and JSON_TABLE. */
enum ast_json_on { AST_JSON_ON_UNSET, AST_JSON_ON_NULL, AST_JSON_ON_ERROR, AST_JSON_ON_DEFAULT };

struct ast_order {
    struct ast_expr *expr;
    bool descending;
};

struct ast_orders {
    struct ast_order *items;
    uint32_t count, capacity;
    uint16_t depth;
};

enum ast_frame_unit { AST_FRAME_ROWS, AST_FRAME_RANGE, AST_FRAME_GROUPS };
enum ast_bound_kind {
    AST_BOUND_UNBOUNDED_PRECEDING,
    AST_BOUND_PRECEDING,
    AST_BOUND_CURRENT_ROW,
    AST_BOUND_FOLLOWING,
    AST_BOUND_UNBOUNDED_FOLLOWING
};

/* The start or the end of a window frame. */
struct ast_bound {
    enum ast_bound_kind kind;
    struct ast_expr *distance; /* The n of "n PRECEDING" or "n FOLLOWING". */
    bool has_unit;             /* The distance is written as INTERVAL distance unit. */
    enum ast_interval_unit unit;
};

struct ast_frame {
    enum ast_frame_unit unit;
    struct ast_bound start, end; /* A frame without BETWEEN ends at the current row. */
    bool is_excluding;           /* The frame has an EXCLUDE clause. */
};

/* A window, as written in OVER name, OVER (specification) or WINDOW name AS (specification). */
struct ast_window {
    struct slice name; /* The name after OVER, or the name that a WINDOW clause defines. */
    struct slice base; /* The named window that this one extends, as in (base ORDER BY a). */
    bool is_reference; /* The form is OVER name without parentheses, so only `name` is set. */
    uint16_t depth;
    struct ast_exprs partition;
    struct ast_orders order;
    struct ast_frame *frame; /* NULL if the window has no frame clause. */
};

struct ast_windows {
    struct ast_window **items;
    uint32_t count, capacity;
};

/* The optional clauses of a function call. A call without any of them has no such struct. */
struct ast_call {
    bool is_distinct;   /* As in COUNT(DISTINCT a, b). */
    bool from_last;     /* As in NTH_VALUE(a, 2) FROM LAST. */
    bool ignore_nulls;  /* As in LAG(a) IGNORE NULLS. */
    bool has_separator; /* As in GROUP_CONCAT(a SEPARATOR ';'). */
    /* An argument has an alias, as in f(1 AS a). MySQL allows that only for loadable functions. */
    bool has_names;
    struct slice separator;
    struct ast_orders order;   /* As in GROUP_CONCAT(a ORDER BY b). */
    struct ast_window *window; /* The OVER clause, or NULL. */
};

struct ast_json_value {
    enum ast_json_on on_empty, on_error;
    struct ast_expr *empty_default, *error_default;
};

#define AST_ASSIGNED_VARIABLES_MAX 16
struct ast_assigned_variables {
    struct slice names[AST_ASSIGNED_VARIABLES_MAX];
    uint32_t count;
    bool has_others; /* Any other variable may be assigned too. */
};

struct ast_expr {
    uint8_t kind;    /* enum ast_expr_kind */
    bool is_negated; /* Set for the NOT forms, such as NOT IN, NOT LIKE and IS NOT NULL. */
    /* The expression was written in parentheses, which matters for column names and defaults. */
    bool is_parenthesised;
    uint8_t unit; /* The enum ast_interval_unit of interval arithmetic and EXTRACT. */
    uint16_t depth;
    struct slice source;
    struct ast_expr **args;
    uint32_t arg_count;
    union {
        struct {
            enum ast_literal_kind kind;
            /* The literal's number among those that the plan cache replaces by parameters
             * ("lifts"), or AST_NOT_LIFTED. */
            uint32_t ordinal;
            uint64_t integer;
            struct slice text;
            /* The character set of an introducer such as _utf8mb4'...', without the underscore. */
            struct slice charset;
        } literal;
        struct {
            struct slice schema, table, column;
        } column;
        struct {
            uint32_t ordinal; /* The position among the statement's ? placeholders, from 0. */
            /* In a stored program, the name of the variable that this parameter replaces. */
            struct slice name;
        } parameter;
        struct {
            enum ast_scope scope;
            struct slice name; /* The variable's name without the @ signs. */
            struct slice base; /* The first part of a structured system variable, @@base.name. */
            /* The user variables that the statement assigns, which may change from row to row. */
            const struct ast_assigned_variables *assigned;
        } variable;
        struct {
            struct slice schema, name;
            struct ast_call *details; /* Clauses such as DISTINCT and OVER, or NULL. */
        } call;
        struct {
            /* The subquery of IN_QUERY, SUBQUERY, EXISTS and QUANTIFIED. */
            struct ast_query *query;
            enum ast_expr_kind comparison;
            enum ast_quantifier quantifier;
        } subquery;
        struct {
            /* The target type of CAST, WEIGHT_STRING or JSON_VALUE, or NULL if it was omitted. */
            struct ast_type *type;
            bool is_array;      /* As in CAST(a AS type ARRAY). */
            bool has_time_zone; /* As in CAST(a AT TIME ZONE args[1] AS type). */
            struct ast_json_value *json;
        } cast;
        struct {
            /* The arguments of CASE are the optional operand, then the WHEN and THEN pairs, then
             * the optional ELSE value. */
            bool has_operand;
            bool has_else;
        } branches;
        enum ast_trim trim;
        enum ast_match_mode match;
        /* The collation of COLLATE, the character set of CONVERT_USING and CHAR_USING, or the type
         * keyword of GET_FORMAT. */
        struct slice name;
    };
};

/* ---- Data types (columns, casts) ---- */

enum ast_type_kind {
    AST_TYPE_TINYINT,
    AST_TYPE_SMALLINT,
    AST_TYPE_MEDIUMINT,
    AST_TYPE_INT,
    AST_TYPE_BIGINT,
    AST_TYPE_DECIMAL,
    AST_TYPE_FLOAT,
    AST_TYPE_DOUBLE,
    AST_TYPE_BIT,
    AST_TYPE_BOOL,
    AST_TYPE_DATE,
    AST_TYPE_TIME,
    AST_TYPE_DATETIME,
    AST_TYPE_TIMESTAMP,
    AST_TYPE_YEAR,
    AST_TYPE_CHAR,
    AST_TYPE_VARCHAR,
    AST_TYPE_BINARY,
    AST_TYPE_VARBINARY,
    AST_TYPE_TINYTEXT,
    AST_TYPE_TEXT,
    AST_TYPE_MEDIUMTEXT,
    AST_TYPE_LONGTEXT,
    AST_TYPE_TINYBLOB,
    AST_TYPE_BLOB,
    AST_TYPE_MEDIUMBLOB,
    AST_TYPE_LONGBLOB,
    AST_TYPE_ENUM,
    AST_TYPE_SET,
    AST_TYPE_JSON,
    AST_TYPE_VECTOR,
    AST_TYPE_SERIAL,
    AST_TYPE_GEOMETRY,
    AST_TYPE_POINT,
    AST_TYPE_LINESTRING,
    AST_TYPE_POLYGON,
    AST_TYPE_MULTIPOINT,
    AST_TYPE_MULTILINESTRING,
    AST_TYPE_MULTIPOLYGON,
    AST_TYPE_GEOMETRYCOLLECTION,
    AST_TYPE_SIGNED,
    AST_TYPE_UNSIGNED, /* SIGNED and UNSIGNED occur only in casts. */
};

struct ast_type {
    enum ast_type_kind kind;
    bool has_length, has_decimals;
    bool is_unsigned, is_zerofill;
    bool is_binary;   /* The attribute BINARY, which selects the _bin collation. */
    bool is_national; /* The type was written as NCHAR or NATIONAL CHAR. */
    /* The number in parentheses, which counts characters, digits, bits or fractional second digits.
     */
    uint64_t length;
    uint32_t decimals;
    struct slice charset, collation;
    struct ast_identifiers values; /* The members of an ENUM or SET. */
};

static inline bool ast_is_array_cast(const struct ast_expr *expr) {
    return expr->kind == AST_EXPR_CAST && expr->cast.is_array;
}
/* Returns the operator or keyword of an expression kind in lower case. */
const char *ast_expr_text(enum ast_expr_kind kind);
/* Returns the SQL name of an interval unit, such as "DAY_HOUR". */
const char *ast_unit_name(enum ast_interval_unit unit);

#endif
