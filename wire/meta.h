/* wire/meta.h: the messages for schema changes, for the data dictionary and for status requests.
 *
 * A SQL daemon requests a change from the controller (DDL). The controller applies it to the shards
 * (SCHEMA) and pushes the new dictionary to all SQL daemons (DICTIONARY).
 */
#ifndef WIRE_META_H
#define WIRE_META_H

#include "base/format_level.h"
#include "wire/message_field.h"

enum ddl_kind {
    DDL_CREATE_DATABASE = 1,
    DDL_DROP_DATABASE = 2,
    DDL_CREATE_TABLE = 3,
    DDL_DROP_TABLE = 4,
    DDL_ALTER_TABLE = 5,  /* Changes the definition of a table without copying its rows. */
    DDL_RENAME_TABLE = 6, /* Applies a list of struct pack_rename in order, as one atomic change. */
    /* Gives the table a new id, under which every shard creates it empty. */
    DDL_TRUNCATE_TABLE = 7,
    /* Stores a named dictionary entry that shards do not see, such as a view. */
    DDL_PUT_OBJECT = 8,
    DDL_DROP_OBJECT = 9,
    /* Continues the change with the same nonce, which the controller answered with BUSY. The SQL
     * daemon has finished its part: it has backfilled the new unique indexes, validated the new
     * constraints, or copied the rows. `based_on` is the version in the BUSY reply, because one
     * change may get several. */
    DDL_FILLED = 10,
    /* Abandons the change with the same nonce, because the backfill failed or the statement was
     * killed. The controller rolls the change back if that is still possible. `based_on` is
     * the version in the BUSY reply after a failure, and 0 after a KILL or a timeout. */
    DDL_UNFILLABLE = 11,
    /* Alters a table by copying its rows. The controller replies BUSY with the id of the new table.
     * The SQL daemon then copies the rows and sends DDL_FILLED or DDL_UNFILLABLE. */
    DDL_REBUILD_TABLE = 12,
    /* Like DDL_PUT_OBJECT, but fails with OLD_SCHEMA if the entry already exists. */
    DDL_ADD_OBJECT = 13,
    /* Swaps the rows of a table and a partition. `definition` holds the u32 id of the partitioned
     * table and the u16 index of the partition. The replies are those of DDL_REBUILD_TABLE. If rows
     * must be copied, BUSY carries the id of the table's replacement, and the partition's
     * replacement has the next id. */
    DDL_EXCHANGE_PARTITION = 14,
    /* Makes all changes of a list of struct pack_change, or none. Each has the kind DDL_DROP_TABLE,
     * DDL_PUT_OBJECT, DDL_ADD_OBJECT, DDL_DROP_OBJECT, DDL_REQUIRE_TABLE or DDL_REVIVE_TABLE.
     * From FORMAT_LEVEL_0_12, the first may be a DDL_CREATE_DATABASE for the others. */
    DDL_LIST = 20,
    /* Changes nothing, but fails its list with OLD_SCHEMA if the table is missing or has changed
     * since `based_on`. */
    DDL_REQUIRE_TABLE = 21,
    /* Puts a table back whose drop in the version `based_on` the history still keeps, or fails with
     * SNAPSHOT_ENDED (H5). `definition` holds the u32 next index id and the table's definition. The
     * binlog cannot express that, so it fails with OLD_SCHEMA while the binlog is on. */
    DDL_REVIVE_TABLE = 22,
};

/* The largest table definition or other dictionary entry. The dictionary is sent in parts of about
 * 1 MiB, and such an entry must still fit into a message that already holds nearly a whole part. */
#define DEFINITION_BYTES_MAX (MESSAGE_BYTES_MAX / 2)

