/* row/table/table.h: what the dictionary knows of one table.
 *
 * Immutable once made: a schema change makes a new definition with a higher schema_version, old
 * ones live on as long as somebody borrows them. Everything hangs in one arena. Storage, SQL and
 * meta exchange it as bytes (table_encode); the bytes are bounds-checked and their sense is checked
 * by table_decode.
 *
 * A table without a primary key gets a hidden one: the last column is "$row_id",
 * BIGINT UNSIGNED, COLUMN_HIDDEN, filled from the table's row-id sequence, and a PRIMARY index on
 * it. So indexes[0] is always the primary key.
 *
 * Generated columns, virtual ones too, are in the rows like all others: who writes a row computes
 * them. An expression that is a key part is a hidden generated column.
 *
 *   columns   | named ones | expressions of keys | $row_id |
 */
#ifndef ROW_TABLE_TABLE_H
#define ROW_TABLE_TABLE_H

#include "base/limits.h"
#include "row/type/value.h"

#define TABLE_COLUMN_COUNT_MAX 4096
#define TABLE_INDEX_COUNT_MAX  65 /* the primary key and 64 more, as MySQL */
#define INDEX_PART_COUNT_MAX   17 /* 16, as MySQL, and an inverted index's list */
#define TABLE_CHECK_COUNT_MAX  4096
#define TABLE_FOREIGN_KEY_MAX  4096
#define INDEX_KEY_BYTES_MAX    3072 /* of the values, MySQL 1071 */
#define PARTITION_COUNT_MAX    1024 /* of a table with subpartitions: of these */
#define TABLE_STORED_MAX       8192 /* tables that shards have of one definition */

enum default_kind {
    DEFAULT_NONE = 0,       /* NOT NULL without DEFAULT: MySQL 1364 when omitted */
    DEFAULT_VALUE = 1,      /* default_value; NULL included */
    DEFAULT_NOW = 2,        /* CURRENT_TIMESTAMP with the column's fsp */
    DEFAULT_EXPRESSION = 3, /* default_text */
};
enum column_option {
    COLUMN_AUTO_INCREMENT = 1,
    COLUMN_ON_UPDATE_NOW = 2,
    COLUMN_HIDDEN = 4, /* not seen by SELECT * nor by any name: $row_id, expressions of keys */
    COLUMN_GENERATED_STORED = 8, /* default_text is the expression */
    COLUMN_GENERATED_VIRTUAL = 16,
    COLUMN_INVISIBLE = 32,
};
#define COLUMN_GENERATED (COLUMN_GENERATED_STORED | COLUMN_GENERATED_VIRTUAL)

struct column_definition {
    struct slice name; /* utf8mb4, as written */
    struct column_type type;
    uint8_t default_kind; /* enum default_kind */
    uint8_t options;      /* enum column_option */
    struct value default_value;
    /* What rows that end before this column hold: NULL for columns of CREATE TABLE (if NOT NULL
     * they are always stored), the default of ALTER TABLE ADD COLUMN otherwise. Never changed
     * later. */
    struct value absent_value;
    struct slice default_text; /* SQL text of expressions */
    struct slice comment;
};

enum index_kind {
    INDEX_PRIMARY = 0,
    INDEX_UNIQUE = 1,  /* a hidden table keyed by the index columns */
    INDEX_ORDERED = 2, /* a B+tree in every fragment */
    /* the same with an entry for each key of a list (row/format/key_list.h); a row whose list is
     * empty has one entry, too. The first part is the list's column, the others what its keys are
     * made of */
    INDEX_INVERTED = 3,
    /* A SPATIAL key has no entries, so it is in spatial_keys and not in the indexes of a table. */
    INDEX_SPATIAL = 4,
};
/* V3 */
enum index_state {
    INDEX_PUBLIC = 0,
    INDEX_DELETE_ONLY = 1,
    INDEX_WRITE_ONLY = 2,
    INDEX_BACKFILL = 3,
};
enum index_part_flag {
    INDEX_PART_DESCENDING = 1,
    /* CAST(.. AS type ARRAY), of one part at most: the UNIQUE or ORDERED index is multi-valued. The
     * part's hidden column lists the row's whole keys (row/format/key_list.h), and each has an
     * entry. */
    INDEX_PART_ARRAY = 2,
};

