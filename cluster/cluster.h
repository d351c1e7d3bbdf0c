/* cluster/cluster.h: the SQL daemon's client library for the storage cluster.
 *
 * It gives sql/ tables, transactions, scans and writes, and hides shards, replicas and failovers.
 * It routes requests, maintains unique indexes, fetches snapshots, coordinates commits, and retries
 * requests after a failover. cluster/README.md describes the design.
 *
 * Each thread of a SQL daemon has one struct cluster, called the handle. The event loop drives it
 * as a state machine through cluster_step (wire/step.h). Statements call it from fibers. A function
 * that takes a waiter or a transaction may queue requests and suspend its fiber until the replies
 * arrive. Such a function returns CANCELLED if the statement is killed while it waits.
 *
 * These statuses have the same meaning in all functions:
 *
 *     DEADLOCK, ABORTED   The transaction was rolled back: ER_LOCK_DEADLOCK (1213).
 *     UNKNOWN_OUTCOME     A commit is in doubt. The caller must close the connection (X7).
 *     OLD_SCHEMA          The table has changed. The caller must plan the statement again.
 *     OLD_SNAPSHOT,       The snapshot cannot read the table any more:
 *     SNAPSHOT_ENDED      ER_TABLE_DEF_CHANGED (1412).
 *     UNAVAILABLE         A shard or the controller could not be reached in time.
 *     FULL                Memory is exhausted: ER_RECORD_FILE_FULL (1114).
 *     DISK_FULL           The disk of a replica is full: ER_RECORD_FILE_FULL (1114).
 */
#ifndef CLUSTER_CLUSTER_H
#define CLUSTER_CLUSTER_H

#include "base/wait.h"
#include "cluster/binlog/client.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/expiry/expiry.h"
#include "cluster/fault.h"
#include "cluster/kept/kept.h"
#include "cluster/monitor/node_status.h"
#include "cluster/monitor/tables.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/txn/lock_report.h"
#include "cluster/txn/work.h"
#include "row/format/row.h"
#include "row/program/program.h"
#include "row/table/partition.h"
#include "row/table/table.h"
#include "wire/configuration.h"
#include "wire/pack.h"
#include "wire/step.h"

struct expiry_filter;
struct json_builder;

struct cluster;

/* ---- the handle ---- */

struct cluster_options {
    uint16_t node;
    struct slice node_name, node_address, node_host;
    uint64_t registration_nonce;
    struct chunk_source *source;
    uint64_t seed;
    /* Tests set these two to small values. A row that is longer than row_bytes_max is stored as a
     * stub, which is the row without its long values. Those values are stored separately, in parts
     * of part_bytes each. 0 selects the defaults of row/format/stub.h. */
    uint32_t row_bytes_max, part_bytes;
    /* Tests set this to limit batches of writes, lookups and returned rows to about this many rows,
     * so that small tables take the code paths of large ones. 0 selects the normal sizes. */
    uint32_t batch_rows;
    /* Tests lower the memory for copies of fully replicated tables. 0 selects 64 MiB. */
    uint32_t copy_bytes_max;
    uint8_t format_level_max; /* Tests set this to stand in for another release. */
};
/* Creates the handle and queues its registration with the controller in `out`. */
struct cluster *cluster_open(const struct cluster_options *options, uint64_t now_us,
                             struct effects *out);
void cluster_close(struct cluster *cluster);
void cluster_step(struct cluster *cluster, const struct event *event, struct effects *out);
/* Sets the current time, and the output queue (`out`) that collects the messages that fibers send.
 * The event loop must call this in each iteration before it runs fibers. */
void cluster_bind(struct cluster *cluster, struct effects *out, uint64_t now_us);
/* Returns whether statements may run. That requires a registration with the controller, a primary
 * for every shard, and a current data dictionary. */
bool cluster_is_ready(const struct cluster *cluster);
/* Returns whether the shards know the outcome of every commit, rollback and release of a named lock
 * that this daemon has begun. An exit before that leaves locks behind until a timeout ends them. */
bool cluster_is_settled(const struct cluster *cluster);
/* Tells the controller that this daemon exits, so that no schema change and no lock waits for the
 * failure detector. The caller must send the message and then stop stepping the handle. */
void cluster_announce_exit(struct cluster *cluster);
/* Suspends the fiber until cluster_is_ready holds. Returns UNAVAILABLE after timeout_us. */
MUST_USE enum status cluster_wait_ready(struct cluster *cluster, struct waiter *waiter,
                                        uint64_t timeout_us);
/* Checks that statements could run now, by a request to the primary of every shard. It suspends the
 * fiber for at most timeout_ms. Returns OK, or UNAVAILABLE with the first shard that failed, which
 * is 0 if the daemon has no configuration or dictionary yet. */
MUST_USE enum status cluster_probe(struct cluster *cluster, struct waiter *waiter,
                                   uint32_t timeout_ms, uint16_t *shard_out);
/* Suspends the fiber until the dictionary, the configuration or a connection changes, or until
 * `deadline_us`. Returns OK in all these cases, or CANCELLED. */
MUST_USE enum status cluster_wait_change(struct cluster *cluster, struct waiter *waiter,
                                         enum wait_reason reason, uint64_t deadline_us);
/* Returns `usual_rows`, or the smaller batch size that a test has set in the option batch_rows. */
uint32_t cluster_batch_rows(const struct cluster *cluster, uint32_t usual_rows);
void cluster_describe(const struct cluster *cluster, struct json_builder *json);
/* Returns the newest cluster configuration, or NULL before the first has arrived. The pointer is
 * valid until the fiber next waits. */
const struct cluster_configuration *cluster_configuration(const struct cluster *cluster);
/* Returns the cluster's format level as far as this daemon knows it. The level never falls, so the
 * daemon may use everything that belongs to it (E7). */
uint8_t cluster_format_level(const struct cluster *cluster);
/* Returns the number that the controller gave to this daemon's current registration, or 0 while the
 * daemon is not registered. */
uint32_t cluster_incarnation(const struct cluster *cluster);
/* Returns whether the controller has declared this incarnation dead. An incarnation is the number
 * of one registration of a SQL daemon. */
bool cluster_incarnation_is_over(const struct cluster *cluster, uint32_t incarnation);
/* Returns whether a node of any role has died or restarted since it registered and received the
 * number `incarnation`. */
