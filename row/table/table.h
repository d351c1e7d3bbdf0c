/* table.h: the definition of a table, as the dictionary stores it.
 *
 * A definition is immutable and lives in one arena. A schema change creates a new definition with a
 * higher schema_version, and the old one stays valid while it is in use. The SQL daemons, the
 * shards and the controller exchange definitions as bytes (table_encode), which table_decode
 * validates.
 *
 * A table without a primary key gets a hidden one. Its last column is "$row_id", a BIGINT UNSIGNED
 * that is filled from the table's row id sequence. So indexes[0] is always the primary key.
 *
 * The SQL daemon computes all generated columns when it writes a row, and the row holds their
 * values. Readers compute a VIRTUAL column again (README.md). An expression in an index is a
 * hidden generated column. Columns are in this order:
 *
 *   | declared columns | hidden generated columns | $row_id |
 *
 * That is the logical order, by which everything outside row/format/ numbers columns. The order in
 * a stored row may differ (struct table_slots).
 */
#ifndef ROW_TABLE_TABLE_H
#define ROW_TABLE_TABLE_H

#include "base/format_level.h"
#include "base/limits.h"
#include "row/table/table_option.h"
#include "row/type/value.h"

#define TABLE_COLUMN_COUNT_MAX 4096
#define TABLE_INDEX_COUNT_MAX  65 /* the primary key and 64 secondary indexes */
/* MySQL's 16 columns, plus the hidden column that lists a row's keys for an inverted index such as
 * FULLTEXT. */
#define INDEX_PART_COUNT_MAX  17
#define TABLE_CHECK_COUNT_MAX 4096
#define TABLE_FOREIGN_KEY_MAX 4096
/* A longer key fails with ER_TOO_LONG_KEY (1071), as in MySQL. */
#define INDEX_KEY_BYTES_MAX 3072
#define PARTITION_COUNT_MAX 1024 /* counts subpartitions, if the table has them */
/* The most physical tables that the shards store for one table: one for its rows and one for each
 * UNIQUE or GLOBAL index, repeated for each partition (struct physical_table). */
#define TABLE_STORED_MAX 8192

enum default_kind {
    /* A NOT NULL column without DEFAULT. Omitting it raises ER_NO_DEFAULT_FOR_FIELD (1364). */
    DEFAULT_NONE = 0,
    DEFAULT_VALUE = 1,      /* the constant in default_value, which may be NULL */
    DEFAULT_NOW = 2,        /* CURRENT_TIMESTAMP at the column's precision */
    DEFAULT_EXPRESSION = 3, /* the expression in default_text */
};
enum column_option {
    COLUMN_AUTO_INCREMENT = 1,
    COLUMN_ON_UPDATE_NOW = 2,
    /* An internal column that SQL cannot name or see: $row_id or an index expression. */
    COLUMN_HIDDEN = 4,
    COLUMN_GENERATED_STORED = 8, /* default_text holds the generating expression */
    COLUMN_GENERATED_VIRTUAL = 16,
    COLUMN_INVISIBLE = 32,
    /* A VIRTUAL column that is newer than some rows. Those have its absent_value in place of a
     * recorded value, so a writer computes it for the binlog (S3a). */
    COLUMN_PARTLY_RECORDED = 128,
};
#define COLUMN_GENERATED (COLUMN_GENERATED_STORED | COLUMN_GENERATED_VIRTUAL)
/* The attributes COLUMN_FORMAT and STORAGE, which tell NDB how to store a column. They are only
 * kept for SHOW CREATE TABLE. */
enum column_hint {
    COLUMN_HINT_FIXED = 1,
    COLUMN_HINT_DYNAMIC = 2,
    COLUMN_HINT_DISK = 4,
    COLUMN_HINT_MEMORY = 8,
};
#define COLUMN_HINTS_ALL 15

