/* settings.c: the values of system variables, and the effects of changing them.
 *
 * A lookup tries the session's store (SET), then the server's store (SET GLOBAL), and then the
 * default in variable.def.
 *
 *   (SETTINGS-1) A session keeps the global values that it started with. To achieve that, SET
 *       GLOBAL first copies the old value into the store of every session that has no value of its
 *       own.
 *   (SETTINGS-2) struct settings is recomputed from the stores after each change, so that running a
 *       statement needs no lookup.
 */
#include "sql/session/settings.h"

#include "cluster/cluster.h"
#include "cluster/transaction.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "sql/common/engine.h"
#include "sql/expr/expr.h"
#include "sql/parse/parse.h"
#include "sql/plan/rule.h"
#include "sql/session/encryption.h"
#include "sql/session/log/query_log.h"
#include "sql/session/session.h"
#include "sql/session/switch.h"

struct program_zone {
    struct slice name;
    const struct time_zone *zone;
    struct program_zone *next;
};

struct settings_store {
    struct settings settings;
    struct variable_store variables;
    /* One arena holds the current time zone. SET loads the next into the other, so a failure
     * changes nothing. */
    struct arena zone_arenas[2];
    uint8_t zone_place;
    /* The collation that the login or SET NAMES gave to character_set_results, or 0 if the variable
     * was set by itself. As in MySQL, no variable shows it. */
    uint16_t names_collation;
    struct program_zone *program_zones; /* Stored programs have added these to the current arena. */
};

static struct settings_store *store_of(const struct session *session) {
    return CONTAINER_OF((struct settings *)session->settings, struct settings_store, settings);
}

static struct value text_of(const char *text) {
    return value_of_string(slice_of_text(text), COLLATION_DEFAULT);
}

struct value settings_global(const struct sql_server *server, enum variable variable) {
    const struct value *value = variable_store_find(&server->globals, variable);
    return value != NULL ? *value : variable_default(variable);
}

struct sql_limits sql_server_limits(const struct sql_server *server) {
    const struct quota_limits *connections = &server->quotas.limits[QUOTA_CONNECTIONS];
    return (struct sql_limits){
        .connections_max = connections->total,
        .uncontended_max = MIN(connections->share, connections->ordinary_max),
        .connect_timeout_s = settings_global(server, VARIABLE_connect_timeout).u,
    };
}

static struct value setting(const struct session *session, enum variable variable) {
    const struct value *value = variable_store_find(&store_of(session)->variables, variable);
    return value != NULL ? *value : settings_global(session->server, variable);
}

/* As in MySQL, the value changes with daylight saving time. A missing zone shows its name. */
static struct value system_abbreviation(struct session *session) {
    const struct sql_server *server = session->server;
    struct arena *arena = session->frame->arena;
    struct slice text = server->system_zone.name;
    const struct time_zone *zone;
    if (settings_load_zone(server, server->system_zone, arena, &zone) == STATUS_OK)
        text = time_zone_abbreviation(zone, (int64_t)(server->wall_us / 1000000), arena);
    return value_of_string(text, COLLATION_DEFAULT);
}

struct value settings_read(struct session *session, enum ast_scope scope, enum variable variable) {
    const struct variable_info *info = variable_info(variable);
    bool is_global = scope == AST_SCOPE_GLOBAL || (info->scope & VARIABLE_SESSION) == 0;
    const struct value *path = query_log_path(session->server, variable);
    if (variable == VARIABLE_system_time_zone) return system_abbreviation(session);
    if (variable == VARIABLE_tessera_system_time_zone)
        return value_of_string(session->server->system_zone.name, COLLATION_DEFAULT);
    if (is_global) return path != NULL ? *path : settings_global(session->server, variable);
    switch ((int)variable) {
    case VARIABLE_identity:
    case VARIABLE_last_insert_id: return value_of_uint(session->frame->recall->last_insert_id);
    case VARIABLE_insert_id: return value_of_uint(session->frame->recall->insert_id_next);
    case VARIABLE_warning_count: return value_of_uint(session->previous->warning_count);
    case VARIABLE_error_count: return value_of_uint(session->previous->error_count);
    case VARIABLE_pseudo_thread_id:
        /* Only a replayed statement has another id than the session's own. */
        return session_follows_binlog(session) && setting(session, variable).u != 0
                   ? setting(session, variable)
                   : value_of_uint(session->id);
    case VARIABLE_timestamp: {
        struct value value = value_of_double((double)session->command->now_us / 1e6);
        value.scale = 6;
        return value;
    }
    }
    return setting(session, variable);
}

/* ---- effects (SETTINGS-2) ---- */

static uint64_t number_of(const struct session *session, enum variable variable) {
    struct value value = setting(session, variable);
    return value.u;
}

static int32_t word_of(const struct session *session, enum variable variable) {
    struct value value = setting(session, variable);
    return variable_word_find(variable_info(variable)->words, value_slice(&value));
}

