/* cluster/cluster.h: the storage pool as a front end sees it: tables, transactions, scans, writes.
 *
 * One struct cluster per SQL daemon thread. It is a machine (cluster_step) towards the driver, and
 * a set of calls that run on fibers towards sql/: these queue messages in the effects given by
 * cluster_bind, suspend with waiter_wait(WAIT_CLUSTER) and return when the answers are there. Which
 * shard, node and term is this directory's affair alone; so are unique indexes (hidden tables),
 * batching of requests per node, retries on OLD_MAP, WRONG_PRIMARY and OLD_TERM (X8), floors and
 * snapshots (T4, T8), the outcome after a fail-over (X7), and the mark (X5).
 *
 * Statuses that reach sql/: OK, END, DUPLICATE, NOT_FOUND, LOCK_TIMEOUT, LOCK_NOWAIT, DEADLOCK,
 * ABORTED (both 1213: the transaction is gone), UNKNOWN_OUTCOME (the connection must close),
 * OLD_SCHEMA (plan again), OLD_SNAPSHOT and SNAPSHOT_ENDED (1412), CANCELLED, TIMEOUT, UNAVAILABLE,
 * FULL (1114), TOO_LARGE, OUT_OF_RANGE and other conversion statuses with a column.
 */
#ifndef CLUSTER_CLUSTER_H
#define CLUSTER_CLUSTER_H

#include "base/wait.h"
#include "row/format/row.h"
#include "row/program/program.h"
#include "row/table/partition.h"
#include "row/table/table.h"
#include "wire/configuration.h"
#include "wire/pack.h"
#include "wire/step.h"

struct json_builder;

struct cluster;

/* ---- the machine ---- */

struct cluster_options {
    uint16_t node, meta_node;
    struct slice node_name, node_address, node_host;
    uint64_t registration_nonce;
    struct chunk_source *source;
    uint64_t seed;
    /* For tests: longer rows become stubs, with parts so long. 0: as row/format/stub.h has it. */
    uint32_t row_bytes_max, part_bytes;
    /* For tests: batches of writes, of look-ups and of answered rows hold about this many rows, so
     * that small tables take the code paths of large ones. 0 keeps the usual sizes. */
    uint32_t batch_rows;
    uint8_t keeps_old_plans;  /* a planted fault of the simulator, which breaks V5 */
    uint8_t waits_in_batches; /* another one, which breaks X16 */
    uint8_t skips_changes;    /* another one, which breaks V6 */
};
struct cluster *cluster_open(const struct cluster_options *options, uint64_t now_us,
                             struct effects *out);
void cluster_close(struct cluster *cluster);
void cluster_step(struct cluster *cluster, const struct event *event, struct effects *out);
/* Before fibers run: where their messages go, and the time. */
void cluster_bind(struct cluster *cluster, struct effects *out, uint64_t now_us);
/* Registered, has a configuration in which every shard has a primary, and the dictionary:
 * statements may run. */
bool cluster_is_ready(const struct cluster *cluster);
/* Suspends until cluster_is_ready or timeout_us has passed (UNAVAILABLE). */
MUST_USE enum status cluster_wait_ready(struct cluster *cluster, struct waiter *waiter,
                                        uint64_t timeout_us);
/* (fiber) Until something changed (the dictionary, the configuration, a connection) or
 * `deadline_us`: OK, CANCELLED. */
MUST_USE enum status cluster_wait_change(struct cluster *cluster, struct waiter *waiter,
                                         uint64_t deadline_us);
/* Returns the number of rows in a batch that usually holds `usual_rows` (see batch_rows above). */
uint32_t cluster_batch_rows(const struct cluster *cluster, uint32_t usual_rows);
void cluster_describe(const struct cluster *cluster, struct json_builder *json);
/* NULL before the first one; borrowed until the next step. */
const struct cluster_configuration *cluster_configuration(const struct cluster *cluster);
/* Which life of this daemon it is, and whether a daemon's life is known to be over. */
uint32_t cluster_incarnation(const struct cluster *cluster);
bool cluster_incarnation_is_over(const struct cluster *cluster, uint32_t incarnation);
/* The same for a node of any role, which was live in that incarnation of the configuration. */
bool cluster_node_has_died(const struct cluster *cluster, uint16_t node, uint32_t incarnation);

/* ---- the dictionary ---- */

/* One version of the whole dictionary, immutable, counted: what a statement holds stays whole until
 * it lets go (V3). */
struct schema;

/* A FOREIGN KEY of another table, or of the same, that names this one. */
struct table_child_key {
    uint64_t table_id;
    uint32_t foreign_key; /* place in that table's definition->references */
};

