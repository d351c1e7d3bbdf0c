/* trigger.c: keeps a table's triggers in step with DROP TABLE and RENAME TABLE.
 *
 * The triggers of a table are one dictionary object, stored under the table's name
 * (catalog/routine.h). RENAME TABLE moves that object in the same change as the table, so no
 * statement can see a table with another table's triggers. The change also lists the tables that
 * have no triggers, and the controller refuses it if one has got some meanwhile.
 *
 * DROP TABLE removes the object in the same change as the table.
 */
#include "sql/catalog/routine.h"
#include "sql/ddl/ddl.h"

enum status ddl_triggers_check_move(struct session *session, struct slice database,
                                    struct slice table, struct slice new_database) {
    if (slice_equal(database, new_database) || !table_has_triggers(session, database, table))
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_TRG_IN_WRONG_SCHEMA);
}

struct ddl_moved ddl_triggers_move(struct session *session, const struct ddl_rename *rename,
                                   struct slice last) {
    struct arena *arena = session->frame->arena;
    struct ddl_moved moved = {.name = routine_key(arena, AST_TRIGGER, rename->name)};
    if (!table_has_triggers(session, rename->database, rename->name)) return moved;
    struct stored_triggers triggers;
    struct buffer bytes = buffer_of(arena);
    triggers_of(session, rename->database, rename->name, arena, &triggers);
    for (uint32_t t = 0; t < triggers.count; t++) triggers.items[t].table = last;
    triggers_encode(&triggers, &bytes);
    moved.new_name = routine_key(arena, AST_TRIGGER, last);
    moved.object = buffer_slice(&bytes);
    return moved;
}