static uint32_t parse_mode_of(uint64_t sql_mode) {
    static const struct {
        uint64_t mode;
        uint32_t parse;
    } parse_modes[] = {{SQL_MODE_ANSI_QUOTES, PARSE_ANSI_QUOTES},
                       {SQL_MODE_PIPES_AS_CONCAT, PARSE_PIPES_AS_CONCAT},
                       {SQL_MODE_NO_BACKSLASH_ESCAPES, PARSE_NO_BACKSLASH_ESCAPES},
                       {SQL_MODE_IGNORE_SPACE, PARSE_IGNORE_SPACE},
                       {SQL_MODE_REAL_AS_FLOAT, PARSE_REAL_AS_FLOAT},
                       {SQL_MODE_HIGH_NOT_PRECEDENCE, PARSE_HIGH_NOT_PRECEDENCE}};
    uint32_t parse_mode = 0;
    for (size_t i = 0; i < ARRAY_COUNT(parse_modes); i++)
        if (sql_mode & parse_modes[i].mode) parse_mode |= parse_modes[i].parse;
    return parse_mode;
}

uint32_t settings_parse_mode_of(struct slice sql_mode) {
    return parse_mode_of(variable_set_bits(variable_info(VARIABLE_sql_mode)->words, sql_mode));
}

static void load_modes(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    struct value text = setting(session, VARIABLE_sql_mode);
    uint64_t mode = variable_set_bits(variable_info(VARIABLE_sql_mode)->words, value_slice(&text));
    settings->sql_mode = mode;
    settings->parse_mode = parse_mode_of(mode);
    if (session->server->folds_names) settings->parse_mode |= PARSE_FOLD_NAMES;
    bool is_strict = (mode & (SQL_MODE_STRICT_TRANS_TABLES | SQL_MODE_STRICT_ALL_TABLES)) != 0;
    settings->eval_mode =
        (is_strict ? EVAL_STRICT : 0u) |
        (mode & SQL_MODE_ERROR_FOR_DIVISION_BY_ZERO ? EVAL_ERROR_FOR_DIVISION_BY_ZERO : 0u) |
        (mode & SQL_MODE_HIGH_NOT_PRECEDENCE ? EVAL_HIGH_NOT_PRECEDENCE : 0u);
    settings->temporal_flags = (mode & SQL_MODE_NO_ZERO_IN_DATE ? TEMPORAL_NO_ZERO_IN_DATE : 0u) |
                               (mode & SQL_MODE_NO_ZERO_DATE ? TEMPORAL_NO_ZERO_DATE : 0u) |
                               (mode & SQL_MODE_ALLOW_INVALID_DATES ? TEMPORAL_ALLOW_INVALID : 0u);
    if (mode & SQL_MODE_TIME_TRUNCATE_FRACTIONAL)
        settings->temporal_flags |= TEMPORAL_TRUNCATE_FRACTION;
}

static void load_charsets(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    struct value name = setting(session, VARIABLE_collation_connection);
    const struct collation *collation = collation_find_name(value_slice(&name));
    CHECK(collation != NULL);
    settings->connection_collation = settings_collation_version(session, collation->id);
    struct value client = setting(session, VARIABLE_character_set_client);
    const struct charset *charset = charset_find_name(value_slice(&client));
    CHECK(charset != NULL);
    settings->client_charset = charset->id;
    if (!charset_is_part_of_utf8mb4(charset->id)) /* load_modes has cleared these bits. */
        settings->parse_mode |= (uint32_t)charset->id << PARSE_CHARSET_SHIFT;
    struct value results = setting(session, VARIABLE_character_set_results);
    charset = value_is_null(&results) ? NULL : charset_find_name(value_slice(&results));
    settings->results_charset = charset == NULL ? CHARSET_BINARY : charset->id;
    settings->results_collation = store_of(session)->names_collation;
    if (settings->results_collation == 0 && charset != NULL)
        settings->results_collation = charset->collation_default;
}

static void load_transaction(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    settings->is_autocommit = number_of(session, VARIABLE_autocommit) != 0;
    settings->isolation = (uint8_t)word_of(session, VARIABLE_transaction_isolation);
    settings->is_read_only = number_of(session, VARIABLE_transaction_read_only) != 0;
    settings->completion = (uint8_t)word_of(session, VARIABLE_completion_type);
    uint64_t wait_s = number_of(session, VARIABLE_innodb_lock_wait_timeout);
    settings->lock_wait_ms = (uint32_t)MIN(wait_s * 1000, (uint64_t)UINT32_MAX);
}

static void load_rules(struct session *session) {
    struct value known = setting(session, VARIABLE_optimizer_switch);
    struct value own = setting(session, VARIABLE_tessera_switch);
    store_of(session)->settings.rules_off =
        rules_off_in(value_slice(&known)) | rules_off_in(value_slice(&own));
}

static void load_sharding(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    settings->reads_nearest = word_of(session, VARIABLE_tessera_read) != 0;
    settings->vector_type = (uint8_t)word_of(session, VARIABLE_tessera_vector_type);
    settings->shows_expired = number_of(session, VARIABLE_tessera_show_expired_rows) != 0;
    settings->explains_shards = number_of(session, VARIABLE_tessera_explain_shards) != 0;
    settings->shard_run_length = (uint32_t)number_of(session, VARIABLE_tessera_shard_run_length);
}