struct table {
    const struct table_definition *definition;
    const struct row_layout *layout;
    const struct key_layout *const *index_keys; /* by place in definition->indexes */
    const struct key_layout *partition_key;
    uint32_t map_number; /* MAP_DEFAULT or MAP_SYSTEM */
    uint32_t child_key_count;
    const struct table_child_key *child_keys;
    /* NULL: it has no partitions. Else its rows are in theirs, which is the affair of this
     * directory and of who leaves out those that a condition excludes. */
    const struct partition_rule *partitions;
};

/* Of the definitions that this SQL daemon keeps decoded (DICTIONARY-SCHEMA-3). */
struct schema_counts {
    uint64_t opened, closed;
    uint64_t hits;      /* look-ups of one that was open */
    uint64_t overflows; /* times that all were closed, because they were too many */
};
struct schema_counts schema_counts(const struct cluster *cluster);

struct schema *schema_hold(struct cluster *cluster);
void schema_release(struct cluster *cluster, struct schema *schema);
/* The newest version, borrowed until the fiber next waits. Returns NULL from the moment when this
 * daemon learns that it was declared dead until its next incarnation has the dictionary (V5). */
const struct schema *schema_current(const struct cluster *cluster);
uint32_t schema_version(const struct schema *schema);
/* NULL when there is none. Names compare as lower_case_table_names=0: by byte. */
const struct table *schema_table(const struct schema *schema, struct slice database,
                                 struct slice name);
const struct table *schema_table_by_id(const struct schema *schema, uint64_t table_id);
bool schema_has_database(const struct schema *schema, struct slice database);
/* Foreign keys that name this table, which need not be there. In the arena. */
uint32_t schema_child_keys(const struct schema *schema, struct slice database, struct slice name,
                           struct arena *arena, const struct table_child_key **child_keys_out);
/* The table of the database whose CHECK or FOREIGN KEY has this name; 0: there is none. */
enum constraint_kind { CONSTRAINT_CHECK = 'c', CONSTRAINT_FOREIGN_KEY = 'f' };
uint64_t schema_constraint(const struct schema *schema, struct slice database,
                           enum constraint_kind kind, struct slice name);
/* Options of a database (default collation), views and other objects that shards do not see: their
 * bytes. */
bool schema_object(const struct schema *schema, struct slice database, struct slice name,
                   struct slice *bytes_out);
/* In name order; hidden tables are not among them, though schema_table finds them. NULL at the
 * end. */
struct schema_cursor { /* zeroed: at the begin */
    uint32_t block, at;
    bool is_begun;
};
bool schema_next_database(const struct schema *schema, struct schema_cursor *cursor,
                          struct slice *name_out);
/* Its name: schema_table opens it, which is the work that a walk over many should not do. */
bool schema_next_table(const struct schema *schema, struct slice database,
                       struct schema_cursor *cursor, struct slice *name_out);
bool schema_next_object(const struct schema *schema, struct slice database,
                        struct schema_cursor *cursor, struct slice *name_out,
                        struct slice *bytes_out);
/* Goes on at the first object of that name or behind it. */
struct schema_cursor schema_seek_object(const struct schema *schema, struct slice database,
                                        struct slice name);

/* Tables that one session has for itself: their rows are in this handle's memory and no message is
 * about them, but they are read and written by the calls below like all others. Their names are the
 * session's business, too. */
struct locals;
/* The tables draw their memory from `source`. If it is a meter, they keep to its limit. */
struct locals *locals_open(struct cluster *cluster, struct chunk_source *source);
/* No transaction of the session is open. */
void locals_close(struct locals *locals);
/* `definition` is copied; the name is free. NULL: there is no room (1114). */
const struct table *local_table_create(struct locals *locals,
                                       const struct table_definition *definition);
/* Nobody reads it, and what an open transaction wrote there is not undone. */
void local_table_drop(struct locals *locals, const struct table *table);
void local_table_rename(struct locals *locals, const struct table *table, struct slice database,
                        struct slice name);
/* NULL: there is none. */
const struct table *local_table_find(const struct locals *locals, struct slice database,
                                     struct slice name);

/* A REBUILD_TABLE or EXCHANGE_PARTITION under way: its new table waits for rows. Or an ALTER_TABLE
 * with unproven constraints: the table's own rows wait for a look. */
struct ddl_copying {
    uint64_t nonce;
    uint32_t copy_id;     /* of the new table; it is in the newest dictionary, hidden */
    uint32_t incarnation; /* of this daemon, when it asked */
};

struct ddl_rename {
    struct slice database, name, new_database, new_name;
};

/* An object of the dictionary that goes with a renamed table. Without bytes there is none of that
 * name, and OLD_SCHEMA if there is by now; without a name nobody looks. */