struct index_part {
    uint16_t column;       /* index into columns */
    uint16_t flags;        /* enum index_part_flag */
    uint32_t prefix_chars; /* characters (text) or bytes (binary strings); 0: the whole value */
};
struct index_definition {
    struct slice name; /* "PRIMARY" for the primary key */
    uint32_t id;       /* unique in the table, never used again */
    uint8_t kind;      /* enum index_kind */
    uint8_t state;     /* enum index_state */
    uint8_t is_invisible;
    uint8_t names_btree; /* it was declared USING BTREE, which SHOW CREATE TABLE repeats */
    uint16_t part_count;
    const struct index_part *parts;
    uint64_t hidden_table_id; /* UNIQUE: the table that holds its entries; 0 otherwise */
    struct slice comment;
};

/* The part that makes the index multi-valued, or -1. */
static inline int32_t index_array_part(const struct index_definition *index) {
    for (int32_t i = 0; i < index->part_count; i++)
        if (index->parts[i].flags & INDEX_PART_ARRAY) return i;
    return -1;
}
static inline bool index_is_multi_valued(const struct index_definition *index) {
    return index_array_part(index) >= 0;
}
/* A row has several entries, which one column lists: FULLTEXT and multi-valued indexes. */
static inline bool index_has_key_list(const struct index_definition *index) {
    return index->kind == INDEX_INVERTED || index_is_multi_valued(index);
}
static inline uint16_t index_list_column(const struct index_definition *index) {
    int32_t part = index_array_part(index);
    return index->parts[part < 0 ? 0 : part].column;
}

/* A CHECK or FOREIGN KEY that an ALTER TABLE adds to rows that are there is coming until it is
 * public. Meanwhile it is in no list, and may be taken back. See NOTES: A constraint that comes. */
enum constraint_state {
    CONSTRAINT_PUBLIC = 0,
    CONSTRAINT_UNPROVEN = 1, /* it refuses what would break it, and has no actions */
    CONSTRAINT_UNUSED = 2,   /* a key with a new column that is NULL: who gives it a value waits */
    CONSTRAINT_TRUSTED = 3,  /* a key under foreign_key_checks = 0: it only waits for its index */
};

/* A condition that the table's rows meet. */
struct check_definition {
    struct slice name; /* its own, or <table>_chk_<ordinal>, whatever the table's name is */
    uint32_t ordinal;  /* 0: it has a name of its own */
    uint8_t is_enforced;
    uint8_t state;     /* enum constraint_state; coming and not is_enforced: it was NOT ENFORCED */
    struct slice text; /* SQL text, printed from the tree */
};
static inline bool check_refuses(const struct check_definition *check) {
    return check->is_enforced || check->state != CONSTRAINT_PUBLIC;
}

/* What becomes of a row whose parent goes or gets another key. */
enum foreign_key_action {
    FOREIGN_KEY_NO_ACTION = 0, /* as RESTRICT: the parent has to stay */
    FOREIGN_KEY_RESTRICT = 1,
    FOREIGN_KEY_CASCADE = 2,
    FOREIGN_KEY_SET_NULL = 3,
};
/* A FOREIGN KEY: values that are a unique key of a row of another table, unless one is NULL. */
struct foreign_key_definition {
    struct slice name; /* as a check's, <table>_ibfk_<ordinal> */
    uint32_t ordinal;
    struct slice database, table; /* the parent, by name: it may come later, and go and come back */
    uint16_t part_count;
    const uint16_t *columns;            /* of this table */
    const struct slice *parent_columns; /* by name, for the same reason */
    uint8_t on_delete, on_update;       /* enum foreign_key_action */
    uint8_t state;                      /* enum constraint_state */
};

