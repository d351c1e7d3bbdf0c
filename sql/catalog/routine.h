/* routine.h: procedures, functions, triggers and events as the dictionary stores them.
 *
 * A procedure, function or event is an object of its database, with a name such as "procedure/name"
 * in lower case. All triggers of a table form one object, "triggers/TABLE", in the order in which
 * they run. An object holds the source text and the context in which it was created: the definer,
 * the SQL mode and the character sets. sql/routine/ compiles and runs it.
 */
#ifndef SQL_CATALOG_ROUTINE_H
#define SQL_CATALOG_ROUTINE_H

#include "sql/catalog/catalog.h"

struct stored_parameter {
    struct slice name;
    uint8_t mode; /* enum ast_parameter_mode */
    struct column_type type;
};

/* The schedule of an event. event.h computes its due times. */
struct stored_schedule {
    uint64_t id; /* The event's id, which survives a rename. */
    uint8_t is_repeated, is_preserved;
    uint8_t status; /* enum ast_event_status */
    uint8_t unit;   /* The enum interval_unit of EVERY. */
    /* A count of `unit`, or of its smallest part for a unit such as HOUR_MINUTE. */
    uint64_t interval;
    int64_t starts_s;  /* STARTS or AT, in seconds since 1970 UTC. */
    int64_t ends_s;    /* ENDS, or 0 if there is none. */
    struct slice zone; /* The name of the time zone in which the event is scheduled and runs. */
};

struct stored_routine {
    uint8_t kind; /* enum ast_routine_kind */
    uint8_t is_invoker, is_deterministic;
    uint8_t access; /* enum ast_data_access */
    struct account_name definer;
    struct slice name;
    struct slice head; /* The source text of the parameter list. */
    struct slice body, comment;
    struct slice sql_mode, client_charset, connection_collation, database_collation;
    uint64_t created_us, altered_us;
    /* The following fields are for procedures and functions. */
    struct column_type returns; /* A function's result type. */
    struct stored_parameter *parameters;
    uint32_t parameter_count;
    /* The following fields are for triggers. */
    uint8_t time, event; /* enum ast_trigger_time, enum ast_trigger_event */
    struct slice table;
    struct stored_schedule schedule; /* Only an event has a schedule. */
};

/* These return the SQL keyword of a trigger's timing and event, such as "BEFORE" and "INSERT". */
const char *trigger_time_name(uint8_t time);
const char *trigger_event_name(uint8_t event);
/* Returns "PROCEDURE", "FUNCTION", "TRIGGER" or "EVENT". */
const char *routine_kind_name(enum ast_routine_kind kind);
/* Returns the name of the program's dictionary object. For AST_TRIGGER, `name` is the table's name.
 */
struct slice routine_key(struct arena *arena, enum ast_routine_kind kind, struct slice name);
bool routine_key_is_of(struct slice key, enum ast_routine_kind kind);
/* Returns the name under which a procedure or function is locked (struct table_access). */
struct slice routine_lock_name(struct arena *arena, enum ast_routine_kind kind, struct slice name);
/* Undoes routine_lock_name, or returns false if `lock_name` does not name a routine. */
bool routine_of_lock_name(struct slice lock_name, enum ast_routine_kind *kind_out,
                          struct slice *name_out);
/* Returns the key in the cache of compiled programs: the database, a zero byte and the routine_key.
 */
struct slice routine_full_key(struct arena *arena, struct slice database,
                              enum ast_routine_kind kind, struct slice name);
void routine_encode(const struct stored_routine *routine, struct buffer *out);
/* Decodes a stored program, whose slices point into the reader's bytes. Returns false if they are
 * invalid. */
MUST_USE bool routine_decode(struct reader *reader, struct arena *arena,
                             struct stored_routine *out);
/* Copies a procedure, function or event into the frame's arena, or returns false if there is none.
 * `bytes_out` receives the encoded object unless it is NULL. */
bool routine_find(struct session *session, enum ast_routine_kind kind, const struct ast_name *name,
                  struct stored_routine *out, struct slice *bytes_out);
struct stored_triggers {
    struct stored_routine *items; /* In the order in which they run. */
    uint32_t count, capacity;
};
/* Copies the triggers of a table into `arena`. */
void triggers_of(struct session *session, struct slice database, struct slice table,
                 struct arena *arena, struct stored_triggers *out);
void triggers_decode(struct slice bytes, struct arena *arena, struct stored_triggers *out);
void triggers_encode(const struct stored_triggers *triggers, struct buffer *out);
bool table_has_triggers(struct session *session, struct slice database, struct slice table);
/* Finds a trigger by its name, which is unique in its database. *all_out receives all triggers of
 * its table, and *place_out its index among them. */
bool trigger_find(struct session *session, struct slice database, struct slice name,
                  struct stored_triggers *all_out, uint32_t *place_out);
/* Appends "CREATE DEFINER=`user`@`host` ". */
void routine_put_creator(const struct stored_routine *routine, struct buffer *out);
/* Returns the CREATE statement of a stored program. */
struct slice routine_show_create(const struct stored_routine *routine, struct arena *arena);
/* Parses that statement in the program's SQL mode into the frame's arena, or returns NULL. */
const struct ast_routine *routine_parse(struct session *session,
                                        const struct stored_routine *routine);
/* Requires EXECUTE or ALTER ROUTINE on the routine. Fails with ER_PROCACCESS_DENIED_ERROR (1370).
 */
MUST_USE enum status routine_check(struct session *session, uint64_t privilege,
                                   struct slice database, const struct stored_routine *routine);

#endif