struct ddl_moved {
    struct slice name, new_name, object;
    uint8_t is_alone; /* no table has the name: it is a view */
};

/* The account that pays for a change, and how much it and all accounts may have afterwards. */
struct ddl_quota {
    struct slice owner; /* empty: the server itself, without a limit */
    uint64_t owner_bytes_max, all_bytes_max;
};

struct ddl_change {
    enum ddl_kind kind;
    struct slice database, name;
    const struct ddl_rename *renames; /* RENAME_TABLE: one after the other, all or none */
    const struct ddl_moved *moved;    /* one a rename, or NULL */
    uint32_t rename_count;
    uint32_t *refused_out; /* RENAME_TABLE: how many were looked at when it was refused */
    uint32_t wait_s;       /* for others' changes, transactions and statements; 0: without an end */
    const struct table_definition *definition; /* CREATE and ALTER TABLE; ids of new indexes 0 */
    /* PUT_OBJECT, CREATE_DATABASE: the bytes. DROP_TABLE: the name of an object that is dropped in
     * the same change if it exists. */
    struct slice object;
    uint32_t partitioned_id;     /* EXCHANGE_PARTITION: with that table's */
    uint16_t partition;          /* partition at this place */
    uint32_t based_on;           /* schema version that was looked at */
    struct ddl_copying *copying; /* filled in with BUSY; or NULL */
    struct schema *held;  /* released once the change is sent: no change passes a version that
                            somebody holds (V3). NULL: the caller holds none */
    uint8_t holds_lock;   /* a table lock protects it: LOCK_NOWAIT instead of a long wait in line */
    uint8_t ignores_kill; /* only a shutdown interrupts it */
    uint8_t outlasts_meta; /* once it is sent, it waits for meta however long meta is away */
    struct ddl_quota quota;
    enum ddl_excess *excess_out; /* with DENIED: the limit that the change exceeds; or NULL */
};
/* Returns when the change is public on every live SQL daemon, this one included. DUPLICATE: it
 * exists already; NOT_FOUND: it does not; TIMEOUT, CANCELLED: nothing has changed, or will be as it
 * was; UNAVAILABLE: meta is not reachable and the request was not sent; UNKNOWN_OUTCOME: it was
 * sent, and then meta stayed away, or this daemon shut down or was declared dead. */
MUST_USE enum status cluster_ddl(struct cluster *cluster, struct waiter *waiter,
                                 const struct ddl_change *change);
/* After cluster_ddl returned BUSY: the rows are in the new table or meet the constraints (OK), or
 * not (anything else: the change is taken back). Returns as cluster_ddl does; a failed copy's own
 * status is the caller's to tell. */
MUST_USE enum status cluster_ddl_copied(struct cluster *cluster, struct waiter *waiter,
                                        const struct ddl_copying *copying, enum status outcome);

struct owner_use {
    struct slice owner;
    uint64_t bytes;
};
struct dictionary_uses {
    struct owner_use *items;
    uint32_t count;
};
/* (fiber) Asks meta how many bytes each owner has in the dictionary. The list is in `arena`.
 * Returns OK, CANCELLED, or UNAVAILABLE if meta does not answer within a second. */
MUST_USE enum status cluster_dictionary_use(struct cluster *cluster, struct waiter *waiter,
                                            struct arena *arena, struct dictionary_uses *uses_out);

/* ---- transactions ---- */

enum isolation {
    ISOLATION_READ_UNCOMMITTED = 0, /* READ COMMITTED, but plain reads see uncommitted rows */
    ISOLATION_READ_COMMITTED = 1,
    ISOLATION_REPEATABLE_READ = 2,
    ISOLATION_SERIALIZABLE = 3, /* plain reads of explicit transactions take shared locks */
};
enum txn_kind {
    TXN_EXPLICIT,   /* ends with txn_commit or txn_rollback */
    TXN_AUTOCOMMIT, /* one statement; a statement that is one request commits in it */
};
enum txn_access { TXN_READ_WRITE, TXN_READ_ONLY };

struct txn_options {
    enum isolation isolation;
    enum txn_kind kind;
    enum txn_access access;
    uint32_t lock_wait_ms;
    uint64_t session_floor; /* largest timestamp that this session was shown (T4) */
};

struct txn;
/* No message yet. */
struct txn *txn_open(struct cluster *cluster, struct waiter *waiter,
                     const struct txn_options *options);
/* Takes the snapshot now (START TRANSACTION WITH CONSISTENT SNAPSHOT). */
MUST_USE enum status txn_take_snapshot(struct txn *txn);
/* Every SQL statement calls begin; READ COMMITTED lets go of the last snapshot. Then either
 * success: end, or failure: txn_fail_statement, which undoes this statement only (X9). A DEADLOCK
 * or ABORTED has ended the whole transaction already: txn_is_over. */
