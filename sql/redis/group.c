/* group.c: runs a group of commands as one transaction, and deals with its failures.
 *
 *     find the keys --> read or lock them --> run the commands in memory --> write, commit --> send
 *
 *   (REDIS-GROUP-1) No reply is sent before the commit. A failed attempt has therefore shown
 *       nothing, and may be repeated.
 *   (REDIS-GROUP-2) A group that writes locks all its keys in key order, including those that it
 *       only reads and those that are absent. Groups are therefore serializable. A group that only
 *       reads uses one snapshot, which includes every acknowledged commit.
 *   (REDIS-GROUP-3) The commands of a pipeline fail separately. If one of them may have caused the
 *       failure, the group is halved until that command runs alone. EXEC is never divided.
 *   (REDIS-GROUP-4) An error reply means that the command had no effect. If the outcome of a commit
 *       is unknown, the connection closes without a reply (X7).
 *   (REDIS-GROUP-5) The session does not sleep between the batches of a group. The process list
 *       thus shows a long command that runs in memory, and KILL QUERY ends it.
 *   (REDIS-GROUP-6) Only a group that may write creates the keyspace. To any other, a missing table
 *       is an empty one. A read thus works on a standby, and puts no table in the way of a restore.
 *       The system shard must confirm the absence, because another daemon may have the table first.
 */
#include "base/yielding_sort.h"
#include "sql/query/query.h"
#include "sql/redis/private.h"
#include "sql/statement/statement.h"

#define ATTEMPTS_MAX 20

#define NO_ROOM_ERROR                                                                              \
    "ERR the command needs more memory than one statement or the account may use; ask for less "   \
    "at "                                                                                          \
    "a time"

/* ---- failures ---- */

const struct key_error *redis_own_error(struct redis_group *group, const char *text) {
    struct key_error *error = arena_new(group->arena, struct key_error);
    error->message = slice_of_text(text);
    return error;
}

void redis_fail_for(struct redis_group *group, enum redis_remedy remedy) {
    if (group->error != NULL) return;
    group->error = redis_own_error(group, "TRYAGAIN the command has been repeated too often");
    group->remedy = remedy;
}

bool redis_has_room(struct redis_group *group, size_t bytes) {
    if (!arena_over_budget(group->arena) && arena_has_room(group->arena, bytes)) return true;
    if (group->error == NULL) group->error = redis_own_error(group, NO_ROOM_ERROR);
    return false;
}

bool redis_goes_on(struct redis_group *group) {
    static const struct key_error killed = {
        .number = ER_QUERY_INTERRUPTED,
        .message = {(const uint8_t *)"Query execution was interrupted", 31}};
    if (group->error != NULL || !waiter_must_stop(group->waiter)) return group->error == NULL;
    /* A memory limit stops the work in the same way as a KILL (MEMORY-2). */
    const bool lacks_memory =
        group->waiter->cancel == CANCEL_QUERY && meter_is_exhausted(group->client->options.source);
    group->error = lacks_memory ? redis_own_error(group, NO_ROOM_ERROR) : &killed;
    return false;
}

/* Returns whether each part of the group would fail in the same way, perhaps after a long wait. */
static bool concerns_all(const struct key_error *error) {
    switch (error->number) {
    case ER_QUERY_INTERRUPTED:
    case ER_QUERY_TIMEOUT:
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_LOCK_DEADLOCK:
    case ER_USER_LIMIT_REACHED:
    case ER_SERVER_SHUTDOWN:
    case ER_UNKNOWN_ERROR: return true; /* A shard is unavailable. */
    }
    return error->is_transient;
}

/* ---- one attempt ---- */

static void *take_from_arena(struct chunk_source *source, size_t size) {
    return arena_alloc(CONTAINER_OF(source, struct redis_group, source)->arena, size);
}

static void give_nothing(struct chunk_source *source, void *chunk, size_t size) {
    (void)source, (void)chunk, (void)size;
}

/* Returns whether the group can write its keys without reading them, which saves a round trip. */
static bool only_overwrites(const struct redis_group *group) {
    if (!group->locks || group->is_exec) return false;
    for (uint32_t i = 0; i < group->call_count; i++) {
        const struct redis_call *call = &group->calls[i];
        if ((call->definition->flags & REDIS_OVERWRITES) == 0 || !redis_only_overwrites(call))
            return false;
    }
    return true;
}

/* Returns whether a call reads with several statements that must agree. Only a split hash has a
 * cursor other than 0. */
static bool needs_one_snapshot(const struct redis_group *group, const struct redis_call *call) {
    redis_handler *const run = call->definition->run;
    if (run == redis_hscan) return !slice_equal(call->words[2], SLICE_LITERAL("0"));
    if (run == redis_scan || run == redis_randomkey) return group->is_exec;
    return call->definition->access == REDIS_SCANS;
}

