/* scale_nodes.c: adds daemons to a host's directory, and removes them from it.
 *
 * A host always runs the first so many of its storage and SQL node numbers, so it grows and shrinks
 * at the end of each list. scale.c has the order of the steps.
 */
#include <stdio.h>
#include <unistd.h>

#include "tool/host/host.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/host/up.h"
#include "tool/members/scale.h"
#include "wire/pack.h"

enum { PORTS_TRIED_MAX = 100 };

/* Records the numbers of daemons of `sized` in the host's record, and copies the node numbers that
 * the controller has reserved for the host. A cluster without an address has no record. It has only
 * this directory, whose nodes simply count upwards. */
static bool record_resize(struct scale *scale, struct deployment *sized) {
    if (sized->host.address[0] == '\0') return true;
    if (!host_announce(&scale->call.deployment)) return false;
    struct buffer counts = buffer_of(&scale->arena);
    pack_u16(&counts, (uint16_t)sized->storage);
    pack_u16(&counts, (uint16_t)sized->sql);
    const struct admin request = {.command = ADMIN_SIZE_HOST,
                                  .name = slice_of_text(sized->host.name),
                                  .payload = buffer_slice(&counts)};
    struct admin_result result = admin_request(&scale->call.deployment, &request, &scale->arena);
    struct reader reader = reader_of(result.payload);
    struct host_record record;
    host_read(&reader, &record);
    if (result.status != STATUS_OK || reader.failed) {
        log_error("cannot change the record of this host: %s", result.reason);
        return false;
    }
    host_runs_format(&record.nodes, sized->host.runs);
    return true;
}

/* Sends ADMIN_LEAVE_NODES or ADMIN_STAY_NODES, unless the list is empty. */
static enum status nodes_ask(struct scale *scale, enum admin_command command,
                             const struct buffer *numbers) {
    const struct admin request = {.command = (uint8_t)command, .payload = buffer_slice(numbers)};
    return numbers->size == 0 ? STATUS_OK : scale_ask(scale, &request);
}

/* ---- adding ---- */

/* Gives each new SQL daemon the next free port after those of the others. */
static bool ports_choose(struct deployment *sized, uint64_t first_new) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    uint64_t port = sized->ports[first_new - 1];
    for (uint64_t i = first_new, tried = 0; i < sized->sql; tried++) {
        int fd;
        if (tried == DEPLOYMENT_SQL_MAX + PORTS_TRIED_MAX || ++port > UINT16_MAX) {
            log_error("no port after %lu is free for another SQL daemon. Run `tessera down`, and "
                      "`tessera up` with another --port.",
                      (unsigned long)sized->ports[i - 1]);
            return false;
        }
        bool is_taken = port == sized->port;
        for (uint64_t k = 0; k < i; k++) is_taken |= port == sized->ports[k];
        deployment_listen_address(sized, port, address);
        if (is_taken || socket_listen(address, SOCKET_OWNER, &fd) != STATUS_OK) continue;
        close(fd);
        sized->ports[i++] = port;
    }
    return true;
}

/* Makes sure that a new daemon starts empty, under a number that no other daemon has. */
static bool node_make_room(struct scale *scale, const struct deployment *sized,
                           const struct deployment_node *node) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(sized, NULL, node->name, path);
    if (deployment_node_is_removed(sized, node)) up_remove_tree(path);
    if (file_exists(path))
        log_error("%s exists, but a new daemon must start empty. Move it elsewhere.", path);
    else if (sized->host.address[0] == '\0' && scale_runs_node(scale, node->node))
        log_error("a daemon that is not in this directory has the number of %s. Start further "
                  "daemons in the same way as that one.",
                  node->name);
    else
        return true;
    return false;
}

bool scale_record_added(struct scale *scale) {
    const struct deployment *now = &scale->call.deployment;
    struct deployment sized = *now;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX], present;
    sized.storage = MAX(now->storage, scale->storage);
    sized.sql = MAX(now->sql, scale->sql);
    if (sized.storage == now->storage && sized.sql == now->sql) return true;
    if (!ports_choose(&sized, now->sql) || !record_resize(scale, &sized) || !scale_look(scale))
        return false;
    struct buffer reused = buffer_of(&scale->arena);
    for (uint32_t i = deployment_nodes(&sized, nodes); i-- > 0;) {
        if (deployment_find(now, nodes[i].name, &present)) continue;
        if (!node_make_room(scale, &sized, &nodes[i])) return false;
        if (scale_has_dismissed(scale, nodes[i].node)) pack_u16(&reused, nodes[i].node);
    }
    return nodes_ask(scale, ADMIN_STAY_NODES, &reused) == STATUS_OK && scale_store(scale, &sized);
}

