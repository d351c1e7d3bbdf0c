/* private.h: declarations that only the files of sql/redis share. README.md has the design. */
#ifndef SQL_REDIS_PRIVATE_H
#define SQL_REDIS_PRIVATE_H

#include "base/slice_map.h"
#include "sql/catalog/privilege.h"
#include "sql/session/session.h"

/* The release of Redis whose behaviour the commands have. Clients choose their features by it. */
#define REDIS_RELEASE        "7.0.15"
#define REDIS_RELEASE_NUMBER 0x07000f
#define REDIS_DATABASE_COUNT 16
#define REDIS_KEY_BYTES_MAX  3000
/* A larger hash is split into a row for each field. If it cannot be, the second limit applies. */
#define REDIS_PACKED_BYTES_MAX (16 * KIB)
#define REDIS_HASH_BYTES_MAX   (16 * MIB)

#define REDIS_DATABASE       "redis"
#define REDIS_KEYSPACE_TABLE "keyspace"
#define REDIS_FIELDS_TABLE   "keyspace_fields"
#define REDIS_HASHES_TABLE   "keyspace_hashes"
#define REDIS_KEYSPACE       REDIS_DATABASE "." REDIS_KEYSPACE_TABLE
#define REDIS_FIELDS         REDIS_DATABASE "." REDIS_FIELDS_TABLE
#define REDIS_HASHES         REDIS_DATABASE "." REDIS_HASHES_TABLE
#define REDIS_WRITE_PRIVILEGES                                                                     \
    (PRIVILEGE(SELECT) | PRIVILEGE(INSERT) | PRIVILEGE(UPDATE) | PRIVILEGE(DELETE))

/* A slice in a static initializer. */
#define REDIS_NAME(text)                                                                           \
    { (const uint8_t *)(text), sizeof(text) - 1 }
#define REDIS_STATEMENT(text, value_count)                                                         \
    ((struct key_statement){SLICE_LITERAL(text), value_count})

/* The work that a command, a key or a field counts as, in addition to its bytes (WAIT-7). */
#define REDIS_ITEM_WORK 64

#define REDIS_SYNTAX_ERROR  "ERR syntax error"
#define REDIS_INTEGER_ERROR "ERR value is not an integer or out of range"
#define REDIS_FLOAT_ERROR   "ERR value is not a valid float"
#define REDIS_RANGE_ERROR   "ERR value is out of range"

struct group_tally;
struct redis_call;
struct redis_group;
struct redis_row;

/* ---- commands ---- */

enum redis_access {
    REDIS_LOCAL,   /* The command uses no table. */
    REDIS_READS,   /* It reads the keys that it names. */
    REDIS_WRITES,  /* It reads them, and may change them. */
    REDIS_SCANS,   /* It reads keys that it does not name. */
    REDIS_FLUSHES, /* It deletes keys that it does not name. */
};

/* The columns that a command uses if its key names a row of a SQL table. */
enum redis_columns {
    REDIS_NO_ROWS, /* The command refuses such a key. */
    REDIS_NO_COLUMNS,
    REDIS_ALL_COLUMNS,
    REDIS_ONE_COLUMN,     /* The word after the key names it. */
    REDIS_LISTED_COLUMNS, /* All words after the key name one. */
    REDIS_PAIRED_COLUMNS, /* Names and values alternate after the key. */
};

enum redis_flag {
    REDIS_BEFORE_LOGIN = 1 << 0,
    REDIS_NEVER_QUEUED = 1 << 1, /* The command runs at once after MULTI, and in no group. */
    REDIS_NOT_IN_MULTI = 1 << 2,
    REDIS_OVERWRITES = 1 << 3, /* Its effect and its reply do not depend on the old values. */
    /* It may use any keys, and runs in a group of its own or in EXEC. */
    REDIS_RUNS_SCRIPT = 1 << 4,
    REDIS_NO_VALUE = 1 << 5, /* It reads only the type and the expiry of its keys. */
};

/* Runs a command on the entries of its keys, and adds exactly one reply to the group. */
typedef void redis_handler(struct redis_group *group, const struct redis_call *call);

