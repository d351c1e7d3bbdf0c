/* sql/catalog/tablespace.h: tablespaces and log file groups, which are names in the dictionary.
 *
 * Tessera creates none of the files. It records them because the
 * scripts and dumps for NDB create them, look for them in information_schema.FILES, and name them
 * in table definitions.
 *
 *   (TABLESPACE-1) All of them are one dictionary object. The controller refuses a change of an
 *       object that has changed meanwhile, so the rules between them hold across SQL daemons.
 *   (TABLESPACE-2) A table can name a missing tablespace, because CREATE TABLE can race with DROP
 *       TABLESPACE, and a replica may have filtered the tablespace out. Such a name is not shown,
 *       so a printed definition always loads again.
 */
#ifndef SQL_CATALOG_TABLESPACE_H
#define SQL_CATALOG_TABLESPACE_H

#include "sql/session/session.h"

#define TABLESPACES_OBJECT SLICE_LITERAL("tablespaces")

#define TABLESPACE_COUNT_MAX      256 /* This includes the log file groups. */
#define TABLESPACE_FILE_COUNT_MAX 1024

/* The values are stored. */
enum tablespace_kind {
    TABLESPACE_OF_INNODB = 0,
    TABLESPACE_OF_NDB = 1,
    TABLESPACE_LOGFILE_GROUP = 2,
};

struct tablespace_file {
    struct slice name;
    uint64_t initial_bytes;
};

/* A tablespace or a log file group. The two have separate names. */
struct tablespace {
    enum tablespace_kind kind;
    struct slice name;
    struct slice group;  /* The log file group of an NDB tablespace. */
    uint64_t unit_bytes; /* EXTENT_SIZE, or the UNDO_BUFFER_SIZE of a log file group. */
    struct tablespace_file *files;
    uint32_t file_count, file_capacity;
};

/* The entries are in the order of their creation, so a group precedes its tablespaces. */
struct tablespaces {
    struct tablespace *items;
    uint32_t count, capacity;
};

static inline bool tablespace_is_group(const struct tablespace *tablespace) {
    return tablespace->kind == TABLESPACE_LOGFILE_GROUP;
}

/* Returns false if the bytes are malformed. The entries point into them and into `arena`. */
bool tablespaces_decode(struct slice bytes, struct arena *arena, struct tablespaces *all_out);
/* Copies all entries of the session's dictionary version into the frame's arena. */
struct tablespaces tablespaces_read(struct session *session);
/* Replaces the entries. Returns the status of dictionary_change, which is OLD_SCHEMA if another
 * session has changed them since the session's dictionary version. */
MUST_USE enum status tablespaces_write(struct session *session, const struct tablespaces *all);
/* These two return the entry with exactly that name, or NULL. */
struct tablespace *tablespaces_find(const struct tablespaces *all, struct slice name);
struct tablespace *tablespaces_find_group(const struct tablespaces *all, struct slice name);

/* Returns whether the name is that of one of InnoDB's built-in tablespaces, or is reserved for
 * them.
 */
bool tablespace_name_is_reserved(struct slice name);
/* Returns whether a table definition can store and print the name, which it does without
 * escapes. */
bool tablespace_name_is_plain(struct slice name);
/* Returns whether CREATE TABLESPACE has created this name. */
bool tablespace_exists(struct session *session, struct slice name);
/* Returns the tablespace that is shown for a table, or an empty slice (TABLESPACE-2). */
struct slice tablespace_of_table(struct session *session, const struct table_definition *table);
/* Prints statement `number` of those that create the entry again. There is one for each file, but
 * at least one. */
struct slice tablespace_statement(const struct tablespace *entry, uint32_t number,
                                  struct arena *arena);

#endif
