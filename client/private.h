/* private.h: the objects of libtessera, which its files share. README.md explains the design.
 *
 * Functions that one file offers to the others begin with tessera_ as the public ones do, because a
 * static library cannot hide them from the application's linker. The shared library hides them.
 */
#ifndef CLIENT_PRIVATE_H
#define CLIENT_PRIVATE_H

#include <sys/queue.h>

#include "client/codec.h"
#include "client/login.h"
#include "client/transport.h"

/* ---- Tables and statements ---- */

enum operation_kind {
    OPERATION_READ,
    OPERATION_READ_SHARED,
    OPERATION_READ_EXCLUSIVE,
    OPERATION_INSERT,
    OPERATION_UPDATE,
    OPERATION_UPSERT,
    OPERATION_DELETE,
    OPERATION_QUERY,
};

/* Statements for several keys exist in these many sizes, which request.c lists. */
#define SIZE_CLASS_COUNT 19
#define GROUP_KEYS_MAX   128

/* A statement as the server knows it. */
struct server_statement {
    uint64_t generation; /* It is prepared if this is the connection's generation. */
    uint32_t id;
    uint16_t parameter_count;
    uint64_t round; /* The last round of preparations that included it. */
};

/* How the server compares the values of a key column. */
enum key_class {
    KEY_SIGNED,
    KEY_UNSIGNED,
    KEY_BYTES,
    KEY_TEXT_EXACT,  /* ASCII text is equal only to the same bytes. */
    KEY_TEXT_PADDED, /* The same, but trailing spaces do not count. */
    KEY_TEXT,        /* Only the server knows the collation. */
    KEY_NUMBER,      /* A number that is no integer. SQL would compare any text with it as 0. */
    KEY_OTHER,
};

struct table_column {
    const char *name;
    enum key_class key_class;
};

struct tessera_table {
    SLIST_ENTRY(tessera_table) link;
    struct tessera_connection *connection;
    struct client_heap heap;
    const char *database, *name;
    struct table_column *columns; /* The key's columns come first. */
    size_t key_count, column_count;
    bool has_other_unique_key; /* An index on prefixes of the key's columns counts as another. */
    bool can_group_reads;      /* The library can tell which key a returned row belongs to. */
    /* While a batch is planned: the request that collects the table's reads of this run. */
    uint64_t run;
    uint32_t run_request;
    struct server_statement single[OPERATION_QUERY];
    struct server_statement reads[SIZE_CLASS_COUNT], upserts[SIZE_CLASS_COUNT];
};

struct tessera_statement {
    struct tessera_connection *connection;
    const char *sql;
    bool writes;
    bool is_direct; /* The library's own statement is sent as text, and returns text. */
    struct server_statement prepared;
};

/* ---- Batches ---- */

#define NO_OPERATION UINT32_MAX

struct operation {
    enum operation_kind kind;
    bool can_group;
    uint32_t next; /* The next operation of the same request. */
    uint32_t parameter_count;
    struct tessera_table *table;         /* This is NULL for a query. */
    struct tessera_statement *statement; /* This is NULL for all others. */
    /* The range in batch->arguments with the types of the parameters, and then their values. */
    size_t arguments_at, arguments_size;
    struct tessera_result result;
};

/* One execution of a statement, for one or more operations of the same kind and table. */
struct client_request {
    struct server_statement *prepared; /* This is NULL for a direct statement. */
    uint32_t first, last, operation_count;
    uint32_t key_count; /* The statement's size class. A read repeats its last key to fill it. */
    bool is_finished;
};

enum batch_stage {
    BATCH_FILLING,
    BATCH_QUEUED,
    BATCH_PREPARING, /* The commands that must succeed before its requests have been sent. */
    BATCH_EXECUTING, /* Its requests have been sent, but not the end of its transaction. */
    BATCH_SENT,      /* Nothing more will be sent for it. */
    BATCH_COMPLETED, /* It is in the connection's list of completed batches. */
    BATCH_RECEIVED,
};

