/* pin.c: pins the table definitions that a statement uses, so that schema changes of these tables,
 * and of no others, wait for the statement (V3, cluster/dictionary/pin.c).
 *
 * A statement pins the tables that it names and those that it can reach through foreign keys. The
 * statements of its triggers and functions add their pins when they first run. All pins last until
 * the outermost statement ends.
 */
#include "cluster/dictionary.h"
#include "sql/query/private.h"
#include "sql/query/transaction.h"

#define NEED_CHANGE (NEED_INSERT | NEED_UPDATE | NEED_DELETE)

static bool pin(struct session *session, const struct table *table, enum pin_kind kind) {
    return table == NULL || schema_pin(session_cluster(session), &session->pins, table, kind);
}

static bool pin_parents(struct session *session, const struct table *table) {
    const struct table_definition *definition = table->definition;
    for (uint32_t i = 0; i < definition->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &definition->foreign_keys[i];
        if (!pin(session, schema_table(session->schema, key->database, key->table), PIN_DEFINITION))
            return false;
    }
    return true;
}

static bool pin_children(struct session *session, const struct table *table) {
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct table_child_key *child_key = &table->child_keys[i];
        const struct table *child = schema_table_by_id(session->schema, child_key->table_id);
        if (child == NULL) continue;
        const struct foreign_key_definition *key =
            &child->definition->foreign_keys[child_key->foreign_key];
        bool writes = foreign_key_action_writes(key->on_delete) ||
                      foreign_key_action_writes(key->on_update) ||
                      table_expires(child->definition); /* FOREIGN-KEY-9 */
        if (!pin(session, child, writes ? PIN_CHILD_KEYS : PIN_DEFINITION)) return false;
    }
    return true;
}

/* Returns false if one of the definitions is outdated. */
static bool pin_all(struct session *session, const struct bound_statement *bound) {
    const struct schema_pins *pins = &session->pins;
    bool follows_keys = bound->kind != BOUND_QUERY && session->settings->checks_foreign_keys;
    uint32_t next = pins->count;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if (access->base == NULL) continue;
        uint32_t changes = follows_keys ? access->privileges & NEED_CHANGE : 0;
        bool removes_keys = (changes & (NEED_UPDATE | NEED_DELETE)) != 0;
        if (!pin(session, access->base, removes_keys ? PIN_CHILD_KEYS : PIN_DEFINITION))
            return false;
        if (changes == NEED_INSERT && !pin_parents(session, access->base)) return false;
    }
    /* Follow the foreign keys breadth first, with the new pins as the queue. */
    for (; follows_keys && next < pins->count; next++) {
        const struct schema_pin pinned = pins->items[next];
        if (pinned.kind != PIN_CHILD_KEYS) continue;
        if (!pin_parents(session, pinned.table) || !pin_children(session, pinned.table))
            return false;
    }
    return true;
}

enum status pin_accesses(struct session *session, const struct bound_statement *bound) {
    uint32_t kept_count = session->pins.count;
    if (pin_all(session, bound)) return STATUS_OK;
    schema_unpin(session_cluster(session), &session->pins, kept_count);
    if (session->transaction->is_running)
        return diagnostics_status(session->frame->diagnostics, STATUS_OLD_SCHEMA);
    session_renew_schema(session);
    return STATUS_OLD_SCHEMA;
}
