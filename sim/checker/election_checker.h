/* sim/checker/election_checker.h: checks the epochs of the controllers after every step (N3).
 *
 *   (ELECTION-CHECKER-1) A node that has received a message of some epoch sends no request in
 *       response to a message from the controller of an earlier one.
 *   (ELECTION-CHECKER-2) No two controllers use the same epoch, and the latest configuration has
 *       the same contents whichever leader sends it.
 */
#ifndef SIM_CHECKER_ELECTION_CHECKER_H
#define SIM_CHECKER_ELECTION_CHECKER_H

#include "sim/checker/history.h"
#include "wire/step.h"

struct election_checker {
    struct epoch_holder {
        uint16_t node;
        uint32_t epoch;
    } newest,
        known[NODE_TOOL_FIRST]; /* The highest epoch that was used, and that each node knows. */
    uint64_t revision, configuration_hash;
    uint64_t change_count; /* How often another controller has become the leader. */
};

/* Call it for every step of every node. */
void election_checker_observe(struct election_checker *checker, struct history *history,
                              const struct message *message, const struct effects *effects);
/* Call it when a node starts, because it then knows no epoch. */
void election_checker_on_start(struct election_checker *checker, uint16_t node);

#endif
