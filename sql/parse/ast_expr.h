/* sql/parse/ast_expr.h: names, lists, expressions and types; rules are in ast.h. */
#ifndef SQL_PARSE_AST_EXPR_H
#define SQL_PARSE_AST_EXPR_H

#include "base/arena.h"

#define AST_DEPTH_MAX 200
/* Ordinal of a literal that is part of the text, not of the list. */
#define AST_NOT_LIFTED UINT32_MAX

struct ast_query;
struct ast_expr;
struct ast_type;

/* A table, view, routine or index name with its optional database. */
struct ast_name {
    struct slice schema, object;
    uint32_t offset; /* of its first byte in the text */
    /* The table that the name was already resolved to, in a statement that the server has built.
     * The parser always leaves it 0. */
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
    uint16_t depth; /* of the deepest item */
};

/* ---- Expressions ---- */

/* The operators' text is what EXPLAIN and SHOW CREATE print between or before the args. */
#define AST_EXPR_LIST(E)                                                                           \
    E(LITERAL, "literal")                                                                          \
    E(COLUMN, "column")                                                                            \
    E(PARAMETER, "parameter")      /* ? */                                                         \
    E(USER_VARIABLE, "variable")   /* @x */                                                        \
    E(SYSTEM_VARIABLE, "variable") /* @@x */                                                       \
    E(STAR, "*")                   /* only the arg of COUNT(*) */                                  \
    E(DEFAULT, "default")          /* bare DEFAULT in VALUES and SET */                            \
    E(ASSIGN, ":=")                /* @x := a */                                                   \
    E(OR, "or")                    /* n args */                                                    \
    E(XOR, "xor")                  /* n args */                                                    \
    E(AND, "and")                  /* n args */                                                    \
    E(NOT, "not")                                                                                  \
    E(IS_NULL, "is null") /* negated: IS NOT NULL */                                               \
    E(IS_TRUE, "is true") /* negated likewise, as the next two */                                  \
    E(IS_FALSE, "is false")                                                                        \
    E(IS_UNKNOWN, "is unknown")                                                                    \
    E(EQUAL, "=")                                                                                  \
    E(NULL_SAFE_EQUAL, "<=>")                                                                      \
    E(NOT_EQUAL, "<>")                                                                             \
    E(LESS, "<")                                                                                   \
    E(LESS_EQUAL, "<=")                                                                            \
    E(GREATER, ">")                                                                                \
    E(GREATER_EQUAL, ">=")                                                                         \
    E(QUANTIFIED, "any")  /* a = ANY (query): comparison and quantifier below */                   \
    E(IN_LIST, "in")      /* args[0] IN (args[1..]); may be negated */                             \
    E(IN_QUERY, "in")     /* args[0] IN (query); may be negated */                                 \
    E(BETWEEN, "between") /* three args; may be negated */                                         \
    E(LIKE, "like")       /* two args or three with ESCAPE; may be negated */                      \
    E(REGEXP, "regexp")   /* may be negated */                                                     \
    E(SOUNDS_LIKE, "sounds like")                                                                  \
    E(MEMBER_OF, "member of")                                                                      \
    E(BIT_OR, "|")                                                                                 \
    E(BIT_AND, "&")                                                                                \
    E(BIT_XOR, "^")                                                                                \
    E(SHIFT_LEFT, "<<")                                                                            \
    E(SHIFT_RIGHT, ">>")                                                                           \
    E(ADD, "+") /* n args, computed from left to right */                                          \
    E(SUBTRACT, "-")                                                                               \
    E(MULTIPLY, "*") /* n args, computed from left to right */                                     \
    E(DIVIDE, "/")                                                                                 \
    E(INTEGER_DIVIDE, "div")                                                                       \
    E(MODULO, "%")                                                                                 \
    E(ADD_INTERVAL, "+")      /* args[0] + INTERVAL args[1] unit; DATE_ADD, ADDDATE */             \
    E(SUBTRACT_INTERVAL, "-") /* args[0] - INTERVAL args[1] unit; DATE_SUB, SUBDATE */             \
    E(NEGATE, "-")                                                                                 \
    E(BIT_NOT, "~")                                                                                \
    E(CONCAT, "||")                  /* n args; only with PIPES_AS_CONCAT */                       \
    E(BINARY, "binary")              /* BINARY a */                                                \
    E(COLLATE, "collate")            /* name is the collation */                                   \
    E(ROW, "row")                    /* (a, b) or ROW(a, b) */                                     \
    E(SUBQUERY, "subquery")          /* (query) as a scalar or row */                              \
    E(EXISTS, "exists")              /* EXISTS (query) */                                          \
    E(CASE, "case")                  /* see has_operand and has_else */                            \
    E(CAST, "cast")                  /* CAST(a AS type), CONVERT(a, type) */                       \
    E(CONVERT_USING, "convert")      /* CONVERT(a USING name) */                                   \
    E(EXTRACT, "extract")            /* EXTRACT(unit FROM a) */                                    \
    E(TRIM, "trim")                  /* TRIM([trim] [args[1] FROM] args[0]) */                     \
    E(POSITION, "position")          /* POSITION(args[0] IN args[1]) */                            \
    E(CHAR_USING, "char")            /* CHAR(args USING name) */                                   \
    E(TIMESTAMP_ADD, "timestampadd") /* (unit, args[0], args[1]) */                                \
    E(TIMESTAMP_DIFF, "timestampdiff")                                                             \
    E(GET_FORMAT, "get_format")       /* (name, args[0]); name is DATE, TIME or DATETIME */        \
    E(MATCH, "match")                 /* MATCH (args[1..]) AGAINST (args[0] mode) */               \
    E(DEFAULT_OF, "default")          /* DEFAULT(args[0]) */                                       \
    E(VALUES_OF, "values")            /* VALUES(args[0]) in ON DUPLICATE KEY UPDATE */             \
    E(WEIGHT_STRING, "weight_string") /* (args[0] [AS type]) */                                    \
    E(JSON_EXTRACT, "->")             /* column -> 'path' */                                       \
    E(JSON_UNQUOTE, "->>")            /* column ->> 'path' */                                      \
    E(JSON_VALUE, "json_value")       /* (args[0], args[1] [RETURNING type]) */                    \
    E(CALL, "call")                   /* any other function, aggregate or window function */