struct redis_definition {
    const char *name;
    redis_handler *run;
    int8_t arity; /* The number of words with the name. A negative number is a minimum. */
    enum redis_access access;
    /* The words that are keys, as COMMAND reports them. A `last` of -1 is the last word. */
    struct {
        int8_t first, last, step;
    } keys;
    enum redis_columns columns;
    uint8_t flags; /* Bits of enum redis_flag. */
};

/* A command with its definition. */
struct redis_call {
    const struct redis_definition *definition;
    const struct slice *words;
    uint32_t word_count;
    bool has_unknown_field; /* An earlier attempt has found that it names no column of its row. */
    /* Each attempt of a group sets these. */
    uint32_t key_count;
    struct redis_entry **keys;
};

/* ---- values ---- */

struct redis_field {
    struct slice name, value;
    bool is_present; /* A deleted field keeps its place. */
    bool is_changed;
};

/* An unpacked hash, or the columns of a row that are not NULL. */
struct redis_hash {
    struct redis_field *fields;
    uint32_t count, capacity;
    uint32_t present_count;
    uint32_t next;             /* The place at which the next linear search begins. */
    uint32_t search_count;     /* The linear searches so far. */
    struct slice_map *index;   /* Maps a name to its place, or is NULL. */
    struct redis_split *split; /* It is set if each field has a row (SPLIT-HASH-4). */
    bool ignores_case, is_changed;
};

/* The state of a split hash while a group runs (split_hash.c). */
struct redis_split {
    uint64_t id;
    uint64_t bytes;        /* The size that the hash would have if it were packed. */
    uint64_t stored_bytes; /* The approximate size of the rows that the table has. */
    struct redis_hash *hash;
    /* The last key that has had the hash. If it no longer points to it, the hash is dropped. */
    struct redis_entry *owner;
    const struct redis_entry *stored_owner; /* The key that keyspace_hashes names, or NULL. */
    bool is_unchecked; /* The group has read the header, but not the owner (SPLIT-HASH-5). */
    struct redis_split *next;
};

enum redis_type { REDIS_ABSENT, REDIS_STRING_TYPE, REDIS_HASH_TYPE };

/* Memory in which the commands of a group change a string in place (STRING-COMMANDS-1). */
struct redis_space {
    uint8_t *bytes;
    size_t capacity;
    size_t shown_size; /* Replies point to this many of the first bytes. */
};

/* The state of one key while a group runs. */
struct redis_entry {
    struct slice name;
    uint8_t database;
    bool is_dirty;  /* The entry differs from the table. */
    bool is_stored; /* The table may have a row for the key. */
    enum redis_type type;
    struct slice value;      /* A string, a packed hash, or a split hash's header. */
    struct redis_hash *hash; /* The unpacked hash, or NULL. It is newer than `value`. */
    int64_t expires_ms;      /* In milliseconds since 1970, or 0 for never. */
    uint64_t version;
    struct redis_space space;
    struct redis_row *row;         /* It is set if the key names a row of a SQL table. */
    const struct key_error *error; /* Why the key cannot be read, or NULL. */
};

/* ---- clients and groups ---- */

struct redis_watch {
    struct slice name;
    uint8_t database;
    uint64_t fingerprint;
};

/* The state of MULTI and WATCH (multi.c). */
struct redis_multi {
    struct arena arena;
    struct redis_call *calls;
    uint32_t count, capacity;
    struct redis_watch *watches;
    uint32_t watch_count, watch_capacity;
    bool is_open;
    bool is_doomed; /* A command was refused, so EXEC will run none. */
};

/* A short text that a client has set about itself. */
struct redis_label {
    char text[256];
};

/* A client's place in the queue of a key or of a shard (group_commit.c). */
struct redis_ticket {
    uint8_t state;
    uint32_t joined_count; /* The followers that have joined this leader, with those that left. */
    struct redis_client *client;
    struct redis_group *group;
    struct slice_map *leaders; /* Maps the name of each queue to the ticket of its leader. */
    struct slice name;
    int64_t joined_ms;
    struct list queued, taken; /* The followers of a leader. */
    struct list_link link;     /* A follower's link in one of these lists. */
    /* A follower's replies among the items of the leader's group. In the leader's own ticket,
     * first_item is that of its first follower, or 0 if it has taken none. */
    uint32_t first_item, end_item;
};