void txn_begin_statement(struct txn *txn);
/* Its scans are closed: READ COMMITTED's snapshot ends here, for an idle transaction keeps no old
 * rows. */
void txn_end_statement(struct txn *txn);
MUST_USE enum status txn_fail_statement(struct txn *txn);
/* A statement inside of the one under way, whose scans stay open: it sees what was written before
 * it, also by others like it, and fails alone. leave makes the outer one the transaction's
 * statement again. */
struct txn_outer {
    uint32_t statement_first;
    bool reads_lock;
};
struct txn_outer txn_enter_statement(struct txn *txn);
void txn_leave_statement(struct txn *txn, const struct txn_outer *outer);
/* From the next request on. */
void txn_set_lock_wait(struct txn *txn, uint32_t lock_wait_ms);
bool txn_is_over(const struct txn *txn);
bool txn_has_written(const struct txn *txn);
/* Whether it has sent a locking read or a write to any shard. */
bool txn_has_locks(const struct txn *txn);
/* Whether an autocommit write, which carries the commit with it, has or may have committed. */
bool txn_may_have_committed(const struct txn *txn);
/* A place to come back to; later statements are undone by txn_rollback_to. */
uint32_t txn_savepoint(struct txn *txn);
MUST_USE enum status txn_rollback_to(struct txn *txn, uint32_t savepoint);
/* Whether the transaction has neither a snapshot nor a lock yet. */
bool txn_is_untouched(const struct txn *txn);
/* Like txn_rollback_to, for a savepoint that was set while the transaction was untouched. It also
 * gives up all locks and the snapshot, as InnoDB does. */
MUST_USE enum status txn_restart(struct txn *txn, uint32_t savepoint);
/* Both free the txn whatever they return. OK: certainly committed. ABORTED: certainly not;
 * TOO_LARGE: nor ever will be. UNKNOWN_OUTCOME. The floor the session keeps comes out. */
MUST_USE enum status txn_commit(struct txn *txn, uint64_t *session_floor_out);
void txn_rollback(struct txn *txn, uint64_t *session_floor_out);

/* A lock attempt is a part of a statement that can be undone together with its locks, so that the
 * statement can take them again in another order. Its writes return LOCK_NOWAIT instead of waiting.
 * Its scans wait as their specs say, but lock in no particular order. Attempts do not nest. Ending
 * or undoing does nothing outside of an attempt. */
bool txn_is_in_attempt(const struct txn *txn);
void txn_begin_attempt(struct txn *txn);
void txn_end_attempt(struct txn *txn);
void txn_undo_attempt(struct txn *txn);
/* Undoes the attempt and begins another. */
void txn_restart_attempt(struct txn *txn);

/* A statement that locks rows in several steps, such as a join or a read that feeds writes, keeps
 * InnoDB's lock order by a restart (X16). Its caller allows that after txn_begin_statement. The
 * statement then becomes optimistic with its first batch: a request that would wait fails with
 * LOCK_TIMEOUT instead, and txn_has_conflict becomes true. The caller takes the statement back, and
 * runs it again after txn_lock_row_by_row. Inner statements share the state of the outermost
 * one. */
void txn_allow_restart(struct txn *txn);
/* Called before the statement does something that cannot be undone. It waits in place from now. */
void txn_forbid_restart(struct txn *txn);
/* Called before the statement locks out of InnoDB's order. Scans of several rows call it
 * themselves. It does nothing unless a restart is allowed. */
void txn_begin_optimism(struct txn *txn);
bool txn_is_optimistic(const struct txn *txn);
bool txn_has_conflict(const struct txn *txn);
/* Undoes a statement that is optimistic or has a conflict, and releases its tentative locks. */
void txn_take_back_statement(struct txn *txn);
void txn_lock_row_by_row(struct txn *txn);
/* While this is true, locking scans return one row at a time, and their callers must not batch. */
bool txn_is_row_by_row(const struct txn *txn);

/* Branches of distributed transactions, which others decide (X13). */
/* (fiber) The transaction, which has done nothing yet, is the branch of this name. LOCK_NOWAIT:
 * another one is, open or prepared. */
MUST_USE enum status txn_enter_branch(struct txn *txn, struct slice name);
/* (fiber) Prepares a branch, and frees the txn. OK: it waits for its manager, whatever becomes of
 * this daemon. Else as txn_commit. The shards keep `owner` with the branch. */