#define AST_EXPR_ENUM(name, text) AST_EXPR_##name,
enum ast_expr_kind { AST_EXPR_LIST(AST_EXPR_ENUM) };
#undef AST_EXPR_ENUM

/* As the text wrote it; what type it gets is the binder's matter. */
enum ast_literal_kind {
    AST_LITERAL_NULL,
    AST_LITERAL_TRUE,
    AST_LITERAL_FALSE,
    AST_LITERAL_INTEGER,  /* value of up to 2^64-1 in `integer`; larger ones are DECIMAL */
    AST_LITERAL_DECIMAL,  /* digits with a point, exact, in `text` */
    AST_LITERAL_FLOAT,    /* with an exponent, in `text` */
    AST_LITERAL_STRING,   /* bytes in the connection's character set, or that of `charset` */
    AST_LITERAL_NATIONAL, /* N'..': utf8mb3 */
    AST_LITERAL_HEX,      /* X'..' and 0x..: `text` is the bytes */
    AST_LITERAL_BIT,      /* B'..' and 0b..: `text` is the bytes, big endian */
    AST_LITERAL_DATE,     /* DATE '..', {d '..'}: `text` is the string between the quotes */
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
/* How a value that does not fit or is missing is answered (JSON_VALUE, JSON_TABLE). */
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

struct ast_bound {
    enum ast_bound_kind kind;
    struct ast_expr *distance; /* PRECEDING and FOLLOWING */
    bool has_unit;             /* distance is INTERVAL distance unit */
    enum ast_interval_unit unit;
};

struct ast_frame {
    enum ast_frame_unit unit;
    struct ast_bound start, end; /* "ROWS x" alone ends at the current row */
    bool is_excluding;           /* EXCLUDE .. */
};

/* OVER name, OVER (spec), and WINDOW name AS (spec). */
struct ast_window {
    struct slice name; /* OVER name, or the name that WINDOW defines */
    struct slice base; /* the window this one extends: (base ORDER BY ..) */
    bool is_reference; /* OVER name without parentheses: only name is set */
    uint16_t depth;
    struct ast_exprs partition;
    struct ast_orders order;
    struct ast_frame *frame; /* or NULL */
};

struct ast_windows {
    struct ast_window **items;
    uint32_t count, capacity;
};

/* What only some calls have; NULL in ast_expr when there is nothing of it. */
struct ast_call {
    bool is_distinct;   /* COUNT(DISTINCT a, b) */
    bool from_last;     /* NTH_VALUE(..) FROM LAST */
    bool ignore_nulls;  /* .. IGNORE NULLS */
    bool has_separator; /* GROUP_CONCAT(.. SEPARATOR ..) */
    bool has_names;     /* f(1 AS a), as only loadable functions take it */
    struct slice separator;
    struct ast_orders order;   /* GROUP_CONCAT(.. ORDER BY ..) */
    struct ast_window *window; /* OVER */
};

struct ast_json_value {
    enum ast_json_on on_empty, on_error;
    struct ast_expr *empty_default, *error_default;
};

struct ast_expr {
    uint8_t kind;          /* enum ast_expr_kind */
    bool is_negated;       /* NOT IN, NOT LIKE, IS NOT NULL ... */
    bool is_parenthesised; /* in the text; nothing but printing and GROUP BY 1 depend on it */
    uint8_t unit;          /* enum ast_interval_unit of the interval and EXTRACT kinds */
    uint16_t depth;
    struct slice source;
    struct ast_expr **args;
    uint32_t arg_count;
    union {
        struct {
            enum ast_literal_kind kind;
            uint32_t ordinal; /* in the lifted list, or AST_NOT_LIFTED */
            uint64_t integer;
            struct slice text;
            struct slice charset; /* of the introducer _utf8mb4'..', without its underscore */
        } literal;
        struct {
            struct slice schema, table, column;
        } column;
        struct {
            uint32_t ordinal;  /* of ?, from 0, in the order of the text */
            struct slice name; /* of the variable of a stored program that it stands for */
        } parameter;
        struct {
            enum ast_scope scope;
            struct slice name; /* without @ */
            struct slice base; /* @@base.name: a structured variable */
            /* Of a user's, one for all of its statement: that sets some from row to row. */
            bool *are_set;
        } variable;
        struct {
            struct slice schema, name;
            struct ast_call *details; /* or NULL */
        } call;
        struct {
            struct ast_query *query; /* IN_QUERY, SUBQUERY, EXISTS, QUANTIFIED */
            enum ast_expr_kind comparison;
            enum ast_quantifier quantifier;
        } subquery;
        struct {
            struct ast_type *type; /* CAST, WEIGHT_STRING, JSON_VALUE; NULL when left out */
            bool is_array;         /* CAST(.. AS type ARRAY) */
            bool has_time_zone;    /* CAST(a AT TIME ZONE args[1] AS type) */
            struct ast_json_value *json;
        } cast;
        struct {
            bool has_operand; /* args: [operand] (when then)* [else] */
            bool has_else;
        } branches;
        enum ast_trim trim;
        enum ast_match_mode match;
        struct slice name; /* COLLATE, CONVERT_USING, CHAR_USING, GET_FORMAT */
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
    AST_TYPE_UNSIGNED, /* only in casts */
};

struct ast_type {
    enum ast_type_kind kind;
    bool has_length, has_decimals;
    bool is_unsigned, is_zerofill;
    bool is_binary;   /* CHAR BINARY: the _bin collation */
    bool is_national; /* NCHAR, NATIONAL CHAR */
    uint64_t length;  /* characters, digits, bits, or fraction digits of a time */
    uint32_t decimals;
    struct slice charset, collation;
    struct ast_identifiers values; /* of ENUM and SET */
};

static inline bool ast_is_array_cast(const struct ast_expr *expr) {
    return expr->kind == AST_EXPR_CAST && expr->cast.is_array;
}
/* The operator or word of an expression kind, lower case; never NULL. */
const char *ast_expr_text(enum ast_expr_kind kind);
/* "SECOND", "DAY_HOUR" ...; never NULL. */
const char *ast_unit_name(enum ast_interval_unit unit);

#endif
