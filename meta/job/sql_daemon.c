/* sql_daemon.c: tracks which dictionary versions the SQL daemons use, so that a schema change knows
 * when no statement needs an old table definition any more (V3). */
#include "meta/job/sql_daemon.h"
#include "meta/core/context.h"
#include "meta/core/mediator.h"
#include "meta/job/ddl_state.h"

struct sql_daemon *sql_daemon_of(struct controller *controller, uint16_t node) {
    struct sql_daemon *daemon = map_find(&controller->ddl_state->daemons, node);
    if (daemon != NULL) return daemon;
    daemon = arena_new(&controller->controller_arena, struct sql_daemon);
    daemon->node = node;
    map_open(&daemon->outdated, controller->options.source);
    map_put(&controller->ddl_state->daemons, node, daemon);
    return daemon;
}

void sql_daemon_on_learned(struct controller *controller, struct sql_daemon *daemon,
                           const struct learned *learned) {
    if (learned->version >= daemon->learned_version) {
        daemon->kept_version = learned->kept_version;
        daemon->kept_table_id_end = learned->kept_table_id_end;
    }
    struct reader reader = reader_of(learned->outdated);
    struct map outdated;
    map_open(&outdated, controller->options.source);
    while (reader_left(&reader) >= sizeof(uint32_t))
        map_put(&outdated, reader_u32(&reader), daemon);
    /* Ignore delayed reports. A daemon's dictionary version only rises, and within a version the
     * set of tables whose old definitions it uses only shrinks (PIN-1). Version 0 requests the
     * whole dictionary. */
    bool is_newer = learned->version == daemon->learned_version
                        ? outdated.count < daemon->outdated.count
                        : learned->version > daemon->learned_version;
    if (!is_newer && learned->version != 0) {
        map_close(&outdated);
        return;
    }
    map_close(&daemon->outdated);
    daemon->outdated = outdated;
    daemon->learned_version = learned->version;
}

bool sql_daemons_have_released(struct controller *controller, uint32_t version,
                               const uint32_t *table_ids, uint32_t count) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role != ROLE_SQL || !node->is_live) continue;
        const struct sql_daemon *daemon = sql_daemon_of(controller, node->node);
        if (!controller_has_registered(controller, node->node) || daemon->learned_version < version)
            return false;
        for (uint32_t j = 0; j < count && daemon->outdated.count > 0; j++)
            if (map_find(&daemon->outdated, table_ids[j]) != NULL) return false;
    }
    return true;
}

bool sql_daemons_keep(struct controller *controller, const struct meta_drop *drop) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role != ROLE_SQL || !node->is_live) continue;
        const struct sql_daemon *daemon = sql_daemon_of(controller, node->node);
        /* A daemon that has not reported yet might be taking a backup, so assume that it is. */
        if (daemon->learned_version == 0) return true;
        if (drop->version > daemon->kept_version && drop->table_id < daemon->kept_table_id_end)
            return true;
    }
    return false;
}

bool sql_daemons_have_learned(struct controller *controller, uint32_t version) {
    return sql_daemons_have_released(controller, version, NULL, 0);
}