/* How a table's rows are divided (PARTITION BY; row/table/partition.h says which one has a row). */
enum partition_kind {
    PARTITION_BY_HASH = 0,
    PARTITION_BY_KEY = 1,
    PARTITION_BY_RANGE = 2,
    PARTITION_BY_LIST = 3,
};
enum partitioning_flag {
    PARTITIONING_LINEAR = 1,
    PARTITIONING_COLUMNS = 2, /* RANGE COLUMNS, LIST COLUMNS */
    PARTITIONING_COUNTED = 4, /* PARTITIONS n: they were given no names */
    PARTITIONING_PRIMARY = 8, /* KEY (): by the primary key */
    PARTITIONING_UNSAID = 16, /* not even how many they are: one */
};
/* Its rows are a table of their own in the shards, and so are the entries of its unique indexes:
 * equal rows are in one partition, since each unique key has all columns that choose it. */
struct partition_definition {
    struct slice name;
    struct slice sub_name; /* it is this subpartition of `name`; else empty */
    struct slice comment;
    uint64_t table_id;                /* 0: a new one; meta numbers it */
    const uint64_t *hidden_table_ids; /* by place in indexes; NULL: a new one */
    /* RANGE: the bound, by column; what is missing at its end is MAXVALUE. LIST: one value after
     * the other, each of as many columns. */
    uint32_t value_count;
    const struct value *values;
};
/* The items are what has rows. With subpartitions these are they, sub->count in a row for each
 * partition, whose name and values they repeat:   | p0 s0 | p0 s1 | p1 s2 | p1 s3 | */
struct partitioning {
    uint8_t kind;  /* enum partition_kind */
    uint8_t flags; /* enum partitioning_flag */
    uint16_t column_count;
    const uint16_t *columns; /* an expression is a hidden generated column */
    uint16_t count;
    const struct partition_definition *items;
    const struct partitioning *sub; /* SUBPARTITION BY: HASH or KEY, without items; or NULL */
};
/* Items of one partition. */
static inline uint32_t partitioning_width(const struct partitioning *partitioning) {
    return partitioning->sub == NULL ? 1 : partitioning->sub->count;
}
/* Does the column choose a row's partition or subpartition? Of NULL none does. */
bool partitioning_has_column(const struct partitioning *partitioning, uint32_t column);

/* What SHOW CREATE TABLE repeats. */
enum table_option {
    TABLE_HIDDEN = 1,     /* of a unique index, or a copy in the making: not in any list */
    TABLE_FROZEN = 2,     /* its rows are being copied: readers only */
    TABLE_VIEW = 4,       /* made for a list of columns, never stored */
    TABLE_TEMPORARY = 16, /* of one session, which alone has its rows */
};

struct table_definition {
    uint64_t id; /* never used again */
    uint64_t schema_version;
    /* dictionary version with which its rows begin: older snapshots see none */
    uint64_t born_version;
    uint64_t bucket_map_version;
    uint64_t base_table_id; /* of a hidden table: whose index or partition it is, else 0 */
    struct slice database, name;
    struct slice comment;
    struct slice storage_options; /* ROW_FORMAT and the like: sql/catalog/storage_option.h */
    uint64_t auto_increment;      /* first value, 0: 1 */
    uint64_t created_epoch_s;
    uint32_t options; /* enum table_option */
    /* AUTO_ID_CACHE: a SQL daemon caches this many values of a counter. 0 is the default. */
    uint32_t auto_id_cache;
    uint16_t collation;
    uint16_t collation_weights_version;
    uint16_t column_count;
    uint16_t index_count;
    uint16_t
        partition_part_count; /* leading parts of the primary key that choose the bucket, >= 1 */
    const struct column_definition *columns;
    const struct index_definition *indexes; /* [0] is the primary key */
    /* Only DDL, SHOW and index hints look at SPATIAL keys. The id of one is the number of `indexes`
     * that were declared before it. */
    const struct index_definition *spatial_keys;
    uint16_t spatial_key_count;
    uint16_t check_count, foreign_key_count;
    const struct check_definition *checks;
    const struct foreign_key_definition *foreign_keys;
    const struct partitioning *partitioning; /* NULL: the table is one */
};

/* The name of the CHECK of a table that was given none. */
struct slice table_check_name(struct slice table, uint32_t ordinal, struct arena *arena);
struct slice table_foreign_key_name(struct slice table, uint32_t ordinal, struct arena *arena);
/* As they are listed: check_count of them. */
const struct check_definition **table_checks_by_name(const struct table_definition *table,
                                                     struct arena *arena);

