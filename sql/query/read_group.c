/* read_group.c: queues pipelined reads, and sends their first requests ahead (read_group.h). */
#include "sql/query/read_group.h"

#include "base/planted.h"
#include "cluster/dictionary.h"
#include "cluster/txn_options.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/parse/hint.h"
#include "sql/query/private.h"
#include "sql/query/transaction.h"

#define QUEUED_MAX 127
/* A reply has at most 64 KiB, so this bounds the memory of the replies that wait for their turn. */
#define REQUESTS_AHEAD_MAX 128
/* The session looks ahead only while its memory limit leaves this much room. */
#define ROOM_BYTES MIB
/* An older group gives up its snapshot, because long results or a slow client have delayed it. */
#define AGE_US_MAX 1000000

void read_group_open(struct session *session) {
    session->read_group = arena_new(&session->arena, struct read_group);
    list_open(&session->read_group->queue);
}

static bool is_plain_read(const struct query *query, const struct plan_entry *entry) {
    const struct bound_statement *bound = entry->bound;
    /* A plan is not cached if it depends on a variable. Hints may set variables. */
    if (bound->kind != BOUND_QUERY || !entry->is_cached || entry->plan->locks_rows ||
        bound->locks_for_update || bound->query->into != NULL || bound->has_routine ||
        bound->has_volatile_call || bound->assigns_variables || bound->temporary_count > 0 ||
        bound->access_count == 0 || hint_may_occur(query->text))
        return false;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if (access->base == NULL &&
            (catalog_is_virtual(access->schema) || built_in_is_database(access->schema)))
            return false;
    }
    return true;
}

/* ---- the queue ---- */

/* Pushes a frame in which a queued read leaves no trace in the session (READ-GROUP-1). */
static struct frame *frame_push_ahead(struct session *session, struct queued_read *read) {
    struct frame *frame = frame_push(session);
    frame->arena = &read->arena;
    frame->diagnostics = arena_alloc(&read->arena, sizeof *frame->diagnostics);
    diagnostics_open(frame->diagnostics, &read->arena, 0);
    frame->database = frame->selected = read->database;
    return frame;
}

static void stop_early_scan(struct read_group *group, struct queued_read *read) {
    if (read->early.scan != NULL) scan_close(read->early.scan);
    read->early.scan = NULL;
    read->is_started = false;
    group->request_count -= read->request_count;
    read->request_count = 0;
}

static void read_free(struct session *session, struct queued_read *read) {
    stop_early_scan(session->read_group, read);
    if (read->entry != NULL) plan_cache_release(session->server->plans, read->entry);
    if (list_holds(&read->link)) list_remove(&read->link);
    struct arena arena = read->arena;
    arena_close(&arena);
}

bool read_group_queue_next(struct session *session) {
    struct read_group *group = session->read_group;
    const struct slice rest = group->rest;
    struct arena arena;
    if (!meter_has_room(session_source(session), ROOM_BYTES)) return false;
    arena_open(&arena, session_source(session), frame_budget_bytes(session));
    struct queued_read *read = arena_new(&arena, struct queued_read);
    read->arena = arena;
    read->database = session_database(session);
    /* The read is queued before it is planned, so that session_close finds it (FRAME-2). */
    list_push_last(&group->queue, &read->link);
    struct frame *frame = frame_push_ahead(session, read);
    bool is_plain = group->look_ahead(session, read);
    frame->database = frame->selected = read->database;
    read->query.may_overlap = 1;
    is_plain = is_plain && entry_plan_ahead(session, &read->query, &read->entry) &&
               is_plain_read(&read->query, read->entry);
    frame_pop(session);
    if (is_plain) return true;
    read_free(session, read);
    group->rest = rest;
    return false;
}

struct queued_read *read_group_take(struct session *session) {
    struct read_group *group = session->read_group;
    CHECK(group->running == NULL);
    group->running = CONTAINER_OF(list_pop_first(&group->queue), struct queued_read, link);
    return group->running;
}

