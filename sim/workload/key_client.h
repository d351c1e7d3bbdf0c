/* sim/workload/key_client.h: clients that run key batches, and texts of several SELECTs that
 * overlap.
 *
 * These clients check rule T12. A group is a set of rows in two tables that all carry the group's
 * version. Its last row exists only while the version is odd. Writers advance a group with two key
 * batches, of which the first locks the rows. One client alters a table meanwhile.
 *
 *   (KEY-CLIENT-1) A batch reads all rows of a group at one version.
 *   (KEY-CLIENT-2) A read sees every version that was acknowledged before the read began, and none
 *       that no writer has tried to commit.
 *   (KEY-CLIENT-3) No SELECT of a text sees an older version than the SELECT before it.
 *   (KEY-CLIENT-4) An operation that fails leaves the other writes of its batch alone, unless the
 *       batch is atomic. In that case none of them takes effect.
 *   (KEY-CLIENT-5) No two writers are told that they have committed the same version.
 */
#ifndef SIM_WORKLOAD_KEY_CLIENT_H
#define SIM_WORKLOAD_KEY_CLIENT_H

#include "sim/workload/sql_client.h"

#define KEY_CLIENT_COUNT 4 /* The clients in each SQL daemon. */
#define KEY_GROUP_COUNT  3

struct key_history {
    /* For each group, the highest version that a writer has sent, and has been told is committed.
     */
    int64_t attempted[KEY_GROUP_COUNT], acknowledged[KEY_GROUP_COUNT];
};

struct key_client {
    struct sql_client sql_client;
    struct key_history *history;
    int64_t seen; /* The version that the last SELECT of the running text has returned. */
};

/* Starts a client, whose `history` the caller has set. It alters a table if
 * options->common.makes_tables is set. Otherwise it writes and checks groups. */
void key_client_open(struct key_client *client, const struct sql_client_options *options);

#endif
