/* sim/dictionary_checker.h: checks that SQL daemons with the same dictionary version have the same
 * dictionary, whether they got it by changes, by a transfer or by both (V6). */
#ifndef SIM_DICTIONARY_CHECKER_H
#define SIM_DICTIONARY_CHECKER_H

#include "cluster/cluster.h"
#include "sim/history.h"

#define DICTIONARY_CHECKER_VERSIONS 256

struct dictionary_checker {
    struct dictionary_digest {
        uint32_t version;
        uint64_t hash;
    } digests[DICTIONARY_CHECKER_VERSIONS]; /* of recent versions, by version modulo their count */
};

/* Call it after a SQL daemon has handled a DICTIONARY message. */
void dictionary_checker_look(struct dictionary_checker *checker, struct history *history,
                             const struct cluster *cluster);

#endif