struct column_definition {
    struct slice name; /* in utf8mb4, spelled as declared */
    struct column_type type;
    uint8_t default_kind; /* enum default_kind */
    uint8_t options;      /* enum column_option */
    uint8_t hints;        /* enum column_hint */
    /* Identifies the column while ALTER TABLE renames it, moves it or rebuilds the table. 0 stands
     * for the column's position plus one, so read it with table_column_id. */
    uint32_t id;
    struct value default_value;
    /* The column's value in rows that do not store it. For a column from ADD COLUMN this is the
     * default at that time, and it never changes afterwards. For a column from CREATE TABLE it is
     * NULL, so such a column is always stored if it is NOT NULL. */
    struct value absent_value;
    struct slice default_text; /* the SQL text of a default or generating expression */
    struct slice comment;
};

/* Returns whether the user has declared the column as VIRTUAL. */
static inline bool column_is_virtual(const struct column_definition *column) {
    return (column->options & (COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN)) ==
           COLUMN_GENERATED_VIRTUAL;
}
/* An ALTER TABLE that builds an index on a new column first adds that column as a hidden one, whose
 * name has this prefix (ALTER-STEP-2). */
#define COLUMN_UNCOMMITTED_PREFIX "!new!"
static inline bool column_is_uncommitted(const struct column_definition *column) {
    const struct slice prefix = SLICE_LITERAL(COLUMN_UNCOMMITTED_PREFIX);
    return (column->options & COLUMN_HIDDEN) != 0 && column->name.size > prefix.size &&
           slice_has_prefix(column->name, prefix);
}

enum index_kind {
    INDEX_PRIMARY = 0,
    /* enforced by an internal table (the index table) whose primary key is the index's columns */
    INDEX_UNIQUE = 1,
    INDEX_ORDERED = 2, /* a B+tree in each shard, over that shard's rows */
    /* A B+tree with one entry for each key in a row's key list (key_list.h), as for FULLTEXT. A row
     * with an empty list also has one entry. The first index part is the list's column, and the
     * other parts are the columns from which the keys are derived. */
    INDEX_INVERTED = 3,
    /* A SPATIAL key without entries, which is in a table's spatial_keys and not in its indexes. One
     * with entries is an INDEX_ORDERED on a hidden column (spatial_key.h). */
    INDEX_SPATIAL = 4,
};
/* The states that an index passes during an online schema change: delete-only, write-only,
 * backfill, and public (complete and usable by queries). At most two adjacent schema versions are
 * in use at a time (V3). The states are those of Rae et al., "Online, Asynchronous Schema Change in
 * F1", VLDB 2013. */
enum index_state {
    INDEX_PUBLIC = 0,
    INDEX_DELETE_ONLY = 1,
    INDEX_WRITE_ONLY = 2,
    /* The index is complete, but its ALTER TABLE has not committed yet. Only the foreign keys that
     * the same statement adds may read it. */
    INDEX_BUILT = 3,
    /* Writers ignore the index table, because a bulk load is filling it (V15). */
    INDEX_LOADING = 4,
};
enum index_part_flag {
    INDEX_PART_DESCENDING = 1,
    /* The part is CAST(.. AS type ARRAY), which makes a UNIQUE or ORDERED index multi-valued. At
     * most one part has this flag. Its hidden column lists the row's complete index keys
     * (key_list.h), and the index has an entry for each. */
    INDEX_PART_ARRAY = 2,
};

struct index_part {
    uint16_t column; /* index into the table's columns */
    uint16_t flags;  /* enum index_part_flag */
    /* The prefix length in characters, or in bytes for a binary string. 0 indexes the whole value.
     */
    uint32_t prefix_chars;
};
struct index_definition {
    struct slice name; /* "PRIMARY" for the primary key */
    uint32_t id;       /* unique within the table and never reused */
    uint8_t kind;      /* enum index_kind */
    uint8_t state;     /* enum index_state */
    uint8_t is_invisible;
    uint8_t names_btree; /* declared with USING BTREE, which SHOW CREATE TABLE repeats */
    uint8_t names_hash;  /* the same for USING HASH, which only an NDB table keeps */
    uint8_t is_implicit; /* created for a foreign key, and dropped when another index serves it */
    /* An ORDERED index that was declared GLOBAL. It has an internal table, like a UNIQUE one (K3).
     */
    uint8_t is_global;
    uint16_t part_count;
    const struct index_part *parts;
    /* The id of the internal table that holds the entries of a UNIQUE or GLOBAL index, or 0. */
    uint64_t index_table_id;
    struct slice comment;
};

