/* table_constraint.c: committing or rolling back the pending constraints of a table definition.
 *
 * While ALTER TABLE adds constraints, one definition describes both the old and the new table. The
 * pending constraints have a state other than public (table.h), and everything else is unchanged.
 *
 *   pending change                 rolled back       committed
 *   a new CHECK or FOREIGN KEY     absent            public
 *   ALTER CHECK .. ENFORCED        NOT ENFORCED      ENFORCED
 */
#include "row/table/table.h"

bool table_has_constraint(const struct table_definition *table, enum constraint_state state) {
    for (uint32_t i = 0; i < table->check_count; i++)
        if (table->checks[i].state == state) return true;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        if (table->foreign_keys[i].state == state) return true;
    return false;
}

bool table_has_pending_constraints(const struct table_definition *table) {
    return table_has_constraint(table, CONSTRAINT_UNVALIDATED) ||
           table_has_constraint(table, CONSTRAINT_UNUSED) ||
           table_has_constraint(table, CONSTRAINT_TRUSTED);
}

enum side { SIDE_WITHOUT, SIDE_WITH };

static void checks_resolve_pending(struct table_definition *table, enum side side,
                                   struct arena *arena) {
    struct check_definition *kept = arena_array(arena, struct check_definition, table->check_count);
    uint16_t count = 0;
    for (uint32_t i = 0; i < table->check_count; i++) {
        struct check_definition check = table->checks[i];
        bool is_pending = check.state != CONSTRAINT_PUBLIC;
        if (is_pending && side == SIDE_WITHOUT && check.is_enforced) continue;
        if (is_pending && side == SIDE_WITH) check.is_enforced = 1;
        check.state = CONSTRAINT_PUBLIC;
        kept[count++] = check;
    }
    table->checks = kept;
    table->check_count = count;
}

static void foreign_keys_resolve_pending(struct table_definition *table, enum side side,
                                         struct arena *arena) {
    struct foreign_key_definition *kept =
        arena_array(arena, struct foreign_key_definition, table->foreign_key_count);
    uint16_t count = 0;
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        if (table->foreign_keys[i].state != CONSTRAINT_PUBLIC && side == SIDE_WITHOUT) continue;
        kept[count] = table->foreign_keys[i];
        kept[count++].state = CONSTRAINT_PUBLIC;
    }
    table->foreign_keys = kept;
    table->foreign_key_count = count;
}

static struct table_definition table_resolve_pending(const struct table_definition *table,
                                                     enum side side, struct arena *arena) {
    struct table_definition settled = *table;
    if (!table_has_pending_constraints(table)) return settled;
    checks_resolve_pending(&settled, side, arena);
    foreign_keys_resolve_pending(&settled, side, arena);
    return settled;
}

struct table_definition table_without_pending(const struct table_definition *table,
                                              struct arena *arena) {
    struct table_definition settled = table_resolve_pending(table, SIDE_WITHOUT, arena);
    settled.shadow = NULL;
    return settled;
}

struct table_definition table_with_pending(const struct table_definition *table,
                                           struct arena *arena) {
    return table_resolve_pending(table, SIDE_WITH, arena);
}