MUST_USE enum status txn_prepare(struct txn *txn, struct slice owner, uint64_t *session_floor_out);
struct prepared_branch {
    uint32_t incarnation;
    uint64_t txn_number;
    uint16_t shard; /* that decides for it */
    struct slice name;
    struct slice participants; /* shard numbers, packed u16 */
    struct slice owner;        /* as given to txn_prepare */
};
struct prepared_branches {
    struct prepared_branch *items;
    uint32_t count;
};
/* (fiber) All prepared ones of the cluster, in `arena`; with a name, only that. */
MUST_USE enum status cluster_branches(struct cluster *cluster, struct waiter *waiter,
                                      struct slice name, struct arena *arena,
                                      struct prepared_branches *list_out);
/* (fiber) Asks all shards at once, and leaves out the branches of a shard that does not answer
 * within a second. Returns OK or CANCELLED, and a list in both cases. */
MUST_USE enum status cluster_branches_at_once(struct cluster *cluster, struct waiter *waiter,
                                              struct arena *arena,
                                              struct prepared_branches *list_out);
/* A table, or one of its partitions or hidden tables, that a prepared branch holds locks in. */
struct branch_table {
    uint64_t txn_number;
    uint32_t incarnation, table_id;
};
struct branch_table_list {
    struct branch_table *items;
    uint32_t count;
};
/* (fiber) Asks every shard once; the list is in `arena`. OK also proves that all shards refuse the
 * SQL daemons that this one knows to be dead (V5). BUSY: ask again. CANCELLED. */
MUST_USE enum status cluster_branch_tables(struct cluster *cluster, struct waiter *waiter,
                                           struct arena *arena, struct branch_table_list *list_out);
enum branch_decision { BRANCH_ROLL_BACK, BRANCH_COMMIT };
#define BRANCH_COMPLETE_TIMEOUT_US 10000000
/* (fiber) Commits or rolls back a prepared branch. Returns
 *   OK               done; all participants have released the branch's locks, except those that
 *                    were unreachable for BRANCH_COMPLETE_TIMEOUT_US
 *   ABORTED          the branch was to be committed, but had been rolled back
 *   NOT_FOUND        another session has ended the branch
 *   UNKNOWN_OUTCOME  in doubt; the caller must close the connection
 *   UNAVAILABLE, CANCELLED  this call has not changed the branch */
MUST_USE enum status cluster_branch_decide(struct cluster *cluster, struct waiter *waiter,
                                           const struct prepared_branch *branch,
                                           enum branch_decision decision);

/* What the last refused request of this transaction was about. */
struct txn_error {
    enum status status;
    const struct table *table;
    uint32_t index;           /* DUPLICATE: place in definition->indexes */
    uint32_t op;              /* ordinal of the write op */
    uint32_t column;          /* conversion statuses: column of the table */
    enum met_range met_range; /* LOCK_NOWAIT of a write: the kind of range that it has met */
    struct slice row; /* DUPLICATE: the row that was to be written; in the statement's arena */
};
const struct txn_error *txn_error(const struct txn *txn);
/* Chooses what the plain reads of the current statement see. Each statement begins with
 * READS_SNAPSHOT; txn_leave_statement restores the choice of the outer one. */
enum statement_reads {
    READS_SNAPSHOT,
    READS_LOCKED,               /* the newest rows, with shared locks */
    READS_LOCKED_IF_REPEATABLE, /* the same from REPEATABLE READ on, else the snapshot */
};
void txn_set_reads(struct txn *txn, enum statement_reads reads);
/* Whether plain reads take shared locks now: by that choice, or under SERIALIZABLE (SCAN-4). */
bool txn_reads_lock(const struct txn *txn);
/* Whether scan_reject releases locks, which it does up to READ COMMITTED. */
bool txn_releases_rejected(const struct txn *txn);
/* Requests that its scans have sent so far. */
uint64_t txn_read_count(const struct txn *txn);
/* Bytes of the rows that came. */
uint64_t txn_read_bytes(const struct txn *txn);

/* ---- reading ---- */

enum scan_order {
    SCAN_ANY_ORDER,   /* the shards take turns, so the same rows come in the same order */
    SCAN_INDEX_ORDER, /* in key order over all shards (descending with READ_DESCENDING) */
    SCAN_USUAL_ORDER, /* as InnoDB reads an index: in key order, one partition after the other */
    SCAN_USUAL_ORDER_IF_SMALL, /* the same if each shard's rows fit into one answer, else ANY */
};
enum scan_extent {
    SCAN_PART,           /* other requests of the statement may follow */
    SCAN_WHOLE_STATEMENT /* nothing else is read or written by this statement: newest reads allowed
                            (T8) */
};

/* Appends to a list of positions; they come sorted by key. */
void scan_add_point(struct buffer *positions, struct slice key);
void scan_add_range(struct buffer *positions, const struct pack_range *range);

