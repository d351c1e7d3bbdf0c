/* tool/compare/listing.h: the tables of a MySQL server or a cluster, as SQL shows them.
 *
 * A function that returns bool returns false after it has printed why it failed. All results are in
 * the link's arena.
 */
#ifndef TOOL_COMPARE_LISTING_H
#define TOOL_COMPARE_LISTING_H

#include "row/table/backup_item.h"
#include "row/table/table.h"
#include "tool/link/query.h"

/* A condition on mysql.user. Each server has its own system accounts and root@localhost. */
#define COPIED_ACCOUNTS                                                                            \
    "NOT (host = 'localhost' AND user IN ('root', 'mysql.sys', 'mysql.session', "                  \
    "'mysql.infoschema'))"

/* The objects that a command works on. The databases of the system are never among them. */
struct choice {
    const char *const *databases;
    uint32_t database_count; /* 0 means all. */
    const char *table;       /* NULL means all. */
};
bool choice_has_database(const struct choice *choice, const char *database);
static inline bool choice_has_table(const struct choice *choice, const char *name) {
    return choice->table == NULL || strcmp(choice->table, name) == 0;
}

/* Reads mysql://USER[:PASSWORD]@HOST[:PORT][/DATABASE,...] into zeroed structs. */
bool listing_parse_url(struct arena *arena, const char *text, struct sql_servers *servers,
                       struct choice *choice);

struct server_table {
    const char *database, *name, *title; /* The title is the quoted full name. */
    const char *engine;
    const char *obstacle;        /* Says why the definition is not exact, or is NULL. */
    bool has_unverified_members; /* LISTING-2 */
    uint64_t estimated_rows, estimated_bytes;
    /* It has the columns with their types and options, the primary key and the time to live. The
     * members of an ENUM or SET are in UTF-8. */
    struct table_definition definition;
};
struct listing {
    const char **databases;
    struct server_table *tables; /* They are sorted by the bytes of their two names. */
    uint32_t database_count, table_count, table_capacity;
};

bool listing_read(struct query_link *link, const struct choice *choice,
                  struct listing *listing_out);
/* A server hides objects from an account without any error. This finds out whether the link's
 * account has a privilege on all chosen databases, directly or through its roles. */
bool listing_has_privilege(struct query_link *link, const struct choice *choice,
                           const char *privilege, bool *has_out);
/* Returns the table with this name, or NULL. */
const struct server_table *listing_find(const struct listing *listing, const char *database,
                                        const char *name);
/* Returns the SQL of an ENUM or SET type, such as enum('a','b'). */
const char *listing_members_text(const struct column_type *type, struct arena *arena);
/* Returns whether the type has a member that MySQL cannot describe as a default. */
bool listing_loses_default(const struct column_type *type);
/* Reads the constant default of a FLOAT, ENUM or SET as an exact literal. That is NULL if the
 * default is empty or the server does not reveal it. */
bool listing_read_default(struct query_link *link, const struct server_table *table,
                          const struct column_definition *column, const char **literal_out);
/* Prints one note if any table has unverified members. */
void listing_note_unverified(const struct query_link *link, const struct listing *listing);

#endif
