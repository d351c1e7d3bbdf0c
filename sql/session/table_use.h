/* sql/session/table_use.h: the tables that the open transaction of a session has used.
 *
 * A use is the shared half of a metadata lock (V4). It is recorded in the session alone, so it
 * costs no message. A session that wants a table for itself asks every SQL daemon whether any of
 * its sessions has a conflicting use (sql/query/table_lock_take.c).
 */
#ifndef SQL_SESSION_TABLE_USE_H
#define SQL_SESSION_TABLE_USE_H

#include "sql/session/table_access.h"

struct schema;
struct sql_server;

/* The use of a view or stored routine has this bit in its table_id. The other bits are the offset
 * of its name in table_uses.names. */
#define TABLE_USE_NAMED ((uint64_t)1 << 63)

struct table_use {
    uint64_t table_id;
    /* The newest dictionary version when the transaction began to use the table. */
    uint32_t since_version;
    uint8_t mode; /* TABLE_LOCK_READ or TABLE_LOCK_WRITE */
};

/* The table uses of a transaction, in order. A table that was read and then written appears twice.
 * sql/query/table_lock_gate.c writes the list. */
struct table_uses {
    struct table_use *items; /* In the session's arena, and reused by the next transaction. */
    uint32_t count, capacity;
    /* The names of the used views and stored routines, which have no table id. */
    struct buffer names;
    /* The SQL daemon's incarnation (its id since it last joined the cluster) when the transaction
     * used its first table. */
    uint32_t incarnation;
    uint8_t is_writing;  /* A writing statement, or the commit of writes, is running. */
    uint8_t is_defining; /* A DDL statement is running (sql/query/backup_lock.c). */
};

/* Returns the id by which `uses` knows a view or stored routine. If no use has that name yet, it
 * stores the name for the use that the caller adds next. */
uint64_t table_use_id_of_name(struct table_uses *uses, const struct table_access *access);
/* Finds the names of a used object. Returns false if it is a table that `schema` does not have. */
bool table_use_access(const struct schema *schema, const struct table_uses *uses,
                      const struct table_use *use, struct table_access *access_out);
bool table_uses_have_table(const struct table_uses *uses);

/* A search for open transactions that block the table locks `locks`. It considers only the tables
 * that they began to use before the dictionary version `before_version`. */
struct table_use_question {
    const struct table_access *locks; /* A result of table_accesses_sort. */
    uint32_t lock_count;
    uint32_t before_version;
    /* The tables that the requesting session uses itself, which are ignored, or NULL. */
    const struct table_uses *own;
};
/* Returns whether an open transaction on this SQL daemon uses a table in a way that blocks the
 * locks in `question`. */
bool table_use_exists(const struct sql_server *server, const struct table_use_question *question);
void table_use_encode(const struct table_use_question *question, struct buffer *out);
/* Runs table_use_exists for the encoded request of another SQL daemon. Returns BUSY if a
 * transaction here blocks the requested table locks, OK if none does, and CORRUPT if the request is
 * malformed. */
MUST_USE enum status table_use_answer(const struct sql_server *server, struct reader *question,
                                      struct arena *arena);

#endif