static void load_origin(struct session *session) {
    if (number_of(session, VARIABLE_sql_log_bin) == 0)
        session->is_unlogged = true;
    else
        session->is_unlogged = false;
}

static void load_logging(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    settings->long_query_us = (uint64_t)(setting(session, VARIABLE_long_query_time).d * 1e6);
    settings->examined_rows_min = number_of(session, VARIABLE_min_examined_row_limit);
    settings->is_log_off = number_of(session, VARIABLE_sql_log_off) != 0;
}

static void settings_load(struct session *session) {
    struct settings *settings = &store_of(session)->settings;
    load_modes(session);
    load_charsets(session);
    load_transaction(session);
    load_rules(session);
    load_sharding(session);
    load_origin(session);
    load_logging(session);
    settings->stored_code = (uint8_t)word_of(session, VARIABLE_tessera_stored_code);
    settings->keep_bytes = number_of(session, VARIABLE_tmp_table_size);
    session->memory.bytes_max = number_of(session, VARIABLE_connection_memory_limit);
    settings->null_is_inserted_id = number_of(session, VARIABLE_sql_auto_is_null) != 0;
    settings->safe_updates = number_of(session, VARIABLE_sql_safe_updates) != 0;
    settings->checks_foreign_keys = number_of(session, VARIABLE_foreign_key_checks) != 0;
    settings->has_old_timestamps =
        number_of(session, VARIABLE_explicit_defaults_for_timestamp) == 0;
    settings->quote_names = number_of(session, VARIABLE_sql_quote_show_create) != 0;
    settings->require_primary_key = number_of(session, VARIABLE_sql_require_primary_key) != 0;
    settings->week_format = (uint8_t)number_of(session, VARIABLE_default_week_format);
    struct value locale = setting(session, VARIABLE_lc_time_names);
    settings->locale = locale_find(value_slice(&locale));
    settings->cte_rounds_max = number_of(session, VARIABLE_cte_max_recursion_depth);
    uint8_t cipher = (uint8_t)word_of(session, VARIABLE_block_encryption_mode);
    /* block_encryption_mode lists each cipher mode with three key sizes. */
    settings->cipher_mode = cipher / 3;
    settings->cipher_key_bytes = (uint8_t)(16 + 8 * (cipher % 3));
    settings->tracks_transaction =
        (uint8_t)word_of(session, VARIABLE_session_track_transaction_info);
    settings->division_scale = (uint8_t)number_of(session, VARIABLE_div_precision_increment);
    settings->tracks_schema = number_of(session, VARIABLE_session_track_schema) != 0;
    settings->tracks_state = number_of(session, VARIABLE_session_track_state_change) != 0;
    settings->max_execution_ms = (uint32_t)number_of(session, VARIABLE_max_execution_time);
    settings->wait_timeout_s = (uint32_t)number_of(session, VARIABLE_wait_timeout);
    settings->write_timeout_s = (uint32_t)number_of(session, VARIABLE_net_write_timeout);
    settings->table_lock_wait_s = (uint32_t)number_of(session, VARIABLE_lock_wait_timeout);
    settings->interactive_timeout_s = (uint32_t)number_of(session, VARIABLE_interactive_timeout);
    settings->conditions_max = (uint32_t)number_of(session, VARIABLE_max_error_count);
    settings->select_limit = number_of(session, VARIABLE_sql_select_limit);
    settings->auto_increment_increment = number_of(session, VARIABLE_auto_increment_increment);
    settings->auto_increment_offset = number_of(session, VARIABLE_auto_increment_offset);
    settings->group_concat_bytes_max = number_of(session, VARIABLE_group_concat_max_len);
    settings->packet_bytes_max = number_of(session, VARIABLE_max_allowed_packet);
    const struct value *fixed =
        variable_store_find(&store_of(session)->variables, VARIABLE_timestamp);
    settings->fixed_now_us = fixed != NULL ? (int64_t)(fixed->d * 1e6) : 0;
}

/* ---- character sets ---- */

static enum status unknown_charset(struct session *session, struct slice name) {
    return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_CHARACTER_SET,
                             arena_text(session->frame->arena, name));
}

/* Returns whether the character set is UCS-2, UTF-16 or UTF-32, in which a client cannot send SQL.
 */
static bool is_wide(const struct charset *charset) {
    return charset->id >= CHARSET_UCS2 && charset->id <= CHARSET_UTF32;
}

static enum status refuse_wide(struct session *session, const struct charset *charset) {
    return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
                             variable_info(VARIABLE_character_set_client)->name, charset->name);
}

static void put_text(struct session *session, enum variable variable, const char *text) {
    struct value value = text_of(text);
    variable_store_put(&store_of(session)->variables, variable, &value);
}

uint16_t settings_collation_version(struct session *session, uint16_t collation) {
    return collation_newest(collation, cluster_format_level(session_cluster(session)));
}