/* Decides how the group uses its transaction. */
static void choose_mode(struct redis_group *group) {
    bool scans = false;
    group->needs_values = group->is_exec; /* WATCH compares them. */
    for (uint32_t i = 0; i < group->call_count; i++) {
        const enum redis_access access = group->calls[i].definition->access;
        /* Outside MULTI, a flush commits piece by piece, so that it works at any size. */
        group->locks |= access == REDIS_WRITES || (access == REDIS_FLUSHES && group->is_exec);
        group->may_write |= access == REDIS_WRITES || access == REDIS_FLUSHES;
        scans |= needs_one_snapshot(group, &group->calls[i]);
        group->needs_values |= (group->calls[i].definition->flags & REDIS_NO_VALUE) == 0;
        group->has_scripts |= (group->calls[i].definition->flags & REDIS_RUNS_SCRIPT) != 0;
    }
    group->keeps_transaction = group->locks || scans || group->needs_snapshot || group->has_scripts;
    group->only_overwrites = only_overwrites(group);
}

/* The process list shows no argument, because keys and values may be secret or binary. */
static struct slice describe(const struct redis_group *group) {
    if (group->is_exec) return SLICE_LITERAL("exec");
    const char *name = group->calls[0].definition->name;
    if (group->call_count == 1) return slice_of_text(name);
    struct buffer text = buffer_of(group->arena);
    char digits[TEXT_U64_BYTES_MAX];
    buffer_append_text(&text, name);
    buffer_append(&text, SLICE_LITERAL(" in a pipeline of "));
    buffer_append(&text, slice_of(digits, text_format_u64(digits, group->call_count)));
    return buffer_slice(&text);
}

/* Forgets everything of an earlier attempt, except what the next one has learned from it. */
static void attempt_open(struct redis_group *group) {
    struct redis_client *client = group->client;
    struct redis_host *host = client->options.host;
    *group = (struct redis_group){.client = client,
                                  .session = host->session(host),
                                  .waiter = client->options.waiter,
                                  .arena = &client->arena,
                                  .source = {.take = take_from_arena, .give = give_nothing},
                                  .calls = group->calls,
                                  .call_count = group->call_count,
                                  .uncounted = group->uncounted,
                                  .is_exec = group->is_exec,
                                  .lacks_keyspace = group->lacks_keyspace,
                                  .room_until_us = group->room_until_us,
                                  .needs_snapshot = group->needs_snapshot};
    group->description = describe(group);
    choose_mode(group);
    if (group->session == NULL) return;
    /* A login replaces the session, and only waits for its password to be checked. */
    if (group->is_exec || (group->calls[0].definition->flags & REDIS_BEFORE_LOGIN) == 0)
        statement_show(group->session, COMMAND_QUERY, group->description); /* REDIS-GROUP-5 */
    group->arena->budget_bytes = frame_budget_bytes(group->session);
    if (group->locks || group->has_scripts)
        slice_map_open(&group->by_name, &group->source, random_u64(&group->session->random));
}

static int entry_compare(const void *a, const void *b, void *of) {
    (void)of;
    return slice_compare(((const struct redis_entry *)a)->name,
                         ((const struct redis_entry *)b)->name);
}

/* Writes lock in the order of their rows, and a read in that of the keys (X15). The entries of a
 * group that only overwrites are in one database, so this gives both the same order. */
static void sort_entries(struct redis_group *group) {
    struct yielding_sort sort = {.items =
                                     arena_array(group->arena, const void *, group->entry_count),
                                 .count = group->entry_count,
                                 .compare = entry_compare,
                                 .arena = group->arena,
                                 .waiter = group->waiter};
    for (uint32_t i = 0; i < sort.count; i++) sort.items[i] = group->entries[i];
    if (yielding_sort(&sort) != STATUS_OK) return; /* The next batch reports the cancellation. */
    for (uint32_t i = 0; i < sort.count; i++)
        group->entries[i] = (struct redis_entry *)(uintptr_t)sort.items[i];
}

static const struct key_error *first_error(struct redis_entry *const *entries, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (entries[i]->error != NULL) return entries[i]->error;
    return NULL;
}

/* Counts the keys whose values the call returns or tests, as Redis does. */
static void count_lookups(struct redis_group *group, const struct redis_call *call) {
    redis_handler *const run = call->definition->run;
    if (call->definition->access == REDIS_READS
            ? run == redis_watch || run == redis_memory
            : run != redis_getdel && run != redis_getex && run != redis_getset)
        return;
    for (uint32_t i = 0; i < call->key_count; i++)
        (*(call->keys[i]->type == REDIS_ABSENT ? &group->miss_count : &group->hit_count))++;
}

