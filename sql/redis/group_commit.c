/* group_commit.c: lets the writes of several connections share a transaction.
 *
 * A group that writes only one key joins queues in the SQL daemon. The leader of a queue runs its
 * own commands and then those of the followers, commits once, and hands out the replies. This is
 * flat combining (Hendler et al., SPAA 2010). There are two kinds of queue:
 *
 *   - The queue of a *key* holds its writers. A write keeps the key's lock until it is durable, so
 *     separate transactions would take turns at the speed of the disk.
 *   - The queue of a *shard* holds the writers that are ready in the same turn of the event loop.
 *     They share the statements, the messages and the log record, which cost more than the keys do.
 *     A queue for all shards would need a two-phase commit, which costs as much as it saves.
 *
 * A writer joins the queue of its key first. If it leads that and has no follower, it also joins
 * the queue of its shard. A group that finds no queue leads a new one, and never waits for company
 * that has yet to arrive.
 *
 *     OUTSIDE --> QUEUED --> TAKEN --> ANSWERED, IN_DOUBT, or OUTSIDE if the attempt has failed
 *        |          |------> OUTSIDE after KILL or a timeout, or if a shard's leader has finished
 *        |          v
 *        +------> LEADING --> OUTSIDE, and the first QUEUED follower of a key leads
 *
 *   (GROUP-COMMIT-1) A follower gets its replies only after the commit. If the outcome is unknown,
 *       every connection with a command in the transaction closes (REDIS-GROUP-4).
 *   (GROUP-COMMIT-2) The members of a queue have the same account, roles and version of their
 *       privileges. Each follower is admitted, and counted as queries, in its own session.
 *   (GROUP-COMMIT-3) The leader takes followers only when no long wait for a lock remains. Until
 *       then, KILL or a lock timeout ends a follower alone. Afterwards it waits for the outcome.
 *   (GROUP-COMMIT-4) A group uses each queue once. If a shared attempt fails, each group in it runs
 *       again without that queue, so no client gets the error of another.
 *   (GROUP-COMMIT-5) A connection has two tickets, so max_connections bounds the queues. The leader
 *       copies commands and replies, so either side may disappear while the other is suspended.
 *   (GROUP-COMMIT-6) A shared attempt fails if a script runs long, or goes beyond its declared key.
 *   (GROUP-COMMIT-7) The clients of a failed shared attempt pause. Their next groups avoid the
 *       queues of shards, and their scripts all queues, so a lasting cause wastes few attempts.
 *   (GROUP-COMMIT-8) The queue of a shard closes before its leader sends a request, so the leader
 *       has locked the key of each follower that it takes. Plain SETs lock as they write.
 *   (GROUP-COMMIT-9) The shared attempt of a shard fails instead of waiting for a lock. So only the
 *       client that needs a locked row waits for it, and sharing causes no deadlock.
 *   (GROUP-COMMIT-10) It also fails if it has loaded long values, whose writing would delay all.
 */
#include "base/planted.h"
#include "sql/query/transaction.h"
#include "sql/redis/private.h"

/* A group with more bytes of commands runs alone. */
#define GROUP_BYTES_MAX (32 * KIB)
/* A leader takes no further follower once it has used this much for commands and replies. */
#define SHARED_BYTES_MAX MIB
/* The queue of a shard closes at this length, so that its writes fit into one statement. */
#define SHARD_FOLLOWERS_MAX 63
#define PAUSE_GROUP_COUNT   64 /* GROUP-COMMIT-7 */

enum { OUTSIDE, LEADING, QUEUED, TAKEN, ANSWERED, IN_DOUBT };

static struct redis_ticket *ticket_of(struct list_link *link) {
    return link == NULL ? NULL : CONTAINER_OF(link, struct redis_ticket, link);
}

static void wake_as(struct redis_ticket *ticket, uint8_t state) {
    ticket->state = state;
    waiter_wake(ticket->client->options.waiter);
}

static bool is_for_shard(const struct redis_ticket *ticket) {
    return ticket == &ticket->client->shard_ticket;
}