/* DDL: SQL daemon -> controller. It requests a schema change.
 *
 *     definition   A table definition (row/table/table.h), or the bytes of another object.
 *     statement    The text for the dictionary's history, or empty if the change gets no row.
 *     current_database   The session's default database, in which that text names its objects.
 *     based_on     The schema version that the daemon planned with. The reply is OLD_SCHEMA if
 *                  the object has changed since.
 *     wait_s       How long to wait for other changes and transactions. 0 means no limit.
 *     holds_lock   The requester has locked the table. It gets LOCK_NOWAIT instead of queueing
 *                  for long, because an earlier change may wait for sessions that it blocks.
 *     only_waits   The controller changes nothing. It answers OLD_SCHEMA once the change could
 *                  start, so that the requester need not hold a table lock until then.
 *     locked_names The tables of a table lock, whose schema change jobs the request waits for. Each
 *                  is a database and a name with varint sizes. An empty one stands for all.
 *     owner        The account whose quota the entry counts against, or empty.
 *     rename       For an ALTER TABLE with RENAME TO, one struct pack_rename. Otherwise empty.
 *     confirms     The change must not commit before the requester has answered a BUSY. A CREATE
 *                  TABLE .. SELECT then fills its table, and an ALTER TABLE locks its table again.
 *                  With DDL_CONFIRMS_LOAD, an ALTER TABLE also gets a BUSY for a bulk load (V15).
 *     logged       What the binlog gets (S5): a Query event, and those for the failure and for the
 *                  success of a CREATE TABLE .. SELECT (A4). Each has a varint size, which is 0 if
 *                  there is none. A change with a `statement` but without this cannot be replayed.
 *
 * The reply is DDL_DONE, once the change is public on every live SQL daemon. Its `revision`
 * identifies the configuration that lists those daemons. Three replies use `table_id` specially:
 *
 *   - BUSY asks the daemon to backfill, validate or copy that table, and then to send DDL_FILLED.
 *     The change is abandoned if the daemon dies first.
 *   - DENIED means that the change would exceed owner_bytes_max or all_bytes_max. `table_id` is an
 *     enum ddl_excess.
 *   - For a refused RENAME, `table_id` tells which rename of the list failed.
 */
enum ddl_excess {
    DDL_EXCEEDS_NOTHING = 0,
    DDL_EXCEEDS_SHARE = 1,
    DDL_EXCEEDS_TOTAL = 2,
    DDL_EXCEEDS_MEMORY = 3, /* M6. It needs FORMAT_LEVEL_0_10. */
};
#define DDL_CONFIRMS_LOAD 2 /* This value needs FORMAT_LEVEL_0_10. */
#define DDL_FIELDS(F)                                                                              \
    F(u8, ddl_kind)                                                                                \
    F(u64, nonce)                                                                                  \
    F(u32, based_on)                                                                               \
    F(bytes, statement)                                                                            \
    F(bytes, current_database)                                                                     \
    F(bytes, database)                                                                             \
    F(bytes, name)                                                                                 \
    F(bytes, definition)                                                                           \
    F(bytes, rename)                                                                               \
    F(u8, confirms)                                                                                \
    F(u32, wait_s)                                                                                 \
    F(u8, holds_lock)                                                                              \
    F(bytes, owner)                                                                                \
    F(u64, owner_bytes_max)                                                                        \
    F(u64, all_bytes_max)                                                                          \
    F(u8, only_waits)                                                                              \
    F(bytes, locked_names) F(bytes, logged) F(u8, is_marked, FORMAT_LEVEL_ARTIFICIAL)
/* blocked_us is the time for which the request has waited for other sessions. */
#define DDL_DONE_FIELDS(F)                                                                         \
    F(u8, status)                                                                                  \
    F(u64, nonce)                                                                                  \
    F(u32, version) F(u32, table_id) F(u64, revision) F(u64, blocked_us)

/* DICTIONARY_USE: SQL daemon -> controller. It asks how many bytes each account has in the
 * dictionary. Each entry in the reply, DICTIONARY_USED, is a u64 byte count followed by the u16
 * size and the bytes of the account's name. The status is UNAVAILABLE until the controller has
 * loaded the dictionary. */
