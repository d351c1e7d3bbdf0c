/* spatial.h: converts SPATIAL keys between their stored form and the form that DDL edits.
 *
 * While a table is edited, each SPATIAL key has the kind INDEX_SPATIAL, and its first part is the
 * spatial column. A key that has entries has a second part, which is its hidden column of cells
 * (row/table/spatial_key.h).
 */
#ifndef SQL_DDL_SPATIAL_H
#define SQL_DDL_SPATIAL_H

#include "row/table/spatial_key.h"
#include "sql/ddl/ddl.h"

/* Gives the SPATIAL keys of `table`, which was loaded from `stored`, the form for editing. */
void ddl_spatial_keys_open(struct ddl_table *table, const struct table_definition *stored);
/* Treats the keys without entries as new ones, so that they get entries if they can. */
void ddl_spatial_keys_renew(struct ddl_table *table);
/* Adds the hidden columns of new keys and updates those of the others. A key whose spatial column
 * was dropped is dropped too. */
void ddl_spatial_keys_refresh(struct ddl_table *table);
/* Returns an index in its stored form. */
struct index_definition ddl_spatial_key_stored(struct index_definition index);

#endif