/* ---- joining a queue ---- */

static bool find_only_key(const struct redis_group *group, const struct redis_call *call,
                          struct slice *key_out) {
    const struct redis_definition *definition = call->definition;
    if ((definition->flags & REDIS_RUNS_SCRIPT) != 0)
        return group->client->pause_count == 0 && redis_script_only_key(group, call, key_out);
    if (definition->keys.first != 1 || definition->run == redis_move) return false;
    *key_out = call->words[1];
    return definition->keys.last == 1 ||
           (definition->keys.last < 0 && call->word_count <= 1u + (uint32_t)definition->keys.step);
}

/* Sets group->only_key. The writes of a row run triggers, which may ask for the connection. */
static bool may_share(struct redis_group *group) {
    if (!group->locks || (group->is_exec && group->client->multi.watch_count > 0)) return false;
    size_t bytes = 0;
    for (uint32_t i = 0; i < group->call_count; i++) {
        const struct redis_call *call = &group->calls[i];
        struct slice key;
        if (!find_only_key(group, call, &key) || call->word_count > GROUP_BYTES_MAX) return false;
        for (uint32_t k = 0; k < call->word_count; k++)
            bytes += sizeof *call->words + call->words[k].size;
        if (bytes > GROUP_BYTES_MAX || (i > 0 && !slice_equal(key, group->only_key))) return false;
        group->only_key = key;
    }
    return !redis_names_row(group->only_key) && group->only_key.size <= REDIS_KEY_BYTES_MAX;
}

/* Returns the key or the shard, with all else that the effect of a command depends on
 * (GROUP-COMMIT-2). Plain SETs have their own queue in a shard, because they need no read. */
static struct slice queue_name(const struct redis_group *group, uint16_t shard) {
    const struct session *session = group->session;
    const struct slice roles = value_slice(&session->client.roles.value);
    const uint64_t numbers[] = {session->client.account_id,
                                session->accounts_version,
                                session->is_unlogged,
                                session_packet_bytes_max(session),
                                group->client->database,
                                group->client->protocol,
                                shard,
                                shard != 0 && group->only_overwrites,
                                roles.size};
    struct buffer name = buffer_of(group->arena);
    buffer_append(&name, slice_of(numbers, sizeof numbers));
    buffer_append(&name, roles);
    if (shard == 0) buffer_append(&name, group->only_key);
    return buffer_slice(&name);
}

static void lead(struct redis_ticket *ticket) {
    ticket->state = LEADING;
    list_open(&ticket->queued);
    list_open(&ticket->taken);
    slice_map_put(ticket->leaders, ticket->name, ticket);
}

/* Lets no further follower join. A later group begins another queue of the same name. */
static void close_queue(struct redis_ticket *leader) {
    if (slice_map_find(leader->leaders, leader->name) == leader)
        slice_map_remove(leader->leaders, leader->name);
}

/* Returns the leader of the queue, or NULL after it has made the group the leader. */
static struct redis_ticket *find_leader(struct redis_group *group, struct redis_ticket *ticket,
                                        uint16_t shard) {
    struct sql_server *server = group->session->server;
    *ticket = (struct redis_ticket){.client = group->client,
                                    .group = group,
                                    .leaders = &server->redis_leaders,
                                    .name = queue_name(group, shard),
                                    .joined_ms = redis_time_ms(server)};
    struct redis_ticket *leader = slice_map_find(ticket->leaders, ticket->name);
    if (leader == NULL) lead(ticket);
    return leader;
}

/* ---- leaving ---- */

static void dismiss(struct list *followers, uint8_t state) {
    for (struct redis_ticket *ticket; (ticket = ticket_of(list_pop_first(followers))) != NULL;) {
        ticket->client->pause_count = PAUSE_GROUP_COUNT;
        wake_as(ticket, state);
    }
}

