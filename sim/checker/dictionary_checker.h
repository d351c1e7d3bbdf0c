/* sim/checker/dictionary_checker.h: checks that SQL daemons with the same dictionary version have
 * the same dictionary (V6). A daemon may have reached that version by incremental changes, by a
 * full transfer, or by both. It also checks that no version is lost once it is published (V7). */
#ifndef SIM_CHECKER_DICTIONARY_CHECKER_H
#define SIM_CHECKER_DICTIONARY_CHECKER_H

#include "sim/checker/history.h"

struct cluster;
struct effects;

#define DICTIONARY_CHECKER_VERSIONS 256

struct dictionary_checker {
    struct dictionary_digest {
        uint32_t version;
        uint64_t hash;
        /* The array `digests` holds the hashes of recent dictionary versions, indexed by the
         * version modulo the array's size. */
    } digests[DICTIONARY_CHECKER_VERSIONS];
    uint32_t published;   /* The highest version that a controller has sent to a SQL daemon. */
    uint64_t write_count; /* The DICTIONARY_WRITE messages that controllers have sent. */
    uint16_t written_to;  /* The storage node to which the last of them went. */
};

/* Observes the effects of a controller's step. Reports a violation if the controller names a lower
 * dictionary version than was published before. */
void dictionary_checker_observe(struct dictionary_checker *checker, struct history *history,
                                const struct effects *effects);

/* Hashes a SQL daemon's dictionary, and reports a violation if the same version had another hash
 * before. Call it after the daemon has handled a DICTIONARY message. */
void dictionary_checker_compare(struct dictionary_checker *checker, struct history *history,
                                const struct cluster *cluster);

#endif