static void run_call(struct redis_group *group, const struct redis_call *call) {
    for (uint32_t i = 0; group->has_written_rows && i < call->key_count; i++) {
        if (!redis_row_is_stale(group, call->keys[i])) continue;
        struct redis_entry **rows =
            arena_array(group->arena, struct redis_entry *, call->key_count);
        uint32_t count = 0;
        for (uint32_t k = i; k < call->key_count; k++)
            if (call->keys[k]->row != NULL) rows[count++] = call->keys[k];
        redis_load(group, rows, count);
        break;
    }
    const struct key_error *error = first_error(call->keys, call->key_count);
    if (group->error != NULL) return;
    if (error != NULL) {
        redis_reply_error(group, redis_error_text(group, error));
        return;
    }
    count_lookups(group, call);
    call->definition->run(group, call);
    for (uint32_t i = 0; group->locks && i < call->key_count; i++)
        if (call->keys[i]->row != NULL && call->keys[i]->is_dirty)
            redis_row_write(group, call->keys[i]);
}

void redis_run_calls(struct redis_group *group) {
    /* The fields of a split hash are in another shard, and may be many (GROUP-COMMIT-9). */
    if (group->splits != NULL && redis_leads_shard(group)) redis_refuse_sharing(group);
    if (group->splits != NULL && group->error == NULL)
        redis_split_fetch(group, group->calls, group->call_count);
    for (uint32_t i = 0; i < group->call_count && group->error == NULL; i++) {
        if (i > 0 && !redis_goes_on(group)) return;
        run_call(group, &group->calls[i]);
        waiter_count(group->waiter, REDIS_ITEM_WORK * (uint64_t)group->calls[i].word_count);
        if (arena_over_budget(group->arena) && (group->entry_count > 0 || group->is_exec))
            redis_has_room(group, 0);
    }
}

static void attempt_pipeline(struct redis_group *group) {
    redis_find_keys(group);
    const bool reads = redis_has_followers(group) || !group->only_overwrites;
    if (!reads && group->entry_count > 1) sort_entries(group);
    redis_load(group, group->entries, reads ? group->entry_count : 0);
    /* Only the lock may have been refused, which a command that reads does not need alone. */
    if (group->error == NULL && ((group->locks && group->call_count > 1) || group->is_shared))
        group->error = first_error(group->entries, group->entry_count);
    redis_keep_long_values_apart(group);
    redis_run_calls(group);
    if (reads || group->is_shared) redis_run_followers(group);
    redis_commit(group);
}

static void attempt_exec(struct redis_group *group) {
    const struct redis_multi *multi = &group->client->multi;
    struct redis_entry **watched =
        arena_array(group->arena, struct redis_entry *, multi->watch_count);
    for (uint32_t i = 0; i < multi->watch_count; i++)
        watched[i] =
            redis_entry_for(group, NULL, multi->watches[i].database, multi->watches[i].name);
    redis_find_keys(group);
    redis_load(group, group->entries, group->entry_count);
    /* Redis refuses a forbidden key when the command is queued, and then runs no command either. */
    if (group->error == NULL) group->error = first_error(group->entries, group->entry_count);
    if (group->error != NULL) return;
    bool is_touched = false;
    for (uint32_t i = 0; i < multi->watch_count && !is_touched; i++) {
        is_touched = redis_fingerprint(watched[i]) != multi->watches[i].fingerprint;
        waiter_count(group->waiter, REDIS_ITEM_WORK + watched[i]->value.size);
    }
    redis_reply_count(group, is_touched ? REDIS_NULL_ARRAY : REDIS_ARRAY, group->call_count);
    if (!is_touched) redis_run_calls(group);
    redis_run_followers(group);
    redis_commit(group);
}

/* ---- attempts ---- */

/* Removes the cause of a failure, or waits for it to pass. Returns false if that is not
 * possible. */
static bool prepares_repeat(struct redis_group *group) {
    if (session_must_close(group->session)) return false;
    switch (group->remedy) {
    case REDIS_SUPPLY_KEYSPACE: /* REDIS-GROUP-6 */
        return group->may_write ? redis_create_keyspace(group) : redis_keyspace_look_again(group);
    case REDIS_SUPPLY_SPLIT_TABLES: return redis_create_split_tables(group);
    case REDIS_KEEP_SNAPSHOT: group->needs_snapshot = true; return true; /* SPLIT-HASH-2 */
    case REDIS_SKIP_UNKNOWN_FIELDS:
    case REDIS_RUN_ALONE: return true;
    case REDIS_NO_REMEDY: break;
    }
    if (group->error->number == ER_RECORD_FILE_FULL) return redis_await_room(group);
    return group->error->is_transient &&
           query_wait_before_repeat(group->session, WAIT_RETRY) == STATUS_OK;
}

