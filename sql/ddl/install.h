/* install.h: prepares entries of another cluster's data dictionary for this one (B2).
 *
 * A restore and the replay of Tessera's binlog copy the state of the source's dictionary. The
 * source has validated that state, under settings and beside objects that may be gone now. So these
 * functions evaluate no SQL, and accept an invalid view or a grant on a dropped table. They check
 * that the untrusted bytes are well-formed, give them their local names, and check the caller's
 * privileges. The caller sends the results to dictionary_change, in one list if they are atomic.
 *
 * The results are in the frame's arena. A function that fails has reported its error.
 */
#ifndef SQL_DDL_INSTALL_H
#define SQL_DDL_INSTALL_H

#include "row/table/backup_item.h"
#include "sql/catalog/catalog.h"

/* The status that an enabled event gets. */
enum install_events { INSTALL_EVENTS_KEPT, INSTALL_EVENTS_DISABLED, INSTALL_EVENTS_ON_REPLICA };

/* Where an entry goes. A zeroed target keeps the entry as it is. */
struct install_target {
    /* The local database, or empty for the entry's own. The parents of foreign keys and the default
     * database of a view follow if they were in the entry's own. */
    struct slice database;
    struct slice table; /* The local name of a table or of the table of triggers, or empty. */
    /* The table is a copy beside its original. It has no foreign keys, which would act on other
     * tables, and its CHECK constraints get generated names. */
    bool is_copy;
    enum install_events events;
};

/* Decodes a table definition in its settled form (row/table/table_settle.h). It keeps the source's
 * ids of the table, its columns, indexes and partitions. DDL_CREATE_TABLE assigns all of them anew,
 * except those of the columns. */
MUST_USE enum status install_table(struct session *session, struct slice bytes,
                                   const struct install_target *target,
                                   struct table_definition **definition_out);
/* Checks a foreign key of a table that returns against its parent, as CREATE TABLE would. The
 * function is in foreign_key_fit.c. */
MUST_USE enum status install_check_parent(struct session *session,
                                          const struct table_definition *child,
                                          struct foreign_key_definition key);
/* Checks the privileges to create the table, and that its constraints' names are free. */
MUST_USE enum status install_check_new_table(struct session *session,
                                             const struct table_definition *definition);

/* Finds the kind of a dictionary object. An empty `key` names the options of the database. Returns
 * false for an object that belongs to its cluster alone, such as a table lock or a channel. */
bool install_kind_of(struct slice database, struct slice key, enum backup_item_kind *kind_out);
/* Checks a change of the kind DDL_ADD_OBJECT, DDL_PUT_OBJECT or DDL_DROP_OBJECT, and rewrites its
 * database, name and object for the target. */
MUST_USE enum status install_object(struct session *session, const struct install_target *target,
                                    struct pack_change *change_io);
/* Returns whether the principal holds every privilege, with the right to grant it. */
bool install_may_grant_all(struct session *session);
/* Checks that the principal could make a change from install_object with SQL statements. */
MUST_USE enum status install_authorize(struct session *session, const struct pack_change *change);

/* Reports foreign bytes that are malformed. */
MUST_USE enum status install_refuse(struct session *session);

#endif