static void leave_queue(struct redis_ticket *ticket) {
    const bool leads = ticket->state == LEADING;
    ticket->state = OUTSIDE;
    if (list_holds(&ticket->link)) list_remove(&ticket->link);
    if (!leads) return;
    dismiss(&ticket->taken, IN_DOUBT);
    if (is_for_shard(ticket)) dismiss(&ticket->queued, OUTSIDE);
    struct redis_ticket *next = ticket_of(list_pop_first(&ticket->queued));
    if (next == NULL) {
        close_queue(ticket);
        return;
    }
    lead(next);
    list_append(&next->queued, &ticket->queued);
    wake_as(next, LEADING);
}

void redis_leave_queues(struct redis_client *client) {
    leave_queue(&client->shard_ticket);
    leave_queue(&client->key_ticket);
}

/* ---- following ---- */

/* The follower of a shard needs no timeout, because its leader waits for no lock. */
static void wait_while_queued(struct redis_group *group, struct redis_ticket *ticket) {
    static const struct key_error timeout = {
        .number = ER_LOCK_WAIT_TIMEOUT,
        .message = {(const uint8_t *)"Lock wait timeout exceeded; try restarting transaction", 54}};
    struct waiter *waiter = group->waiter;
    const uint64_t wait_us = (uint64_t)group->session->settings->lock_wait_ms * 1000;
    const uint64_t until_us = is_for_shard(ticket) ? UINT64_MAX : waiter->now_us + wait_us;
    while (ticket->state == QUEUED && waiter->now_us < until_us) {
        waiter->deadline_us = until_us;
        if (waiter_wait(waiter, WAIT_GROUP_COMMIT) == WAIT_CANCELLED) break;
    }
    waiter->deadline_us = UINT64_MAX;
    if (ticket->state != QUEUED) return;
    leave_queue(ticket);
    if (redis_goes_on(group)) group->error = &timeout;
}

/* Puts off a KILL until the outcome is known (GROUP-COMMIT-3). Only a shutdown does not wait. */
static void wait_while_taken(struct redis_ticket *ticket, struct waiter *waiter) {
    enum cancel_cause cause = CANCEL_NOT;
    while (ticket->state == TAKEN && waiter->cancel != CANCEL_SHUTDOWN) {
        cause = MAX(cause, waiter->cancel);
        waiter_clear_cancel(waiter);
        if (waiter_wait(waiter, WAIT_GROUP_COMMIT) == WAIT_CANCELLED) continue;
    }
    waiter->cancel = MAX(cause, waiter->cancel);
}

static bool admit(struct redis_group *group) { return redis_admit(group) && redis_goes_on(group); }

/* Goes through the queue of `shard`, or that of the key if it is 0. Returns whether the group must
 * still run. */
static bool pass_queue(struct redis_group *group, struct redis_ticket *ticket, uint16_t shard) {
    if (find_leader(group, ticket, shard) == NULL) return true;
    if (!admit(group)) return false;
    /* The admission may have waited, and may have found newer privileges. */
    struct redis_ticket *leader = find_leader(group, ticket, shard);
    if (leader == NULL) return true;
    ticket->state = QUEUED;
    list_push_last(&leader->queued, &ticket->link);
    if (shard != 0 && ++leader->joined_count == SHARD_FOLLOWERS_MAX) close_queue(leader);
    if (!waiter_is_long(group->waiter)) waiter_note_awaited(leader->group->waiter);
    group->session->wait_state = "Waiting for group commit";
    wait_while_queued(group, ticket);
    wait_while_taken(ticket, group->waiter);
    group->session->wait_state = NULL;
    if (ticket->state == LEADING || ticket->state == OUTSIDE) return group->error == NULL;
    if (ticket->state != ANSWERED) session_doubt(group->session); /* GROUP-COMMIT-1 */
    return false;
}

/* Returns the shard whose queue the group joins, or 0 for none. The leader of an open queue is
 * ready to run, so a group that is alone in its turn can neither find nor get company. */