/* A client's place among the writers that wait for an eviction (eviction.c). */
struct redis_room_request {
    struct list_link link;
    uint64_t bytes;
    enum { REDIS_ROOM_LACKING, REDIS_ROOM_GRANTED, REDIS_ROOM_TAKEN_BY_TABLES } outcome;
};

struct redis_client {
    struct redis_options options;
    struct arena arena;   /* Holds the running pipeline, and above it the running attempt. */
    struct arena scratch; /* Holds one page of a scan, or the tallies of one command. */
    struct redis_multi multi;
    struct redis_ticket key_ticket, shard_ticket;
    struct redis_room_request room;
    struct script_run *script; /* The running script, or NULL. */
    uint64_t key_spacing;      /* The recent distance between the positions of two keys, or 0. */
    uint8_t database, protocol;
    uint8_t pause_count; /* So many further groups take no risk of sharing (GROUP-COMMIT-7). */
    bool must_close;
    struct redis_label name, library, library_version;
};

struct redis_operations {
    struct key_operation *items;
    uint32_t count, capacity;
};

/* What may let a failed attempt succeed, other than repeating it. */
enum redis_remedy {
    REDIS_NO_REMEDY,
    REDIS_SUPPLY_KEYSPACE,
    REDIS_SUPPLY_SPLIT_TABLES,
    REDIS_KEEP_SNAPSHOT,
    REDIS_SKIP_UNKNOWN_FIELDS,
    REDIS_RUN_ALONE
};

/* One attempt to run some commands as one transaction. */
struct redis_group {
    struct redis_client *client;
    struct session *session; /* It is NULL before the login. */
    struct waiter *waiter;
    struct arena *arena;
    struct chunk_source source; /* Allocates from `arena`. */
    struct redis_call *calls;
    uint32_t call_count;
    uint32_t uncounted; /* The commands that the next batch counts as queries. */
    bool is_exec, locks, keeps_transaction;
    bool may_write, has_scripts;
    bool only_overwrites; /* It can write its keys without reading them. */
    bool needs_values;    /* Some command may use the values of its keys. */
    bool is_shared;       /* The attempt includes keys or commands of other clients. */
    bool lacks_keyspace;  /* An earlier attempt has found no table, so all keys are absent. */
    bool needs_snapshot;  /* An earlier attempt has found a split hash. */
    bool has_transaction; /* A batch has kept its transaction. */
    int64_t now_ms;       /* The time by which all commands of the group judge expiry. */
    struct slice description;
    struct slice only_key; /* The key of all its calls. It is valid only if it has a ticket. */

    struct redis_entry **entries;
    uint32_t entry_count, entry_capacity;
    /* Finds the entries by database and name. Only locks and scripts need it. */
    struct slice_map by_name;
    struct redis_operations writes; /* The writes that the next batch begins with. */
    bool has_written_rows;
    uint64_t write_bytes; /* A generous estimate of what its writes to the keyspace store. */
    uint64_t
        room_until_us; /* The end of all attempts' waits for eviction, or 0 before the first. */
    struct redis_split *splits; /* The split hashes that the group has read or made. */
    uint64_t dropped_bytes;     /* The stored_bytes of those whose rows it has deleted. */

    uint64_t hit_count, miss_count;       /* They count only if the attempt succeeds. */
    const struct key_operation *counters; /* The status variables of the running INFO, or NULL. */

    struct redis_item *items; /* The replies. */
    uint32_t item_count, item_capacity;
    const struct key_error *error; /* Why the attempt has failed, or NULL. */
    enum redis_remedy remedy;
};

/* ---- command_table.c ---- */

/* Finds the definition of a command. A command that is unknown, or has the wrong number of words,
 * gets a definition that replies with the error. */