#define DICTIONARY_USE_FIELDS(F)  F(u16, node)
#define DICTIONARY_USED_FIELDS(F) F(u8, status) F(bytes, list)

/* DICTIONARY_WRITE: controller -> the system shard's primary. It is one part of a transaction that
 * changes the data dictionary (V7). The controller sends each part after the reply to the previous
 * one, and may start again with part 0 at any time.
 *
 *     dictionary_id  Identifies the cluster's dictionary. The first write stores it.
 *     epoch          The controller's incarnation.
 *     revision       Rises with each write of an epoch.
 *     based_on       The revision that the dictionary must have in this epoch. 0 accepts any lower
 *                    revision and any earlier epoch.
 *     is_growth      The change enlarges the dictionary, so it gets little of the memory reserve.
 *     pieces         The changed pairs, as a list of struct pack_piece.
 *     history        In the last part, the new history rows, as a list of struct pack_history.
 *
 * The reply is DONE. Other statuses than these ask the controller to start again:
 *
 *     OK             The transaction is committed and synced, by this request or by an earlier one.
 *     END            The part is stored, and the next one may follow.
 *     OLD_SCHEMA     The dictionary has another revision.
 *     OUT_OF_RANGE   The dictionary has a later epoch.
 *     DENIED         The dictionary has another id.
 *     FULL, TOO_LARGE, CORRUPT   The shard cannot store the change.
 *
 * DICTIONARY_READ: controller -> the system shard's primary. It reads the next rows of the
 * dictionary in key order. `resume` comes from the previous reply, and is empty at first. The reply
 * is DICTIONARY_ROWS, or DONE with OLD_SCHEMA if the dictionary has another epoch or revision. A
 * read with epoch 0 returns only the head row.
 *
 * Both messages also go to the shards that hold a copy of the dictionary (R16).
 */
#define DICTIONARY_WRITE_FIELDS(F)                                                                 \
    F(u64, dictionary_id)                                                                          \
    F(u32, epoch)                                                                                  \
    F(u64, revision)                                                                               \
    F(u64, based_on)                                                                               \
    F(u32, part) F(u8, has_more) F(u8, is_growth) F(bytes, pieces) F(bytes, history)
#define DICTIONARY_READ_FIELDS(F) F(u32, epoch) F(u64, revision) F(bytes, resume)
#define DICTIONARY_ROWS_FIELDS(F) F(u8, has_more) F(bytes, pieces) F(bytes, resume)

/* SCHEMA: controller -> a shard's primary. It delivers a new version of a table definition, which
 * the shard appends to its log (V3). The reply is DONE. */
enum schema_change {
    SCHEMA_CREATE = 1,
    SCHEMA_ALTER = 2,
    SCHEMA_DROP = 3,
    SCHEMA_BACKFILL = 4, /* Fills the index `index_id` from the existing rows. */
    /* Like SCHEMA_CREATE, for a table that replaces another. It may return BUSY, but never FULL. */
    SCHEMA_REPLACE = 5,
    /* Returns to the previous definition. The shard waits for no transaction, because no SQL daemon
     * has used the newer one. */
    SCHEMA_REVERT = 6,
    /* Waits for the transactions that have written to the table, and changes nothing. The reply is
     * BUSY while such a transaction is still open that was already open when the shard first saw
     * this request. The controller may wait several times for one `version`, and numbers the waits
     * in `index_id`. */
    SCHEMA_AWAIT = 7,
    /* Changes and logs nothing. The reply is BUSY until the shard has the configuration `revision`.
     * From then on the shard refuses the SQL daemons that were declared dead by that revision (V5).
     */
    SCHEMA_FENCE = 8,
    /* Says that the table's definitions up to `version` are published, so that the shard may free
     * the values of their dropped columns (V8). It waits for no transaction. */
    SCHEMA_RECLAIM = 9,
    /* Changes nothing. Its log record is synced like every schema record, so the reply shows that
     * all earlier commits of the shard are on disk, even with `replicated` durability (V9). */
    SCHEMA_SYNC = 10,
    /* Changes and logs nothing. The reply is BUSY until the shard keeps its log for the binlog
     * whose generation is `revision` (S5). */
    SCHEMA_AWAIT_STREAM = 11,
};
#define SCHEMA_FIELDS(F)                                                                           \
    F(u8, schema_change)                                                                           \
    F(u32, table_id) F(u32, version) F(u16, index_id) F(bytes, definition) F(u64, revision)