struct scan_spec {
    const struct table *table;
    uint32_t index; /* place in definition->indexes; UNIQUE ones are followed to the row */
    enum position_kind position_kind;
    struct slice positions; /* wire/pack.h, sorted; points are whole keys of the index */
    uint32_t position_count;
    const struct partition_set *partitions; /* that may have rows; NULL: all */
    struct slice program,
        parameters; /* row/program/program.h; parameters: value_encode one after the other */
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    enum scan_order order;
    enum scan_extent extent;
    uint32_t row_limit; /* 0: none; over all shards */
    /* With a lock: what was looked through is closed to new rows until the transaction ends, from
     * REPEATABLE READ on; else only the rows that are there are locked. */
    uint8_t locks_ranges;
    uint8_t is_collected; /* the program has groups or an order: no row may still be an answer */
    /* Ranges leave out what the statement has written, so that a scan never meets its own changes;
     * with this, only what it writes from now on. */
    uint8_t sees_statement;
    /* Without a lock: all rows are wanted, and the transaction writes nothing meanwhile. So shards
     * are asked for their next ones while the caller has these. */
    uint8_t reads_ahead;
    /* With a lock: the caller may stop at any row, so the scan locks only as many rows as
     * scan_set_demand asks for. */
    uint8_t locks_on_demand;
    uint8_t rejects_rows; /* the caller has a filter of its own, and calls scan_reject */
    /* An UPDATE reads the rows. Under READ COMMITTED it does not wait for a locked row whose last
     * committed version fails the filter, which InnoDB calls a semi-consistent read. */
    uint8_t is_for_update_statement;
    uint8_t needs_entry_only; /* with a lock: see READ_ENTRY_SUFFICES in wire/request.h */
    /* without a program: keys are all that is wanted of rows (row/format/stub.h) */
    uint8_t takes_stubs;
};

struct scan_row {
    uint32_t ordinal; /* of the position that found it, in spec.positions */
    uint32_t part;    /* private to the scan, like lock_hash */
    uint64_t lock_hash;
    struct slice bytes; /* row/format/row.h: the program's output layout, else the table's */
};
struct scan_batch {
    const struct scan_row *rows;
    uint32_t count;
    /* The last row is another transaction's, as it was last committed. The caller only filters it:
     * unless it is rejected, the scan waits for its lock and then returns its newest version. */
    bool ends_with_preview;
};

struct scan;
/* Sends the first requests at once, so that several scans opened in a row run in parallel. Slices
 * of the spec are borrowed until scan_close. A program with groups or an order gives partial
 * results per shard: merge them. A locking scan takes its locks in the order of the index (X15). */
MUST_USE enum status scan_open(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                               struct scan **scan_out);
/* OK with at least one row, END, or an error. Rows are valid until the next call on this scan.
 * FULL: the budget of the scan's arena has no room for a long one. */
MUST_USE enum status scan_next(struct scan *scan, struct scan_batch *batch_out);
/* With spec.locks_on_demand: the caller will take at least this many more rows, if there are so
 * many. The demand is 1 at first. */
void scan_set_demand(struct scan *scan, uint32_t row_count);
/* With spec.rejects_rows: the caller's filter has rejected this row. READ COMMITTED releases its
 * lock at the scan's next call. The row may be a copy of one from an earlier batch. */
void scan_reject(struct scan *scan, const struct scan_row *row);
void scan_close(struct scan *scan);

/* Whether txn_lock_entries serves the index: it is unique and not multi-valued, and the table is
 * not a temporary one. */
bool table_has_entries(const struct table *table, uint32_t index);
struct entry_spec {
    const struct table *table;
    uint32_t index;
    const struct slice *rows; /* in the table's layout, without a NULL in the key */
    uint32_t count;
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    /* For each row, the primary key of the row that holds its key. Empty if the key is free. */
    struct slice *primary_keys_out;
};
/* Locks the keys that the rows have in a unique index, whether they are taken or free. It locks
 * the entries of the index's hidden table, not the rows that hold the keys. */
MUST_USE enum status txn_lock_entries(struct txn *txn, const struct entry_spec *spec,
                                      struct arena *arena);

/* ---- writing ---- */

enum row_write_kind {
    ROW_INSERT,
    ROW_UPDATE, /* old_row to row; the primary key may differ */
    ROW_DELETE, /* old_row */
};
struct row_write {
    enum row_write_kind kind;
    struct slice row, old_row; /* in the table's layout; old_row as read with an exclusive lock */
    bool needs_counter;        /* for sql/: the row's AUTO_INCREMENT value is yet to be generated */
};
enum write_extent {
    WRITE_PART,
    WRITE_WHOLE_STATEMENT /* of an autocommit statement: commit with it */
};

