/* client.c: the life of a Redis client, and the division of its pipeline into groups.
 *
 *     GET a  GET b | SET c  GET a  INCR d | GET c  GET d | PING | MULTI | ..
 *
 *   (REDIS-CLIENT-1) A group is a run of reads, or reaches from a write to a later write. Reads
 *       that no write follows thus take no locks.
 *   (REDIS-CLIENT-2) A command that changes the state of the connection is a group of its own, and
 *       the next group is formed only after it has run.
 */
#include "sql/redis/private.h"

struct redis_client *redis_open(const struct redis_options *options) {
    struct chunk_source *source = options->source;
    struct redis_client *client = source->take(source, sizeof *client);
    *client = (struct redis_client){.options = *options, .protocol = 2};
    arena_open(&client->arena, source, 0);
    arena_open(&client->scratch, source, 0);
    arena_open(&client->multi.arena, source, 0);
    return client;
}

void redis_close(struct redis_client *client) {
    struct chunk_source *source = client->options.source;
    redis_leave_queues(client);
    if (list_holds(&client->room.link)) list_remove(&client->room.link);
    redis_script_close(client);
    arena_close(&client->multi.arena);
    arena_close(&client->scratch);
    arena_close(&client->arena);
    source->give(source, client, sizeof *client);
}

static bool joins_groups(const struct redis_definition *definition) {
    return (definition->access == REDIS_READS || definition->access == REDIS_WRITES) &&
           (definition->flags & (REDIS_NEVER_QUEUED | REDIS_RUNS_SCRIPT)) == 0;
}

/* Returns how many of the calls form the next group (REDIS-CLIENT-1). */
static uint32_t group_size(const struct redis_call *calls, uint32_t count) {
    const enum redis_access access = calls[0].definition->access;
    uint32_t size = 1;
    if (!joins_groups(calls[0].definition)) return size;
    for (uint32_t i = 1; i < count && joins_groups(calls[i].definition); i++) {
        if (calls[i].definition->access == access)
            size = i + 1;
        else if (access == REDIS_READS)
            break;
    }
    return size;
}

/* Runs the next group of the calls, and returns its size. */
static uint32_t run_next(struct redis_client *client, struct redis_call *calls, uint32_t count) {
    struct redis_host *host = client->options.host;
    const uint8_t flags = calls[0].definition->flags;
    uint32_t size = 1;
    const struct session *session = host->session(host);
    if (session == NULL && (flags & REDIS_BEFORE_LOGIN) == 0)
        calls[0].definition = &redis_no_login;
    else if (client->multi.is_open && (flags & REDIS_NEVER_QUEUED) == 0)
        calls[0].definition = redis_multi_queue(client, &calls[0]);
    else
        size = group_size(calls, count);
    if (session != NULL) session->server->redis_counts.commands += size;
    waiter_begin_statement(client->options.waiter);
    redis_run_pipeline(client, calls, size);
    if (client->scratch.used_bytes > ARENA_CHUNK_BYTES) arena_reset(&client->scratch);
    return size;
}

enum redis_outcome redis_execute(struct redis_client *client, const struct redis_command *commands,
                                 uint32_t count) {
    struct redis_call *calls = arena_alloc(&client->arena, count * sizeof *calls);
    for (uint32_t i = 0; i < count; i++) calls[i] = redis_resolve(&commands[i]);
    for (uint32_t at = 0; at < count && !client->must_close;)
        at += run_next(client, calls + at, count - at);
    arena_reset(&client->arena);
    return client->must_close ? REDIS_CLOSE : REDIS_GO_ON;
}
