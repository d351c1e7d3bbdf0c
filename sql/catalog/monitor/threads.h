/* threads.h: access to the process list for the tables that extend it. */
#ifndef SQL_CATALOG_MONITOR_THREADS_H
#define SQL_CATALOG_MONITOR_THREADS_H

#include "sql/catalog/info_schema.h"

/* The columns of information_schema.PROCESSLIST. */
enum process_column {
    PROCESS_ID,
    PROCESS_USER,
    PROCESS_HOST,
    PROCESS_DATABASE,
    PROCESS_COMMAND,
    PROCESS_TIME,
    PROCESS_STATE,
    PROCESS_INFO,
    PROCESS_COLUMN_COUNT
};
/* Passes each row of the process list to `visit`, and suspends the fiber for that. */
MUST_USE enum status processes_visit(struct session *session,
                                     enum status (*visit)(void *context, const struct value *),
                                     void *context);
/* Gives the connection's thread id, or NULL if no SQL daemon has it. It may suspend the fiber. */
MUST_USE enum status threads_find(struct session *session, uint64_t connection_id,
                                  struct value *out);

/* Returns whether the client has named itself as a program that makes dumps. Any client can claim
 * that, so it must grant nothing. */
bool session_is_dump_program(const struct session *session);

#endif