bool cluster_node_has_died(const struct cluster *cluster, uint16_t node, uint32_t incarnation);

/* ---- the data dictionary ---- */

/* One immutable, reference-counted version of the data dictionary. A statement holds a version
 * while it runs. That keeps the version in memory, but delays no schema change (see schema_pin). */
struct schema;

/* A foreign key that references a table, as seen from that parent table. `table_id` is the child
 * table, which may be the parent itself. */
struct table_child_key {
    uint64_t table_id;
    uint32_t foreign_key; /* The index into the child's definition->foreign_keys. */
};

struct table {
    const struct table_definition *definition;
    const struct row_layout *layout;
    const struct key_layout *const *index_keys; /* Parallel to definition->indexes. */
    const struct key_layout *partition_key;
    /* The number of the map that assigns the table's hash buckets to shards. It is MAP_SYSTEM for
     * the tables of the `mysql` database and for fully replicated tables, and otherwise
     * MAP_DEFAULT. */
    uint32_t map_number;
    uint32_t child_key_count;
    const struct table_child_key *child_keys;
    /* The table's PARTITION BY rule, or NULL. Shards store each partition as a table of its own.
     * Scans and writes hide that, so sql/ needs the rule only for partition pruning. */
    const struct partition_rule *partitions;
};

/* Counters for the cache of decoded table definitions (DICTIONARY-SCHEMA-3). */
struct schema_counts {
    uint64_t opened, closed;
    uint64_t hits;      /* Lookups that found the table already decoded. */
    uint64_t overflows; /* How often the cache was emptied because it held too many tables. */
};
struct schema_counts schema_counts(const struct cluster *cluster);

/* Takes a reference to the newest dictionary version. The caller must call schema_release. */
struct schema *schema_hold(struct cluster *cluster);
/* Takes one more reference to a version that the caller holds, and returns that version. */
struct schema *schema_share(struct schema *schema);
void schema_release(struct cluster *cluster, struct schema *schema);
/* Returns the newest dictionary version, which is valid until the fiber next waits. After the
 * controller has declared this daemon dead, it returns NULL until the daemon has registered again
 * and has a current dictionary, because the old one may be outdated (V5). */
const struct schema *schema_current(const struct cluster *cluster);
/* Suspends the fiber until schema_current has every change that any daemon had before the call. A
 * new table can be in use elsewhere before its CREATE returns. This reads from the system shard. */
MUST_USE enum status schema_catch_up(struct cluster *cluster, struct waiter *waiter);
uint32_t schema_version(const struct schema *schema);
/* Returns the table, or NULL if there is none. Names are compared as bytes, as with
 * lower_case_table_names=0. The hidden copy that ALTER TABLE fills is found only by its id. */
const struct table *schema_table(const struct schema *schema, struct slice database,
                                 struct slice name);
const struct table *schema_table_by_id(const struct schema *schema, uint64_t table_id);
bool schema_has_database(const struct schema *schema, struct slice database);
/* Returns the number of foreign keys that reference this table name, and lists them in `arena`. The
 * table need not exist. */
uint32_t schema_child_keys(const struct schema *schema, struct slice database, struct slice name,
                           struct arena *arena, const struct table_child_key **child_keys_out);
enum constraint_kind { CONSTRAINT_CHECK = 'c', CONSTRAINT_FOREIGN_KEY = 'f' };
/* Returns the id of the table in `database` that has a constraint of this kind and name, or 0. */
uint64_t schema_constraint(const struct schema *schema, struct slice database,
                           enum constraint_kind kind, struct slice name);
/* Finds a dictionary object that shards do not see, such as a view, and returns its bytes. An empty
 * `name` finds the options of the database. Returns false if there is no such object. */
bool schema_object(const struct schema *schema, struct slice database, struct slice name,
                   struct slice *bytes_out);
/* The position of an iteration over the dictionary. The schema_next functions return entries in
 * name order, and false at the end. */
struct schema_cursor { /* A zeroed cursor is at the start. */
    uint32_t block, at;
    bool is_begun;
};
bool schema_next_database(const struct schema *schema, struct schema_cursor *cursor,
                          struct slice *name_out);
/* Returns only the name of the next table, because decoding every definition would make a listing
 * of many tables slow. Hidden tables are skipped. */
bool schema_next_table(const struct schema *schema, struct slice database,
                       struct schema_cursor *cursor, struct slice *name_out);
bool schema_next_object(const struct schema *schema, struct slice database,
                        struct schema_cursor *cursor, struct slice *name_out,
                        struct slice *bytes_out);
/* Returns a cursor for schema_next_object that starts at the first name at or after `name`. */
struct schema_cursor schema_seek_object(const struct schema *schema, struct slice database,
                                        struct slice name);

enum pin_kind {
    PIN_DEFINITION, /* The statement relies on the table's definition. */
    /* It also relies on the list of foreign keys that reference the table, because it may delete or
     * change their parent rows. */
    PIN_CHILD_KEYS,
    PIN_KIND_COUNT
};
struct schema_pin {
    const struct table *table;
    enum pin_kind kind;
};
/* The pins of one statement. The caller sets `arena`, in which the array grows. */
struct schema_pins {
    struct arena *arena;
    struct schema_pin *items;
    uint32_t count, capacity;
};
/* Pins a table of the dictionary, which the caller must do before it writes rows with that
 * definition. A schema change of the table then takes at most one more step until the pin is
 * released (V3). Returns false if the definition is outdated and not among `pins` yet. The caller
 * must then plan again with the newest dictionary version. */
MUST_USE bool schema_pin(struct cluster *cluster, struct schema_pins *pins,
                         const struct table *table, enum pin_kind kind);
/* Returns whether the pinned definition is outdated, so that a schema change may wait for it. */
bool schema_pin_is_outdated(const struct cluster *cluster, const struct schema_pin *pin);
/* Releases all pins but the first `kept_count`. */
void schema_unpin(struct cluster *cluster, struct schema_pins *pins, uint32_t kept_count);

/* The temporary tables of one session. Their rows are in the SQL daemon's memory, but they are read
 * and written through the same scan and write functions as other tables. They are not in the
 * dictionary, so the session looks their names up here. */
