/* lives.c: which life pages (io/life.h) does a process look at?
 *
 * A storage node that listens on a unix socket is of this host, and has its page beside the socket.
 * Each life that a configuration names is looked for once. The page may be that of a later life
 * by then: its end is later still, and its pledges name another incarnation.
 *
 * A pledge is the notice that has its shard's number.
 */
#include "server/driver/lives.h"

#include <stdlib.h>

static_assert(SHARDS_TOTAL_MAX < LIFE_NOTICES_MAX, "shards are numbered from 1");

enum { PATH_BYTES_MAX = SOCKET_ADDRESS_BYTES_MAX + sizeof LIFE_SUFFIX };

struct lives {
    struct lives_options options;
    struct life_watcher *watcher; /* NULL: nobody asked for it */
    struct known_life {
        uint32_t incarnation;
        const struct life *page; /* NULL: none was found */
    } by_node[NODE_SQL_FIRST];
};

static void lives_on_dead(void *context, uint64_t tag) {
    const struct lives_options *options = &((struct lives *)context)->options;
    options->on_dead(options->context, (uint16_t)(tag >> 32), (uint32_t)tag);
}

struct lives *lives_open(const struct lives_options *options) {
    struct lives *lives = calloc(1, sizeof *lives);
    if (lives == NULL) die("no memory for the lives of a host");
    lives->options = *options;
    if (options->on_dead != NULL)
        lives->watcher = life_watcher_open(options->loop, lives, lives_on_dead);
    return lives;
}

void lives_close(struct lives *lives) {
    if (lives->watcher != NULL) life_watcher_close(lives->watcher);
    for (size_t i = 0; i < ARRAY_COUNT(lives->by_node); i++) life_unmap(lives->by_node[i].page);
    free(lives);
}

/* False: it is not of this host. */
static bool page_path(struct slice address, char path_out[PATH_BYTES_MAX]) {
    const struct slice prefix = SLICE_LITERAL("unix:");
    if (address.size <= prefix.size || address.size >= SOCKET_ADDRESS_BYTES_MAX) return false;
    if (!slice_equal(slice_part(address, 0, prefix.size), prefix)) return false;
    memcpy(path_out, address.data + prefix.size, address.size - prefix.size);
    memcpy(path_out + address.size - prefix.size, LIFE_SUFFIX, sizeof LIFE_SUFFIX);
    return true;
}

static void lives_meet(struct lives *lives, const struct configuration_node *node) {
    struct known_life *known = &lives->by_node[node->node];
    char path[PATH_BYTES_MAX];
    if (known->incarnation == node->incarnation || !page_path(node->address, path)) return;
    life_unmap(known->page);
    *known = (struct known_life){node->incarnation,
                                 lives->options.role == ROLE_SQL ? life_map(path) : NULL};
    if (lives->watcher != NULL)
        life_watch(lives->watcher, path, (uint64_t)node->node << 32 | node->incarnation);
}

void lives_learn(struct lives *lives, const struct cluster_configuration *configuration) {
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role == ROLE_STORAGE && node->is_live && node->node < ARRAY_COUNT(lives->by_node))
            lives_meet(lives, node);
    }
}

bool lives_vouch(const struct lives *lives, const struct message *vouch) {
    uint16_t node = vouch->header.to_node;
    const struct life *page = node < ARRAY_COUNT(lives->by_node) ? lives->by_node[node].page : NULL;
    return page != NULL && pledge_answers(life_notice(page, vouch->header.shard), vouch);
}
