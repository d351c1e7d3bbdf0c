/* sim/workload/past_client.h: clients that read the past beside writes and schema changes (H3).
 *
 * The table `cells` goes through numbered states. Row 0 has the number, and the number determines
 * all other rows, so a reader can check a state whatever the outcomes of the commits were. Some
 * steps are risky transactions (H4). One client adds and drops columns and indexes, and rebuilds
 * the table. The readers choose a restore point, and read it by scan, by index or by key.
 *
 *   (PAST-CLIENT-1) A read that succeeds returns exactly one state of the model.
 *   (PAST-CLIENT-2) That state includes every commit up to the point's timestamp, and none that was
 *       requested after the moment of the read.
 *   (PAST-CLIENT-3) Once the faults have ended, the state before a write and a rebuild can be read,
 *       unless buckets keep moving.
 */
#ifndef SIM_WORKLOAD_PAST_CLIENT_H
#define SIM_WORKLOAD_PAST_CLIENT_H

#include "sim/workload/sql_client.h"

#define PAST_CELL_COUNT 24
#define PAST_STATES_MAX 4096

enum past_role { PAST_WRITER, PAST_CHANGER, PAST_READER, PAST_ROLE_COUNT };

struct past_history {
    struct past_state {
        uint64_t requested_us;  /* The time of day of the first attempt to commit it, or 0. */
        uint64_t timestamp_max; /* Its commit timestamp is at most this. It is 0 if unknown. */
    } states[PAST_STATES_MAX];
    bool has_short_window; /* Set before the run, for the feature `short-history`. */
    bool is_audited;
    uint32_t audit_count;
};

struct past_client {
    struct sql_client sql_client;
    struct past_history *history;
    enum past_role role;
    /* The values that the current read has returned, by id. A missing row has 0. */
    int64_t cells[PAST_CELL_COUNT];
    bool has_bad_row;
};

void past_client_open(struct past_client *client, const struct sql_client_options *options,
                      struct past_history *history, enum past_role role);

#endif