struct redis_call redis_resolve(const struct redis_command *command);
bool redis_is_malformed(const struct redis_call *call);
extern const struct redis_definition redis_no_login, redis_queued, redis_not_queued;
redis_handler redis_command;

/* ---- group.c ---- */

/* (fiber) Runs the calls in as few transactions as their failures allow, and sends the replies. */
void redis_run_pipeline(struct redis_client *client, struct redis_call *calls, uint32_t count);
/* (fiber) Runs the client's queued calls as one transaction, and sends the reply of EXEC. */
void redis_run_queue(struct redis_client *client);
/* (fiber) Runs the group's calls on their entries. */
void redis_run_calls(struct redis_group *group);
/* Returns an error that the SQL layer has not raised. `text` begins with its code. */
const struct key_error *redis_own_error(struct redis_group *group, const char *text);
/* Makes the attempt fail, so that the next one runs after the remedy. */
void redis_fail_for(struct redis_group *group, enum redis_remedy remedy);
/* Returns whether the group has memory for `bytes` more. If not, its attempt has failed. */
bool redis_has_room(struct redis_group *group, size_t bytes);
/* Returns false, with the attempt failed, if it has failed before or the client was killed. */
bool redis_goes_on(struct redis_group *group);

/* ---- group_commit.c ---- */

/* (fiber) Joins the queues of the group's key and of its shard, if it writes a single key. Returns
 * true if the group must now run. Otherwise it has its replies or an error, or its session is in
 * doubt. */
bool redis_await_turn(struct redis_group *group);
/* Returns whether other writers wait for the group's own key. */
bool redis_has_followers(const struct redis_group *group);
/* Returns whether the attempt serves the queue of a shard, and so never waits for a lock. */
bool redis_leads_shard(const struct redis_group *group);
/* (fiber) Runs the commands of the followers, whose keys the group must have loaded. */
void redis_run_followers(struct redis_group *group);
/* Makes a shared attempt fail, so that each of its groups runs alone. Other attempts go on. */
void redis_refuse_sharing(struct redis_group *group);
/* Call this after the keys are loaded (GROUP-COMMIT-10). */
void redis_keep_long_values_apart(struct redis_group *group);
/* Tells the followers the outcome of the attempt, and leaves the queues. */
void redis_end_turn(struct redis_group *group);
/* Leaves the queues in any state, also after the client's fiber was destroyed. */
void redis_leave_queues(struct redis_client *client);

/* ---- entries.c ---- */

/* (fiber) Counts the group's commands as queries. Returns false if the session refuses them. */
bool redis_admit(struct redis_group *group);
/* Returns the entry of a key that `call` names. It is empty until redis_load. */
struct redis_entry *redis_entry_for(struct redis_group *group, const struct redis_call *call,
                                    uint8_t database, struct slice name);
/* Sets the keys of all calls. */
void redis_find_keys(struct redis_group *group);
/* (fiber) Sends the pending writes, and reads the entries. */
void redis_load(struct redis_group *group, struct redis_entry *const *entries, uint32_t count);
/* (fiber) Runs reads that succeed or fail together. Returns false if the attempt has failed. */
bool redis_read(struct redis_group *group, const struct redis_operations *reads);
/* (fiber) Writes the dirty entries, and commits. */
void redis_commit(struct redis_group *group);
/* Returns the cluster time, by which keys expire (X21). */
int64_t redis_time_ms(const struct sql_server *server);
/* (fiber) Writes the dirty entries, and runs a statement on the keyspace. Returns its results in
 * `arena`, or NULL if the attempt has failed. It has no rows if the group lacks the keyspace. */
const struct key_operation *redis_query(struct redis_group *group, struct key_statement statement,
                                        const struct value *values, struct arena *arena);
/* (fiber) Runs a statement that does not depend on the keyspace, and is otherwise the same. */
const struct key_operation *redis_run_statement(struct redis_group *group,
                                                struct key_statement statement,
                                                const struct value *values, struct arena *arena);
struct key_operation *redis_add_operation(struct redis_group *group, struct redis_operations *list);
/* Makes the entry an absent key, which the table does not know yet. */
void redis_entry_delete(struct redis_entry *entry);
/* Returns true, and replies with WRONGTYPE, if the key exists with another type. */
bool redis_refuses_type(struct redis_group *group, const struct redis_entry *entry,
                        enum redis_type type);