struct tessera_batch {
    TAILQ_ENTRY(tessera_batch) link, queue_link;
    struct tessera_connection *connection;
    void *context;
    enum batch_stage stage;
    struct vector operations, requests, arguments;
    struct client_heap results;
    struct failure refusal; /* The first operation that could not be added. */

    /* The following fields describe the last submission. */
    enum tessera_mode mode;
    uint64_t txn; /* This is 0 with TESSERA_AUTOCOMMIT. */
    uint64_t deadline_ms;
    size_t awaited_count;
    bool writes;
    bool can_repeat;   /* It may be sent once more after a lost connection. */
    bool is_abandoned; /* The application has closed it. */
    struct tessera_error error;
};

TAILQ_HEAD(batch_list, tessera_batch);

static inline struct operation *batch_operation(const struct tessera_batch *batch, size_t index) {
    return (struct operation *)(void *)batch->operations.data + index;
}
static inline struct client_request *batch_request(const struct tessera_batch *batch,
                                                   size_t index) {
    return (struct client_request *)(void *)batch->requests.data + index;
}
static inline uint32_t batch_request_count(const struct tessera_batch *batch) {
    return (uint32_t)(batch->requests.size / sizeof(struct client_request));
}
static inline bool batch_is_in_flight(const struct tessera_batch *batch) {
    return batch->stage >= BATCH_QUEUED && batch->stage <= BATCH_SENT;
}
static inline bool operation_writes(const struct operation *operation) {
    if (operation->kind == OPERATION_QUERY) return operation->statement->writes;
    return operation->kind >= OPERATION_INSERT;
}

/* ---- Connections ---- */

/* The batches in flight, and the state of the server's session. */
struct client_pipeline {
    struct batch_list queue, completed;
    struct tessera_batch *unsent; /* The first batch of the queue that is not BATCH_SENT. */
    struct vector awaited;        /* The commands whose replies have not ended, oldest first. */
    size_t awaited_first;
    bool must_drain; /* No batch may go on until all replies have arrived. */
    bool is_autocommit;
    uint64_t serial; /* The source of numbers for transactions, runs and rounds. */
    /* The transaction that the application has left open, or 0, and the reason why it failed. */
    uint64_t open_txn;
    struct failure open_txn_failure;
    /* The transaction that the server has open after all commands that were sent, or 0. */
    uint64_t server_txn;
    bool server_txn_writes;
    struct reply_decoder reply;
};

/* The state of the result set that is arriving. */
struct collector {
    size_t row_count;
    struct tessera_error error;
    struct vector values; /* The rows of a query so far. */
    struct vector key;    /* The key of a row, encoded as an operation's. */
    /* A hash table with linear probing, from keys to the indexes of the operations. */
    uint32_t slots[2 * GROUP_KEYS_MAX];
};

enum connection_state {
    CONNECTION_DOWN,
    CONNECTION_DIALING,
    CONNECTION_LOGGING_IN,
    CONNECTION_SECURING,
    CONNECTION_SETTING_UP,
    CONNECTION_READY,
};

struct tessera_connection {
    struct tessera_options options; /* With the defaults filled in, and the strings in `heap`. */
    struct client_heap heap;
    struct client_transport *transport; /* This is NULL if the options were refused. */
    enum connection_state state;
    uint64_t generation;  /* The number of sockets so far. */
    uint64_t deadline_ms; /* The end of the login, or of the pause before the next round. */
    uint64_t heard_ms;    /* When the last bytes arrived. */
    uint32_t pause_ms;
    bool must_connect;      /* tessera_connect is waiting. */
    struct failure outage;  /* The reason why the connection is not ready. */
    struct failure failure; /* For tessera_last_error. */
    struct stream stream;
    struct client_login login;
    struct client_pipeline pipeline;
    struct collector collector;
    struct batch_list batches;
    SLIST_HEAD(, tessera_table) tables;
};

/* ---- table.c ---- */

void tessera_table_free(struct tessera_table *table);

/* ---- statement.c ---- */