static inline bool index_has_column(const struct index_definition *index, uint32_t column) {
    for (uint32_t i = 0; i < index->part_count; i++)
        if (index->parts[i].column == column) return true;
    return false;
}
/* Returns whether the index has an index table, which is sharded by the index's columns. */
static inline bool index_has_table(const struct index_definition *index) {
    return index->kind == INDEX_UNIQUE || index->is_global;
}
/* Returns whether the index belongs to an ALTER TABLE that has not committed, or that has failed.
 * An index that is being dropped is invisible instead (ALTER-STEP-3). */
static inline bool index_is_uncommitted(const struct index_definition *index) {
    return index->state != INDEX_PUBLIC && !index->is_invisible;
}
/* Returns the position of the CAST(.. AS type ARRAY) part of a multi-valued index, or -1 for other
 * indexes. */
static inline int32_t index_array_part(const struct index_definition *index) {
    for (int32_t i = 0; i < index->part_count; i++)
        if (index->parts[i].flags & INDEX_PART_ARRAY) return i;
    return -1;
}
static inline bool index_is_multi_valued(const struct index_definition *index) {
    return index_array_part(index) >= 0;
}
/* Returns true for FULLTEXT and multi-valued indexes, in which one column lists several keys for a
 * row. */
static inline bool index_has_key_list(const struct index_definition *index) {
    return index->kind == INDEX_INVERTED || index_is_multi_valued(index);
}
static inline uint16_t index_list_column(const struct index_definition *index) {
    int32_t part = index_array_part(index);
    return index->parts[part < 0 ? 0 : part].column;
}
/* Returns whether the index holds the column's full value, and not only a prefix. */
static inline bool index_has_whole_column(const struct index_definition *index, uint32_t column) {
    for (uint32_t i = 0; i < index->part_count; i++)
        if (index->parts[i].column == column && index->parts[i].prefix_chars == 0) return true;
    return false;
}

/* A CHECK or FOREIGN KEY constraint that ALTER TABLE adds to an existing table is pending until it
 * becomes public, which means fully in force. A pending constraint is not shown to users and may
 * still be rolled back. */
enum constraint_state {
    CONSTRAINT_PUBLIC = 0,
    /* Existing rows are not validated yet. A write that violates the constraint succeeds and is
     * reported to the ALTER TABLE (V12). The constraint performs no CASCADE or SET NULL. */
    CONSTRAINT_UNVALIDATED = 1,
    /* A foreign key that is being added on a new column, which is NULL in all rows. A statement
     * that sets the column waits until the key is fully in force (CONSTRAINT_PUBLIC). */
    CONSTRAINT_UNUSED = 2,
    /* A foreign key added with foreign_key_checks = 0. It needs no validation and only waits for
     * its index. */
    CONSTRAINT_TRUSTED = 3,
};

/* A CHECK constraint. */
struct check_definition {
    struct slice name; /* the declared name, or <table>_chk_<ordinal> with the current table name */
    uint32_t ordinal;  /* the number in a generated name; 0 if the name was declared */
    uint8_t is_enforced;
    /* An enum constraint_state. A constraint that is not CONSTRAINT_PUBLIC and has is_enforced = 0
     * is being changed from NOT ENFORCED to ENFORCED. */
    uint8_t state;
    struct slice text; /* the condition as SQL text, printed from the parse tree */
};
/* Returns whether writes must satisfy the CHECK. They must if it is enforced, or if an ALTER TABLE
 * is in the middle of adding or enforcing it. */
static inline bool check_refuses(const struct check_definition *check) {
    return check->is_enforced || check->state != CONSTRAINT_PUBLIC;
}