uint16_t settings_default_collation(struct session *session, uint8_t charset) {
    if (charset != CHARSET_UTF8MB4) return charset_find(charset)->collation_default;
    const struct value name = setting(session, VARIABLE_default_collation_for_utf8mb4);
    return slice_is_word(value_slice(&name), "utf8mb4_general_ci") ? COLLATION_UTF8MB4_GENERAL_CI
                                                                   : COLLATION_DEFAULT;
}

static void put_client_charsets(struct session *session, const struct collation *collation) {
    const struct charset *charset = charset_find(collation->charset);
    put_text(session, VARIABLE_character_set_client, charset->name);
    put_text(session, VARIABLE_character_set_results, charset->name);
    put_text(session, VARIABLE_character_set_connection, charset->name);
    put_text(session, VARIABLE_collation_connection, collation->name);
    store_of(session)->names_collation = collation->id;
}

enum status settings_put_names(struct session *session, struct slice name, struct slice collation) {
    const struct charset *charset =
        name.size == 0 ? charset_find(CHARSET_UTF8MB4) : charset_find_name(name);
    if (charset == NULL) return unknown_charset(session, name);
    if (is_wide(charset)) return refuse_wide(session, charset);
    const struct collation *found =
        collation_find(settings_default_collation(session, charset->id));
    if (collation.size > 0) {
        found = collation_find_name(collation);
        char *text = arena_text(session->frame->arena, collation);
        if (found == NULL)
            return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_COLLATION, text);
        if (found->charset != charset->id)
            return diagnostics_error(session->frame->diagnostics, ER_COLLATION_CHARSET_MISMATCH,
                                     text, charset->name);
    }
    put_client_charsets(session, found);
    settings_load(session);
    answer_track(session, 0, SLICE_LITERAL("character_set_client"), slice_of_text(charset->name));
    answer_track(session, 0, SLICE_LITERAL("character_set_connection"),
                 slice_of_text(charset->name));
    answer_track(session, 0, SLICE_LITERAL("character_set_results"), slice_of_text(charset->name));
    return STATUS_OK;
}

/* Implements SET CHARACTER SET. Unlike SET NAMES, it gives the connection the character set of the
 * database. */
enum status settings_put_charset(struct session *session, struct slice name) {
    const struct charset *charset =
        name.size == 0 ? charset_find(CHARSET_UTF8MB4) : charset_find_name(name);
    if (charset == NULL) return unknown_charset(session, name);
    if (is_wide(charset)) return refuse_wide(session, charset);
    put_client_charsets(session, collation_find(charset->collation_default));
    struct value database = setting(session, VARIABLE_collation_database);
    const struct collation *collation = collation_find_name(value_slice(&database));
    put_text(session, VARIABLE_collation_connection, collation->name);
    put_text(session, VARIABLE_character_set_connection, collation_charset(collation->id)->name);
    settings_load(session);
    return STATUS_OK;
}

void settings_put_database(struct session *session, uint16_t collation) {
    const char *name = collation_find(collation)->name;
    struct value before = setting(session, VARIABLE_collation_database);
    if (slice_equal(value_slice(&before), slice_of_text(name))) return;
    put_text(session, VARIABLE_collation_database, name);
    put_text(session, VARIABLE_character_set_database, collation_charset(collation)->name);
}

static bool is_charset_variable(enum variable variable) {
    return variable == VARIABLE_character_set_client ||
           variable == VARIABLE_character_set_connection ||
           variable == VARIABLE_character_set_results ||
           variable == VARIABLE_character_set_server ||
           variable == VARIABLE_character_set_database ||
           variable == VARIABLE_character_set_filesystem;
}

static bool is_collation_variable(enum variable variable) {
    return variable == VARIABLE_collation_connection || variable == VARIABLE_collation_server ||
           variable == VARIABLE_collation_database;
}

/* Returns the variable that changes together with this one, or VARIABLE_COUNT. For example,
 * character_set_connection and collation_connection are partners. */
static enum variable partner_of(enum variable variable) {
    switch ((int)variable) {
    case VARIABLE_character_set_connection: return VARIABLE_collation_connection;
    case VARIABLE_character_set_server: return VARIABLE_collation_server;
    case VARIABLE_character_set_database: return VARIABLE_collation_database;
    case VARIABLE_collation_connection: return VARIABLE_character_set_connection;
    case VARIABLE_collation_server: return VARIABLE_character_set_server;
    case VARIABLE_collation_database: return VARIABLE_character_set_database;
    }
    return VARIABLE_COUNT;
}

/* Replaces the name of a character set or collation by its canonical spelling. Sets *partner_out to
 * the value for the variable that changes with it: the default collation of a character set, or the
 * character set of a collation. */
static enum status check_charset(struct session *session, enum variable variable,
                                 struct value *value, struct value *partner_out) {
    struct slice name = value_slice(value);
    if (is_charset_variable(variable)) {
        const struct charset *charset = charset_find_name(name);
        if (charset == NULL) return unknown_charset(session, name);
        if (variable == VARIABLE_character_set_client && is_wide(charset))
            return refuse_wide(session, charset);
        *value = text_of(charset->name);
        *partner_out = text_of(collation_find(charset->collation_default)->name);
        return STATUS_OK;
    }
    const struct collation *collation = collation_find_name(name);
    if (collation == NULL)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_COLLATION,
                                 arena_text(session->frame->arena, name));
    *value = text_of(collation->name);
    *partner_out = text_of(collation_charset(collation->id)->name);
    return STATUS_OK;
}