struct temp_tables;
/* Creates a session's empty set of temporary tables. They draw their memory from `source`. If that
 * is a metered allocator, they respect its limit. */
struct temp_tables *temp_tables_open(struct cluster *cluster, struct chunk_source *source);
/* Frees all the tables. The session must have no open transaction. */
void temp_tables_close(struct temp_tables *temp_tables);
/* Creates a temporary table from a copy of `definition`. The name must be unused. Returns NULL if
 * memory is exhausted, which is ER_RECORD_FILE_FULL (1114). */
const struct table *temp_table_create(struct temp_tables *temp_tables,
                                      const struct table_definition *definition);
/* Drops a table on which no scan is open. A later rollback does not bring it back. */
void temp_table_drop(struct temp_tables *temp_tables, const struct table *table);
void temp_table_rename(struct temp_tables *temp_tables, const struct table *table,
                       struct slice database, struct slice name);
/* Returns the session's temporary table of this name, or NULL. */
const struct table *temp_table_find(const struct temp_tables *temp_tables, struct slice database,
                                    struct slice name);

/* ---- transactions ---- */

enum isolation {
    /* Like READ COMMITTED, but non-locking reads see uncommitted rows. */
    ISOLATION_READ_UNCOMMITTED = 0,
    ISOLATION_READ_COMMITTED = 1,
    ISOLATION_REPEATABLE_READ = 2,
    ISOLATION_SERIALIZABLE = 3, /* All reads of an explicit transaction take shared locks. */
};
enum txn_kind {
    TXN_EXPLICIT, /* The transaction may have many statements. */
    /* The transaction is a single statement. If that statement needs only one write request, the
     * same request also commits it. */
    TXN_AUTOCOMMIT,
};
enum txn_access { TXN_READ_WRITE, TXN_READ_ONLY };

struct txn_options {
    enum isolation isolation;
    enum txn_kind kind;
    enum txn_access access;
    bool is_of_client; /* It is a session's transaction, and not one that a statement opens. */
    uint32_t lock_wait_ms;
    /* The largest timestamp that the session has seen, as returned by its last txn_commit or
     * txn_rollback. It is a lower bound for this transaction's commit timestamp (T4). */
    uint64_t session_floor;
    /* If not NULL, this is the oldest snapshot that the session may read at. The transaction raises
     * it to all that it has read or committed, so it must outlive the transaction (E8). */
    uint64_t *read_floor;
    /* If not NULL, it receives the fault for cluster_explain. It must outlive the transaction. */
    struct cluster_fault *fault_out;
    /* If not NULL, this counter is raised for each request that reads or writes rows in a shard. It
     * must outlive the transaction's last read or write. */
    uint64_t *request_count;
    struct txn_work *work; /* If not NULL, the work is added here. It has the same lifetime. */
};

struct txn;
/* Begins a transaction without sending a message. Its calls suspend the fiber of `waiter`. The
 * caller must end it with txn_commit, txn_rollback or txn_prepare. */
struct txn *txn_open(struct cluster *cluster, struct waiter *waiter,
                     const struct txn_options *options);
bool txn_is_autocommit(const struct txn *txn);
/* Records in the transaction's commit the server id of the source from which it was replicated
 * (A2), or TXN_ORIGIN_UNLOGGED to keep it out of the binlog. The default, 0, stands for this
 * cluster. The caller must set it before the transaction's last write. */
#define TXN_ORIGIN_UNLOGGED UINT32_MAX
void txn_set_origin(struct txn *txn, uint32_t server_id);
/* Takes the snapshot now (START TRANSACTION WITH CONSISTENT SNAPSHOT). */
MUST_USE enum status txn_take_snapshot(struct txn *txn);
/* Opens a read-only transaction at the snapshot of `from`, which must have one. It keeps that
 * snapshot after `from` has ended, until the caller ends it with txn_rollback. */
struct txn *txn_open_reader(struct txn *from);
/* Makes the current statement read at the snapshot of `from`, unless `txn` has a snapshot. */
void txn_share_snapshot(struct txn *txn, struct txn *from);
/* Begins a SQL statement. The caller ends a successful statement with txn_end_statement, and a
 * failed one with txn_fail_statement. */
void txn_begin_statement(struct txn *txn);
/* Ends a statement, whose scans must be closed. Under READ COMMITTED this releases the snapshot, so
 * that an idle transaction does not hold back garbage collection. */
void txn_end_statement(struct txn *txn);
/* Undoes the current statement and nothing else (X9). Returns ABORTED if the whole transaction has
 * already been rolled back, for example after a deadlock. */
MUST_USE enum status txn_fail_statement(struct txn *txn);
/* The state of an outer statement while a nested one runs, such as a statement of a trigger.
 * txn_enter_statement begins the nested statement, and txn_leave_statement returns to the outer
 * one, whose scans stay open meanwhile. A nested statement sees all earlier writes of the
 * transaction, and its failure undoes only its own writes. */
struct txn_outer {
    uint32_t statement_first;
    bool reads_lock;
};
struct txn_outer txn_enter_statement(struct txn *txn);
void txn_leave_statement(struct txn *txn, const struct txn_outer *outer);
/* Changes the lock wait timeout for all later requests. */
void txn_set_lock_wait(struct txn *txn, uint32_t lock_wait_ms);
/* Returns whether the transaction was rolled back or is in doubt, so that no statement can follow.
 */
bool txn_is_over(const struct txn *txn);
bool txn_has_written(const struct txn *txn);
/* Returns whether the transaction has sent a locking read or a write. XA START does not count. */
bool txn_has_locks(const struct txn *txn);
/* The numbers by which the shards know a transaction. Each is 0 while it has none. */
struct txn_numbers {
    uint64_t number, snapshot;
};
struct txn_numbers txn_numbers_of(const struct txn *txn);
/* Lists the waiters of the transactions with a snapshot below `timestamp`. Returns their count. */
uint32_t cluster_snapshot_holders(const struct cluster *cluster, uint64_t timestamp,
                                  struct arena *arena, const struct waiter ***waiters_out);
/* Returns whether an autocommit write, whose request included the commit, has or may have
 * committed. */