bool scale_start_nodes(struct scale *scale) {
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    struct deployment *deployment = &scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct start *starts = arena_array(&scale->arena, struct start, DEPLOYMENT_NODES_MAX);
    uint32_t count = 0;
    for (uint32_t i = 0, node_count = deployment_nodes(deployment, nodes); i < node_count; i++) {
        uint64_t wanted = nodes[i].role == ROLE_STORAGE ? scale->storage : scale->sql;
        if (nodes[i].role != ROLE_STREAM && nodes[i].index >= wanted) continue;
        if (deployment_node_serves(deployment, &nodes[i])) continue;
        enum start_need need = start_need(deployment, &nodes[i]);
        if (need == START_NODE) printf("  starting %s\n", nodes[i].name);
        starts[count].node = nodes[i];
        if (!start_begin(deployment, &starts[count++], need, &inherited)) return false;
    }
    fflush(stdout);
    const struct start *failed = NULL;
    deployment->start_timeout_s = scale->timeout_s;
    enum start_outcome outcome = starts_await(deployment, starts, count, &failed);
    if (outcome == START_INTERRUPTED)
        log_error("interrupted. Run this command again to complete the change.");
    if (outcome == START_ENDED) process_show_log(deployment, &failed->node);
    if (outcome == START_ENDED) starts_undo(deployment, failed, 1);
    if (outcome == START_ENDED || outcome == START_LATE)
        log_error("%s %s. Correct the cause and run this command again, or run it with the earlier "
                  "numbers.",
                  failed->node.name,
                  outcome == START_LATE ? "is not ready yet" : "exited before it was ready");
    return outcome == START_SERVES;
}

/* ---- removing ---- */

static uint32_t surplus_nodes(const struct deployment *deployment,
                              struct deployment_node nodes_out[DEPLOYMENT_NODES_MAX]) {
    uint32_t count = 0;
    for (uint32_t i = 0, node_count = deployment_nodes(deployment, nodes_out); i < node_count; i++)
        if (deployment_node_is_surplus(deployment, &nodes_out[i]))
            nodes_out[count++] = nodes_out[i];
    return count;
}

/* Lists the surplus daemons that the placement has, and that were not told to exit. */
static struct buffer surplus_numbers(struct scale *scale) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct buffer numbers = buffer_of(&scale->arena);
    for (uint32_t i = surplus_nodes(&scale->call.deployment, nodes); i-- > 0;)
        if (scale_knows_node(scale, nodes[i].node) && !scale_has_dismissed(scale, nodes[i].node))
            pack_u16(&numbers, nodes[i].node);
    return numbers;
}

static bool surplus_mark(struct scale *scale, uint64_t storage_count, uint64_t sql_count) {
    struct deployment sized = scale->call.deployment;
    sized.scaling.surplus_storage = storage_count;
    sized.scaling.surplus_sql = sql_count;
    return scale_store(scale, &sized);
}

bool scale_dismiss_surplus(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const struct deployment_scaling before = deployment->scaling;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    if (!surplus_mark(scale, deployment->storage - scale->storage, deployment->sql - scale->sql) ||
        !scale_look(scale))
        return false;
    /* A daemon that has never registered must not do so after the request. */
    for (uint32_t i = surplus_nodes(deployment, nodes); i-- > 0;)
        if (!scale_knows_node(scale, nodes[i].node))
            (void)supervisor_end(deployment, &nodes[i], SUPERVISOR_END_NODE);
    if (!scale_look(scale)) return false;
    const struct buffer numbers = surplus_numbers(scale);
    enum status status = nodes_ask(scale, ADMIN_LEAVE_NODES, &numbers);
    /* After a timeout the daemons may be leaving, so they stay marked (SCALE-2). */
    if (status != STATUS_OK && status != STATUS_TIMEOUT)
        (void)surplus_mark(scale, before.surplus_storage, before.surplus_sql);
    return status == STATUS_OK;
}

static bool surplus_has_exited(const struct scale *scale) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = surplus_nodes(&scale->call.deployment, nodes); i-- > 0;)
        if (scale_has_dismissed(scale, nodes[i].node)) return true;
    return false;
}

bool scale_keep_surplus(struct scale *scale) {
    if (surplus_has_exited(scale)) return true;
    const struct buffer numbers = surplus_numbers(scale);
    if (nodes_ask(scale, ADMIN_STAY_NODES, &numbers) != STATUS_OK || !scale_look(scale))
        return false;
    return surplus_has_exited(scale) || surplus_mark(scale, 0, 0);
}

bool scale_surplus_is_gone(struct scale *scale) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = surplus_nodes(&scale->call.deployment, nodes); i-- > 0;)
        if (scale_knows_node(scale, nodes[i].node)) return false;
    return true;
}

bool scale_forget_surplus(struct scale *scale) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment sized = scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const uint32_t count = surplus_nodes(&sized, nodes);
    if (count == 0) return true;
    for (uint32_t i = 0; i < count; i++) {
        if (!supervisor_end(&sized, &nodes[i], SUPERVISOR_END_NODE)) {
            log_error("%s has left the cluster, but does not stop.", nodes[i].name);
            return false;
        }
        /* The mark lets a later command delete a directory that this one leaves behind. */
        deployment_node_mark_removed(&sized, &nodes[i]);
    }
    sized.storage -= sized.scaling.surplus_storage;
    sized.sql -= sized.scaling.surplus_sql;
    sized.scaling.surplus_storage = sized.scaling.surplus_sql = 0;
    if (!record_resize(scale, &sized) || !scale_store(scale, &sized)) return false;
    for (uint32_t i = 0; i < count; i++) {
        deployment_path(&sized, NULL, nodes[i].name, path);
        up_remove_tree(path);
        printf("  removed %s\n", nodes[i].name);
    }
    return true;
}
