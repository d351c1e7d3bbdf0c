/* sql/catalog/routine.h: what the dictionary keeps of stored programs.
 *
 * A procedure, function or event is an object of its database, "procedure/NAME" and so on, with the
 * name in lower case; all triggers of a table are one object, "triggers/TABLE", in the order in
 * which they run. Kept is the text, with what it meant when it was made: definer, modes, character
 * sets. sql/routine/ makes steps of it. See NOTES: Stored programs.
 */
#ifndef SQL_CATALOG_ROUTINE_H
#define SQL_CATALOG_ROUTINE_H

#include "sql/catalog/catalog.h"

struct stored_parameter {
    struct slice name;
    uint8_t mode; /* enum ast_parameter_mode */
    struct column_type type;
};

/* When an event runs: catalog/event.h says what follows from it. */
struct stored_schedule {
    uint64_t id; /* of the event, whatever its name is */
    uint8_t is_repeated, is_preserved;
    uint8_t status;    /* enum ast_event_status */
    uint8_t unit;      /* enum interval_unit, of EVERY */
    uint64_t interval; /* in units; of one like HOUR_MINUTE in its smaller part */
    int64_t starts_s;  /* since 1970 UTC; AT, too */
    int64_t ends_s;    /* 0: never */
    struct slice zone; /* name of the time zone that it is scheduled by, and runs in */
};

struct stored_routine {
    uint8_t kind; /* enum ast_routine_kind */
    uint8_t is_invoker, is_deterministic;
    uint8_t access; /* enum ast_data_access */
    struct account_name definer;
    struct slice name;
    struct slice head; /* source of the parameters */
    struct slice body, comment;
    struct slice sql_mode, client_charset, connection_collation, database_collation;
    uint64_t created_us, altered_us;
    /* procedures and functions */
    struct column_type returns; /* of a function */
    struct stored_parameter *parameters;
    uint32_t parameter_count;
    /* It dates from the releases in which a definer needed no grant on its own routines. */
    bool has_implicit_grant;
    /* triggers */
    uint8_t time, event; /* enum ast_trigger_time, enum ast_trigger_event */
    struct slice table;
    struct stored_schedule schedule; /* of an event */
};

/* "BEFORE", "AFTER"; "INSERT", "UPDATE", "DELETE" */
const char *trigger_time_name(uint8_t time);
const char *trigger_event_name(uint8_t event);
/* "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT" */
const char *routine_kind_name(enum ast_routine_kind kind);
/* The name of the object in the dictionary; for a trigger, of its table's. */
struct slice routine_key(struct arena *arena, enum ast_routine_kind kind, struct slice name);
/* With the database and a zero byte before it: what compiled programs are kept under. */
struct slice routine_full_key(struct arena *arena, struct slice database,
                              enum ast_routine_kind kind, struct slice name);
void routine_encode(const struct stored_routine *routine, struct buffer *out);
/* Slices are those of the bytes. */
MUST_USE bool routine_decode(struct reader *reader, struct arena *arena,
                             struct stored_routine *out);
/* Decodes the fields before the parameters, which needs no memory. Returns false unless `key` is
 * that of a procedure or a function. */
MUST_USE bool routine_peek(struct slice key, struct slice bytes, struct stored_routine *out);
/* A procedure, function or event, in the statement's arena. `bytes_out`: the whole object, or
 * NULL. */
bool routine_find(struct session *session, enum ast_routine_kind kind, const struct ast_name *name,
                  struct stored_routine *out, struct slice *bytes_out);
struct stored_triggers {
    struct stored_routine *items; /* in the order in which they run */
    uint32_t count, capacity;
};
/* Of a table; in the arena. */
void triggers_of(struct session *session, struct slice database, struct slice table,
                 struct arena *arena, struct stored_triggers *out);
void triggers_decode(struct slice bytes, struct arena *arena, struct stored_triggers *out);
void triggers_encode(const struct stored_triggers *triggers, struct buffer *out);
bool table_has_triggers(struct session *session, struct slice database, struct slice table);
/* By its name, which is one in its database; the others of its table are in *all_out. */
bool trigger_find(struct session *session, struct slice database, struct slice name,
                  struct stored_triggers *all_out, uint32_t *place_out);
/* "CREATE DEFINER=`a`@`b` " */
void routine_put_creator(const struct stored_routine *routine, struct buffer *out);
/* "CREATE DEFINER=`a`@`b` PROCEDURE `c`() .." */
struct slice routine_show_create(const struct stored_routine *routine, struct arena *arena);
/* May the session run it, or change it? 1370. */
MUST_USE enum status routine_check(struct session *session, uint64_t privilege,
                                   struct slice database, const struct stored_routine *routine);

#endif
