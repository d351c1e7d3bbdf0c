/* sql/common/primary_key.h: the key that MySQL presents as a table's primary key.
 *
 * In a table without a PRIMARY KEY, InnoDB clusters the rows by the first unique key whose parts
 * are whole, stored and NOT NULL columns. Editors and ORMs look for that key under the name PRI.
 * Tessera stores such a table under a hidden row id, so the choice only affects metadata and the
 * order in which a query reads the table.
 */
#ifndef SQL_COMMON_PRIMARY_KEY_H
#define SQL_COMMON_PRIMARY_KEY_H

#include "row/table/table.h"

/* Returns the table's PRIMARY KEY. Without one, returns the unique key that MySQL would show in its
 * place, or NULL if no key qualifies. */
const struct index_definition *primary_key_presented(const struct table_definition *table);

#endif