struct write_spec {
    const struct table *table;
    const struct row_write *writes;
    uint32_t count;
    enum write_extent extent;
};
/* All or none; unique indexes included. On DUPLICATE txn_error tells which op and index.
 * OUT_OF_RANGE: a row belongs to no partition. With
 * WRITE_WHOLE_STATEMENT in an autocommit transaction the commit may be done with it; txn_commit is
 * called all the same. */
MUST_USE enum status txn_write(struct txn *txn, const struct write_spec *spec, struct arena *arena);

struct change_spec {
    const struct table *table;
    uint32_t index;
    enum change_kind kind;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    const struct partition_set *partitions; /* as a scan's */
    struct slice program, parameters;       /* filter and assignments */
    enum wait_policy wait_policy;
    enum write_extent extent;
    uint32_t row_limit;
    uint8_t flags; /* enum change_flags */
};
struct change_result {
    uint64_t matched, changed;
};
/* UPDATE or DELETE where the rows are. Returns UNSUPPORTED, having changed nothing, if the change
 * concerns unique indexes or values that are too long for a message, or if it spans several shards
 * and has a row limit or meets a lock. The caller then reads the rows and calls txn_write. */
MUST_USE enum status txn_change(struct txn *txn, const struct change_spec *spec,
                                struct arena *arena, struct change_result *result_out);

/* ---- counters, locks, statistics ---- */

/* Draws `count` consecutive values of the table's AUTO_INCREMENT counter or of its hidden row id.
 * They are larger than all values drawn before the call by any daemon, unless the table has an
 * AUTO_ID_CACHE. Returns OUT_OF_RANGE when the counter is exhausted. */
enum sequence_kind { SEQUENCE_AUTO_INCREMENT, SEQUENCE_ROW_ID };
struct sequence_draw {
    const struct table *table;
    enum sequence_kind kind;
    uint64_t count;
};
MUST_USE enum status cluster_sequence_next(struct cluster *cluster, struct waiter *waiter,
                                           const struct sequence_draw *draw, uint64_t *first_out);
/* An explicit value raises the counter above it (X11). */
MUST_USE enum status cluster_sequence_raise(struct cluster *cluster, struct waiter *waiter,
                                            const struct table *table, uint64_t used);
/* (X11) Somebody has used a value of the range that is kept here: what is left of it is not given
 * out, and the next range lies above all that was used so far. */
void cluster_sequence_forget(struct cluster *cluster, const struct table *table);
/* What the next value would be, at least; nothing is drawn. Whatever the status, next_out is
 * set. */
MUST_USE enum status cluster_sequence_peek(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *next_out);

/* A session as the holder of named locks (X14). It must not move, and cluster_named_lock_forget
 * must be called before it is freed. Names are compared as bytes. */
struct named_lock_owner {
    uint64_t id; /* unique among the sessions of the cluster */
    struct waiter *waiter;
    struct list claims;
    /* The daemon was declared dead while the session held a lock. The waiter has been cancelled
     * with CANCEL_CONNECTION, and the session must not run another statement. */
    bool has_lost;
};
void named_lock_owner_open(struct named_lock_owner *owner, uint64_t id, struct waiter *waiter);
/* (fiber) Takes the lock, or takes it once more. A wait_ms of UINT32_MAX waits without a limit.
 * Returns OK, LOCK_TIMEOUT, DEADLOCK, FULL, UNAVAILABLE or CANCELLED. Only OK takes the lock. */
MUST_USE enum status cluster_named_lock_get(struct cluster *cluster, struct named_lock_owner *owner,
                                            struct slice name, uint32_t wait_ms);
/* Returns how many of the owner's cluster_named_lock_get calls for the name are not undone. */
uint64_t cluster_named_lock_depth(const struct cluster *cluster,
                                  const struct named_lock_owner *owner, struct slice name);
/* (fiber) Undoes one cluster_named_lock_get. Returns OK, DENIED if another session holds the lock,
 * or NOT_FOUND if none does. A holder's release completes even if the fiber is cancelled. */
MUST_USE enum status cluster_named_lock_release(struct cluster *cluster,
                                                struct named_lock_owner *owner, struct slice name);
/* (fiber) Undoes all of the owner's cluster_named_lock_get calls, and counts them. */
MUST_USE enum status cluster_named_lock_release_all(struct cluster *cluster,
                                                    struct named_lock_owner *owner,
                                                    uint64_t *count_out);
/* Releases all of the owner's locks in the background. */
void cluster_named_lock_forget(struct cluster *cluster, struct named_lock_owner *owner);
/* (fiber) Returns OK with the id of the lock's holder, or NOT_FOUND if the lock is free. */
MUST_USE enum status cluster_named_lock_holder(struct cluster *cluster, struct waiter *waiter,
                                               struct slice name, uint64_t *owner_id_out);