bool txn_may_have_committed(const struct txn *txn);
/* Returns a savepoint. Passing it to txn_rollback_to undoes all later statements. */
uint32_t txn_savepoint(struct txn *txn);
MUST_USE enum status txn_rollback_to(struct txn *txn, uint32_t savepoint);
/* Returns whether the transaction has neither a snapshot nor a lock yet. */
bool txn_is_untouched(const struct txn *txn);
/* Rolls back to a savepoint that was set while the transaction was untouched. Unlike
 * txn_rollback_to, it also gives up all row locks and the snapshot, as InnoDB does (X13). */
MUST_USE enum status txn_restart(struct txn *txn, uint32_t savepoint);
/* Commits and frees `txn`, and suspends the fiber until the outcome is known. Returns
 *     OK               committed
 *     ABORTED          not committed; a retry may succeed
 *     TOO_LARGE        not committed; a retry would fail too
 *     UNKNOWN_OUTCOME  in doubt; the caller must close the connection
 * Pass *session_floor_out to the session's next txn_open (T4). */
MUST_USE enum status txn_commit(struct txn *txn, uint64_t *session_floor_out);
/* Rolls back and frees `txn`, without waiting for the shards. Sets *session_floor_out as txn_commit
 * does. */
void txn_rollback(struct txn *txn, uint64_t *session_floor_out);
/* Aborts `txn` in its shards and suspends the fiber until they have confirmed it, for at most a
 * second. Call it before txn_rollback if a client will be told of the rollback. Otherwise a later
 * dirty read, NOWAIT or SKIP LOCKED could overtake the abort and still meet the transaction. */
void txn_abort_and_wait(struct txn *txn);

/* A lock attempt is a part of a statement that can be undone together with its locks, so that the
 * statement can take them again in another order. Inside an attempt, writes return LOCK_NOWAIT
 * instead of waiting. Scans follow their own wait_policy, but lock rows in no particular order.
 * Attempts do not nest. Outside an attempt, txn_end_attempt and txn_undo_attempt do nothing. */
bool txn_is_in_attempt(const struct txn *txn);
void txn_begin_attempt(struct txn *txn);
void txn_end_attempt(struct txn *txn);
void txn_undo_attempt(struct txn *txn);
/* Undoes the current lock attempt and begins a new one. */
void txn_restart_attempt(struct txn *txn);

/* Allows the current statement to lock rows in batches, and to be restarted if it meets a lock. A
 * join or a read that feeds writes needs this so that it never waits while it holds locks that
 * InnoDB would not hold yet (X16). Call it after txn_begin_statement.
 *
 * From its first batch of locks, the statement is "optimistic": a request that would have to wait
 * fails with LOCK_TIMEOUT, and txn_has_conflict becomes true. The caller must then call
 * txn_take_back_statement and txn_lock_row_by_row, and run the statement again. Nested statements
 * share the state of the outermost one.
 */
void txn_allow_restart(struct txn *txn);
/* Forbids a restart, because the statement is about to do something that cannot be undone. From now
 * on the statement waits when it meets a lock. */
void txn_forbid_restart(struct txn *txn);
/* Makes a restartable statement optimistic, which means that its lock requests fail instead of
 * waiting, so that it can restart and lock row by row. It does nothing for other statements. Call
 * it before the statement takes locks in another order than InnoDB would. Scans of several rows
 * call it themselves. */
void txn_begin_optimistic_locking(struct txn *txn);
bool txn_is_optimistic(const struct txn *txn);
bool txn_has_conflict(const struct txn *txn);
/* Undoes a statement that was locking in batches without waiting (X16), and releases those locks,
 * so that the statement can restart. */
void txn_take_back_statement(struct txn *txn);
void txn_lock_row_by_row(struct txn *txn);
/* Returns whether the statement was restarted to lock row by row. Locking scans then return one row
 * at a time, and their callers must not batch. */
bool txn_is_row_by_row(const struct txn *txn);

/* ---- XA branches, whose outcome an external transaction manager decides (X13) ---- */

/* Makes a new transaction the XA branch with this name (XA START). Returns LOCK_NOWAIT if an open
 * or prepared branch has the name already. */
MUST_USE enum status txn_enter_branch(struct txn *txn, struct slice name);
/* Prepares an XA branch and frees `txn`. After OK, the branch stays prepared until its external
 * transaction manager commits or rolls it back, even if this daemon dies. The other statuses are
 * those of txn_commit. The shards store the account name `owner` with the branch. A branch that has
 * changed no row releases its row locks. */
MUST_USE enum status txn_prepare(struct txn *txn, struct slice owner, uint64_t *session_floor_out);
struct prepared_branch {
    uint32_t incarnation;
    uint64_t txn_number;
    uint16_t shard; /* The shard that records the branch's outcome. */
    struct slice name;
    struct slice participants; /* The numbers of the branch's shards, as packed u16. */
    struct slice owner;        /* The account name that was passed to txn_prepare. */
};
struct prepared_branches {
    struct prepared_branch *items;
    uint32_t count;
};
/* Lists the prepared XA branches of the whole cluster in `arena`. If `name` is not empty, it lists
 * only that branch. Returns UNAVAILABLE if a shard does not answer. */
MUST_USE enum status cluster_branches(struct cluster *cluster, struct waiter *waiter,
                                      struct slice name, struct arena *arena,
                                      struct prepared_branches *list_out);
/* Lists prepared XA branches like cluster_branches, but asks all shards in parallel and leaves out
 * those that do not answer within a second. Returns OK or CANCELLED, and a list in both cases. */
MUST_USE enum status cluster_branches_at_once(struct cluster *cluster, struct waiter *waiter,
                                              struct arena *arena,
                                              struct prepared_branches *list_out);
/* A table, partition or index table in which a prepared XA branch holds locks. */
struct branch_table {
    uint64_t txn_number;
    uint32_t incarnation, table_id;
};
struct branch_table_list {
    struct branch_table *items;
    uint32_t count;
};
/* Lists in `arena` the tables that prepared XA branches use. OK also means that every shard now
 * rejects requests from the SQL daemons that this daemon knows to be dead, so those cannot prepare
 * further branches (V5). BUSY means that some shard could not confirm that, and the caller should
 * try again. */
MUST_USE enum status cluster_branch_tables(struct cluster *cluster, struct waiter *waiter,
                                           struct arena *arena, struct branch_table_list *list_out);