static uint16_t choose_shard(struct redis_group *group) {
    if (group->waiter->queue->scheduler.ready[WORK_SHORT].count == 0 ||
        group->client->pause_count > 0 || redis_has_followers(group))
        return 0;
    return redis_keyspace_shard(group, group->only_key);
}

/* Lets the other groups of this turn join the shard's queue, and adds their keys to the group.
 * Returns false if the group has failed. */
static bool gather_followers(struct redis_group *group) {
    struct redis_ticket *ticket = &group->client->shard_ticket;
    waiter_yield(group->waiter);
    close_queue(ticket); /* GROUP-COMMIT-8 */
    if (list_is_empty(&ticket->queued)) {
        leave_queue(ticket);
        return true;
    }
    /* A refusal in the shared attempt would be taken for the fault of a follower. */
    if (!admit(group)) return false;
    struct slice keys[SHARD_FOLLOWERS_MAX];
    uint32_t count = 0;
    LIST_EACH(link, &ticket->queued) {
        keys[count++] = arena_copy(group->arena, ticket_of(link)->group->only_key);
    }
    /* This loop may yield, and a follower may then leave the list. */
    for (uint32_t i = 0; i < count; i++)
        redis_entry_for(group, NULL, group->client->database, keys[i]);
    group->is_shared = true;
    transaction_set_waits(group->session, WAITS_NEVER); /* GROUP-COMMIT-9 */
    return true;
}

static bool pass_queues(struct redis_group *group) {
    struct redis_client *client = group->client;
    if (!may_share(group)) return true;
    if (!pass_queue(group, &client->key_ticket, 0)) return false;
    const uint16_t shard = choose_shard(group);
    if (shard == 0) return true;
    return pass_queue(group, &client->shard_ticket, shard) &&
           (!redis_leads_shard(group) || gather_followers(group));
}

bool redis_await_turn(struct redis_group *group) {
    if (group->client->pause_count > 0) group->client->pause_count--;
    if (pass_queues(group)) return true;
    redis_leave_queues(group->client);
    return false;
}

/* ---- leading ---- */

bool redis_leads_shard(const struct redis_group *group) {
    return group->client->shard_ticket.state == LEADING;
}

/* Returns the ticket of the queue that the attempt serves. An attempt never serves both. */
static struct redis_ticket *served_ticket(const struct redis_group *group) {
    return redis_leads_shard(group) ? &group->client->shard_ticket : &group->client->key_ticket;
}

static bool has_queued(const struct redis_ticket *ticket) {
    return ticket->state == LEADING && !list_is_empty(&ticket->queued);
}

bool redis_has_followers(const struct redis_group *group) {
    return !redis_leads_shard(group) && has_queued(&group->client->key_ticket);
}

void redis_refuse_sharing(struct redis_group *group) {
    if (group->is_shared) redis_fail_for(group, REDIS_RUN_ALONE);
}

void redis_keep_long_values_apart(struct redis_group *group) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < group->entry_count; i++) bytes += group->entries[i]->value.size;
    if (bytes <= SHARED_BYTES_MAX) return;
    group->client->pause_count = PAUSE_GROUP_COUNT;
    if (redis_leads_shard(group)) redis_refuse_sharing(group);
}

static bool has_text(const struct redis_item *item) {
    return item->kind == REDIS_STATUS || item->kind == REDIS_ERROR || item->kind == REDIS_STRING ||
           item->kind == REDIS_VERBATIM;
}

static struct redis_call *copy_calls(const struct redis_group *from, struct arena *arena) {
    struct redis_call *calls = arena_alloc(arena, from->call_count * sizeof *calls);
    for (uint32_t i = 0; i < from->call_count; i++) {
        const struct redis_call *call = &from->calls[i];
        struct slice *words = arena_alloc(arena, call->word_count * sizeof *words);
        for (uint32_t k = 0; k < call->word_count; k++)
            words[k] = arena_copy(arena, call->words[k]);
        calls[i] = (struct redis_call){
            .definition = call->definition, .words = words, .word_count = call->word_count};
    }
    return calls;
}

