/* sql/catalog/catalog.h: what the dictionary version that a statement holds says: databases,
 * tables, views, columns.
 */
#ifndef SQL_CATALOG_CATALOG_H
#define SQL_CATALOG_CATALOG_H

#include "sql/bind/bind.h"
#include "sql/session/session.h"

struct catalog {
    struct bind_catalog base;
    struct session *session;
    uint8_t is_constant; /* a variable's value became part of the plan: not to be kept */
};
/* A view, as kept under VIEW_PREFIX and its name (ddl/view.c). */
#define VIEW_PREFIX SLICE_LITERAL("view/")
struct view {
    struct slice definer;           /* `user`@`host` */
    struct slice database;          /* of names without one; may be empty */
    struct slice algorithm;         /* as written; empty: none */
    struct slice text;              /* a query */
    struct ast_identifiers columns; /* their names, when the definition lists them */
    uint8_t is_invoker;             /* SQL SECURITY INVOKER */
    uint8_t is_updatable;           /* when it was made */
    uint16_t collation;             /* of its maker's connection, which literals have */
    enum bind_view_check check;
};
struct slice view_encode(const struct view *view, struct arena *arena);
/* Slices are the dictionary version's, the list of columns is the statement's. */
bool view_find(struct session *session, struct slice database, struct slice name,
               struct view *view_out);
/* The account in `definer`; in the arena. */
void view_definer(const struct view *view, struct arena *arena, struct slice *user_out,
                  struct slice *host_out);
/* As the binder asks for it. */
struct bind_view view_as_found(struct session *session, const struct view *view);
struct slice view_show_create(struct session *session, const struct view *view, struct slice name);
/* Its columns, as of a table; in the statement's arena. */
const struct table_definition *view_definition(struct session *session, struct slice database,
                                               struct slice name);
/* Fails with ER_VIEW_INVALID (1356) if view_definition() found no columns, which happens when a
 * table, column or function of the view is missing. */
MUST_USE enum status view_check_definition(struct session *session,
                                           const struct table_definition *definition);
void catalog_open(struct catalog *catalog, struct session *session);
/* Makes the binder refuse each name on which the principal lacks privileges, before its lookup. */
void catalog_require_privileges(struct catalog *catalog);
/* The database that a name means, or 1046. */
MUST_USE enum status catalog_database(struct session *session, struct slice schema,
                                      struct slice *database_out);
/* 1146 when there is none. */
MUST_USE enum status catalog_table(struct session *session, const struct ast_name *name,
                                   const struct table **table_out);
/* The same for statements that report a view as ER_WRONG_OBJECT instead of as a missing table. */
MUST_USE enum status catalog_base_table(struct session *session, const struct ast_name *name,
                                        const struct table **table_out);
/* By the names of a session: its temporary tables come first. NULL: there is none. */
const struct table *catalog_find(const struct session *session, struct slice database,
                                 struct slice name);
/* The next value of the table's AUTO_INCREMENT counter, at most its column's largest. May
 * suspend. */
uint64_t catalog_counter(struct session *session, const struct table *table);
bool catalog_is_virtual(struct slice database);
/* The database and the id of the table that was made for one statement. A name that the server
 * keeps for itself ends with a space, because the name of a database, table or view cannot. */
#define FRAME_DATABASE SLICE_LITERAL("#own ")
#define FRAME_TABLE_ID UINT64_MAX
/* Returns a name that can only mean this table, for a statement that the server builds. */
struct ast_name catalog_name_of(const struct table_definition *table, struct arena *arena);
bool catalog_is_own(const struct session *session, struct slice database);
/* The object that a view is; its bytes are view.c's. */
bool catalog_view(struct session *session, struct slice database, struct slice name,
                  struct slice *bytes_out);

/* What the binder works with in this session; parameters are the caller's to add. */
struct bind_input catalog_bind_input(const struct catalog *catalog, struct arena *arena);

/* ---- temporary.c ---- */

const struct table *temporary_find(const struct session *session, struct slice database,
                                   struct slice name);
/* The definition is copied; the name is free among them. 1114. */
MUST_USE enum status temporary_create(struct session *session,
                                      const struct table_definition *definition,
                                      const struct table **table_out);
void temporary_drop(struct session *session, const struct table *table);
void temporary_rename(struct session *session, const struct table *table, struct slice database,
                      struct slice name);
/* No transaction is open. */
void temporary_close_all(struct session *session);
/* Does the statement name a table that a temporary one of this session hides? */
bool temporary_hides(const struct session *session, const struct bound_statement *bound);

/* ---- dictionary.c ---- */

/* Gives the change to meta with the statement's dictionary version let go, and takes the new one.
 * PUT_OBJECT and DROP_OBJECT are refused with OLD_SCHEMA only when the caller says what they are
 * based on. KILL does not interrupt it if the statement has changed the dictionary before.
 * (fiber) */
MUST_USE enum status dictionary_change(struct session *session, struct ddl_change *change);
/* Ends a change that was answered BUSY (cluster_ddl_copied); no version is held meanwhile. */
MUST_USE enum status dictionary_copied(struct session *session, const struct ddl_copying *copying,
                                       enum status outcome);
uint16_t database_collation(struct session *session, struct slice database);
/* The session uses it from now on; empty: none. collation_database and its partner follow. */
void database_use(struct session *session, struct slice name);
/* What is kept as the database's object. */
struct slice database_options_encode(struct session *session, uint16_t collation);

/* ---- column.c ---- */

/* COLUMN_DEFAULT: text or NULL. */
struct value column_default(const struct column_definition *column, struct arena *arena);
/* A default that is a value, as it stands in a statement but for quotes. */
struct slice column_default_text(const struct column_definition *column, struct arena *arena);
/* "PRI", "UNI", "MUL" or "". */
const char *column_key(const struct table_definition *definition, uint32_t column);
/* "auto_increment", "DEFAULT_GENERATED on update CURRENT_TIMESTAMP" ... */
struct slice column_extra(const struct column_definition *column, struct arena *arena);
/* "select,insert,update,references": what the session holds. */
struct slice column_privileges(struct session *session, const struct table_definition *definition,
                               uint32_t column, struct arena *arena);
/* ENUM: characters of the longest name; SET: of all of them with commas. */
uint32_t column_members_length(const struct column_type *type);
/* "CURRENT_TIMESTAMP(3)" */
struct slice column_now_text(const struct column_type *type, struct arena *arena);

#endif
