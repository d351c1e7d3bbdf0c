/* sql/session/table_access.h: the objects that statements and table locks name, and sets of them.
 */
#ifndef SQL_SESSION_TABLE_ACCESS_H
#define SQL_SESSION_TABLE_ACCESS_H

#include "base/arena.h"
#include "base/bytes.h"

/* The modes of a table lock. The values are stored in the dictionary. */
enum table_lock_mode { TABLE_LOCK_READ = 1, TABLE_LOCK_WRITE = 2, TABLE_LOCK_ALL_READ = 3 };

/* A table, view or stored routine that a statement wants to read, write or lock. An empty `table`
 * stands for all objects of the database. Both names are empty with TABLE_LOCK_ALL_READ, the global
 * read lock. A routine's name is a zero byte and its routine_key, which no table's name can be. */
struct table_access {
    struct slice database, table;
    enum table_lock_mode mode;
};

/* Returns whether the two accesses name a common table. Neither may be a TABLE_LOCK_ALL_READ. */
static inline bool table_access_overlaps(const struct table_access *a,
                                         const struct table_access *b) {
    return slice_equal(a->database, b->database) &&
           (a->table.size == 0 || b->table.size == 0 || slice_equal(a->table, b->table));
}

/* Returns whether two sessions cannot have both accesses at once. */
bool table_accesses_conflict(const struct table_access *a, const struct table_access *b);
struct table_access table_access_copy(const struct table_access *access, struct arena *arena);

/* Orders accesses by database and then by table. It has the signature that qsort needs. */
int table_access_compare(const void *a, const void *b);
/* Sorts the accesses, and keeps only the strongest one of each name. Returns how many are left. */
uint32_t table_accesses_sort(struct table_access *items, uint32_t count);
/* Searches a result of table_accesses_sort in logarithmic time. Returns the strongest access that
 * overlaps `wanted`, or NULL. If `wanted` is a whole database, it returns the first one in it. */
const struct table_access *table_accesses_find(const struct table_access *items, uint32_t count,
                                               const struct table_access *wanted);

#endif