/* Runs the commands of the first follower in the leader's group, and returns the size of their
 * replies. */
static size_t take_follower(struct redis_group *group, struct redis_ticket *follower) {
    struct redis_call *const own_calls = group->calls;
    const uint32_t own_count = group->call_count, first = group->item_count;
    list_remove(&follower->link);
    list_push_last(&served_ticket(group)->taken, &follower->link);
    follower->state = TAKEN;
    follower->first_item = first;
    group->calls = copy_calls(follower->group, group->arena);
    group->call_count = follower->group->call_count;
    if (follower->group->is_exec) redis_reply_count(group, REDIS_ARRAY, group->call_count);
    redis_find_keys(group);
    redis_run_calls(group);
    group->calls = own_calls;
    group->call_count = own_count;
    /* The commands may have yielded, so the follower is looked up again (GROUP-COMMIT-5). */
    follower = ticket_of(list_last(&served_ticket(group)->taken));
    if (follower != NULL && follower->first_item == first) follower->end_item = group->item_count;
    size_t bytes = 0;
    for (uint32_t i = first; i < group->item_count && bytes <= SHARED_BYTES_MAX; i++)
        bytes +=
            sizeof *group->items + (has_text(&group->items[i]) ? group->items[i].text.size : 0);
    return bytes;
}

static void answer_followers(const struct redis_group *group) {
    struct list *taken = &served_ticket(group)->taken;
    for (struct redis_ticket *follower; (follower = ticket_of(list_pop_first(taken))) != NULL;) {
        struct redis_group *own = follower->group;
        own->item_count = own->item_capacity = follower->end_item - follower->first_item;
        own->items = arena_alloc(own->arena, own->item_count * sizeof *own->items);
        for (uint32_t i = 0; i < own->item_count; i++) {
            struct redis_item *item = &own->items[i];
            *item = group->items[follower->first_item + i];
            if (has_text(item)) item->text = arena_copy(own->arena, item->text);
        }
        /* The follower's next nearest read must see this commit (E8). */
        transaction_raise_floor(own->session, group->session->transaction->read_floor);
        wake_as(follower, ANSWERED);
    }
}

void redis_run_followers(struct redis_group *group) {
    struct redis_ticket *ticket = served_ticket(group);
    const size_t bytes_max = group->arena->used_bytes + SHARED_BYTES_MAX;
    size_t reply_bytes = 0;
    /* The leader's script has used other keys, whose writes may wait (GROUP-COMMIT-3). */
    if (!redis_leads_shard(group) && group->entry_count > 1) return;
    while (has_queued(ticket) && group->arena->used_bytes + reply_bytes < bytes_max &&
           redis_goes_on(group) && group->entries[0]->error == NULL) {
        struct redis_ticket *follower = ticket_of(list_first(&ticket->queued));
        /* The key may have expired between the leader's read and the arrival of a later command. */
        if (follower->joined_ms > group->now_ms || waiter_must_stop(follower->group->waiter)) break;
        if (ticket->first_item == 0) ticket->first_item = group->item_count;
        group->is_shared = true;
        const size_t bytes = take_follower(group, follower);
        if (bytes > SHARED_BYTES_MAX) redis_refuse_sharing(group);
        reply_bytes += bytes;
    }
    if (PLANTED(EARLY_REDIS_REPLY) && ticket->state == LEADING && group->error == NULL)
        answer_followers(group);
}

void redis_end_turn(struct redis_group *group) {
    struct redis_ticket *ticket = served_ticket(group);
    if (ticket->state != LEADING) return;
    if (group->error == NULL) answer_followers(group); /* GROUP-COMMIT-1 */
    if (!session_is_in_doubt(group->session)) dismiss(&ticket->taken, OUTSIDE);
    if (ticket->first_item > 0) group->item_count = ticket->first_item;
    if (group->is_shared && group->error != NULL) group->client->pause_count = PAUSE_GROUP_COUNT;
    transaction_set_waits(group->session, WAITS_AS_USUAL);
    redis_leave_queues(group->client);
}