/* ---- time zones ---- */

struct system_zone settings_resolve_zone(const struct sql_server *server, struct slice name) {
    return slice_equal_nocase(name, SLICE_LITERAL("SYSTEM")) ? server->system_zone
                                                             : (struct system_zone){.name = name};
}

enum status settings_load_zone(const struct sql_server *server, struct system_zone zone,
                               struct arena *arena, const struct time_zone **zone_out) {
    const struct sql_server_options *options = &server->options;
    const struct slice name = zone.name;
    *zone_out = NULL;
    if (zone.rules.size > 0) return time_zone_open(zone.rules, arena, zone_out);
    if (slice_equal_nocase(name, SLICE_LITERAL("UTC"))) return STATUS_OK;
    if (name.size > 0 && (name.data[0] == '+' || name.data[0] == '-'))
        return time_zone_of_offset(name, arena, zone_out);
    struct slice tzif;
    bool is_there = options->zone_bytes != NULL &&
                    options->zone_bytes(options->zone_context, name, arena, &tzif) == STATUS_OK;
    return is_there ? time_zone_open(tzif, arena, zone_out) : STATUS_NOT_FOUND;
}

enum status settings_zone(const struct sql_server *server, struct slice name, struct arena *arena,
                          const struct time_zone **zone_out) {
    return settings_load_zone(server, settings_resolve_zone(server, name), arena, zone_out);
}

struct slice settings_portable_zone(const struct sql_server *server, struct slice name) {
    const struct system_zone zone = settings_resolve_zone(server, name);
    return zone.rules.size == 0 ? zone.name : name;
}

enum status settings_refuse_zone(struct session *session, struct slice name) {
    return diagnostics_error_text(
        session->frame->diagnostics, ER_UNKNOWN_TIME_ZONE,
        "Unknown or incorrect time zone: '%.64s'. Install its file in /usr/share/zoneinfo on the "
        "server, or change to another time zone",
        arena_text(session->frame->arena, settings_resolve_zone(session->server, name).name));
}

static enum status replace_zone(struct session *session, struct slice name) {
    struct settings_store *store = store_of(session);
    struct arena *arena = &store->zone_arenas[store->zone_place ^ 1];
    const struct time_zone *zone;
    if (arena->used_bytes > 0) arena_reset(arena);
    const enum status status = settings_zone(session->server, name, arena, &zone);
    if (status != STATUS_OK) return status;
    store->zone_place ^= 1;
    store->program_zones = NULL;
    store->settings.zone = zone;
    return STATUS_OK;
}

/* A stored program frees no zone, because the statements that have called it still use theirs. It
 * loads each zone only once, so that a loop needs no more memory. */
static enum status add_zone(struct session *session, struct slice name) {
    struct settings_store *store = store_of(session);
    struct program_zone *known = store->program_zones;
    while (known != NULL && !slice_equal_nocase(known->name, name)) known = known->next;
    if (known == NULL) {
        struct arena *arena = &store->zone_arenas[store->zone_place];
        const struct time_zone *zone;
        const struct arena_mark mark = arena_mark(arena);
        const enum status status = settings_zone(session->server, name, arena, &zone);
        if (status != STATUS_OK) {
            arena_release(arena, &mark);
            return status;
        }
        known = arena_new(arena, struct program_zone);
        *known = (struct program_zone){arena_copy(arena, name), zone, store->program_zones};
        store->program_zones = known;
    }
    store->settings.zone = known->zone;
    return STATUS_OK;
}

static enum status put_zone(struct session *session, const struct value *value) {
    struct slice name = value_is_null(value) ? SLICE_EMPTY : value_slice(value);
    struct value before = setting(session, VARIABLE_time_zone);
    bool is_same = !value_is_null(&before) && slice_equal(value_slice(&before), name);
    if (is_same && !session->settings->lacks_zone) return STATUS_OK;
    if ((session->run != NULL ? add_zone(session, name) : replace_zone(session, name)) != STATUS_OK)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_TIME_ZONE,
                                 arena_text(session->frame->arena, name));
    store_of(session)->settings.lacks_zone = false;
    return STATUS_OK;
}

enum status settings_require_zone(struct session *session) {
    if (!session->settings->lacks_zone) return STATUS_OK;
    const struct value zone = setting(session, VARIABLE_time_zone);
    if (replace_zone(session, value_slice(&zone)) != STATUS_OK)
        return settings_refuse_zone(session, value_slice(&zone));
    store_of(session)->settings.lacks_zone = false;
    return STATUS_OK;
}

/* ---- changes ---- */

/* Sets last_insert_id, identity or insert_id, whose values are kept in the frame (struct recall)
 * and not with the other variables. Returns false for any other variable. */
static bool put_own(struct session *session, enum variable variable, const struct value *value) {
    switch ((int)variable) {
    case VARIABLE_identity:
    case VARIABLE_last_insert_id: session->frame->recall->last_insert_id = value->u; return true;
    case VARIABLE_insert_id: session->frame->recall->insert_id_next = value->u; return true;
    }
    return false;
}