/* ---- keyspace.c ---- */

struct key_operation redis_keyspace_read(struct redis_group *group,
                                         const struct redis_entry *entry);
void redis_keyspace_take(struct redis_group *group, struct redis_entry *entry,
                         const struct key_operation *read);
/* Adds the write of a dirty entry to the group's pending writes. */
void redis_keyspace_write(struct redis_group *group, struct redis_entry *entry);
/* Returns the deletion of a key, whose two values are its database and its name. */
struct key_operation redis_keyspace_delete(const struct value *key);
/* Estimates the size of a key's row and its index entries, each of which has the name. */
static inline uint64_t redis_key_bytes(struct slice name, uint64_t value_bytes) {
    return 4 * name.size + value_bytes + 64;
}
/* Returns the shard of a key in the client's database. Returns 0 if the table is missing, or has
 * triggers. */
uint16_t redis_keyspace_shard(struct redis_group *group, struct slice name);
/* (fiber) Returns the tallies (row/table/expiry.h), of which those of the databases `first` to
 * `last` are valid. They last until the next scan. Returns NULL if the group has failed. */
const struct group_tally *redis_keyspace_tally(struct redis_group *group, uint8_t first,
                                               uint8_t last);
/* Returns whether the operation has failed because the keyspace's table is missing. */
bool redis_keyspace_is_missing(const struct key_operation *operation);
/* (fiber) Sets group->lacks_keyspace by the stored dictionary, or replaces group->error. */
bool redis_keyspace_look_again(struct redis_group *group);

/* ---- tables.c ---- */

/* Returns a table of the database `redis` or NULL. It is valid until the fiber waits. */
const struct table *redis_find_table(const struct sql_server *server, const char *name);
/* Returns the origin of the three tables (REDIS-TABLES-2), or 0 if one is missing. */
uint32_t redis_tables_origin(const struct sql_server *server);
/* Returns whether the server may sweep and evict now (SWEEPER-3). */
bool redis_may_clean(struct sql_server *server);
/* Returns whether the account has all these privileges on a table of that database, or on the whole
 * database if `table` is empty. */
bool redis_may(struct session *session, uint64_t privileges, const char *table);
/* (fiber) Sets server->redis_stored_bytes, unless a shard does not answer. */
void redis_measure_tables(struct session *session, struct arena *arena);
/* (fiber) Returns the bytes that the quota counts for the database's other tables, or less. */
uint64_t redis_other_tables_bytes(struct session *session, struct arena *arena);
const struct key_error *redis_table_altered(struct redis_group *group, const char *table);
/* (fiber) Runs a statement without rows outside any transaction. Returns its error, or NULL. */
const struct key_error *redis_run_sql(struct redis_group *group, const char *text);
/* (fiber) These create tables, or replace group->error by the reason why that has failed. */
bool redis_create_keyspace(struct redis_group *group);
bool redis_create_split_tables(struct redis_group *group);

/* ---- split_hash.c ---- */

/* Gives the entry the hash that its value describes. It gets none if the header is not valid. */
void redis_split_take(struct redis_group *group, struct redis_entry *entry);
struct slice redis_split_header(struct redis_group *group, const struct redis_entry *entry);
struct redis_header {
    uint64_t id, bytes;
    uint32_t field_count;
};
/* Returns false if the text is not a valid header of this key. */
bool redis_split_parse(uint8_t database, struct slice name, struct slice text,
                       struct redis_header *header_out);
/* Returns 0 if the text is not the header of any key. */
uint64_t redis_split_header_id(struct slice text);
/* Estimates the size of the rows of fields whose packed form would have `bytes`. */
static inline uint64_t redis_split_bytes(uint64_t bytes, uint32_t field_count) {
    return bytes + (uint64_t)field_count * 80;
}
/* (fiber) Reads the fields of split hashes that the calls name, unless they are in memory. The
 * attempt fails if a call needs a hash whose fields may be missing (SPLIT-HASH-5). */