/* The action of a foreign key on a child row when its parent row is deleted or changes its key. */
enum foreign_key_action {
    FOREIGN_KEY_NO_ACTION = 0, /* like RESTRICT: the parent's change is rejected */
    FOREIGN_KEY_RESTRICT = 1,
    FOREIGN_KEY_CASCADE = 2,
    FOREIGN_KEY_SET_NULL = 3,
};
/* Returns whether the action changes rows of the child table. */
static inline bool foreign_key_action_writes(uint8_t action) {
    return action == FOREIGN_KEY_CASCADE || action == FOREIGN_KEY_SET_NULL;
}
/* A FOREIGN KEY constraint. Unless one of them is NULL, the columns must match the referenced
 * columns of a row in the parent table. */
struct foreign_key_definition {
    struct slice name; /* the declared name, or <table>_ibfk_<ordinal> */
    uint32_t ordinal;
    /* The parent table. It is identified by name because it may be created later, or dropped and
     * created again. */
    struct slice database, table;
    uint16_t part_count;
    const uint16_t *columns; /* the child columns, as indexes into this table's columns */
    /* The parent's columns by name, because the parent may not exist. */
    const struct slice *parent_columns;
    uint8_t on_delete, on_update; /* enum foreign_key_action */
    uint8_t state;                /* enum constraint_state */
};

/* The methods of PARTITION BY. partition.h maps rows to partitions. */
enum partition_kind {
    PARTITION_BY_HASH = 0,
    PARTITION_BY_KEY = 1,
    PARTITION_BY_RANGE = 2,
    PARTITION_BY_LIST = 3,
};
enum partitioning_flag {
    PARTITIONING_LINEAR = 1,
    PARTITIONING_COLUMNS = 2,        /* RANGE COLUMNS, LIST COLUMNS */
    PARTITIONING_COUNTED = 4,        /* declared as PARTITIONS n, without names */
    PARTITIONING_PRIMARY = 8,        /* declared as KEY (), which uses the primary key */
    PARTITIONING_COUNT_OMITTED = 16, /* declared without a count, so there is one partition */
    /* HASH takes NULL for -2^63 as MySQL does, and not for 0. This needs FORMAT_LEVEL_0_10. */
    PARTITIONING_NULL_IS_LEAST = 64,
};
/* A partition or subpartition. The shards store its rows as a separate table, and it has its own
 * internal table for the entries of each unique index. That is enough for uniqueness across
 * partitions, because every unique key includes all partitioning columns, so equal keys fall into
 * the same partition. */
struct partition_definition {
    struct slice name;
    struct slice sub_name; /* the name of this subpartition of `name`, or empty */
    struct slice comment;
    uint64_t table_id; /* 0 for a new partition, until the controller assigns an id */
    /* The ids of the internal tables that hold the partition's unique index entries, in the order
     * of the table's indexes. NULL for a new partition. */
    const uint64_t *index_table_ids;
    /* For RANGE, the values are the upper bound, one per column, and missing trailing values mean
     * MAXVALUE. For LIST, they are the listed tuples in sequence, with one value per column. */
    uint32_t value_count;
    const struct value *values;
};
/* The PARTITION BY clause of a table. `items` lists the units that hold rows. With subpartitions,
 * each partition has sub->count consecutive items, which repeat its name and values:
 *
 *   | p0 s0 | p0 s1 | p1 s2 | p1 s3 |
 */
struct partitioning {
    uint8_t kind;  /* enum partition_kind */
    uint8_t flags; /* enum partitioning_flag */
    uint16_t column_count;
    /* the partitioning columns; an expression is a hidden generated column */
    const uint16_t *columns;
    uint16_t count;
    const struct partition_definition *items;
    const struct partitioning *sub; /* SUBPARTITION BY HASH or KEY, or NULL; it has no items */
};
/* Returns the number of entries in `items` that each partition has: its count of subpartitions, or
 * 1. */
static inline uint32_t partitioning_width(const struct partitioning *partitioning) {
    return partitioning->sub == NULL ? 1 : partitioning->sub->count;
}
/* Returns whether the column determines a row's partition or subpartition. `partitioning` may be
 * NULL. */
bool partitioning_has_column(const struct partitioning *partitioning, uint32_t column);