enum branch_decision { BRANCH_ROLL_BACK, BRANCH_COMMIT };
#define BRANCH_COMPLETE_TIMEOUT_US 10000000
/* Commits or rolls back a prepared XA branch. Returns
 *   OK               done; all participants have released the branch's locks, except those that
 *                    were unreachable for BRANCH_COMPLETE_TIMEOUT_US
 *   ABORTED          the branch was to be committed, but had been rolled back
 *   NOT_FOUND        another session has ended the branch
 *   UNKNOWN_OUTCOME  in doubt; the caller must close the connection
 *   UNAVAILABLE, CANCELLED  this call has not changed the branch
 */
MUST_USE enum status cluster_branch_decide(struct cluster *cluster, struct waiter *waiter,
                                           const struct prepared_branch *branch,
                                           enum branch_decision decision);

/* Details of the transaction's last failed request, from which sql/ builds the error message. */
struct txn_error {
    enum status status;
    const struct table *table;
    uint32_t index;  /* For DUPLICATE, the violated index, as a position in definition->indexes. */
    uint32_t op;     /* The position of the failed write in write_spec.writes. */
    uint32_t column; /* For a conversion error such as OUT_OF_RANGE, the column of the table. */
    enum met_range met_range; /* For LOCK_NOWAIT, the kind of range lock that blocked a write. */
    /* For DUPLICATE, the row that was to be written. It is in the statement's arena. */
    struct slice row;
};
const struct txn_error *txn_error(const struct txn *txn);
/* Names the disk that has caused the latest STATUS_DISK_FULL. It is empty if that is unknown. */
const char *cluster_full_disk(const struct cluster *cluster);
/* Chooses what the non-locking reads of the current statement see. Each statement begins with
 * READS_SNAPSHOT, and txn_leave_statement restores the choice of the outer statement. */
enum statement_reads {
    READS_SNAPSHOT,
    READS_LOCKED, /* Reads see the newest rows and take shared locks. */
    /* Acts as READS_LOCKED under REPEATABLE READ and SERIALIZABLE, and as READS_SNAPSHOT under the
     * weaker isolation levels. */
    READS_LOCKED_IF_REPEATABLE,
};
void txn_set_reads(struct txn *txn, enum statement_reads reads);
/* A nearest read sees every commit that was acknowledged this long before it began. */
#define NEAREST_AGE_US_MAX 1000000
/* Lets the non-locking reads of the current statement use a recent snapshot and the replicas of
 * this daemon's zone (E8). The transaction must have a read_floor. The call has no effect if the
 * transaction holds locks or reads uncommitted rows. */
void txn_read_nearest(struct txn *txn);
/* Returns a timestamp at or above that of every commit which this daemon has completed. */
uint64_t cluster_timestamp_seen(const struct cluster *cluster);
/* Returns whether the transaction is SERIALIZABLE and explicit, so that all its reads lock. */
bool txn_locks_every_read(const struct txn *txn);
/* Returns whether reads without a locking clause take shared locks now, because of txn_set_reads or
 * because of SERIALIZABLE (SCAN-4). */
bool txn_reads_lock(const struct txn *txn);
/* Returns whether scan_reject releases the lock of a row that failed the filter. It does so under
 * READ COMMITTED and READ UNCOMMITTED. */
bool txn_releases_rejected(const struct txn *txn);
/* Returns the number of READ requests that the transaction has sent. */
uint64_t txn_read_count(const struct txn *txn);
/* Returns the total size of the rows that the transaction's reads have received. */
uint64_t txn_read_bytes(const struct txn *txn);

/* ---- reading ---- */

enum scan_order {
    /* No particular order. The shards take turns, so the order is still repeatable. */
    SCAN_ANY_ORDER,
    SCAN_INDEX_ORDER, /* Key order across all shards, or its reverse with READ_DESCENDING. */
    SCAN_USUAL_ORDER, /* InnoDB's order, which is key order within one partition after the other. */
    /* Returns rows in InnoDB's order (SCAN_USUAL_ORDER) if each shard's rows fit into one reply,
     * and otherwise in no particular order. */
    SCAN_USUAL_ORDER_IF_SMALL,
};
enum scan_extent {
    SCAN_PART, /* Other requests of the statement may follow. */
    /* This scan is the statement's only access to data. If one shard can answer it at once, it may
     * read the newest committed rows and save the round trip for a snapshot (T8). */
    SCAN_WHOLE_STATEMENT
};

/* How a scan's rows count in the statistics of table I/O (cluster/monitor/tables.h). */
enum scan_counting {
    SCAN_UNCOUNTED, /* The server reads for itself, as for a foreign key or a backfill. */
    SCAN_COUNTS_FOR_INDEX,
    SCAN_COUNTS_FOR_TABLE, /* It is a full table scan, which does not count as a use of an index. */
};

/* These functions append a key or a key range to the list of those that a scan will read
 * (scan_spec.positions). Add them in key order. Only points of the primary key that are read
 * without locks in SCAN_ANY_ORDER may come in any order, and may repeat. */
void scan_add_point(struct buffer *positions, struct slice key);
void scan_add_range(struct buffer *positions, const struct pack_range *range);