void redis_split_fetch(struct redis_group *group, const struct redis_call *calls, uint32_t count);
/* (fiber) These two return a part of a split hash, or NULL if the attempt has failed. The first has
 * about `count` fields from a cursor of HSCAN on, and sets the next cursor. The second has `count`
 * consecutive fields from a random place on, or all if there are not more. */
const struct redis_hash *redis_split_scan(struct redis_group *group, const struct redis_hash *hash,
                                          uint64_t count, uint64_t *cursor_io);
const struct redis_hash *redis_split_sample(struct redis_group *group,
                                            const struct redis_hash *hash, uint64_t count);
/* Splits the entry's hash, which must have been packed, if it is large. */
void redis_split_if_large(struct redis_group *group, struct redis_entry *entry);
/* (fiber) Gives an absent key a copy of a split hash. */
void redis_split_copy(struct redis_group *group, const struct redis_hash *from,
                      struct redis_entry *to);
/* Adds the changes of all split hashes to the group's pending writes. */
void redis_split_write_all(struct redis_group *group);

/* ---- sweeper.c ---- */

/* The state of a daemon's background task, which sweeps and evicts. */
struct redis_sweeper {
    struct sql_server *server;
    struct waiter *waiter;
    uint64_t sweep_due_us, measure_due_us, eviction_due_us;
    uint64_t last_id; /* The pass continues after this id. */
    /* The fields that one transaction deletes. It shrinks after a failure, because they may be too
     * long for one transaction. */
    uint64_t batch_fields;
    /* The last eviction's average size of a key, and distance between the positions of two keys. */
    uint64_t key_bytes, key_spacing;
    uint64_t spacing_until_us; /* The time after which key_spacing is out of date. */
};
/* (fiber) Runs an atomic batch in the task's session. Returns false if it has failed. */
bool redis_sweeper_submit(const struct redis_sweeper *sweeper, struct key_batch batch);
/* (fiber) Runs a statement in the same way, and keeps the transaction. */
bool redis_sweeper_run(const struct redis_sweeper *sweeper, struct key_statement statement,
                       const struct value *values, struct key_operation *result_out);
/* (fiber) Gives a hash this origin if it belongs to the key, whose two values are its database and
 * its name. Keeps the transaction, and returns false after a failure. */
bool redis_sweeper_adopt(const struct redis_sweeper *sweeper, uint32_t origin, uint64_t id,
                         const struct value *key);
/* (fiber) Deletes the rows of a split hash if it has this origin and its header has gone. Returns
 * false after a failure. */
bool redis_sweeper_delete_hash(struct redis_sweeper *sweeper, uint32_t origin, uint64_t id);

/* ---- eviction.c ---- */

/* (fiber) Is called after an attempt has failed with ER_RECORD_FILE_FULL (1114). Returns true if
 * eviction has made room for another one. Otherwise it may replace group->error. */
bool redis_await_room(struct redis_group *group);
/* (fiber) Evicts some keys if the waiting writers lack room. Returns false after a failure. */
bool redis_eviction_round(struct redis_sweeper *sweeper);
/* (fiber) Wakes the waiting writers for which a long deletion has made room by now. */
void redis_eviction_note_progress(const struct redis_sweeper *sweeper);

/* ---- row.c ---- */

static inline bool redis_names_row(struct slice key) {
    return key.size >= 4 && memcmp(key.data, "sql:", 4) == 0;
}
/* Parses the key of a row. `call` is NULL for a watched key, and `earlier` is the group's previous
 * entry of the same name, or NULL. Returns `earlier` if the same call has named it. */
struct redis_entry *redis_row_open(struct redis_group *group, const struct redis_call *call,
                                   struct slice name, struct redis_entry *earlier);
struct key_operation redis_row_read(const struct redis_entry *entry);
void redis_row_take(struct redis_group *group, struct redis_entry *entry,
                    const struct key_operation *read);