/* The PARTITION BY KEY clause of an NDB table. It creates no partitions, and only chooses the shard
 * key (sql/ddl/shard_clause.c). The layers below SQL do not read it. */
struct shard_clause {
    uint8_t flags;  /* enum partitioning_flag */
    uint16_t count; /* the declared number of partitions */
    uint16_t column_count;
    const struct slice *columns; /* by name, because ALTER TABLE cannot rename them */
};

/* The most row versions (struct table_slots) that a table may add to its first one, as in InnoDB.
 */
#define TABLE_ROW_VERSIONS_MAX 64
#define TABLE_SLOT_COUNT_MAX   8191 /* what the header of a row can count */

/* The form in which the rows of earlier row versions store a slot. */
struct former_slot {
    uint16_t slot;
    uint16_t until; /* the form applies to the rows that store fewer slots than this */
    uint8_t is_nullable, is_variable;
    uint8_t width; /* the bytes of a fixed-width value */
};
/* The physical order of a table's columns. A slot is a position in the stored row. A column keeps
 * its slot when it is moved, a new column gets a slot at the end, and no slot is ever reused. Such
 * changes therefore leave all stored rows valid.
 *
 * An ALTER TABLE that drops columns, or lets them be NULL, begins a new row version. It appends one
 * slot without content, which all later rows store. The number of slots in a row's header thus also
 * tells its version, and only the rows of earlier versions have bytes for a dropped column:
 *
 *   slot                0    1   2   3   4
 *   CREATE (id, a, b) | id | a | b |
 *   DROP a            | id |   | b |   |          former: slot 1, until 4
 *   ADD c FIRST       | id |   | b |   | c |      of_column: 4, 0, 2
 */
struct table_slots {
    uint16_t count;
    uint16_t former_count;
    /* Set only in the copy that a shard gets before the newest row version is published. The change
     * may still be rolled back, so the shard must keep the values of the dropped columns. */
    uint8_t is_provisional;
    const uint16_t *of_column;        /* the slot of each column */
    const struct former_slot *former; /* in ascending order of `until` */
};

/* The hidden table that an online ALTER TABLE is building to replace this one (V10). Every
 * statement that writes a row also writes the row's image, which is the row in the new definition.
 */
struct table_shadow {
    uint64_t table_id; /* 0 in the ALTER's request, until the controller assigns an id */
    uint8_t state;     /* INDEX_LOADING, INDEX_DELETE_ONLY or INDEX_WRITE_ONLY */
    /* How a row is converted to its image. Only the SQL daemons read it (sql/dml/image.h). */
    struct slice conversion;
};

/* The shard_run_bits of a new table whose primary key is an AUTO_INCREMENT column, and the most
 * that any table may have. */
#define TABLE_RUN_BITS_DEFAULT 8
#define TABLE_RUN_BITS_MAX     16