struct scan_spec {
    const struct table *table;
    /* The position of the index in definition->indexes. Every index returns whole rows. */
    uint32_t index;
    enum position_kind position_kind;
    /* The sorted keys or key ranges to read, as packed by scan_add_point or scan_add_range. A point
     * is a complete key of the index. */
    struct slice positions;
    uint32_t position_count;
    /* The partitions that remain after pruning, or NULL for all. */
    const struct partition_set *partitions;
    struct slice program,
        /* The filter, projection or aggregate that the shards run (row/program/program.h), and its
         * parameters, each encoded with value_encode. */
        parameters;
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    enum scan_order order;
    enum scan_extent extent;
    enum scan_counting counting;
    uint32_t row_limit; /* The most rows to return from all shards together. 0 means no limit. */
    /* A locking scan also locks the scanned ranges against inserts, from REPEATABLE READ upwards
     * (X12). Without this flag it locks only existing rows. */
    uint8_t locks_ranges;
    /* The program that is pushed down to the shards aggregates or sorts, so a reply does not
     * consist of the scanned rows themselves. */
    uint8_t is_collected;
    /* A range scan normally skips the statement's own writes, so that an UPDATE never meets a row
     * twice (the Halloween problem). With this flag it skips only what is written after scan_open.
     */
    uint8_t sees_statement;
    /* A point of a unique index gives at most one row (SCAN-14). The scan may then ignore
     * row_limit. */
    uint8_t gives_one_row_per_key;
    /* A non-locking scan prefetches the next rows while the caller processes the current ones. Set
     * this only if all rows are needed and the transaction writes nothing during the scan. */
    uint8_t reads_ahead;
    /* The caller of a locking scan may stop at any row, so the scan locks only as many rows as
     * scan_set_demand requests. */
    uint8_t locks_on_demand;
    uint8_t rejects_rows; /* The caller has a filter of its own, and calls scan_reject. */
    /* An UPDATE reads the rows. Under READ COMMITTED it does not wait for a locked row whose last
     * committed version fails the filter, which InnoDB calls a semi-consistent read. */
    uint8_t is_for_update_statement;
    /* The locking scan only checks that an index entry exists, as a foreign key check does. It need
     * not wait for a locked row that keeps the entry whether its writer commits or not
     * (READ_ENTRY_SUFFICES in wire/request.h). */
    uint8_t needs_entry_only;
    uint8_t intends_insert;  /* See READ_INSERT_INTENTION in wire/request.h. */
    uint8_t abandons_insert; /* See READ_INSERT_ABANDONED. */
    /* The caller needs only the key columns, so a long row may be returned as its stub, which is
     * the row without its long values (row/format/stub.h). The scan must push no program down to
     * the shards. */
    uint8_t takes_stubs;
    /* If `expiry` is not NULL, it replaces the filter that hides expired rows. Only cluster/ sets
     * resume_out. The scan then ends after one reply of its one shard, and stores that reply's
     * cursor there. It fails with OLD_MAP if buckets have moved. */
    const struct expiry_filter *expiry;
    struct slice *resume_out;
};

struct scan_row {
    uint32_t ordinal; /* The index of the point or range in spec.positions that matched the row. */
    uint32_t part;    /* `part` and `lock_hash` are private to the scan. */
    uint64_t lock_hash;
    /* The encoded row. It has the output layout of the scan's pushed-down program, or the table's
     * layout if the scan has no program. */
    struct slice bytes;
};
struct scan_batch {
    const struct scan_row *rows;
    uint32_t count;
    /* The last row of the batch is locked by another transaction, and this is its last committed
     * version. The caller may only apply its filter to it. Unless the caller rejects it, the scan
     * waits for the lock and then returns the row's newest version. */
    bool ends_with_preview;
};

struct scan;
/* Opens a scan and sends its first requests at once, so that several scans run in parallel. The
 * slices of `spec` must stay valid until scan_close. If the pushed-down program aggregates or
 * sorts, the scan returns partial results from each shard, which the caller must merge. A locking
 * scan takes its locks in index order (X15). */
MUST_USE enum status scan_open(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                               struct scan **scan_out);
/* Returns OK with at least one row, END, or an error. The rows are valid until the next call on
 * this scan. FULL means that a long row exceeds the memory budget of the scan's arena. */
MUST_USE enum status scan_next(struct scan *scan, struct scan_batch *batch_out);
/* Tells a scan with locks_on_demand that the caller will take at least this many more rows, if they
 * exist. The demand is 1 at first. */
void scan_set_demand(struct scan *scan, uint32_t row_count);
/* Tells a scan with rejects_rows that the caller's filter has rejected this row. Under READ
 * COMMITTED, the scan releases the row's lock at its next call. `row` may be a copy of a row from
 * an earlier batch. */
void scan_reject(struct scan *scan, const struct scan_row *row);
void scan_close(struct scan *scan);

/* Returns the number of shards over which the table is spread. It is 0 for a temporary table, and
 * before the first configuration has arrived. */
uint32_t cluster_shard_count(const struct cluster *cluster, const struct table *table);
/* Returns the number of shards that have to read the spec's keys or ranges of its index (K1), and
 * sends nothing. cluster_shard_count must not be 0 for the table. */
uint32_t scan_count_shards(struct cluster *cluster, const struct scan_spec *spec,
                           struct arena *arena);
/* Returns how many leading parts of the index a search must fix to have a single shard. Returns 0
 * if the index does not contain the shard key. */
uint32_t table_routing_part_count(const struct table *table, uint32_t index, struct arena *arena);

/* Where the non-locking reads of a table get their rows (E9). */
enum copy_use {
    COPY_USE_NONE,      /* From the shards, because the table or the index has no copy. */
    COPY_USE_LOCAL,     /* From this daemon's copy, which the reads load if necessary. */
    COPY_USE_TOO_LARGE, /* From the system shard, because the copy does not fit in memory. */
};
enum copy_use cluster_copy_use(struct cluster *cluster, const struct table *table, uint32_t index);

/* Returns whether txn_lock_entries works for the index. The index must be unique and not
 * multi-valued, and the table must not be temporary. */
bool table_has_entries(const struct table *table, uint32_t index);
/* Returns whether a lookup of complete keys in this index first reads the index table, and then
 * asks only the shards that have the rows (K3). Otherwise it asks all shards. */
bool cluster_uses_index_table(const struct cluster *cluster, const struct table *table,
                              uint32_t index);
/* Compares the index table of a UNIQUE or GLOBAL index with the table's rows, at the snapshot of a
 * transaction that has not written. Other indexes count as undamaged. Returns OLD_SNAPSHOT if the
 * snapshot is older than the table's definition. */
MUST_USE enum status txn_check_index_table(struct txn *txn, const struct table *table,
                                           uint32_t index, struct arena *arena,
                                           bool *is_damaged_out);
struct entry_spec {
    const struct table *table;
    uint32_t index;
    /* Rows in the table's layout, none of which has a NULL in the index's key. */
    const struct slice *rows;
    uint32_t count;
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    /* For each row, the primary key of the row that holds its key. Empty if the key is free. */
    struct slice *primary_keys_out;
};
/* Locks the keys that the given rows have in a unique index, whether those keys are in use or not.
 * It locks the entries of the index table, which is the internal table that enforces uniqueness,
 * and not the rows that hold the keys. */
MUST_USE enum status txn_lock_entries(struct txn *txn, const struct entry_spec *spec,
                                      struct arena *arena);

