/* ddl/trigger.c: what becomes of a table's triggers when the table goes, or gets another name.
 *
 * They are an object of their own (catalog/routine.h). With a new name it goes in the same change:
 * nobody meets the new table of the old name with triggers that were another's. The change also
 * names what has none: meta refuses it when somebody has made some since. A dropped table's
 * goes behind it; when that does not come to pass because the daemon ends in between, the next
 * table of the name clears it away.
 */
#include "sql/catalog/routine.h"
#include "sql/ddl/ddl.h"

enum status ddl_triggers_drop(struct session *session, struct slice database, struct slice table) {
    struct arena *arena = session->frame->arena;
    if (!table_has_triggers(session, database, table)) return STATUS_OK;
    struct ddl_change change = {.kind = DDL_DROP_OBJECT,
                                .database = arena_copy(arena, database),
                                .name = routine_key(arena, AST_TRIGGER, table)};
    enum status status = dictionary_change(session, &change);
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? STATUS_OK
                                                             : ddl_refused(session, status);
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
