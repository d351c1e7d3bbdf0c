/* pin.c: tracks which table definitions the running statements of this SQL daemon use.
 *
 * A schema change takes its next step when no statement uses an outdated definition of its table
 * (V3). A statement therefore pins the definitions with which it reads or writes rows, and the
 * daemon tells the controller which of the pinned ones are outdated.
 *
 *   (PIN-1) An outdated definition gets no new pin. So a report stays true: if it does not list a
 *       table, no statement will ever use a definition of it from before the reported version.
 *   (PIN-2) The daemon reports after each new dictionary version, and when an outdated definition
 *       loses its last pin. Other statements cause no message.
 *   (PIN-3) A pin keeps its table in memory, even if the dictionary version is released first.
 */
#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "wire/pack.h"

static bool child_keys_are_equal(const struct table *a, const struct table *b) {
    if (b == NULL || a->child_key_count != b->child_key_count) return false;
    for (uint32_t i = 0; i < a->child_key_count; i++)
        if (a->child_keys[i].table_id != b->child_keys[i].table_id ||
            a->child_keys[i].foreign_key != b->child_keys[i].foreign_key)
            return false;
    return true;
}

/* Compares a table with its entry in the newest dictionary version. The entries can differ although
 * their contents are equal (DICTIONARY-SCHEMA-3, DICTIONARY-SCHEMA-4). */
static void table_compare(const struct schema *newest, struct schema_table *table) {
    const struct schema_entry *entry = cow_map_find(&newest->ids, table->entry);
    bool is_same = entry == table->entry;
    bool is_equal = is_same || (entry != NULL && slice_equal(entry->bytes, table->entry->bytes));
    bool has_children =
        is_same || (is_equal && child_keys_are_equal(&table->table,
                                                     schema_table_by_id(newest, entry->table_id)));
    table->is_outdated[PIN_DEFINITION] = !is_equal;
    table->is_outdated[PIN_CHILD_KEYS] = !has_children;
    table->compared_version = newest->version;
}

static bool table_is_outdated(const struct schemas *schemas, struct schema_table *table,
                              enum pin_kind kind) {
    if (table->compared_version != schemas->newest->version) table_compare(schemas->newest, table);
    return table->is_outdated[kind];
}

bool schema_pin(struct cluster *cluster, struct schema_pins *pins, const struct table *table,
                enum pin_kind kind) {
    if (table->past != NULL) return true; /* No schema change can alter the past. */
    struct schema_table *own = (struct schema_table *)(uintptr_t)schema_table_of(table);
    for (uint32_t i = 0; i < pins->count; i++)
        if (pins->items[i].table == table && pins->items[i].kind >= kind) return true;
    if (table_is_outdated(&cluster->schemas, own, kind)) return false;
    if (!list_holds(&own->pinned_link)) {
        list_push_last(&cluster->schemas.pinned, &own->pinned_link);
        own->entry->ref_count++;
    }
    own->pin_counts[kind]++;
    pins->items =
        array_grow(pins->arena, pins->items, pins->count, &pins->capacity, sizeof *pins->items);
    pins->items[pins->count++] = (struct schema_pin){table, kind};
    return true;
}

bool schema_pin_is_outdated(const struct cluster *cluster, const struct schema_pin *pin) {
    struct schema_table *table = (struct schema_table *)(uintptr_t)schema_table_of(pin->table);
    return table_is_outdated(&cluster->schemas, table, pin->kind);
}

static void table_unlink(struct schemas *schemas, struct schema_table *table) {
    list_remove(&table->pinned_link);
    schema_entry_release(schemas->source, table->entry);
}

void schema_unpin(struct cluster *cluster, struct schema_pins *pins, uint32_t kept_count) {
    struct schemas *schemas = &cluster->schemas;
    bool is_report_due = false;
    while (pins->count > kept_count) {
        const struct schema_pin *pin = &pins->items[--pins->count];
        struct schema_table *table = (struct schema_table *)(uintptr_t)schema_table_of(pin->table);
        if (--table->pin_counts[pin->kind] > 0) continue;
        is_report_due |= table->is_outdated[pin->kind];
        if (table->pin_counts[PIN_DEFINITION] + table->pin_counts[PIN_CHILD_KEYS] == 0)
            table_unlink(schemas, table);
    }
    if (!is_report_due) return;
    schemas->reported_version = 0;
    cluster_report_schema(cluster);
}

struct slice schemas_list_outdated(struct schemas *schemas, struct arena *arena) {
    struct buffer ids = buffer_of(arena);
    LIST_EACH(link, &schemas->pinned) {
        struct schema_table *table = CONTAINER_OF(link, struct schema_table, pinned_link);
        enum pin_kind kind =
            table->pin_counts[PIN_CHILD_KEYS] > 0 ? PIN_CHILD_KEYS : PIN_DEFINITION;
        if (!table_is_outdated(schemas, table, kind) || PLANTED(IGNORE_PINS)) continue;
        const struct table_definition *definition = table->table.definition;
        struct physical_table physical = {0};
        pack_u32(&ids, (uint32_t)definition->id);
        while (table_next_physical(definition, &physical))
            if (physical.id != definition->id) pack_u32(&ids, (uint32_t)physical.id);
    }
    return buffer_slice(&ids);
}

void schemas_drop_pins(struct schemas *schemas) {
    LIST_EACH(link, &schemas->pinned)
    table_unlink(schemas, CONTAINER_OF(link, struct schema_table, pinned_link));
}