/* Constraints that are coming (row/table/table_constraint.c). Is one in this state; in any? */
bool table_has_constraint(const struct table_definition *table, enum constraint_state state);
bool table_has_coming(const struct table_definition *table);
/* The definition as it is without them, or when they have come; its lists are new ones then. */
struct table_definition table_without_coming(const struct table_definition *table,
                                             struct arena *arena);
struct table_definition table_with_coming(const struct table_definition *table,
                                          struct arena *arena);

/* Returns the definition as it was declared, with the SPATIAL keys among the indexes. */
struct table_definition table_with_spatial_keys(const struct table_definition *table,
                                                struct arena *arena);
/* The reverse: moves the SPATIAL keys from the indexes to spatial_keys. */
void table_split_spatial_keys(struct table_definition *table, struct arena *arena);

/* By name without regard to case; -1 when there is none. Hidden columns have no name here. */
int32_t table_find_column(const struct table_definition *table, struct slice name);
int32_t table_find_index(const struct table_definition *table, struct slice name);
/* The AUTO_INCREMENT column, or -1. */
int32_t table_auto_increment_column(const struct table_definition *table);
/* The hidden row id column, or -1. */
int32_t table_row_id_column(const struct table_definition *table);
static inline const struct index_definition *table_primary(const struct table_definition *table) {
    return &table->indexes[0];
}
/* Visible columns in order are columns[0 .. count): hidden ones come last. */
uint32_t table_visible_column_count(const struct table_definition *table);

/* The definition of a table without a primary key gets its hidden column and index, in the arena;
 * one with a primary key stays. Called once, by CREATE TABLE. */
void table_add_row_id(struct table_definition *table, struct arena *arena);
/* The hidden table of a UNIQUE index: its columns are the index's columns, then the base's primary
 * key columns that are not among them; its primary key the index's parts. A row whose key holds a
 * NULL has no entry there. *base_columns_out[i] is the base column of hidden column i. That of a
 * multi-valued index has one column, which holds one key of the list. */
struct table_definition *table_of_unique_index(const struct table_definition *table, uint32_t index,
                                               struct arena *arena,
                                               const uint16_t **base_columns_out);

/* A definition's tables in the shards: its own, which has no rows when it is partitioned; the
 * hidden ones of its unique indexes; and the same of each partition. */
struct stored_table {
    uint64_t id;
    uint32_t partition; /* place from 1; 0: the table itself */
    uint32_t index;     /* whose entries it has; 0: rows */
    uint32_t ordinal;   /* from 1 */
};
/* The next one; a zeroed member is before the first. false: there is none. */
bool table_next_stored(const struct table_definition *table, struct stored_table *stored_io);
uint32_t table_stored_count(const struct table_definition *table);
struct table_definition *table_of_stored(const struct table_definition *table,
                                         const struct stored_table *stored, struct arena *arena);

/* Could the shards' tables of each definition serve the other one, as they are? */
bool table_stored_alike(const struct table_definition *a, const struct table_definition *b,
                        struct arena *arena);

/* Limits and cross references: INVALID for a definition that nothing may work with. */
MUST_USE enum status table_check(const struct table_definition *table);
void table_encode(const struct table_definition *table, struct buffer *out);
/* Who a definition is about, without the rest; names borrow from `bytes`. CORRUPT. */
struct table_head {
    uint64_t id;
    struct slice database, name;
    uint32_t options;
    uint32_t check_count, foreign_key_count;
};
MUST_USE enum status table_read_head(struct slice bytes, struct table_head *head_out);
/* A definition without columns and indexes: what others ask of a table's constraints. CORRUPT. */
MUST_USE enum status table_read_constraints(struct slice bytes, struct arena *arena,
                                            struct table_definition *out);
/* CORRUPT for bytes that are no definition; what is returned passed table_check. Texts and values
 * are copied into the arena. */
MUST_USE enum status table_decode(struct slice bytes, struct arena *arena,
                                  struct table_definition **out);

#endif