struct table_definition {
    uint64_t id; /* never reused */
    uint64_t schema_version;
    /* The dictionary version in which the table's rows begin to exist. An older snapshot cannot
     * read them. */
    uint64_t creation_version;
    /* The id of the table of progress of the restore that has created this table, or 0. The restore
     * owns this table for as long as that one exists (B2). */
    uint64_t restore_id;
    /* For a partition or the internal table of a unique index: the owning table. Otherwise 0. */
    uint64_t base_table_id;
    struct slice database, name;
    struct slice comment;
    struct slice storage_options; /* ROW_FORMAT and similar: sql/catalog/storage_option.h */
    uint64_t auto_increment;      /* the first AUTO_INCREMENT value; 0 means 1 */
    uint64_t created_epoch_s;
    uint32_t options; /* enum table_option */
    /* AUTO_ID_CACHE: the number of AUTO_INCREMENT values that a SQL daemon reserves at a time. 0
     * selects the default. */
    uint32_t auto_id_cache;
    TABLE_OPTIONS(TABLE_OPTION_MEMBERS) /* the values of the options, such as expiry_s */
    uint16_t collation;
    /* The COLLATION_WEIGHTS_VERSION with which the table's index keys are built. */
    uint16_t collation_weights_version;
    uint16_t column_count;
    uint16_t index_count;
    /* The number of primary key parts that choose a row's bucket, and so its shard. It is at least
     * 1. They are the first parts that have no bit in `skipped_key_parts`
     * (table_shard_key_part). */
    uint16_t partition_part_count;
    uint16_t skipped_key_parts;
    uint8_t is_ndb; /* declared with ENGINE=NDB */
    /* The number of low bits that the hash of the shard key leaves out, so that runs of consecutive
     * values share a shard (K2). It is 0 unless table_may_have_runs. */
    uint8_t shard_run_bits;
    /* The option SHARD_RUN_LENGTH has set shard_run_bits, and SHOW CREATE TABLE repeats it. */
    uint8_t names_run_length;
    /* The option SHARD_KEY has chosen the shard key, and SHOW CREATE TABLE repeats it. */
    uint8_t names_shard_key;
    const struct column_definition *columns;
    const struct index_definition *indexes; /* indexes[0] is the primary key */
    /* The SPATIAL keys without entries, which only DDL, SHOW and index hints use. The id of such a
     * key is the count of the indexes that were declared before it, which preserves their order.
     */
    const struct index_definition *spatial_keys;
    uint16_t spatial_key_count;
    uint16_t check_count, foreign_key_count;
    const struct check_definition *checks;
    const struct foreign_key_definition *foreign_keys;
    const struct partitioning *partitioning; /* NULL if the table is not partitioned */
    const struct shard_clause *shard_clause; /* NULL unless an NDB table has PARTITION BY KEY */
    const struct table_slots *slots; /* NULL if the rows store the columns in their logical order */
    const struct table_shadow *shadow; /* NULL unless the table is being rebuilt online */
};
/* Returns the secondary index with this id, or NULL. */
static inline const struct index_definition *
table_secondary_index(const struct table_definition *definition, uint32_t id) {
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].id == id) return &definition->indexes[i];
    return NULL;
}

static inline bool table_is_replicated(const struct table_definition *table) {
    return (table->options & TABLE_REPLICATED) != 0;
}
/* Returns whether rows expire in the table now. They do not in a hidden table that is still being
 * filled, because it must receive every row of its source. */
static inline bool table_expires(const struct table_definition *table) {
    return (table->options & (TABLE_EXPIRES | TABLE_HIDDEN)) == TABLE_EXPIRES;
}
static inline bool table_has_rings(const struct table_definition *table) {
    return (table->options & TABLE_RINGS) != 0;
}
/* Returns the format level whose rules give the table's stored expressions their meaning. */
static inline uint8_t table_rules_level(const struct table_definition *table) {
    return (table->options & TABLE_RULES_0_12) != 0 ? FORMAT_LEVEL_0_12 : FORMAT_LEVEL_0_11;
}
/* Returns the column that numbers the rows of each ring, which is the last of the primary key. */
static inline uint16_t table_ring_column(const struct table_definition *table) {
    return table->indexes[0].parts[table->indexes[0].part_count - 1].column;
}
/* Returns whether that column suits the option MAX_ROWS_PER_PK. */
bool table_may_have_rings(const struct table_definition *table);
/* Returns whether the system shard has all rows of the table, whatever their buckets are. */
static inline bool table_is_in_system_shard(const struct table_definition *table) {
    return table_is_replicated(table) || slice_equal(table->database, SLICE_LITERAL("mysql"));
}

/* These two generate the name of an unnamed constraint: <table>_chk_<ordinal> or
 * <table>_ibfk_<ordinal>. */
struct slice table_check_name(struct slice table, uint32_t ordinal, struct arena *arena);
struct slice table_foreign_key_name(struct slice table, uint32_t ordinal, struct arena *arena);
/* Returns the table's check_count CHECK constraints sorted by name, the order in which they are
 * shown. */
const struct check_definition **table_checks_by_name(const struct table_definition *table,
                                                     struct arena *arena);

/* The first returns whether the table has a constraint in the given state. The second returns
 * whether it has a pending one, which an ALTER TABLE is still adding (table_constraint.c). */
