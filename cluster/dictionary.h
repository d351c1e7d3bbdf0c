/* cluster/dictionary.h: lookups in the SQL daemon's copy of the data dictionary.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_DICTIONARY_H
#define CLUSTER_DICTIONARY_H

#include "base/status.h"
#include "base/wait.h"

struct cluster;
struct table;
struct table_child_key;

/* One immutable, reference-counted version of the data dictionary. A statement holds a version
 * while it runs. That keeps the version in memory, but delays no schema change (see schema_pin). */
struct schema;

/* Counters for the cache of decoded table definitions (DICTIONARY-SCHEMA-3). */
struct schema_counts {
    uint64_t opened, closed;
    uint64_t hits;      /* Lookups that found the table already decoded. */
    uint64_t overflows; /* How often the cache was emptied because it held too many tables. */
    uint64_t listed;    /* The steps of the schema_next functions. */
};
struct schema_counts schema_counts(const struct cluster *cluster);

/* Takes a reference to the newest dictionary version. The caller must call schema_release. */
struct schema *schema_hold(struct cluster *cluster);
/* Takes one more reference to a version that the caller holds, and returns that version. */
struct schema *schema_share(struct schema *schema);
void schema_release(struct cluster *cluster, struct schema *schema);
/* Returns the newest dictionary version, which is valid until the fiber next waits. After the
 * controller has declared this daemon dead, it returns NULL until the daemon has registered again
 * and has a current dictionary, because the old one may be outdated (V5). */
const struct schema *schema_current(const struct cluster *cluster);
/* Suspends the fiber until schema_current has every change that any daemon had before the call. A
 * new table can be in use elsewhere before its CREATE returns. This reads from the system shard. */
MUST_USE enum status schema_catch_up(struct cluster *cluster, struct waiter *waiter);
uint32_t schema_version(const struct schema *schema);
/* Returns a number that grows with each version, and also with each copy of one version
 * (DICTIONARY-SCHEMA-3). A kept pointer to a table is valid only under the same number. */
uint32_t schema_serial(const struct schema *schema);
/* Returns the table, or NULL if there is none. Names are compared as bytes, as with
 * lower_case_table_names=0. The hidden copy that ALTER TABLE fills is found only by its id. */
const struct table *schema_table(const struct schema *schema, struct slice database,
                                 struct slice name);
const struct table *schema_table_by_id(const struct schema *schema, uint64_t table_id);
bool schema_has_database(const struct schema *schema, struct slice database);
/* Returns the number of foreign keys that reference this table name, and lists them in `arena`. The
 * table need not exist. */
uint32_t schema_child_keys(const struct schema *schema, struct slice database, struct slice name,
                           struct arena *arena, const struct table_child_key **child_keys_out);
enum constraint_kind { CONSTRAINT_CHECK = 'c', CONSTRAINT_FOREIGN_KEY = 'f' };
/* Returns the id of the table in `database` that has a constraint of this kind and name, or 0. */
uint64_t schema_constraint(const struct schema *schema, struct slice database,
                           enum constraint_kind kind, struct slice name);
/* Finds a dictionary object that shards do not see, such as a view, and returns its bytes. An empty
 * `name` finds the options of the database. Returns false if there is no such object. */
bool schema_object(const struct schema *schema, struct slice database, struct slice name,
                   struct slice *bytes_out);
/* The position of an iteration over the dictionary. The schema_next functions return entries in
 * name order, and false at the end. */
struct schema_cursor { /* A zeroed cursor is at the start. */
    uint32_t block, at;
    bool is_begun;
};
bool schema_next_database(const struct schema *schema, struct schema_cursor *cursor,
                          struct slice *name_out);
/* Returns only the name of the next table, because decoding every definition would make a listing
 * of many tables slow. Hidden tables are skipped. */
bool schema_next_table(const struct schema *schema, struct slice database,
                       struct schema_cursor *cursor, struct slice *name_out);
bool schema_next_object(const struct schema *schema, struct slice database,
                        struct schema_cursor *cursor, struct slice *name_out,
                        struct slice *bytes_out);
/* Returns a cursor for schema_next_object that starts at the first name at or after `name`. */
struct schema_cursor schema_seek_object(const struct schema *schema, struct slice database,
                                        struct slice name);
/* These do the same for schema_next_table and schema_next_database. */
struct schema_cursor schema_seek_table(const struct schema *schema, struct slice database,
                                       struct slice name);
struct schema_cursor schema_seek_database(const struct schema *schema, struct slice name);

#endif