/* DICTIONARY: controller -> SQL daemon. It carries the entries that changed after `from_version`.
 * Each entry is a u8 enum dictionary_entry followed by a database, a name and the entry's bytes,
 * each with a varint size.
 *
 * If from_version is 0, the message is one part of a transfer of the whole dictionary (V6). The
 * header's request_id identifies the transfer. Parts count from 0, and all but the last have
 * has_more set. The SQL daemon requests each further part with DICTIONARY_NEXT.
 *
 * LEARNED: SQL daemon -> controller. The daemon plans with `version` from now on. `outdated` lists
 * the u32 ids of the tables, with their partitions and index tables, of which a running statement
 * still uses an earlier definition (V3). While the daemon keeps snapshots for backups (B1), it also
 * names their oldest dictionary version and a table id above those of all their tables.
 */
enum dictionary_entry {
    DICTIONARY_DATABASE = 1,
    DICTIONARY_TABLE = 2,
    DICTIONARY_OBJECT = 3,
    DICTIONARY_DROPPED_DATABASE = 4,
    DICTIONARY_DROPPED_TABLE = 5,
    DICTIONARY_DROPPED_OBJECT = 6
};
#define DICTIONARY_FIELDS(F)                                                                       \
    F(u32, from_version)                                                                           \
    F(u32, version) F(u32, part) F(u8, has_more) F(u32, entry_count) F(bytes, entries)
#define DICTIONARY_NEXT_FIELDS(F) F(u32, part)
#define LEARNED_FIELDS(F)                                                                          \
    F(u16, node)                                                                                   \
    F(u32, version) F(bytes, outdated) F(u32, kept_version) F(u32, kept_table_id_end)

/* STATUS_REQUEST: tool or SQL daemon -> any node. STATUS_REPLY holds the node's state as JSON. */
#define STATUS_REQUEST_FIELDS(F) F(u64, nonce)
#define STATUS_REPLY_FIELDS(F)   F(u64, nonce) F(bytes, json)

/* These define a struct for each message. That of SCHEMA is called put_schema, because cluster/
 * already has a struct schema. */
MESSAGE_STRUCT(ddl, DDL_FIELDS)
MESSAGE_STRUCT(ddl_done, DDL_DONE_FIELDS)
MESSAGE_STRUCT(dictionary_use, DICTIONARY_USE_FIELDS)
MESSAGE_STRUCT(dictionary_used, DICTIONARY_USED_FIELDS)
MESSAGE_STRUCT(dictionary_write, DICTIONARY_WRITE_FIELDS)
MESSAGE_STRUCT(dictionary_read, DICTIONARY_READ_FIELDS)
MESSAGE_STRUCT(dictionary_rows, DICTIONARY_ROWS_FIELDS)
MESSAGE_STRUCT(put_schema, SCHEMA_FIELDS)
MESSAGE_STRUCT(dictionary, DICTIONARY_FIELDS)
MESSAGE_STRUCT(dictionary_next, DICTIONARY_NEXT_FIELDS)
MESSAGE_STRUCT(learned, LEARNED_FIELDS)
MESSAGE_STRUCT(status_request, STATUS_REQUEST_FIELDS)
MESSAGE_STRUCT(status_reply, STATUS_REPLY_FIELDS)

#endif