static bool is_tracked(const struct session *session, const char *name) {
    struct value list = setting(session, VARIABLE_session_track_system_variables);
    if (value_is_null(&list)) return false;
    struct slice text = value_slice(&list);
    if (slice_equal(text, SLICE_LITERAL("*"))) return true;
    const char *words = arena_text(((struct session *)session)->frame->arena, text);
    return variable_word_find(words, slice_of_text(name)) >= 0;
}

/* Validates a locale's name. lc_messages must be English, because error messages have no
 * translations. */
static enum status check_locale(struct session *session, enum variable variable,
                                struct value *value) {
    struct slice name = value_is_null(value) ? SLICE_EMPTY : value_slice(value);
    const struct locale *locale = locale_find(name);
    char *text = arena_text(session->frame->arena, name);
    if (locale == NULL)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_LOCALE, text);
    bool is_english = slice_equal_nocase(slice_part(name, 0, 3), SLICE_LITERAL("en_"));
    if (variable == VARIABLE_lc_messages && !is_english)
        return diagnostics_unsupported(
            session->frame->diagnostics,
            arena_printf(session->frame->arena, "error messages in the locale %s", text));
    *value = text_of(locale_title(locale));
    return STATUS_OK;
}

/* Expands a change of optimizer_switch or tessera_switch to the full list of flags. Flags that it
 * does not name keep their state from `before`. */
static enum status complete_switch(struct session *session, enum variable variable,
                                   struct value before, struct value *value) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *name = variable_info(variable)->name;
    if (value_is_null(value))
        return diagnostics_error(diagnostics, ER_WRONG_VALUE_FOR_VAR, name, "NULL");
    const struct switch_change change = {variable, value_slice(&before), value_slice(value)};
    struct slice text;
    if (switch_change(&change, session->frame->arena, &text) != STATUS_OK)
        return diagnostics_error(diagnostics, ER_WRONG_VALUE_FOR_VAR, name,
                                 arena_text(session->frame->arena, text));
    *value = value_of_string(text, value->collation);
    return STATUS_OK;
}

/* Validates a value of event_scheduler. DISABLED can only be chosen when a daemon starts, and SET
 * cannot leave that state. */
static enum status check_scheduler(struct session *session, struct value before,
                                   const struct value *value) {
    const struct slice disabled = SLICE_LITERAL("DISABLED");
    bool is_safe_mode = settings_global(session->server, VARIABLE_persisted_globals_load).i == 0;
    /* Safe mode disables the scheduler, but an administrator may still SET PERSIST it to OFF for
     * the next normal start. */
    if (is_safe_mode && slice_equal(value_slice(value), SLICE_LITERAL("OFF"))) return STATUS_OK;
    if (slice_equal(value_slice(&before), disabled))
        return diagnostics_error(
            session->frame->diagnostics, ER_OPTION_PREVENTS_STATEMENT,
            is_safe_mode ? "--safe-mode" : "--event-scheduler=DISABLED or --skip-grant-tables");
    if (!slice_equal(value_slice(value), disabled)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR, "event_scheduler",
                             "DISABLED");
}

/* Replaces the name of a storage engine by its canonical spelling. */
static enum status check_engine(struct session *session, struct value *value) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (value_is_null(value))
        return diagnostics_error(diagnostics, ER_WRONG_VALUE_FOR_VAR, "default_storage_engine",
                                 "NULL");
    const struct engine *engine = engine_find(value_slice(value));
    if (engine == NULL)
        return diagnostics_error(diagnostics, ER_UNKNOWN_STORAGE_ENGINE,
                                 arena_text(session->frame->arena, value_slice(value)));
    *value = text_of(engine->name);
    return STATUS_OK;
}

static enum status check_utf8mb4_default(struct session *session, struct value *value) {
    const struct slice name = value_is_null(value) ? SLICE_LITERAL("NULL") : value_slice(value);
    const struct collation *found = collation_find_name(name);
    if (found == NULL ||
        (found->id != COLLATION_DEFAULT && found->id != COLLATION_UTF8MB4_GENERAL_CI))
        return diagnostics_error(session->frame->diagnostics,
                                 found == NULL ? ER_UNKNOWN_COLLATION
                                               : ER_INVALID_DEFAULT_UTF8MB4_COLLATION,
                                 session_text(session, name));
    *value = text_of(found->name);
    return STATUS_OK;
}

/* Validates the string variables whose legal values variable.def cannot express. `before` is the
 * variable's current value. */
static enum status check_text(struct session *session, enum variable variable, struct value before,
                              struct value *value) {
    if (variable == VARIABLE_lc_time_names || variable == VARIABLE_lc_messages)
        return check_locale(session, variable, value);
    if (variable == VARIABLE_optimizer_switch || variable == VARIABLE_tessera_switch)
        return complete_switch(session, variable, before, value);
    if (variable == VARIABLE_default_collation_for_utf8mb4)
        return check_utf8mb4_default(session, value);
    if (variable == VARIABLE_default_storage_engine) return check_engine(session, value);
    if (variable == VARIABLE_event_scheduler) return check_scheduler(session, before, value);
    if (variable == VARIABLE_slow_query_log_file || variable == VARIABLE_general_log_file)
        return query_log_check_name(session, variable, value);
    return STATUS_OK;
}