/* ---- writing ---- */

enum row_write_kind {
    ROW_INSERT,
    ROW_UPDATE, /* Replaces old_row by `row`. The primary key may change. */
    ROW_DELETE, /* Deletes old_row. */
};
struct row_write {
    enum row_write_kind kind;
    /* Both are in the table's layout. old_row must have been read with an exclusive lock. */
    struct slice row, old_row;
    /* Used only by sql/. The row's AUTO_INCREMENT value has yet to be generated. */
    bool needs_counter;
};
enum write_extent {
    WRITE_PART,
    /* These are the statement's last writes, so their request may commit an autocommit transaction.
     */
    WRITE_WHOLE_STATEMENT
};

struct write_spec {
    const struct table *table;
    const struct row_write *writes;
    uint32_t count;
    enum write_extent extent;
    /* The call may have to delete expired rows that hold keys of the new ones (X17). If so, and if
     * this is not NULL, it receives all writes that were made, in their order. */
    struct write_list *made_out;
};
/* Writes all of the rows or none, and maintains the unique indexes. After DUPLICATE, txn_error
 * identifies the write and the index. OUT_OF_RANGE means that a row belongs to no partition. With
 * WRITE_WHOLE_STATEMENT this call may already commit an autocommit transaction, but the caller must
 * still call txn_commit. Writes to locked rows may be sent without waiting for a reply (X19). */
MUST_USE enum status txn_write(struct txn *txn, const struct write_spec *spec, struct arena *arena);

struct change_spec {
    const struct table *table;
    uint32_t index;
    enum change_kind kind;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    /* The partitions that remain after pruning, or NULL for all. */
    const struct partition_set *partitions;
    /* The encoded filter and assignments that the shards run, and their parameter values. */
    struct slice program, parameters;
    enum wait_policy wait_policy;
    enum write_extent extent;
    uint32_t row_limit;
    uint8_t flags; /* enum change_flags */
};
struct change_result {
    uint64_t matched, changed;
    uint64_t examined; /* The rows that the shards have looked at, before the filter. */
};
/* Pushes an UPDATE or DELETE down to the shards, so that the rows need not be fetched. Returns
 * UNSUPPORTED, and changes nothing, if the change affects a unique index or needs values that are
 * too long for a message. It does the same if it spans several shards and has a row limit or meets
 * a lock, or if the table has a shadow table. The caller must then read the rows and call
 * txn_write.
 */
MUST_USE enum status txn_change(struct txn *txn, const struct change_spec *spec,
                                struct arena *arena, struct change_result *result_out);

/* ---- AUTO_INCREMENT counters, named locks and statistics ---- */

enum sequence_kind { SEQUENCE_AUTO_INCREMENT, SEQUENCE_ROW_ID, SEQUENCE_VIOLATION };
struct sequence_draw {
    const struct table *table;
    enum sequence_kind kind;
    uint64_t count;
};
/* Allocates draw->count consecutive values of the table's AUTO_INCREMENT counter or of its hidden
 * row id. They are larger than all values that any daemon allocated before the call, unless the
 * table has the option AUTO_ID_CACHE. Returns OUT_OF_RANGE when the counter is exhausted. */
MUST_USE enum status cluster_sequence_next(struct cluster *cluster, struct waiter *waiter,
                                           const struct sequence_draw *draw, uint64_t *first_out);
/* Raises the AUTO_INCREMENT counter above `used`, which a client has inserted explicitly (X11). */
MUST_USE enum status cluster_sequence_raise(struct cluster *cluster, struct waiter *waiter,
                                            const struct table *table, uint64_t used);
/* Discards this daemon's cached AUTO_INCREMENT values for the table. Call it when a generated value
 * has collided with an explicit one, so that the next value comes from the system shard (X11). */
void cluster_sequence_forget(struct cluster *cluster, const struct table *table);
/* Sets *next_out to a lower bound of the next AUTO_INCREMENT value, without allocating a value. It
 * sets *next_out even if it returns an error. */
MUST_USE enum status cluster_sequence_peek(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *next_out);
/* Raises the row id counter of a table that is not temporary to at least *next_io, and sets
 * *next_io to the counter's value in the system shard. */
MUST_USE enum status cluster_row_ids_raise(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *next_io);
/* Reports that the transaction violates a unique index or constraint that ALTER TABLE is still
 * adding to `table` (V12). The write may proceed only if this returns OK. */
MUST_USE enum status txn_report_violation(struct txn *txn, const struct table *table);
/* Reads a counter that rises with each such report. It may also rise in a failover. */
MUST_USE enum status cluster_count_violations(struct cluster *cluster, struct waiter *waiter,
                                              const struct table *table, uint64_t *count_out);

/* A session as the holder of named locks (X14). It must not move, and cluster_named_lock_forget
 * must be called before it is freed. Names are compared as bytes. */
struct named_lock_owner {
    uint64_t id; /* The id must be unique among all sessions of the cluster. */
    struct waiter *waiter;
    struct list requests;
    /* The session has lost a named lock, because the controller declared this daemon dead. The
     * session's waiter has been cancelled with CANCEL_CONNECTION, and it must not run another
     * statement. */
    bool has_lost;
};
void named_lock_owner_open(struct named_lock_owner *owner, uint64_t id, struct waiter *waiter);
/* Acquires a named lock (GET_LOCK), or increments its count if the owner already holds it. A
 * wait_ms of UINT32_MAX waits without a limit. Returns OK, LOCK_TIMEOUT, DEADLOCK, FULL,
 * UNAVAILABLE or CANCELLED. Only OK acquires the lock. */
MUST_USE enum status cluster_named_lock_get(struct cluster *cluster, struct named_lock_owner *owner,
                                            struct slice name, uint32_t wait_ms);
/* Returns how many times the owner currently holds the named lock. */
uint64_t cluster_named_lock_depth(const struct cluster *cluster,
                                  const struct named_lock_owner *owner, struct slice name);
/* Lists the names of the locks that the owner holds in `arena`, and returns their number. The names
 * are valid until the fiber next waits. */
uint32_t named_lock_owner_names(const struct named_lock_owner *owner, struct arena *arena,
                                struct slice **names_out);
