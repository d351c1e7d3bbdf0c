/* row/table/implicit_index.h: the mark of an index that MySQL has made for a foreign key.
 *
 * SQL cannot declare such an index with a name of its own. `tessera import` gives it this comment,
 * which a session that installs a source's definitions turns into index_definition.is_implicit.
 */
#ifndef ROW_TABLE_IMPLICIT_INDEX_H
#define ROW_TABLE_IMPLICIT_INDEX_H

#define IMPLICIT_INDEX_COMMENT "tessera: made for a foreign key"

#endif
