/* supervisor.c: starts and ends this daemon's runs of the replication channels.
 *
 * Every SQL daemon has a run for every started channel. The runs of a channel queue for a named
 * lock, and only its holder connects to the source (run.c). The system shard releases the lock when
 * the holder is declared dead (X14), so another daemon takes over without an election.
 */
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "sql/statement/replica/replica.h"
#include "sql/statement/replica/run.h"

/* A run that is asked to end may finish its transaction for so long. It is then rolled back. */
#define STOP_GRACE_US 1000000

static bool is_wanted(const struct sql_channel *run, const struct schema *schema,
                      struct arena *arena) {
    struct replica_channel channel;
    return channel_find(schema, run->channel.name, arena, &channel) &&
           channel.numbers[CHANNEL_RUN] == run->channel.numbers[CHANNEL_RUN];
}

static void run_free(struct sql_channel *run) {
    list_remove(&run->link);
    struct arena arena = run->arena; /* A copy, because the run lives in its own arena. */
    arena_close(&arena);
}

void sql_channel_close(struct sql_channel *run) {
    follower_close(run);
    run->waiter = NULL;
    run->is_closed = true;
    if (run->stop_by_us != 0) run_free(run);
}

/* Ends the runs that the dictionary no longer has. Returns when to look at them again. */
static uint64_t end_unwanted(struct sql_server *server, const struct schema *schema,
                             uint64_t now_us, struct arena *arena) {
    uint64_t next_us = UINT64_MAX;
    LIST_EACH(link, &server->channel_runs) {
        struct sql_channel *run = CONTAINER_OF(link, struct sql_channel, link);
        if (run->stop_by_us == 0 && is_wanted(run, schema, arena)) continue;
        if (run->is_closed) {
            run_free(run);
            continue;
        }
        if (run->stop_by_us == 0) run->stop_by_us = now_us + STOP_GRACE_US;
        if (run->stop_by_us > now_us) next_us = MIN(next_us, run->stop_by_us);
        if (run->waiter == NULL) continue;
        if (run->stop_by_us > now_us)
            waiter_wake(run->waiter);
        else
            waiter_cancel(run->waiter, CANCEL_CONNECTION);
    }
    return next_us;
}

static bool has_run(const struct sql_server *server, const struct replica_channel *channel) {
    LIST_EACH(link, &server->channel_runs) {
        const struct sql_channel *run = CONTAINER_OF(link, struct sql_channel, link);
        if (run->channel.numbers[CHANNEL_RUN] == channel->numbers[CHANNEL_RUN]) return true;
    }
    return false;
}

static struct sql_channel *start_wanted(struct sql_server *server, const struct schema *schema,
                                        struct arena *scratch) {
    struct schema_cursor cursor = {0};
    struct replica_channel channel;
    while (channel_next(schema, &cursor, scratch, &channel)) {
        if (channel.numbers[CHANNEL_RUN] == 0 || has_run(server, &channel)) continue;
        struct arena arena;
        arena_open(&arena, server->source, 0);
        struct sql_channel *run = arena_new(&arena, struct sql_channel);
        *run = (struct sql_channel){.arena = arena, .server = server};
        bool is_found = channel_find(schema, channel.name, &run->arena, &run->channel);
        CHECK(is_found);
        list_push_last(&server->channel_runs, &run->link);
        return run;
    }
    return NULL;
}

struct sql_channel *sql_channel_next(struct sql_server *server, struct waiter *waiter) {
    struct cluster *cluster = server->options.cluster;
    for (;;) {
        struct schema *schema = schema_hold(cluster);
        struct arena scratch;
        arena_open(&scratch, server->source, 0);
        uint64_t next_us = end_unwanted(server, schema, waiter->now_us, &scratch);
        struct sql_channel *run = start_wanted(server, schema, &scratch);
        arena_close(&scratch);
        schema_release(cluster, schema);
        if (run != NULL) return run;
        if (cluster_wait_change(cluster, waiter, WAIT_DEADLINE, next_us) != STATUS_OK) return NULL;
    }
}

bool channel_runs_have_id(const struct sql_server *server, uint64_t connection_id) {
    LIST_EACH(link, &server->channel_runs)
    if (CONTAINER_OF(link, struct sql_channel, link)->connection_id == connection_id) return true;
    return false;
}

void channel_runs_close(struct sql_server *server) {
    LIST_EACH(link, &server->channel_runs) {
        struct sql_channel *run = CONTAINER_OF(link, struct sql_channel, link);
        CHECK(run->is_closed);
        run_free(run);
    }
}
