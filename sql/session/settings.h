/* sql/session/settings.h: what the system variables mean to a session's statements.
 */
#ifndef SQL_SESSION_SETTINGS_H
#define SQL_SESSION_SETTINGS_H

#include "sql/common/sql_mode.h"
#include "sql/expr/locale.h"
#include "sql/expr/timezone.h"
#include "sql/parse/ast.h"
#include "sql/session/variable.h"

struct session;
struct sql_server;

enum track_transaction {
    TRACK_TRANSACTION_OFF,
    TRACK_TRANSACTION_STATE,
    TRACK_TRANSACTION_CHARACTERISTICS
};

/* Computed anew after every change; only settings.c writes it. */
struct settings {
    uint64_t sql_mode;
    uint32_t parse_mode, eval_mode, temporal_flags;
    uint16_t connection_collation;
    uint8_t client_charset, results_charset; /* enum charset_id; BINARY: as it is */
    uint8_t is_autocommit, isolation, is_read_only, completion;
    uint8_t null_is_inserted_id; /* sql_auto_is_null */
    uint8_t safe_updates, notes, quote_names, require_primary_key, checks_foreign_keys;
    uint8_t division_scale, week_format;
    uint8_t cipher_mode, cipher_key_bytes; /* block_encryption_mode */
    uint8_t tracks_schema, tracks_state, tracks_transaction;
    uint32_t lock_wait_ms, max_execution_ms, conditions_max;
    uint32_t wait_timeout_s, interactive_timeout_s;
    uint32_t table_lock_wait_s; /* lock_wait_timeout */
    uint64_t rules_off;         /* bits of enum plan_rule: optimizer_switch, tessera_switch */
    uint64_t long_query_us;
    uint64_t keep_bytes; /* tmp_table_size: of an operator, before it writes files */
    uint64_t select_limit, auto_increment_increment, auto_increment_offset;
    uint64_t group_concat_bytes_max, packet_bytes_max, cte_rounds_max;
    int64_t fixed_now_us;         /* SET timestamp; 0: the clock */
    const struct time_zone *zone; /* NULL: UTC */
    const struct locale *locale;  /* lc_time_names */
};

/* In the session's state arena, with the values that the server has now. */
void settings_open(struct session *session, uint16_t collation_id);
void settings_close(struct session *session);
struct value settings_global(const struct sql_server *server, enum variable variable);
/* As SELECT @@x reads it; those that are computed too. */
struct value settings_read(struct session *session, enum ast_scope scope, enum variable variable);
/* Returns the bits of enum parse_mode for a value of sql_mode. */
uint32_t settings_parse_mode_of(struct slice sql_mode);
/* Checks what the list cannot (names of time zones, collations), keeps it and its effects. */
MUST_USE enum status settings_put(struct session *session, enum variable variable,
                                  const struct value *value);
MUST_USE enum status settings_put_global(struct session *session, enum variable variable,
                                         const struct value *value);
/* What settings_put_global would keep: the value is legal. */
MUST_USE enum status settings_check_global(struct session *session, enum variable variable,
                                           const struct value *given, struct value *value_out);
/* The same for a value that another daemon has checked, maybe of another release. */
bool settings_knows(enum variable variable, const struct value *value);
/* The value is one that was checked. */
void settings_take_global(struct sql_server *server, enum variable variable,
                          const struct value *value);
MUST_USE enum status settings_put_names(struct session *session, struct slice charset,
                                        struct slice collation);
/* character_set_database and collation_database. */
void settings_put_database(struct session *session, uint16_t collation);
MUST_USE enum status settings_put_charset(struct session *session, struct slice charset);
/* NULL zone: UTC. NOT_FOUND. */
MUST_USE enum status settings_zone(const struct sql_server *server, struct slice name,
                                   struct arena *arena, const struct time_zone **zone_out);

#endif
