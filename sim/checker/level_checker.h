/* sim/checker/level_checker.h: the programs that the simulated nodes run, and the checks of the
 * format level (E7). An old program reads only up to FORMAT_LEVEL_RUNNING_MIN, and a new one up
 * to FORMAT_LEVEL_ARTIFICIAL.
 *
 *   (LEVEL-CHECKER-1) No node receives a message or a configuration of a higher
 *       level than the cluster has.
 *   (LEVEL-CHECKER-2) An old program that has got an incarnation receives nothing of a higher level
 *       than it reads, and leads no cluster of such a level.
 *   (LEVEL-CHECKER-3) The level never falls, and it rises only while every node is live.
 *   (LEVEL-CHECKER-4) A node is refused for its program only if that does not read the level.
 */
#ifndef SIM_CHECKER_LEVEL_CHECKER_H
#define SIM_CHECKER_LEVEL_CHECKER_H

#include "sim/checker/history.h"
#include "wire/configuration.h"
#include "wire/step.h"

struct level_node {
    bool has_old_installed; /* The node's next start runs the old program. */
    bool runs_old, is_admitted;
    uint64_t nonce; /* The nonce of the running process's last registration. */
};

struct level_checker {
    struct history *history; /* NULL unless the seed has upgrades. */
    struct chunk_source source;
    struct level_node nodes[NODE_TOOL_FIRST]; /* Indexed by node number. */
    uint8_t level;     /* The level of the newest configuration, or 0 before the first. */
    uint64_t revision; /* The revision of that configuration. */
    uint64_t refusal_count, new_request_count;
};

/* Notes the start of a node. Returns its option format_level_max. */
uint8_t level_checker_on_start(struct level_checker *checker, uint16_t node);
/* Takes each configuration that is newer than all before it. */
void level_checker_on_configuration(struct level_checker *checker,
                                    const struct cluster_configuration *configuration);
/* Observes a step of a node. Returns whether the node stops because its old program is rightly
 * refused. The operator then installs the new one. */
bool level_checker_observe(struct level_checker *checker, uint16_t node,
                           const struct message *message, const struct effects *effects);

#endif
