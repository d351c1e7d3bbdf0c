/* meta/leader/timing.h: the time constants of the election, in rising order (N3).
 *
 * They all derive from the heartbeat interval LEADER_BEAT_US and the election timeout
 * LEADER_TIMEOUT_US. A wrong value causes slow or needless elections, but never lets two leaders
 * write to one configuration store. The timeouts among them are used through controller_scaled,
 * and the intervals are not, which keeps the relations below true at every scale.
 */
#ifndef META_LEADER_TIMING_H
#define META_LEADER_TIMING_H

#include "wire/leader.h"

/* While an election is near, a standby asks for pre-votes and reads the store at this interval. */
#define ELECTION_RETRY_US (LEADER_BEAT_US / 5)
/* A standby delays its candidacy by this much for each lower-numbered one, to avoid ties. */
#define ELECTION_RANK_US (LEADER_BEAT_US / 2)
/* A node's report on whether it hears the leader is valid for just under two heartbeats. */
#define ELECTION_RECENT_US (2 * LEADER_BEAT_US - LEADER_BEAT_US / 10)
/* A node that has sent a standby no pre-vote for this long has lost contact. A standby that lacks a
 * majority reads the configuration store at this interval. */
#define ELECTION_GAP_US (LEADER_TIMEOUT_US + 2 * LEADER_BEAT_US)
/* The time allowed for a connection to open, or for the store or the leader to answer a request. A
 * leader that cannot reach a standby rewrites etcd this often, as a sign of life (ELECTION-2). */
#define ELECTION_REQUEST_US (2 * ELECTION_GAP_US)
/* A standby trusts its view of the nodes after it has heard another controller for this long. */
#define ELECTION_CONTACT_US (ELECTION_REQUEST_US + ELECTION_GAP_US)
/* Running nodes find a controller within this time after its start or election, even if their
 * first attempt to connect fails. */
#define ELECTION_SETTLE_US (2 * ELECTION_REQUEST_US)
/* If the state in etcd is not rewritten for this long, the leader counts as dead (ELECTION-2). */
#define ELECTION_QUIET_US (3 * ELECTION_REQUEST_US)

static_assert(2 * ELECTION_RETRY_US < ELECTION_RANK_US,
              "a standby polls and reads before the next standby's turn");
static_assert(ELECTION_RANK_US < LEADER_BEAT_US, "a rank costs less than a heartbeat interval");
static_assert(LEADER_BEAT_US < ELECTION_RECENT_US, "a vote counts until the next one arrives");
static_assert(ELECTION_RECENT_US < LEADER_MISSED_US,
              "the votes of nodes that died with the leader expire before the election");
static_assert(2 * LEADER_BEAT_US < LEADER_MISSED_US, "one lost heartbeat starts no election");
static_assert(LEADER_MISSED_US + ELECTION_RETRY_US < LEADER_TIMEOUT_US,
              "a standby has the votes when its timeout expires");
static_assert(LEADER_TIMEOUT_US + ELECTION_RANK_US < ELECTION_GAP_US,
              "a pause of the length of an election is no loss of contact");
static_assert(ELECTION_REQUEST_US < ELECTION_CONTACT_US,
              "a standby that was cut off reconnects to the nodes before it judges them");
static_assert(ELECTION_CONTACT_US < ELECTION_SETTLE_US,
              "a standby trusts its view of the nodes by the time of a takeover");
static_assert(ELECTION_GAP_US + 2 * ELECTION_REQUEST_US < ELECTION_QUIET_US,
              "a working leader notices a lost standby and completes a rewrite in time");

#endif