static enum status put_checked(struct session *session, enum variable variable,
                               struct value *value) {
    struct value partner = value_null();
    enum status checked = check_text(session, variable, setting(session, variable), value);
    if (checked != STATUS_OK) return checked;
    if (variable == VARIABLE_time_zone) {
        enum status status = put_zone(session, value);
        if (status != STATUS_OK) return status;
    }
    bool is_named = is_charset_variable(variable) || is_collation_variable(variable);
    bool may_be_null = variable == VARIABLE_character_set_results;
    if (is_named && !(may_be_null && value_is_null(value))) {
        if (value_is_null(value))
            return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
                                     variable_info(variable)->name, "NULL");
        enum status status = check_charset(session, variable, value, &partner);
        if (status != STATUS_OK) return status;
    }
    variable_store_put(&store_of(session)->variables, variable, value);
    if (variable == VARIABLE_character_set_results) store_of(session)->names_collation = 0;
    enum variable other = partner_of(variable);
    if (other != VARIABLE_COUNT) variable_store_put(&store_of(session)->variables, other, &partner);
    return STATUS_OK;
}

/* Translates a collation id into the name of a collation or character set. The output of
 * mysqlbinlog sets these variables by number. */
static enum status name_of_number(struct session *session, enum variable variable,
                                  const struct value *number, struct value *name_out) {
    const struct collation *collation =
        number->u < COLLATION_REVISED ? collation_find((uint16_t)number->u) : NULL;
    bool is_charset = is_charset_variable(variable);
    if (collation == NULL)
        return diagnostics_error(session->frame->diagnostics,
                                 is_charset ? ER_UNKNOWN_CHARACTER_SET : ER_UNKNOWN_COLLATION,
                                 arena_printf(session->frame->arena, "%lld", (long long)number->i));
    *name_out = text_of(is_charset ? collation_charset(collation->id)->name : collation->name);
    return STATUS_OK;
}

static enum status accept_value(struct session *session, enum variable variable,
                                const struct value *given, struct value *value_out) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    enum status status =
        variable_accept(variable, given, session->frame->arena, diagnostics, value_out);
    /* The previous release would ignore the stored value, and admit clients without TLS. */
    if (status == STATUS_OK && variable == VARIABLE_require_secure_transport && value_out->i != 0 &&
        cluster_format_level(session_cluster(session)) < FORMAT_LEVEL_0_12)
        return diagnostics_unsupported(
            diagnostics, "require_secure_transport before `tessera upgrade --finish`");
    if (status != STATUS_OK || variable != VARIABLE_default_table_encryption ||
        (value_out->i != 0) == encryption_is_on(session->server))
        return status;
    return diagnostics_unsupported(diagnostics, value_out->i != 0
                                                    ? "default_table_encryption other than OFF"
                                                    : "default_table_encryption other than ON");
}

enum status settings_put(struct session *session, enum variable variable,
                         const struct value *given) {
    struct arena *arena = session->frame->arena;
    struct value value, named = *given;
    bool is_number = given->kind == VALUE_INT || given->kind == VALUE_UINT;
    bool is_numbered =
        is_number && (is_charset_variable(variable) || is_collation_variable(variable) ||
                      variable == VARIABLE_default_collation_for_utf8mb4);
    if (is_number && variable == VARIABLE_lc_time_names && given->u <= UINT16_MAX) {
        const struct locale *locale = locale_of_number((uint32_t)given->u);
        if (locale != NULL) named = text_of(locale_title(locale));
    }
    enum status status = is_numbered ? name_of_number(session, variable, given, &named) : STATUS_OK;
    if (status == STATUS_OK) status = accept_value(session, variable, &named, &value);
    if (status != STATUS_OK) return status;
    if (put_own(session, variable, &value)) return STATUS_OK;
    status = put_checked(session, variable, &value);
    if (status != STATUS_OK) return status;
    settings_load(session);
    const char *name = variable_info(variable)->name;
    if ((session->capabilities & CLIENT_SESSION_TRACK) != 0 && is_tracked(session, name))
        answer_track(session, 0, slice_of_text(name), variable_text(variable, &value, arena));
    return STATUS_OK;
}

/* Is called before a global variable changes. A session must keep the value that it started with,
 * so this copies the current value into every session that has none of its own (SETTINGS-1). */
static void keep_old_value(struct sql_server *server, enum variable variable) {
    struct value old = settings_global(server, variable);
    if (variable_info(variable)->scope != VARIABLE_BOTH) return;
    LIST_EACH(link, &server->sessions) {
        struct session *session = CONTAINER_OF(link, struct session, link);
        if (variable_store_find(&store_of(session)->variables, variable) == NULL)
            variable_store_put(&store_of(session)->variables, variable, &old);
    }
}

