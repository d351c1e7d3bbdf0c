/* scale_memory.c: changes the storage daemons' shares of the host's memory.
 *
 * A daemon gets its memory when it starts, so a running one may have more than its share.
 *
 *   (SCALE-MEMORY-1) A running daemon admits only the rows that its next start can recover. It is
 *       therefore told of a smaller share before cluster.conf records it, and refuses that share if
 *       its rows are too large.
 *   (SCALE-MEMORY-2) A larger share is recorded first, for the same reason.
 */
#include <stdio.h>

#include "io/log.h"
#include "server/process/process.h"
#include "tool/link/status_request.h"
#include "tool/members/scale.h"

static bool limit_ask(struct scale *scale, const struct deployment_node *node, uint64_t bytes) {
    const struct admin request = {.command = ADMIN_LIMIT_MEMORY, .number = bytes};
    return request_command(&scale->call.deployment, node, &request, &scale->arena) == STATUS_OK;
}

/* Lists the storage daemons of cluster.conf that may have rows and are going to stay. */
static uint32_t staying_nodes(const struct deployment *deployment,
                              struct deployment_node nodes_out[DEPLOYMENT_NODES_MAX]) {
    uint32_t count = 0;
    for (uint32_t i = 0, node_count = deployment_nodes(deployment, nodes_out); i < node_count; i++)
        if (nodes_out[i].role == ROLE_STORAGE &&
            !deployment_node_is_surplus(deployment, &nodes_out[i]) &&
            !deployment_node_is_removed(deployment, &nodes_out[i]))
            nodes_out[count++] = nodes_out[i];
    return count;
}

void scale_announce_shares(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = staying_nodes(deployment, nodes); i-- > 0;)
        (void)limit_ask(scale, &nodes[i], process_row_bytes(deployment, &nodes[i]));
}

const char *scale_lower_shares(struct scale *scale, const struct deployment *sized) {
    const struct deployment *now = &scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = 0, count = staying_nodes(now, nodes); i < count; i++) {
        const uint64_t bytes = process_row_bytes(sized, &nodes[i]);
        if (bytes >= process_row_bytes(now, &nodes[i]) || limit_ask(scale, &nodes[i], bytes))
            continue;
        scale_announce_shares(scale);
        return arena_printf(&scale->arena, "%s", nodes[i].name);
    }
    return NULL;
}

bool scale_set_memory(struct scale *scale) {
    struct deployment sized = scale->call.deployment;
    if (scale->memory_bytes == 0) return true;
    sized.memory_bytes = scale->memory_bytes;
    const char *name = scale_lower_shares(scale, &sized);
    if (name != NULL) {
        log_error("%s is down, or has too many rows for its share of that memory. Start it, delete "
                  "rows, or choose a larger --memory.",
                  name);
        return false;
    }
    const bool is_stored = scale_store(scale, &sized);
    scale_announce_shares(scale); /* SCALE-MEMORY-2 */
    return is_stored;
}

bool scale_settle_memory(struct scale *scale) {
    struct deployment sized = scale->call.deployment;
    sized.scaling.filled_storage = 0;
    const char *name = scale_lower_shares(scale, &sized);
    if (name != NULL)
        printf("note: %s may have too many rows for an equal share of the memory, so it keeps its\n"
               "      larger one. Run this command again later, or with a larger --memory.\n",
               name);
    else if (!scale_store(scale, &sized))
        return false;
    /* This also reaches a daemon that has restarted with its old share meanwhile. */
    scale_announce_shares(scale);
    return true;
}