/* Returns whether the group's writes so far may have changed the row since it was read. */
bool redis_row_is_stale(const struct redis_group *group, const struct redis_entry *entry);
/* Returns the type of the column that a field of the entry names, or NULL if it is none. */
const struct column_type *redis_row_type(const struct redis_entry *entry, struct slice field);
/* (fiber) Adds the write of a dirty entry to the group's pending writes. */
void redis_row_write(struct redis_group *group, struct redis_entry *entry);

/* ---- hash.c ---- */

/* Returns the entry's hash, which is empty for an absent key. Returns NULL, and replies with the
 * error, if the key holds something else. */
struct redis_hash *redis_hash_of(struct redis_group *group, struct redis_entry *entry);
static inline bool redis_is_split(const struct redis_entry *entry) {
    return entry->hash != NULL && entry->hash->split != NULL;
}
/* Adds an absent field and returns true, unless the hash has a place for that name already. */
bool redis_hash_add_absent(struct redis_group *group, struct redis_hash *hash, struct slice name);
/* Returns NULL if the field is absent. In a split hash, it must have been fetched. */
struct redis_field *redis_hash_find(struct redis_group *group, struct redis_hash *hash,
                                    struct slice name);
/* These two return whether they have changed the number of fields. */
bool redis_hash_put(struct redis_group *group, struct redis_entry *entry, struct slice name,
                    struct slice value);
bool redis_hash_remove(struct redis_group *group, struct redis_entry *entry, struct slice name);
/* Returns the size of the packed form of a hash, which need not be packed. */
uint64_t redis_hash_bytes(struct redis_group *group, const struct redis_hash *hash);
/* Brings entry->value up to date, unless the hash is split. */
void redis_hash_pack(struct redis_group *group, struct redis_entry *entry);

/* ---- reply.c ---- */

void redis_grow_replies(struct redis_group *group);
/* Adds an item, and returns its place, so that the caller can set the size of an array later. */
static inline uint32_t redis_reply(struct redis_group *group, struct redis_item item) {
    if (group->item_count == group->item_capacity) redis_grow_replies(group);
    group->items[group->item_count] = item;
    return group->item_count++;
}
static inline uint32_t redis_reply_count(struct redis_group *group, enum redis_item_kind kind,
                                         int64_t number) {
    return redis_reply(group, (struct redis_item){.kind = kind, .number = number});
}
static inline void redis_reply_integer(struct redis_group *group, int64_t number) {
    redis_reply_count(group, REDIS_INTEGER, number);
}
static inline void redis_reply_null(struct redis_group *group) {
    redis_reply_count(group, REDIS_NULL, 0);
}
static inline void redis_reply_string(struct redis_group *group, struct slice text) {
    redis_reply(group, (struct redis_item){.kind = REDIS_STRING, .text = text});
}
void redis_reply_text(struct redis_group *group, const char *text);
void redis_reply_status(struct redis_group *group, const char *text);
void redis_reply_error(struct redis_group *group, const char *text);
void redis_reply_arity(struct redis_group *group, const char *name);
void redis_reply_unknown_subcommand(struct redis_group *group, const struct redis_call *call,
                                    const char *supported);
/* Returns the text of the reply for an error, which begins with the code that Redis would use. */
const char *redis_error_text(struct redis_group *group, const struct key_error *error);
/* Returns the start of a client's word, for a message. */
const char *redis_shown(struct redis_group *group, struct slice word);

/* ---- words.c ---- */

/* These two return false, and reply with the error, for a word that is not a valid number. */
bool redis_take_integer(struct redis_group *group, struct slice word, int64_t *number_out);
bool redis_take_database(struct redis_group *group, struct slice word, uint8_t *database_out);
/* Leaves *database_io as it is if the word is not the number of a database. */
bool redis_parse_database(struct slice word, uint8_t *database_io);
bool redis_parse_float(struct slice word, long double *number_out);
struct slice redis_integer_text(struct redis_group *group, int64_t number);
/* These two return false, and reply with the error, if the sum cannot be represented. */
bool redis_add_integers(struct redis_group *group, int64_t a, int64_t b, int64_t *sum_out);
bool redis_add_floats(struct redis_group *group, long double a, long double b,
                      struct slice *sum_out);