/* Makes every session resolve its roles and privileges again. */
static void forget_holders(struct sql_server *server) {
    LIST_EACH(link, &server->sessions) {
        struct session *session = CONTAINER_OF(link, struct session, link);
        session->accounts_version = 0;
    }
}

enum status settings_check_global(struct session *session, enum variable variable,
                                  const struct value *given, struct value *value_out) {
    struct sql_server *server = session->server;
    struct value partner;
    enum status status = accept_value(session, variable, given, value_out);
    if (status != STATUS_OK) return status;
    status = check_text(session, variable, settings_global(server, variable), value_out);
    if (status != STATUS_OK) return status;
    bool is_named = is_charset_variable(variable) || is_collation_variable(variable);
    if ((is_named || variable == VARIABLE_time_zone) && value_is_null(value_out))
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
                                 variable_info(variable)->name, "NULL");
    if (variable == VARIABLE_time_zone) {
        const struct time_zone *zone;
        struct slice name = value_slice(value_out);
        if (settings_zone(server, name, session->frame->arena, &zone) != STATUS_OK)
            return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_TIME_ZONE,
                                     arena_text(session->frame->arena, name));
    }
    return is_named ? check_charset(session, variable, value_out, &partner) : STATUS_OK;
}

bool settings_knows(enum variable variable, const struct value *value) {
    bool is_name = is_charset_variable(variable) || is_collation_variable(variable) ||
                   variable == VARIABLE_lc_time_names || variable == VARIABLE_lc_messages;
    if (value_is_null(value)) return !is_name || variable == VARIABLE_character_set_results;
    if (is_charset_variable(variable)) return charset_find_name(value_slice(value)) != NULL;
    if (is_collation_variable(variable)) return collation_find_name(value_slice(value)) != NULL;
    return !is_name || locale_find(value_slice(value)) != NULL;
}

/* Returns the default collation of a validated character set, or the character set of a collation.
 */
static struct value partner_value(enum variable variable, const struct value *value) {
    if (is_charset_variable(variable)) {
        const struct charset *charset = charset_find_name(value_slice(value));
        return text_of(collation_find(charset->collation_default)->name);
    }
    return text_of(collation_charset(collation_find_name(value_slice(value))->id)->name);
}

void settings_apply_global(struct sql_server *server, enum variable variable,
                           const struct value *value) {
    enum variable other = partner_of(variable);
    const struct value before = settings_global(server, variable);
    if (variable == VARIABLE_event_scheduler &&
        slice_equal(value_slice(&before), SLICE_LITERAL("DISABLED")))
        return; /* DISABLED stays, even if SET GLOBAL on another SQL daemon changes the variable. */
    /* A persisted value may come from the backup of another cluster. */
    if (variable == VARIABLE_default_table_encryption) return;
    keep_old_value(server, variable);
    variable_store_put(&server->globals, variable, value);
    quotas_renew(server);
    query_logs_renew(server);
    if (variable == VARIABLE_tessera_history_seconds) server->keeps_history = value->u != 0;
    if (variable == VARIABLE_read_only) server->is_read_only = value->i != 0;
    if (variable == VARIABLE_super_read_only) server->is_super_read_only = value->i != 0;
    if (variable == VARIABLE_global_connection_memory_limit) memory_set_totals(server);
    if (variable == VARIABLE_mandatory_roles) forget_holders(server);
    if (variable == VARIABLE_event_scheduler && server->events_waiter != NULL)
        waiter_wake(server->events_waiter);
    if (other == VARIABLE_COUNT) return;
    struct value partner = partner_value(variable, value);
    keep_old_value(server, other);
    variable_store_put(&server->globals, other, &partner);
}

enum status settings_put_global(struct session *session, enum variable variable,
                                const struct value *given) {
    struct value value;
    enum status status = settings_check_global(session, variable, given, &value);
    if (status == STATUS_OK) settings_apply_global(session->server, variable, &value);
    return status;
}

void settings_open(struct session *session, uint16_t collation_id) {
    struct settings_store *store = arena_new(&session->state_arena, struct settings_store);
    session->settings = &store->settings;
    variable_store_open(&store->variables, &session->state_arena);
    for (size_t i = 0; i < ARRAY_COUNT(store->zone_arenas); i++)
        arena_open(&store->zone_arenas[i], session_source(session), 0);
    const struct collation *collation = collation_find(collation_id);
    struct value zone = settings_global(session->server, VARIABLE_time_zone);
    /* SET GLOBAL validated the zone, but its file may have been removed since. */
    store->settings.lacks_zone = replace_zone(session, value_slice(&zone)) != STATUS_OK;
    bool is_client_charset = collation != NULL && !is_wide(collation_charset(collation->id));
    if (is_client_charset) put_client_charsets(session, collation);
    if (session->identity->stored_code != STORED_CODE_ALL)
        put_text(session, VARIABLE_tessera_stored_code,
                 session->identity->stored_code == STORED_CODE_TRIGGERS ? "triggers" : "none");
    settings_load(session);
}

void settings_close(struct session *session) {
    struct settings_store *store = store_of(session);
    for (size_t i = 0; i < ARRAY_COUNT(store->zone_arenas); i++)
        arena_close(&store->zone_arenas[i]);
}
