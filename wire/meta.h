/* wire/meta.h: the dictionary: changes asked of meta, carried to shards, pushed to SQL daemons.
 */
#ifndef WIRE_META_H
#define WIRE_META_H

#include "wire/message_field.h"

enum ddl_kind {
    DDL_CREATE_DATABASE = 1,
    DDL_DROP_DATABASE = 2,
    DDL_CREATE_TABLE = 3,
    DDL_DROP_TABLE = 4,
    DDL_ALTER_TABLE = 5,    /* a new definition of the same table: columns, indexes, options */
    DDL_RENAME_TABLE = 6,   /* some, one after the other, all at once: struct pack_rename */
    DDL_TRUNCATE_TABLE = 7, /* the table gets a new id and empty fragments */
    DDL_PUT_OBJECT = 8,     /* a named entry that shards do not see: view, database option, ... */
    DDL_DROP_OBJECT = 9,
    /* with the nonce of an ALTER that was answered BUSY: its new unique indexes have an entry of
     * every row now, or every row meets its unproven constraints */
    DDL_FILLED = 10,
    /* they cannot: two rows have the same key, or the fill failed; or the requester of any change
     * gives up: what has begun goes back, if it can */
    DDL_UNFILLABLE = 11,
    /* as ALTER, but rows are copied: BUSY with the copy's table id asks for that, DDL_FILLED and
     * DDL_UNFILLABLE answer it */
    DDL_REBUILD_TABLE = 12,
    DDL_ADD_OBJECT = 13, /* a PUT_OBJECT of what was not there: OLD_SCHEMA when it is */
    /* The table and a partition get each other's rows. definition: the partitioned table's id u32,
     * the partition's place u16. Answered as REBUILD; if rows have to be copied, BUSY names the
     * table's successor, and the partition's has the id behind that. */
    DDL_EXCHANGE_PARTITION = 14,
};

/* A definition, or another entry of the dictionary: with its names, behind a part that is nearly
 * full, it fits in one DICTIONARY. */
#define DEFINITION_BYTES_MAX (MESSAGE_BYTES_MAX / 2)

/* DDL: SQL daemon -> meta. definition: row/table/table.h for tables, else the object's own bytes.
 * based_on: the schema version that the daemon planned with; OLD_SCHEMA when the object changed
 * since. DDL_DONE with BUSY: new unique indexes take all writes now; the daemon fills their hidden
 * tables and says DDL_FILLED (an older daemon's death ends the change). Answered by DDL_DONE when
 * the change is public on every live SQL daemon. wait_s: how long it may wait for others, their
 * changes and transactions; 0: without an end. table_id of a refused RENAME: which one it is.
 * holds_lock: the requester keeps other sessions away from the table. It is answered LOCK_NOWAIT
 * instead of queueing for long, because the change before it may wait for those sessions.
 * revision: of the configuration, which names the SQL daemons that were live for the answer.
 * owner: the account that pays for the entry (meta/owner.h), or empty. If the change would take the
 * owner beyond owner_bytes_max, or all owners beyond all_bytes_max, the answer is DENIED with an
 * enum ddl_excess in table_id. */
enum ddl_excess { DDL_EXCEEDS_NOTHING = 0, DDL_EXCEEDS_SHARE = 1, DDL_EXCEEDS_TOTAL = 2 };
#define DDL_FIELDS(F)                                                                              \
    F(u8, ddl_kind)                                                                                \
    F(u64, nonce)                                                                                  \
    F(u32, based_on)                                                                               \
    F(bytes, database)                                                                             \
    F(bytes, name)                                                                                 \
    F(bytes, definition)                                                                           \
    F(u32, wait_s) F(u8, holds_lock) F(bytes, owner) F(u64, owner_bytes_max) F(u64, all_bytes_max)
#define DDL_DONE_FIELDS(F)                                                                         \
    F(u8, status) F(u64, nonce) F(u32, version) F(u32, table_id) F(u64, revision)

/* DICTIONARY_USE: SQL daemon -> meta. The answer, DICTIONARY_USED, lists for each owner the u64
 * bytes that it has in the dictionary, then the u16 size and the bytes of its name. Its status is
 * UNAVAILABLE while the controller has not read the store. */
#define DICTIONARY_USE_FIELDS(F)  F(u16, node)
#define DICTIONARY_USED_FIELDS(F) F(u8, status) F(bytes, list)

/* SCHEMA: meta -> shard primary: a schema version enters through the shard's log (V3). Answer:
 * DONE. */
enum schema_change {
    SCHEMA_CREATE = 1,
    SCHEMA_ALTER = 2,
    SCHEMA_DROP = 3,
    SCHEMA_BACKFILL = 4, /* index `index_id`, until it is done */
    SCHEMA_REPLACE = 5,  /* as CREATE, and another table goes for it: never FULL, BUSY at most */
    SCHEMA_REVERT =
        6, /* ALTER to the definition of before, which nobody has left: waits for none */
    /* No change, and not in the log: BUSY while a transaction has written to the table that was
     * open when the shard first heard of this `version` and round (`index_id`). */
    SCHEMA_AWAIT = 7,
    /* No change, and not in the log: BUSY until the shard has the configuration `revision`, and so
     * refuses the SQL daemons that were declared dead by then (V5). */
    SCHEMA_FENCE = 8,
};
#define SCHEMA_FIELDS(F)                                                                           \
    F(u8, schema_change)                                                                           \
    F(u32, table_id) F(u32, version) F(u16, index_id) F(bytes, definition) F(u64, revision)

/* DICTIONARY: meta -> SQL daemon: entries that changed after `from_version`. With from_version 0 it
 * is a part of a transfer of the whole dictionary, which the header's request_id identifies. Parts
 * count from 0, and all but the last have has_more. entries packed: kind u8 (enum
 * dictionary_entry), varint-sized database, name, bytes.
 * DICTIONARY_NEXT: SQL daemon -> meta: asks for the next part of the transfer `request_id`.
 * LEARNED: SQL daemon -> meta: planned with from now on; nothing here uses a version below `in_use`
 * (V3). */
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
#define LEARNED_FIELDS(F)         F(u16, node) F(u32, version) F(u32, in_use)

/* STATUS_REQUEST: tool -> any node; STATUS_REPLY: its state as JSON text. */
#define STATUS_REQUEST_FIELDS(F) F(u64, nonce)
#define STATUS_REPLY_FIELDS(F)   F(u64, nonce) F(bytes, json)

MESSAGE_STRUCT(ddl, DDL_FIELDS)
MESSAGE_STRUCT(ddl_done, DDL_DONE_FIELDS)
MESSAGE_STRUCT(dictionary_use, DICTIONARY_USE_FIELDS)
MESSAGE_STRUCT(dictionary_used, DICTIONARY_USED_FIELDS)
MESSAGE_STRUCT(put_schema, SCHEMA_FIELDS) /* cluster.h has a struct schema */
MESSAGE_STRUCT(dictionary, DICTIONARY_FIELDS)
MESSAGE_STRUCT(dictionary_next, DICTIONARY_NEXT_FIELDS)
MESSAGE_STRUCT(learned, LEARNED_FIELDS)
MESSAGE_STRUCT(status_request, STATUS_REQUEST_FIELDS)
MESSAGE_STRUCT(status_reply, STATUS_REPLY_FIELDS)

#endif
