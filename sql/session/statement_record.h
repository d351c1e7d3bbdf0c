/* statement_record.h: the record of a client's statement, with its time, rows and outcome.
 *
 *     statement_record_begin --> _describe --> _identify --> statement_record_finish
 *                                                             |--> digest_table.h: sums by digest
 *                                                             |--> the session's last statements
 *                                                             |--> workload_log.h
 *                                                             '--> the logs and the metrics
 *
 *   (STATEMENT-RECORD-1) Only the statement that the client has sent gets a record. The work of
 *       stored programs, triggers and retries counts towards that statement.
 *   (STATEMENT-RECORD-2) Text leaves this module only after redact_passwords.
 *   (STATEMENT-RECORD-3) A cached plan and a prepared statement keep their digest, so repeating a
 *       statement neither lexes nor hashes its text for the record.
 */
#ifndef SQL_SESSION_STATEMENT_RECORD_H
#define SQL_SESSION_STATEMENT_RECORD_H

#include "row/type/value.h"

struct ast_statement;
struct session;
struct shard_advice_list;
struct statement_digest;

/* The size to which statements are cut in tables (performance_schema_max_sql_text_length). */
#define STATEMENT_TEXT_BYTES_MAX 1024

enum statement_origin {
    /* The server's own work, or a command such as COM_INIT_DB. It is not recorded. */
    STATEMENT_INTERNAL,
    STATEMENT_QUERY,     /* SQL text. */
    STATEMENT_PREPARE,   /* COM_STMT_PREPARE, which has no digest. */
    STATEMENT_EXECUTE,   /* COM_STMT_EXECUTE, which has the digest of the prepared text. */
    STATEMENT_KEYS,      /* A key batch of the Redis or HTTP port. */
    STATEMENT_SCHEDULED, /* A run of a scheduled event, which has no digest. */
    STATEMENT_ORIGIN_COUNT
};

/* The counters of a statement, which are also summed by digest. SQL daemons send them to each other
 * in this order, so a new one goes at the end. */
enum statement_count {
    STATEMENT_ROWS_AFFECTED,
    STATEMENT_ROWS_SENT,
    STATEMENT_ROWS_EXAMINED, /* The rows that scans have looked at, before any filter. */
    STATEMENT_SHARDS,        /* The distinct shards in which it has read or written rows. */
    STATEMENT_REQUESTS,      /* The requests with which it has done so. */
    /* The following counters are all 0 for most lookups by key. */
    STATEMENT_LOCK_NS, /* The time spent waiting for row locks and metadata locks. */
    STATEMENT_ERRORS,  /* 1 if the statement has failed. */
    STATEMENT_WARNINGS,
    STATEMENT_TMP_DISK_TABLES,
    STATEMENT_TMP_TABLES,
    STATEMENT_FULL_JOINS,
    STATEMENT_FULL_RANGE_JOINS,
    STATEMENT_RANGES,
    STATEMENT_SCANS,
    STATEMENT_SORT_MERGE_PASSES,
    STATEMENT_SORT_RANGES,
    STATEMENT_SORT_ROWS,
    STATEMENT_SORT_SCANS,
    STATEMENT_NO_INDEX_USED,       /* 1 if the statement has scanned a whole table. */
    STATEMENT_EXTRA_COMMIT_SHARDS, /* As in struct txn_work. */
    STATEMENT_COUNT_END
};
#define STATEMENT_RARE_COUNTS STATEMENT_LOCK_NS

struct statement_record {
    enum statement_origin origin;
    uint16_t error_number; /* 0 if the statement has succeeded. */
    bool has_rare_counts;  /* A counter from STATEMENT_RARE_COUNTS on may be above 0. */
    bool is_of_tool;       /* The `tessera` command or the console has made the statement up. */
    /* It is NULL until the statement has been parsed, and so after a syntax error. */
    struct statement_digest *digest;
    uint64_t started_wall_us;
    uint64_t started_ns; /* The start on a monotonic clock, since the daemon's own start. */
    uint64_t duration_ns;
    /* The most memory that the connection has used meanwhile, in steps of METER_STEP_BYTES. */
    uint64_t memory_bytes;
    uint64_t counts[STATEMENT_COUNT_END];
};

void statement_record_open(struct session *session);
void statement_record_close(struct session *session);

/* Starts loading the place that the next statement gets among the recent ones. */
void statement_record_prefetch(const struct session *session);
/* Starts session->record as a STATEMENT_INTERNAL. The statement's diagnostics must be in place. */
void statement_record_begin(struct session *session);
/* Says what the statement is. A later call may narrow the text. The text is in utf8mb4, and must
 * stay valid until the statement ends. */
void statement_record_describe(struct session *session, enum statement_origin origin,
                               struct slice text);
/* Gives the values of the text's `?` parameters, which must stay valid until the statement ends,
 * and the mode in which the text was prepared. */
void statement_record_set_parameters(struct session *session, const struct value *values,
                                     uint32_t count, uint32_t parse_mode);
/* Returns the digest of a statement that was parsed with `mode`, for the frame's database. The
 * caller must pass it to digest_release. It may yield the fiber if the statement is long. */
struct statement_digest *statement_record_digest_of(struct session *session,
                                                    const struct ast_statement *statement,
                                                    uint32_t mode);
/* Gives the record its digest, unless it has one. The record takes a use of its own. */
void statement_record_identify(struct session *session, struct statement_digest *digest);
/* Does both for a statement whose digest is not kept anywhere else. */
void statement_record_identify_parsed(struct session *session,
                                      const struct ast_statement *statement, uint32_t mode);
/* Keeps the advice of a plan that has run in the digest, if the statement has used several shards.
 */
void statement_record_advise(struct session *session, const struct shard_advice_list *advice);
/* Copies the outline of the plan that is about to run (struct plan_reads). */
void statement_record_set_plan(struct session *session, struct slice outline);
/* Notes a DDL statement that has ended with `status`, also in a stored program or a channel. It may
 * yield the fiber if the statement is long. */
void statement_record_schema_change(struct session *session, const struct ast_statement *statement,
                                    uint64_t began_wall_us, enum status status);
/* Sets the statement's error, if it is not in the diagnostics when the statement ends. */
void statement_record_fail(struct session *session, uint16_t number, const char *sqlstate,
                           struct slice message);
/* Is called before the session's status counters are set to 0. */
void statement_record_rebase(struct session *session);
/* Completes session->record and counts it. The record stays valid until the next statement begins.
 */
void statement_record_finish(struct session *session);

/* Returns the statement's text with the values of its parameters, and without passwords. A text of
 * more than `bytes_max`, which is at least 16, is cut and ends with "...". It may be called until
 * the statement's arena is reset. */
struct slice statement_record_text(const struct session *session, size_t bytes_max,
                                   struct arena *arena);
/* Does the same for the logs, once the statement has been parsed. A text that may have a password
 * loses only its passwords, comments and parameter values, and not all its rest. A client could
 * otherwise hide any statement from the logs, after a comment that names a password. */
struct slice statement_record_logged_text(const struct session *session, size_t bytes_max,
                                          struct arena *arena);

/* ---- current and recent statements (statement_event.h) ---- */

enum statement_list { STATEMENTS_CURRENT, STATEMENTS_RECENT };
/* Returns a number that is higher for each session that the daemon opens. */
uint64_t statement_record_session_serial(const struct session *session);
/* Appends the session's running or last statement, or its last ten finished ones, as events. */
void statement_record_encode(const struct session *session, enum statement_list list,
                             struct buffer *out);
/* Removes the statements that have finished so far from that list. */
void statement_record_forget(struct session *session, enum statement_list list);

#endif