/* Undoes one cluster_named_lock_get (RELEASE_LOCK). Returns OK, DENIED if another session holds the
 * lock, or NOT_FOUND if it is free. A holder's release completes even if the fiber is cancelled. */
MUST_USE enum status cluster_named_lock_release(struct cluster *cluster,
                                                struct named_lock_owner *owner, struct slice name);
/* Releases all of the owner's named locks (RELEASE_ALL_LOCKS). *count_out receives the number of
 * cluster_named_lock_get calls that this undoes. */
MUST_USE enum status cluster_named_lock_release_all(struct cluster *cluster,
                                                    struct named_lock_owner *owner,
                                                    uint64_t *count_out);
/* Releases all of the owner's named locks without waiting, because its session ends. */
void cluster_named_lock_forget(struct cluster *cluster, struct named_lock_owner *owner);
/* Returns OK and the id of the named lock's holder, or NOT_FOUND if the lock is free. */
MUST_USE enum status cluster_named_lock_holder(struct cluster *cluster, struct waiter *waiter,
                                               struct slice name, uint64_t *owner_id_out);

/* An equi-depth histogram of one index in one shard. It consists of the first key, the last key,
 * and keys between them that have about the same number of entries from one to the next. */
struct key_sample {
    const struct slice *keys;
    uint32_t count;
};
/* Rows are distributed by hash, so samples from this many shards represent the whole table. */
#define SAMPLED_SHARDS 8
struct table_statistics {
    uint64_t rows, bytes;
    /* The rows that the shards have entered into the table's newest indexes, summed over those. */
    uint64_t backfilled_rows;
    /* The estimated number of distinct complete keys, parallel to definition->indexes. */
    uint64_t distinct[TABLE_INDEX_COUNT_MAX];
    struct key_sample *samples; /* SAMPLED_SHARDS histograms for each index. */
    /* The number of indexes that have histograms. An index that was added since has none. */
    uint32_t sampled_count;
    /* Sample rows from each sampled shard, packed as in the reply to STATISTICS (wire/request.h).
     */
    struct slice sample_rows[SAMPLED_SHARDS];
};
#define SAMPLE_ROWS_ALL 128 /* The most sample rows that statistics_rows returns. */
/* Fills `rows` with sample rows from all sampled shards, and returns their number. It skips rows
 * that do not match the table's current layout. */
uint32_t statistics_rows(const struct table_statistics *statistics, const struct table *table,
                         struct slice rows[SAMPLE_ROWS_ALL]);
/* Estimates the fraction of the index's entries whose keys lie in `range`. Returns false if the
 * index has no histogram. */
bool statistics_selectivity(const struct table_statistics *statistics, uint32_t index,
                            const struct key_range *range, double *selectivity_out);
/* Returns the table's cached statistics without waiting, and refreshes them in the background if
 * they are old. Returns NULL if none have arrived yet. */
const struct table_statistics *cluster_statistics(struct cluster *cluster,
                                                  const struct table *table);
/* Returns the statistics like cluster_statistics, but waits up to 20 ms if none are cached yet. */
const struct table_statistics *
cluster_statistics_first(struct cluster *cluster, struct waiter *waiter, const struct table *table);
/* Fetches the table's statistics from its shards now, and waits up to 2 s for the replies. */
MUST_USE enum status cluster_statistics_refresh(struct cluster *cluster, struct waiter *waiter,
                                                const struct table *table);
/* Returns the exact number of the table's committed rows, from counters in the shards. The caller
 * must keep writers away with a table lock. Returns OK, CANCELLED, or BUSY if a shard did not
 * answer or has not yet finished an earlier writer. */
MUST_USE enum status cluster_count_rows(struct cluster *cluster, struct waiter *waiter,
                                        const struct table *table, uint64_t *count_out);

/* ---- statements that wait in a shard, for the process list ---- */

/* Names the waits of the requests that a KILL or a timeout has interrupted (WAIT-8). Call it after
 * the statement's rollback. It suspends the fiber until the shards have refused those requests, but
 * for at most 250 ms. */
void cluster_collect_interrupted_waits(struct cluster *cluster, struct waiter *waiter);
/* Asks all shards and the controller which requests wait, and why. The list is in `arena`, and
 * any SQL daemon can pass it to lock_waiters_open. A shard that does not answer within 250 ms is
 * listed as silent. Returns OK or CANCELLED. */
MUST_USE enum status cluster_lock_waits(struct cluster *cluster, struct waiter *waiter,
                                        struct arena *arena, struct slice *list_out);
/* The fibers of this daemon whose requests wait, according to a list from cluster_lock_waits. It
 * is valid until the calling fiber next waits. */
struct lock_waiters;
struct lock_waiters *lock_waiters_open(struct cluster *cluster, struct slice list,
                                       struct arena *arena);
void lock_waiters_close(struct lock_waiters *waiters);
/* The reason for which a fiber waits, and its state in the process list. The state is NULL while
 * the fiber runs or a shard works for it. */
struct wait_state {
    enum wait_reason reason;
    const char *text;
};
struct wait_state lock_waiters_find(const struct lock_waiters *waiters,
                                    const struct waiter *waiter);

/* ---- row lock waits, for the search for deadlocks through metadata locks ---- */

/* The cluster-wide id of a transaction that has requested a lock. */
struct txn_name {
    uint32_t incarnation;
    uint64_t number;
};
struct row_lock_edge {
    struct txn_name waiter, holder;
    uint64_t wait_id; /* Tells this wait from the waiter's earlier and later ones in the shard. */
};
struct row_lock_edges {
    struct row_lock_edge *items;
    uint32_t count;
};
/* Asks all shards which transaction waits for which, and lists the edges in `arena`. A shard that
 * does not answer within 250 ms is left out. Returns OK or CANCELLED. */
MUST_USE enum status cluster_row_lock_edges(struct cluster *cluster, struct waiter *waiter,
                                            struct arena *arena, struct row_lock_edges *edges_out);
struct locking_txn {
    struct txn_name name;
    const struct waiter *waiter; /* The fiber that runs the transaction. */
};
/* Lists this daemon's open transactions that have requested a lock in `arena`, and returns their
 * number. */
uint32_t cluster_locking_txns(const struct cluster *cluster, struct arena *arena,
                              struct locking_txn **txns_out);

#endif