/* Returns whether a memory limit has cancelled a shared attempt (MEMORY-2). The cause may be
 * another client's value, so that must not end the leader's own command. */
static bool shares_lack_of_memory(const struct redis_group *group) {
    return group->is_shared && group->waiter->cancel == CANCEL_QUERY &&
           (group->error->number != ER_QUERY_INTERRUPTED ||
            meter_is_exhausted(group->client->options.source));
}

/* Leaves either the replies or the error in the group, and no transaction (REDIS-GROUP-1). */
static void run_attempts(struct redis_group *group) {
    struct redis_client *client = group->client;
    const struct arena_mark mark = arena_mark(&client->arena);
    const uint8_t database = client->database;
    group->lacks_keyspace = group->needs_snapshot = false;
    group->room_until_us = 0;
    bool queues = true;
    for (uint32_t attempt = 1;; attempt++) {
        attempt_open(group);
        if (queues && !redis_await_turn(group)) return;
        (group->is_exec ? attempt_exec : attempt_pipeline)(group);
        queues = redis_leads_shard(group);
        redis_end_turn(group);
        if (group->error == NULL) return;
        const bool is_cancel_shared = shares_lack_of_memory(group);
        if (group->is_shared && (is_cancel_shared || !concerns_all(group->error) ||
                                 (queues && group->error->number == ER_LOCK_WAIT_TIMEOUT)))
            group->remedy = REDIS_RUN_ALONE; /* GROUP-COMMIT-4, GROUP-COMMIT-9 */
        client->database = database;
        group->item_count = 0;
        if (group->session == NULL) return;
        session_roll_back_keys(group->session);
        if (is_cancel_shared) waiter_clear_cancel(group->waiter);
        /* Other writers may take the room that eviction has made, so time bounds those attempts. */
        if (group->room_until_us != 0 && group->error->number == ER_RECORD_FILE_FULL) attempt--;
        if (attempt == ATTEMPTS_MAX || !prepares_repeat(group)) return;
        arena_release(&client->arena, &mark);
    }
}

static void send_replies(struct redis_group *group) {
    struct redis_client *client = group->client;
    struct redis_host *host = client->options.host;
    struct session *session = host->session(host);
    struct waiter *waiter = group->waiter;
    if (session != NULL) statement_show(session, COMMAND_SLEEPS, SLICE_EMPTY);
    if (session != NULL && group->error == NULL) {
        session->server->redis_counts.hits += group->hit_count;
        session->server->redis_counts.misses += group->miss_count;
    }
    /* KILL QUERY ends the running group, and not the rest of the pipeline. */
    if (waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT)
        waiter_clear_cancel(waiter);
    const bool is_in_doubt = session != NULL && session_is_in_doubt(session); /* REDIS-GROUP-4 */
    if (is_in_doubt ||
        (group->item_count > 0 && host->send(host, group->items, group->item_count) != STATUS_OK) ||
        waiter->cancel >= CANCEL_CONNECTION || (session != NULL && session_must_close(session)))
        client->must_close = true;
}

void redis_run_pipeline(struct redis_client *client, struct redis_call *calls, uint32_t count) {
    const struct arena_mark mark = arena_mark(&client->arena);
    struct redis_group group = {.client = client, .uncounted = count};
    for (uint32_t at = 0, size = count; at < count && !client->must_close;) {
        group.calls = calls + at;
        group.call_count = MIN(size, count - at);
        run_attempts(&group);
        const struct key_error *error = group.error;
        if (error != NULL && group.call_count > 1 && !concerns_all(error) &&
            !session_must_close(group.session)) {
            size = group.call_count / 2; /* REDIS-GROUP-3 */
        } else {
            const char *text = error == NULL ? NULL : redis_error_text(&group, error);
            for (uint32_t i = 0; text != NULL && i < group.call_count; i++)
                redis_reply_error(&group, text);
            send_replies(&group);
            at += group.call_count;
            size = error == NULL ? 2 * group.call_count : group.call_count;
        }
        arena_release(&client->arena, &mark);
    }
}

void redis_run_queue(struct redis_client *client) {
    struct redis_group group = {.client = client,
                                .calls = client->multi.calls,
                                .call_count = client->multi.count,
                                .uncounted = MAX(client->multi.count, 1u),
                                .is_exec = true};
    run_attempts(&group);
    if (group.error != NULL)
        redis_reply_error(&group, arena_printf(group.arena,
                                               "EXECABORT Transaction discarded because of: %s",
                                               redis_error_text(&group, group.error)));
    send_replies(&group);
}