/* Appends the table's name, quoted for SQL. `database` may be NULL. */
void tessera_statement_put_table(struct vector *sql, const char *database, const char *name);
/* Appends the text of the statement for this operation and `key_count` keys. */
void tessera_statement_put(struct vector *sql, const struct operation *operation,
                           uint32_t key_count);
/* Returns the number of key columns that come first in the rows of that statement's result. */
size_t tessera_statement_key_columns(const struct tessera_table *table, uint32_t key_count);
/* Returns whether an error means that an upsert met a row with another key. */
bool tessera_statement_is_upsert_conflict(const struct operation *operation,
                                          const struct tessera_error *error);

/* ---- batch.c ---- */

/* Converts the value of a key column to the one form in which equal keys have equal bytes. Returns
 * false if the column does not take its type. */
bool tessera_batch_normalize_key(enum key_class key_class, struct tessera_value *value);
/* Takes a completed batch off the list from which tessera_completed returns batches. */
void tessera_batch_receive(struct tessera_batch *batch);
/* Forgets the results of the last submission. */
void tessera_batch_clear_results(struct tessera_batch *batch);
/* Returns a copy of the error that lives as long as the batch's results. */
struct tessera_error tessera_batch_keep_error(struct tessera_batch *batch,
                                              const struct tessera_error *error);
/* Records a kept error as the batch's outcome, unless an earlier one takes precedence. */
void tessera_batch_note_error(struct tessera_batch *batch, struct tessera_error error);
/* Gives each operation of a failed batch its final status. */
void tessera_batch_settle(struct tessera_batch *batch);
void tessera_batch_free(struct tessera_batch *batch);

/* ---- request.c ---- */

/* Divides the operations into requests. Returns false if there is no memory. */
bool tessera_request_plan(struct tessera_batch *batch);
void tessera_request_send_prepare(struct tessera_batch *batch,
                                  const struct client_request *request);
void tessera_request_send(struct tessera_batch *batch, const struct client_request *request);
/* Gives a kept error to all operations of the request, and to the batch. */
void tessera_request_fail(struct tessera_batch *batch, struct client_request *request,
                          struct tessera_error error);

/* ---- collector.c ---- */

/* Takes the row that the pipeline has decoded. Returns false if it cannot belong to the request. */
bool tessera_collector_on_row(struct tessera_batch *batch, const struct client_request *request);
/* Fills in the results at the end of a reply, and returns the error that the request ends with. */
struct tessera_error tessera_collector_finish(struct tessera_batch *batch,
                                              const struct client_request *request);
void tessera_collector_restart(struct collector *collector);

/* ---- pipeline.c ---- */

/* Whether the server may have run the commands that it has not answered. */
enum doubt { DOUBT_MAY_HAVE_RUN, DOUBT_NONE };

void tessera_pipeline_open(struct client_pipeline *pipeline);
void tessera_pipeline_free(struct client_pipeline *pipeline);
/* Queues a batch, or refuses it and sets connection->failure. */
enum tessera_status tessera_pipeline_submit(struct tessera_batch *batch, enum tessera_mode mode,
                                            uint64_t now_ms);
/* Sends the statements that set up a new session. */
void tessera_pipeline_set_up(struct tessera_connection *connection);
/* Appends to the output what can be sent now. */
void tessera_pipeline_send(struct tessera_connection *connection);
bool tessera_pipeline_awaits_reply(const struct client_pipeline *pipeline);
/* Handles a packet. Returns false, with the reason, if the connection must be closed. */
bool tessera_pipeline_on_packet(struct tessera_connection *connection, struct slice payload,
                                struct failure *failure_out, enum doubt *doubt_out);
/* Decides the outcome of all that was sent on a connection that has been closed. */
void tessera_pipeline_on_loss(struct tessera_connection *connection,
                              const struct tessera_error *reason, enum doubt doubt);
/* Fails the oldest batch, which must await no reply. */
void tessera_pipeline_fail_first(struct tessera_connection *connection,
                                 const struct tessera_error *error);

#endif