bool table_has_constraint(const struct table_definition *table, enum constraint_state state);
bool table_has_pending_constraints(const struct table_definition *table);
/* Pending constraints are those that an ALTER TABLE is still adding. These two return the
 * definition with them rolled back, or fully in force. If there are any, the result has new
 * constraint lists in `arena`. The first also leaves out the shadow table. */
struct table_definition table_without_pending(const struct table_definition *table,
                                              struct arena *arena);
struct table_definition table_with_pending(const struct table_definition *table,
                                           struct arena *arena);

/* Returns the definition as it was declared, with the SPATIAL keys among the indexes. */
struct table_definition table_with_spatial_keys(const struct table_definition *table,
                                                struct arena *arena);
/* Moves the SPATIAL keys from the indexes to spatial_keys. This reverses table_with_spatial_keys.
 */
void table_split_spatial_keys(struct table_definition *table, struct arena *arena);

/* These two return the position of a column or index by its case-insensitive name, or -1. Hidden
 * columns are never found. */
int32_t table_find_column(const struct table_definition *table, struct slice name);
int32_t table_find_index(const struct table_definition *table, struct slice name);
static inline uint32_t table_column_id(const struct table_definition *table, uint32_t column) {
    return table->columns[column].id != 0 ? table->columns[column].id : column + 1;
}
/* Takes a table's definitions from before and after an ALTER TABLE. Returns the position in `after`
 * of the column that `before` calls `name`, or -1 if there is none or it was dropped. */
int32_t table_follow_column(const struct table_definition *before, struct slice name,
                            const struct table_definition *after);
/* Returns the position of the AUTO_INCREMENT column, or -1. */
int32_t table_auto_increment_column(const struct table_definition *table);
bool table_has_virtual(const struct table_definition *table);
/* Returns whether the table has a generated column, hidden or not, or a CHECK constraint. */
bool table_has_expressions(const struct table_definition *table);
/* Returns whether a column has COLUMN_PARTLY_RECORDED. */
bool table_is_partly_recorded(const struct table_definition *table);
/* Returns whether the column is part of an index or chooses the partition. */
bool table_column_is_keyed(const struct table_definition *table, uint32_t column);
/* Returns whether the column is VIRTUAL, and no key depends on the value that a row records. */
bool table_column_is_unkeyed_virtual(const struct table_definition *table, uint32_t column);
/* Returns the position of the hidden $row_id column, or -1 if the table declares a primary key. */
int32_t table_row_id_column(const struct table_definition *table);
static inline const struct index_definition *table_primary(const struct table_definition *table) {
    return &table->indexes[0];
}
/* Returns the part of the primary key that is part number `part` of the shard key. */
const struct index_part *table_shard_key_part(const struct table_definition *table, uint32_t part);
/* Returns whether the shard key is one integer column, which shard_run_bits requires. */
bool table_may_have_runs(const struct table_definition *table);
/* Returns the number of columns that are not COLUMN_HIDDEN. They come first in `columns`, and
 * include INVISIBLE ones. */
uint32_t table_visible_column_count(const struct table_definition *table);

/* ---- the physical order of columns (table_slots.c) ---- */

static inline uint32_t table_slot_count(const struct table_definition *table) {
    return table->slots == NULL ? table->column_count : table->slots->count;
}
static inline uint32_t table_slot_of(const struct table_definition *table, uint32_t column) {
    return table->slots == NULL ? column : table->slots->of_column[column];
}
/* Takes two definitions of the same stored rows. Returns the position in `to` of the column that
 * has position `column` in `from`, or -1 if `to` lacks it. */
int32_t table_same_column(const struct table_definition *from, uint32_t column,
                          const struct table_definition *to);
/* Returns the number of row versions that the table has added to its first one. */
uint32_t table_row_version(const struct table_definition *table);
/* Sets table->slots so that the table can read the rows that were stored for `old`. sources[i] is
 * the position in `old` of column i, or -1 for a new column. The function does not compare the
 * types of the columns. Returns FULL if the table has no row version or slot left. */