/* Keys of an index in one shard: the first, the last, and some between with as many entries from
 * one to the next. */
struct key_sample {
    const struct slice *keys;
    uint32_t count;
};
#define SAMPLED_SHARDS 8 /* a shard has rows by hash, so a few tell what all have */
struct table_statistics {
    uint64_t rows, bytes;
    uint64_t distinct[TABLE_INDEX_COUNT_MAX]; /* by place in definition->indexes; of whole keys */
    struct key_sample *samples;               /* SAMPLED_SHARDS for each index */
    uint32_t sampled_count; /* indexes that there were then: a new one may stand behind them */
    struct slice sample_rows[SAMPLED_SHARDS]; /* some rows of each, as COUNTED has them */
};
#define SAMPLE_ROWS_ALL 128 /* of all shards, at most */
/* Rows of all parts of the table; how many. What is no row of the table as it is now is left
 * out. */
uint32_t statistics_rows(const struct table_statistics *statistics, const struct table *table,
                         struct slice rows[SAMPLE_ROWS_ALL]);
/* About which share of the index's entries has keys in the range; false: nothing is known of it. */
bool statistics_selectivity(const struct table_statistics *statistics, uint32_t index,
                            const struct key_range *range, double *selectivity_out);
/* From a cache that is at most some seconds old; NULL when nothing is known yet (a request is
 * sent). */
const struct table_statistics *cluster_statistics(struct cluster *cluster,
                                                  const struct table *table);
/* The same, but waits a moment for what is asked for the first time. */
const struct table_statistics *
cluster_statistics_first(struct cluster *cluster, struct waiter *waiter, const struct table *table);
/* Asks the table's shards now and waits for their answers, if they come soon. */
MUST_USE enum status cluster_statistics_refresh(struct cluster *cluster, struct waiter *waiter,
                                                const struct table *table);

/* ---- other SQL daemons ---- */

/* Clients see one server, whichever daemon they are at: what concerns those of others is asked of
 * them. Topics and texts are sql/'s affair (sql/catalog/sql_peer.h). */
struct peer_query_spec {
    uint8_t topic;
    uint16_t node; /* 0: all other daemons that are there */
    struct slice text;
    uint32_t timeout_ms;
};
struct peer_query_answer {
    enum status status;
    struct slice text;
};
struct peer_query_answers {
    struct peer_query_answer *items; /* in the arena, as their texts */
    uint32_t count;
    uint32_t asked_count; /* live daemons that were asked, with those that did not answer */
};
/* (fiber) Who is gone, or silent for timeout_ms, is not among the answers. OK, CANCELLED. */
MUST_USE enum status cluster_query_peers(struct cluster *cluster, struct waiter *waiter,
                                         const struct peer_query_spec *spec, struct arena *arena,
                                         struct peer_query_answers *answers_out);

/* Returns the number of SQL daemons that meta believes to run, including this one. */
uint32_t cluster_sql_daemon_count(const struct cluster *cluster);
/* (fiber) Until there is a connection to all that meta believes to run, or timeout_ms. */
MUST_USE enum status cluster_wait_sql_peers(struct cluster *cluster, struct waiter *waiter,
                                            uint32_t timeout_ms);

/* What another daemon asks. */
struct incoming_query {
    uint8_t topic;
    struct slice text;
    struct list_link link; /* from here on sql_peer.c's */
    struct call_arena *memory;
    const struct message *message;
};
/* (fiber, one a daemon) Waits for the next; NULL: cancelled. */
struct incoming_query *cluster_next_peer_query(struct cluster *cluster, struct waiter *waiter);
/* It is over then. */
void cluster_answer(struct cluster *cluster, struct incoming_query *incoming_query,
                    enum status status, struct slice text);

/* ---- statements that wait for locks, for the process list ---- */

enum lock_wait {
    LOCK_WAIT_NONE,
    LOCK_WAIT_RELEASE, /* a holder of the lock is committing or rolling back */
    LOCK_WAIT_HOLDER,  /* the lock belongs to transactions that are still open */
};
/* (fiber) Asks all shards for the requests that wait for a lock. The list is in `arena`, and is
 * valid on every SQL daemon. A shard that does not answer soon is left out. OK, CANCELLED. */
MUST_USE enum status cluster_lock_waits(struct cluster *cluster, struct waiter *waiter,
                                        struct arena *arena, struct slice *list_out);
/* The part of such a list that concerns this daemon's fibers. It is valid until the next step. */
struct lock_waiters;
struct lock_waiters *lock_waiters_open(struct cluster *cluster, struct slice list,
                                       struct arena *arena);
void lock_waiters_close(struct lock_waiters *waiters);
enum lock_wait lock_waiters_find(const struct lock_waiters *waiters, const struct waiter *waiter);

#endif
