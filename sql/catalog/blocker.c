/* blocker.c: finds the sessions that keep buckets from moving or shards from retiring.
 *
 * A transaction belongs to the session whose fiber has opened it. That also covers the internal
 * transactions of a statement such as ALTER TABLE.
 */
#include "base/grow.h"
#include "base/map.h"
#include "cluster/lock_waits.h"
#include "cluster/transaction.h"
#include "sql/catalog/sql_peer.h"

static bool names_have(struct slice names, struct txn_name name) {
    for (struct reader reader = reader_of(names); reader_left(&reader) > 0 && !reader.failed;) {
        const uint32_t incarnation = reader_u32(&reader);
        if (reader_u64(&reader) == name.number && incarnation == name.incarnation) return true;
    }
    return false;
}

/* Returns the matches by the addresses of their waiters. The caller closes the map. */
static struct map matches_collect(const struct sql_server *server,
                                  const struct blocker_search *search, struct arena *arena) {
    const struct cluster *cluster = server->options.cluster;
    struct map matches;
    map_open(&matches, server->source);
    const struct waiter **holders;
    for (uint32_t i = cluster_snapshot_holders(cluster, search->snapshot_below, arena, &holders);
         i-- > 0;)
        map_put(&matches, (uintptr_t)holders[i], arena_new(arena, struct blocking_session));
    struct locking_txn *txns;
    for (uint32_t i = cluster_locking_txns(cluster, arena, &txns); i-- > 0;) {
        if (!names_have(search->txn_names, txns[i].name)) continue;
        struct blocking_session *match = arena_new(arena, struct blocking_session);
        match->has_locks = true;
        map_put(&matches, (uintptr_t)txns[i].waiter, match);
    }
    return matches;
}

uint32_t sql_find_blockers(struct sql_server *server, const struct blocker_search *search,
                           struct arena *arena, struct blocking_session **sessions_out) {
    struct map matches = matches_collect(server, search, arena);
    struct blocking_session *found = NULL;
    uint32_t count = 0, capacity = 0;
    LIST_EACH(link, &server->sessions) {
        struct session *session = CONTAINER_OF(link, struct session, link);
        const struct blocking_session *match = map_find(&matches, (uintptr_t)session->waiter);
        if (match == NULL) continue;
        found = array_grow(arena, found, count, &capacity, sizeof *found);
        found[count++] = (struct blocking_session){session->id, session->identity->user,
                                                   session->identity->host, match->has_locks};
        if (search->kills) sql_peer_kill_connection(session);
    }
    map_close(&matches);
    *sessions_out = found;
    return count;
}