MUST_USE enum status table_inherit_slots(struct table_definition *table,
                                         const struct table_definition *old, const int32_t *sources,
                                         struct arena *arena);
/* Returns whether two definitions have the same slots for their columns and the same row versions.
 */
bool table_same_slots(const struct table_definition *a, const struct table_definition *b);
/* Returns whether a request that was planned with `old` means the same with `table`. It does if
 * `table` has at most appended columns. */
bool table_keeps_positions(const struct table_definition *table,
                           const struct table_definition *old);
/* Returns whether table->slots is safe for building a row layout. table_check calls it. */
bool table_slots_legal(const struct table_definition *table);

/* ---- derived definitions ---- */

/* Adds the hidden $row_id column and its primary key to a definition that has no primary key. It
 * leaves any other definition unchanged. */
void table_add_row_id(struct table_definition *table, struct arena *arena);
/* Builds the definition of the index table that holds the entries of a UNIQUE index. Its primary
 * key is the index's columns, and its other columns are the rest of the base table's primary key.
 * (*base_columns_out)[i] is the base column of its column i. A row with a NULL in the index has no
 * entry. For a multi-valued index the table has a single column, which holds one key of the row's
 * list. The table of a GLOBAL index has the same columns and is sharded in the same way, but its
 * primary key goes on with that of the base table. */
struct table_definition *table_of_index(const struct table_definition *table, uint32_t index,
                                        struct arena *arena, const uint16_t **base_columns_out);

/* Lists the parts of the base table's primary key that follow those of a GLOBAL index in the
 * primary key of its index table, and returns their number. */
uint32_t table_global_key_rest(const struct table_definition *table,
                               const struct index_definition *index,
                               struct index_part parts_out[INDEX_PART_COUNT_MAX]);

/* One of the physical tables that the shards store for a definition. These are the table itself,
 * the index table of each UNIQUE or GLOBAL index, and the same again for each partition. The table
 * itself has no rows if it is partitioned. */
struct physical_table {
    uint64_t id;
    uint32_t partition; /* the 1-based partition number, or 0 for the table itself */
    uint32_t index;     /* the index whose entries it holds, or 0 if it holds rows */
    uint32_t ordinal;   /* the 1-based position in the iteration */
};
/* Advances *stored_io to the definition's next physical table. Start with a zeroed struct. Returns
 * false after the last one. */
bool table_next_physical(const struct table_definition *table, struct physical_table *stored_io);
uint32_t table_physical_count(const struct table_definition *table);
/* Derives the definition of one physical table, in `arena`. */
struct table_definition *table_of_physical(const struct table_definition *table,
                                           const struct physical_table *physical,
                                           struct arena *arena);

/* Returns whether two tables store rows and index entries identically, so that EXCHANGE PARTITION
 * can swap their physical tables without rewriting rows. */
bool table_same_storage_format(const struct table_definition *a, const struct table_definition *b,
                               struct arena *arena);

/* Validates a definition's limits and internal references. Returns INVALID if it is unsafe to use.
 */
MUST_USE enum status table_check(const struct table_definition *table);
/* Appends the serialised definition, which table_decode reads. */
void table_encode(const struct table_definition *table, struct buffer *out);
/* The leading fields of a serialised definition. table_read_head reads them without decoding the
 * rest, and returns CORRUPT for bad bytes. The names borrow from the input. */
struct table_head {
    uint64_t id;
    struct slice database, name;
    uint32_t options;
    uint32_t check_count, foreign_key_count;
};
MUST_USE enum status table_read_head(struct slice bytes, struct table_head *head_out);
/* Decodes only the table-level fields and the constraints of a definition, without its columns and
 * indexes. Returns CORRUPT for bad bytes. */
MUST_USE enum status table_read_constraints(struct slice bytes, struct arena *arena,
                                            struct table_definition *out);
/* Decodes a definition into `arena`, copying all strings and values. Returns CORRUPT if the bytes
 * are malformed or the definition fails table_check. */
MUST_USE enum status table_decode(struct slice bytes, struct arena *arena,
                                  struct table_definition **out);

#endif