void read_group_finish(struct session *session) {
    struct read_group *group = session->read_group;
    if (group->running != NULL) read_free(session, group->running);
    group->running = NULL;
    if (list_is_empty(&group->queue)) read_group_dissolve(session);
}

void read_group_dissolve(struct session *session) {
    struct read_group *group = session->read_group;
    uint64_t floor;
    if (group->reader == NULL) return;
    if (group->running != NULL) stop_early_scan(group, group->running);
    LIST_EACH(link, &group->queue)
    stop_early_scan(group, CONTAINER_OF(link, struct queued_read, link));
    txn_rollback(group->reader, &floor);
    group->reader = NULL;
    schema_release(session_cluster(session), group->schema);
    group->schema = NULL;
}

void read_group_clear(struct session *session) {
    struct read_group *group = session->read_group;
    for (read_group_finish(session); !list_is_empty(&group->queue); read_group_finish(session))
        read_group_take(session);
}

/* ---- the snapshot and the early scans ---- */

static void start_early_scans(struct session *session) {
    struct read_group *group = session->read_group;
    /* The scans of a transaction must see its writes. Under autocommit, they must outlive it. */
    const struct transaction *transaction = session->transaction;
    struct txn *txn = transaction->is_autocommit ? group->reader : transaction->txn;
    LIST_EACH(link, &group->queue) {
        struct queued_read *read = CONTAINER_OF(link, struct queued_read, link);
        if (group->request_count >= REQUESTS_AHEAD_MAX || waiter_must_stop(session->waiter)) return;
        if (read->is_started || read->entry->schema_serial != schema_serial(group->schema))
            continue;
        uint64_t before = txn_read_count(txn);
        frame_push_ahead(session, read);
        query_start_early(session, read, txn);
        frame_pop(session);
        read->is_started = true;
        read->request_count = (uint32_t)(txn_read_count(txn) - before);
        group->request_count += read->request_count;
    }
}

static bool has_input(const struct read_group *group) {
    return group->rest.size > 0 ||
           (group->pipeline != NULL && group->pipeline->has_input(group->pipeline));
}

static enum status begin_group(struct session *session) {
    struct read_group *group = session->read_group;
    struct txn *txn = session->transaction->txn;
    if (list_is_empty(&group->queue)) {
        const bool is_in_text = group->rest.size > 0;
        group->offset = 0;
        for (uint32_t count = 0; count < QUEUED_MAX && (!is_in_text || group->rest.size > 0);
             count++)
            if (waiter_must_stop(session->waiter) || !read_group_queue_next(session)) break;
    }
    if (list_is_empty(&group->queue)) return STATUS_OK;
    enum status status = txn_take_snapshot(txn); /* READ-GROUP-2 */
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    group->reader = txn_open_reader(txn);
    group->schema = schema_share(session->schema);
    group->since_us = session->waiter->now_us;
    group->now_us = session->command->now_us;
    return STATUS_OK;
}

enum status read_group_join(struct session *session, const struct query *query,
                            const struct plan_entry *entry) {
    struct read_group *group = session->read_group;
    const struct transaction *transaction = session->transaction;
    if (group->reader == NULL && list_is_empty(&group->queue) && !has_input(group))
        return STATUS_OK;
    /* Uncommitted rows are in no snapshot, so overlapping reads of them could go back in time. */
    bool is_plain = is_plain_read(query, entry) && !txn_reads_lock(transaction->txn) &&
                    transaction->isolation != ISOLATION_READ_UNCOMMITTED &&
                    session->gtid_next == NULL;
    const struct schema *newest = schema_current(session_cluster(session));
    bool is_current = newest == session->schema && newest == group->schema &&
                      session->waiter->now_us - group->since_us < AGE_US_MAX;
    if (!is_plain || !is_current) read_group_dissolve(session); /* READ-GROUP-3 */
    if (!is_plain) return STATUS_OK;
    enum status status = STATUS_OK;
    if (group->reader == NULL)
        status = begin_group(session);
    else if (!PLANTED(SPLIT_READ_GROUP))
        txn_share_snapshot(transaction->txn, group->reader);
    if (group->reader != NULL) start_early_scans(session);
    return status;
}
