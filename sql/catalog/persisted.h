/* sql/catalog/persisted.h: SET PERSIST: system variables as the whole cluster has them.
 * See NOTES: System variables.
 */
#ifndef SQL_CATALOG_PERSISTED_H
#define SQL_CATALOG_PERSISTED_H

#include "cluster/cluster.h"
#include "sql/session/session.h"

/* From when the value is in force: at once, everywhere, or in daemons that start from now on. */
enum persisted_from { PERSISTED_FROM_NOW, PERSISTED_FROM_START };

struct persisted_list; /* what a daemon has taken over so far */
struct persisted_list *persisted_list_open(struct arena *arena);
/* Takes over what is new in a newer version of the dictionary. */
void persisted_renew_slow(struct sql_server *server, const struct schema *schema);
/* The variable has a value of this kind here. */
bool persisted_is_taken(const struct persisted_list *list, enum variable variable);
/* Returns false in safe mode. */
bool persisted_is_loaded(const struct sql_server *server);
uint32_t persisted_version(const struct persisted_list *list);
static inline void persisted_renew(struct sql_server *server, const struct schema *schema) {
    if (schema_version(schema) > persisted_version(server->persisted))
        persisted_renew_slow(server, schema);
}
/* Of a value that another daemon has checked, maybe of another release: it fits here, too. */
bool persisted_is_legal(struct sql_server *server, enum variable variable,
                        const struct value *value);
/* The value is legal. Returns when it is in force. (fiber) */
MUST_USE enum status persisted_put(struct session *session, enum variable variable,
                                   const struct value *value, enum persisted_from from);
/* RESET PERSIST: what is in force stays until a daemon starts. An empty name: all. (fiber) */
MUST_USE enum status persisted_forget(struct session *session, struct slice name);
bool persisted_has(const struct session *session, struct slice name);

#endif