/* Returns whether the text matches a pattern of KEYS. It gives up if the waiter is cancelled. */
bool redis_glob_matches(struct slice pattern, struct slice text, struct waiter *waiter);

/* ---- multi.c ---- */

/* Returns what runs now for a command that arrives after MULTI. It queues the command if it may. */
const struct redis_definition *redis_multi_queue(struct redis_client *client,
                                                 const struct redis_call *call);
/* Ends MULTI and forgets the watched keys. */
void redis_multi_clear(struct redis_multi *multi);
/* Returns a hash of all that was read about a key. */
uint64_t redis_fingerprint(const struct redis_entry *entry);
redis_handler redis_multi, redis_exec, redis_discard, redis_watch, redis_unwatch;

/* ---- expiry_commands.c ---- */

enum redis_time_unit { REDIS_IN_SECONDS, REDIS_IN_MS, REDIS_AT_SECOND, REDIS_AT_MS };
/* Converts the positive time of SET or GETEX to milliseconds since 1970. Returns false, and replies
 * with the error, if it is not valid. */
bool redis_take_expiry(struct redis_group *group, const struct redis_call *call, struct slice word,
                       enum redis_time_unit unit, int64_t *at_ms_out);
/* Makes an existing key expire at this time, which deletes it if the time has passed. */
void redis_set_expiry(const struct redis_group *group, struct redis_entry *entry, int64_t at_ms);
redis_handler redis_expire, redis_pexpire, redis_expireat, redis_pexpireat, redis_ttl, redis_pttl,
    redis_expiretime, redis_pexpiretime, redis_persist;

/* ---- string_commands.c ---- */

/* Returns whether the call, whose definition has REDIS_OVERWRITES, has no option that reads. */
bool redis_only_overwrites(const struct redis_call *call);
/* Gives the key a copy of the string in its own space, and keeps the expiry. */
void redis_copy_string(struct redis_group *group, struct redis_entry *entry, struct slice value);
redis_handler redis_get, redis_mget, redis_getdel, redis_getex, redis_getset, redis_set,
    redis_setex, redis_psetex, redis_mset, redis_msetnx, redis_append, redis_strlen, redis_getrange,
    redis_setrange, redis_incr, redis_decr, redis_incrby, redis_decrby, redis_incrbyfloat;

/* ---- hash_commands.c ---- */

redis_handler redis_hget, redis_hmget, redis_hgetall, redis_hkeys, redis_hvals, redis_hlen,
    redis_hexists, redis_hstrlen, redis_hrandfield, redis_hset, redis_hmset, redis_hsetnx,
    redis_hdel, redis_hincrby, redis_hincrbyfloat;

/* ---- key_commands.c ---- */

const char *redis_type_name(enum redis_type type);
/* Returns the database of the destination of MOVE or COPY, whose source is in `database`. */
uint8_t redis_destination_database(const struct redis_call *call, uint8_t database);
redis_handler redis_del, redis_exists, redis_type, redis_rename, redis_renamenx, redis_copy,
    redis_move, redis_memory;

/* ---- scan_commands.c ---- */

redis_handler redis_scan, redis_hscan, redis_keys, redis_randomkey, redis_dbsize, redis_flushdb,
    redis_flushall;

/* ---- script/ ---- */

/* (fiber) Adds the keys that a script declares to the group, and fetches the text for EVALSHA. */
void redis_script_prepare(struct redis_group *group, const struct redis_call *call,
                          uint8_t database);
/* Returns false unless the script declares exactly one key, and this daemon has its text. */
bool redis_script_only_key(const struct redis_group *group, const struct redis_call *call,
                           struct slice *key_out);
/* Frees the client's running script, if it has one, also after its fiber was destroyed. */
void redis_script_close(struct redis_client *client);
redis_handler redis_eval, redis_evalsha, redis_script;

/* ---- connection_commands.c ---- */

redis_handler redis_auth, redis_hello, redis_ping, redis_echo, redis_select, redis_quit,
    redis_reset, redis_client, redis_refuse_http;

/* ---- server_commands.c ---- */

redis_handler redis_info, redis_config, redis_time, redis_function;

#endif
