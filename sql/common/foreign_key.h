/* sql/common/foreign_key.h: foreign keys: their text, and the two tables that one joins.
 *
 * A table's definition says where a row's parent is by names. A relation is what these mean in one
 * version of the dictionary.
 */
#ifndef SQL_COMMON_FOREIGN_KEY_H
#define SQL_COMMON_FOREIGN_KEY_H

#include "cluster/cluster.h"

struct relation {
    const struct foreign_key_definition *foreign_key;
    const struct table *child, *parent;            /* parent NULL: it is not there */
    uint16_t parent_columns[INDEX_PART_COUNT_MAX]; /* by place in the reference */
    uint32_t child_index, parent_index;            /* that begin with the columns, in their order */
};
/* False: there is no parent with such a key, or no index to find the children by. */
bool relation_resolve(const struct schema *schema, const struct table *child, uint32_t foreign_key,
                      struct relation *relation_out);
/* The first public index that begins with these columns in this order, or -1. UNIQUE: that has them
 * alone, and no two rows with the same. */
enum index_want { INDEX_WANT_FIRST, INDEX_WANT_UNIQUE };
int32_t index_on_columns(const struct table_definition *table, const uint16_t *columns,
                         uint16_t count, enum index_want want);

/* CONSTRAINT `c` FOREIGN KEY (`a`) REFERENCES `t` (`id`) ON DELETE CASCADE */
void foreign_key_print(struct buffer *out, const struct table_definition *child,
                       const struct foreign_key_definition *foreign_key);
/* The same behind "`db`.`shown`, ", as errors have it. */
const char *foreign_key_text(const struct table_definition *child, struct slice shown,
                             const struct foreign_key_definition *foreign_key, struct arena *arena);
/* "NO ACTION", "CASCADE" .. */
const char *foreign_key_action_text(uint8_t action);

#endif
