/* statement/event_plan.c: which event runs next, here or on another SQL daemon, and how?
 *
 *   dictionary --> plan: when is each due? --> sleep --> take the run (catalog/event_run.c)
 *                                                          | ours              | another's
 *                                                          v                   v
 *                                          a session of its definer     the next time
 *                                          |
 *                                          the last time, and not to be kept: DROP EVENT
 *
 * Each daemon plans all events, from the same dictionary to the same moments. None leads: when one
 * dies, the others try at the next moment as they have always done.
 *
 *   (EVENT-PLAN-1) Nothing is asked of the cluster but when an event is due. Without events there
 *       is no table of runs, and a change of the dictionary costs one look for it.
 *   (EVENT-PLAN-2) Moments that pass while an event is late are left out, as in MySQL: the next one
 *       lies behind now. One that runs longer than its interval runs several times at once.
 *   (EVENT-PLAN-3) An event that is over is dropped by the daemon that ran it last, behind the run.
 *       If that daemon's life ends before, any other drops it.
 *   (EVENT-PLAN-SHARE) A daemon takes no run beyond the definer's share of running events. The run
 *       stays due, so another daemon may take it, or else it is late.
 *   (EVENT-PLAN-DEFINER) A run is killed when its definer is dropped. As in MySQL, a run outlasts
 *       DROP EVENT, because events drop themselves and a deployment replaces them while they run.
 */
#include "base/deadline.h"
#include "row/text/collation.h"
#include "sql/catalog/account.h"
#include "sql/catalog/event.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/quota.h"
#include "sql/session/settings.h"
#include "sql/statement/event_guard.h"
#include "sql/statement/statement.h"

#define SLEEP_US_MAX    60000000 /* so a clock that is set is noticed */
#define RETRY_US        1000000
#define SHARE_RETRY_US  250000
#define SHARE_SPREAD_US 200 /* for each planned event */
#define LOG_LINES_MAX   16

/* ---- the plan ---- */

struct planned {
    struct deadline deadline; /* by the wall clock */
    struct list_link link;    /* in `over` */
    struct slice database, name;
    struct account_name definer;
    struct stored_schedule schedule;
    const struct time_zone *zone;
    uint64_t altered_us;
    int64_t due_s;  /* EVENT_NEVER: it is over */
    uint64_t token; /* of an attempt whose outcome is not known; 0: there is none */
    uint32_t owner; /* over: the daemon that ran it last; 0: not known yet */
};

struct event_scheduler {
    struct sql_server *server;
    struct arena arena;        /* of the plan */
    struct arena asking;       /* of a question to the table of runs */
    struct map by_id;          /* struct planned */
    struct deadline_heap due;  /* by the wall clock, too */
    struct list over;          /* to be dropped, once nobody runs them */
    struct list taken;         /* struct sql_event */
    uint32_t version;          /* of the dictionary that the plan was made of; 0: there is none */
    uint32_t definers_version; /* of the dictionary in which the runs' definers were looked up */
    int64_t since_s;           /* when it was turned on: what was missed before is not done */
    struct event_turn turn;
    bool are_tables_checked;
};

struct sql_event {
    struct arena arena;
    struct list_link link; /* in `taken` */
    struct event_scheduler *scheduler;
    struct slice database, name;
    uint64_t id, altered_us;
    uint8_t runs; /* or is only dropped */
    uint8_t is_dropped_after;
    struct session *session;   /* while it runs */
    struct quota_holder quota; /* of its definer, if it runs */
};

struct event_scheduler *event_scheduler_open(struct sql_server *server) {
    struct event_scheduler *scheduler = arena_new(&server->arena, struct event_scheduler);
    scheduler->server = server;
    arena_open(&scheduler->arena, server->source, 0);
    arena_open(&scheduler->asking, server->source, 0);
    map_open(&scheduler->by_id, server->source);
    deadline_open(&scheduler->due, server->source);
    list_open(&scheduler->over);
    list_open(&scheduler->taken);
    return scheduler;
}

static void plan_forget(struct event_scheduler *scheduler) {
    if (scheduler->version == 0) return;
    deadline_close(&scheduler->due);
    deadline_open(&scheduler->due, scheduler->server->source);
    map_close(&scheduler->by_id);
    list_open(&scheduler->over);
    arena_reset(&scheduler->arena);
    scheduler->version = 0;
}

void event_scheduler_close(struct event_scheduler *scheduler) {
    CHECK(list_is_empty(&scheduler->taken));
    deadline_close(&scheduler->due);
    map_close(&scheduler->by_id);
    arena_close(&scheduler->arena);
    arena_close(&scheduler->asking);
}

static int64_t now_s(const struct event_scheduler *scheduler) {
    return (int64_t)(scheduler->server->wall_us / 1000000);
}

/* When it is due at or behind `from_s`. */
static void plan_at(struct event_scheduler *scheduler, struct planned *planned, int64_t from_s) {
    planned->due_s = event_due_s(&planned->schedule, planned->zone, from_s);
    planned->token = 0;
    if (planned->due_s != EVENT_NEVER)
        deadline_arm(&scheduler->due, &planned->deadline, (uint64_t)planned->due_s * 1000000);
    else if (!planned->schedule.is_preserved)
        list_push_last(&scheduler->over, &planned->link);
}

/* One that was planned before goes on from where it was. One that was made or changed since is due
 * from then on: a moment that has been taken is taken. */
static void plan_event(struct event_scheduler *scheduler, const struct stored_routine *event,
                       struct slice database, const struct planned *before) {
    struct arena *arena = &scheduler->arena;
    struct planned *planned = arena_new(arena, struct planned);
    *planned = (struct planned){.database = arena_copy(arena, database),
                                .name = arena_copy(arena, event->name),
                                .schedule = event->schedule,
                                .altered_us = event->altered_us};
    planned->definer = (struct account_name){arena_copy(arena, event->definer.user),
                                             arena_copy(arena, event->definer.host)};
    planned->schedule.zone = SLICE_EMPTY;
    bool has_zone =
        event_needs_zone(&event->schedule) &&
        settings_zone(scheduler->server, event->schedule.zone, arena, &planned->zone) == STATUS_OK;
    if (!has_zone) planned->zone = NULL;
    int64_t from_s = MAX((int64_t)(event->altered_us / 1000000) - 1, scheduler->since_s);
    if (!event->schedule.is_repeated) from_s = 0;
    bool is_known = before != NULL && before->altered_us == event->altered_us;
    if (is_known) from_s = before->due_s;
    plan_at(scheduler, planned, from_s);
    if (is_known) planned->owner = before->owner;
    if (is_known && planned->due_s == before->due_s) planned->token = before->token;
    map_put(&scheduler->by_id, event->schedule.id, planned);
}

static void plan_database(struct event_scheduler *scheduler, const struct schema *schema,
                          struct slice database, const struct map *before) {
    struct schema_cursor cursor = {0};
    struct stored_routine event;
    struct arena arena;
    arena_open(&arena, scheduler->server->source, 0);
    while (event_next(schema, database, &cursor, &arena, &event)) {
        if (event.schedule.status == AST_EVENT_ENABLED)
            plan_event(scheduler, &event, database, map_find(before, event.schedule.id));
        arena_reset(&arena);
    }
    arena_close(&arena);
}

static void plan_all(struct event_scheduler *scheduler, const struct schema *schema) {
    struct event_scheduler before = *scheduler;
    struct schema_cursor cursor = {0};
    struct slice database;
    arena_open(&scheduler->arena, scheduler->server->source, 0);
    map_open(&scheduler->by_id, scheduler->server->source);
    deadline_close(&scheduler->due);
    deadline_open(&scheduler->due, scheduler->server->source);
    list_open(&scheduler->over);
    while (schema_next_database(schema, &cursor, &database))
        plan_database(scheduler, schema, database, &before.by_id);
    map_close(&before.by_id);
    arena_close(&before.arena);
}

static void plan_renew_on(struct event_scheduler *scheduler, const struct schema *schema) {
    struct value state = settings_global(scheduler->server, VARIABLE_event_scheduler);
    if (!slice_equal(value_slice(&state), SLICE_LITERAL("ON"))) {
        plan_forget(scheduler);
        scheduler->since_s = 0;
        return;
    }
    if (scheduler->since_s == 0) scheduler->since_s = now_s(scheduler);
    if (scheduler->version == schema_version(schema)) return;
    if (event_run_table(schema) == NULL)
        plan_forget(scheduler);
    else
        plan_all(scheduler, schema);
    scheduler->version = schema_version(schema);
}

/* EVENT-PLAN-DEFINER */
static void kill_runs_without_definer(struct event_scheduler *scheduler,
                                      const struct schema *schema) {
    struct account_list *accounts = scheduler->server->accounts;
    LIST_EACH(link, &scheduler->taken) {
        struct session *session = CONTAINER_OF(link, struct sql_event, link)->session;
        if (session == NULL || session->must_close) continue;
        const struct account_name *definer = &session->identity->account;
        account_list_renew(accounts, schema);
        if (account_list_find(accounts, definer->user, definer->host) != NULL) continue;
        session->must_close = 1;
        waiter_cancel(session->waiter, CANCEL_CONNECTION);
    }
}

/* EVENT-PLAN-1 */
static void plan_renew(struct event_scheduler *scheduler) {
    struct sql_server *server = scheduler->server;
    struct schema *schema = schema_hold(server->options.cluster);
    persisted_renew(server, schema); /* event_scheduler, too */
    plan_renew_on(scheduler, schema);
    if (scheduler->definers_version != schema_version(schema))
        kill_runs_without_definer(scheduler, schema);
    scheduler->definers_version = schema_version(schema);
    schema_release(server->options.cluster, schema);
}

/* ---- taking ---- */

static struct sql_event *event_make(struct event_scheduler *scheduler,
                                    const struct planned *planned) {
    struct arena arena;
    arena_open(&arena, scheduler->server->source, 0);
    struct sql_event *event = arena_new(&arena, struct sql_event);
    *event = (struct sql_event){.scheduler = scheduler,
                                .database = arena_copy(&arena, planned->database),
                                .name = arena_copy(&arena, planned->name),
                                .id = planned->schedule.id,
                                .altered_us = planned->altered_us};
    event->arena = arena;
    list_push_last(&scheduler->taken, &event->link);
    return event;
}

void sql_event_close(struct sql_event *event) {
    if (event->session != NULL) session_close(event->session);
    if (event->quota.account != NULL) quota_holder_close(&event->quota);
    list_remove(&event->link);
    struct arena arena = event->arena; /* the event is in it */
    arena_close(&arena);
}

/* Asks the table of runs; `wanted` without a moment: who ran it last? */
static enum status ask_runs(struct event_scheduler *scheduler, struct waiter *waiter,
                            const struct event_run *wanted, struct event_run *last_out) {
    struct cluster *cluster = scheduler->server->options.cluster;
    struct schema *schema = schema_hold(cluster);
    const struct event_runs runs = {cluster, waiter, event_run_table(schema), &scheduler->asking};
    enum status status = STATUS_NOT_FOUND;
    if (runs.table != NULL && wanted->due_s != 0)
        status = event_run_take(&runs, wanted, last_out);
    else if (runs.table != NULL)
        status = event_run_last(&runs, wanted->event, last_out);
    arena_reset(&scheduler->asking);
    schema_release(cluster, schema);
    return status;
}

/* NULL: the run is not ours. */
static struct sql_event *take(struct event_scheduler *scheduler, struct waiter *waiter,
                              struct planned *planned) {
    struct sql_server *server = scheduler->server;
    if (planned->token == 0) planned->token = random_u64(&server->random) | 1;
    const struct event_run wanted = {.event = planned->schedule.id,
                                     .due_s = planned->due_s,
                                     .started_s = MAX(now_s(scheduler), planned->due_s),
                                     .incarnation = cluster_incarnation(server->options.cluster),
                                     .token = planned->token};
    struct event_run last;
    enum status status = ask_runs(scheduler, waiter, &wanted, &last);
    if (status != STATUS_OK && status != STATUS_BUSY) {
        deadline_arm(&scheduler->due, &planned->deadline, server->wall_us + RETRY_US);
        return NULL;
    }
    struct sql_event *event = status == STATUS_OK ? event_make(scheduler, planned) : NULL;
    int64_t passed_s = MAX(now_s(scheduler), status == STATUS_OK ? planned->due_s : last.due_s);
    plan_at(scheduler, planned, passed_s + 1); /* EVENT-PLAN-2 */
    planned->owner = status == STATUS_OK ? wanted.incarnation : last.incarnation;
    if (event != NULL) event->runs = 1;
    bool is_last = planned->due_s == EVENT_NEVER && !planned->schedule.is_preserved;
    if (event != NULL && is_last) {
        event->is_dropped_after = 1;
        list_remove(&planned->link);
    }
    return event;
}

/* EVENT-PLAN-SHARE. No session exists yet, so only the definer's own privileges exempt it from the
 * share, and not those of its roles. */
static struct sql_event *take_within_share(struct event_scheduler *scheduler, struct waiter *waiter,
                                           struct planned *planned) {
    struct sql_server *server = scheduler->server;
    struct schema *schema = schema_hold(server->options.cluster);
    account_list_renew(server->accounts, schema);
    schema_release(server->options.cluster, schema);
    const struct account *account =
        account_list_find(server->accounts, planned->definer.user, planned->definer.host);
    struct quota_holder holder;
    quota_holder_open(&holder, &server->quotas, &planned->definer);
    holder.is_administrator =
        quota_is_administrator(&(struct holders){.items = &account, .count = account != NULL});
    bool fits = quota_check(&holder, QUOTA_RUNNING_EVENTS, 1) == QUOTA_FITS;
    quota_holder_close(&holder); /* the fiber may be abandoned while it waits */
    if (!fits) {
        /* The retries of many events are spread out, so that they take little of the thread. */
        uint64_t spread_us =
            random_below(&server->random, SHARE_SPREAD_US * scheduler->by_id.count);
        deadline_arm(&scheduler->due, &planned->deadline,
                     server->wall_us + SHARE_RETRY_US + spread_us);
        return NULL;
    }
    struct sql_event *event = take(scheduler, waiter, planned);
    if (event == NULL) return NULL;
    quota_holder_open(&event->quota, &server->quotas, &planned->definer);
    quota_charge(&event->quota, QUOTA_RUNNING_EVENTS, 1);
    return event;
}

static bool is_taken_here(const struct event_scheduler *scheduler, uint64_t id) {
    LIST_EACH(link, &scheduler->taken)
    if (CONTAINER_OF(link, struct sql_event, link)->id == id) return true;
    return false;
}

/* EVENT-PLAN-3 */
static bool is_left_alone(struct event_scheduler *scheduler, struct waiter *waiter,
                          struct planned *planned) {
    struct cluster *cluster = scheduler->server->options.cluster;
    const struct event_run question = {.event = planned->schedule.id};
    struct event_run last;
    if (is_taken_here(scheduler, planned->schedule.id)) return false;
    if (planned->owner == 0) {
        enum status status = ask_runs(scheduler, waiter, &question, &last);
        if (status == STATUS_NOT_FOUND) return true; /* its times passed while nobody was there */
        if (status != STATUS_OK) return false;
        planned->owner = last.incarnation;
    }
    return planned->owner == cluster_incarnation(cluster) ||
           cluster_incarnation_is_over(cluster, planned->owner);
}

static struct sql_event *take_left_over(struct event_scheduler *scheduler, struct waiter *waiter) {
    LIST_EACH(link, &scheduler->over) {
        struct planned *planned = CONTAINER_OF(link, struct planned, link);
        if (!is_left_alone(scheduler, waiter, planned)) continue;
        struct sql_event *event = event_make(scheduler, planned);
        event->is_dropped_after = 1;
        list_remove(&planned->link);
        return event;
    }
    return NULL;
}

/* ---- waiting ---- */

static enum status sleep_until_due(struct event_scheduler *scheduler, struct waiter *waiter) {
    struct sql_server *server = scheduler->server;
    uint64_t due_us = deadline_earliest_us(&scheduler->due), until_us = UINT64_MAX;
    if (due_us != DEADLINE_NEVER) {
        uint64_t left_us = due_us > server->wall_us ? due_us - server->wall_us : 0;
        until_us = waiter->now_us + MIN(left_us, (uint64_t)SLEEP_US_MAX);
    }
    server->events_waiter = waiter;
    enum status status = cluster_wait_change(server->options.cluster, waiter, until_us);
    server->events_waiter = NULL;
    return status;
}

/* No statement can damage the system tables, so it is enough to check them when the scheduler is
 * first turned on. Returns false if a repair is needed and has failed. */
static bool check_tables(struct event_scheduler *scheduler, struct waiter *waiter) {
    struct cluster *cluster = scheduler->server->options.cluster;
    if (scheduler->are_tables_checked || scheduler->since_s == 0) return true;
    struct schema *schema = schema_hold(cluster);
    bool is_needed = event_tables_need_repair(schema, &scheduler->asking);
    schema_release(cluster, schema);
    arena_reset(&scheduler->asking);
    if (is_needed && event_tables_make(scheduler->server, waiter, 0) != STATUS_OK) return false;
    scheduler->are_tables_checked = true;
    plan_renew(scheduler);
    return true;
}

struct sql_event *sql_event_next(struct sql_server *server, struct waiter *waiter) {
    struct event_scheduler *scheduler = server->events;
    struct sql_event *event = NULL;
    while (event == NULL) {
        plan_renew(scheduler);
        if (!check_tables(scheduler, waiter)) {
            uint64_t until_us = waiter->now_us + RETRY_US;
            if (cluster_wait_change(server->options.cluster, waiter, until_us) != STATUS_OK)
                return NULL;
            continue;
        }
        struct deadline *deadline = deadline_pop(&scheduler->due, server->wall_us);
        if (deadline != NULL)
            event = take_within_share(scheduler, waiter,
                                      CONTAINER_OF(deadline, struct planned, deadline));
        else
            event = take_left_over(scheduler, waiter);
        if (event == NULL && deadline == NULL && sleep_until_due(scheduler, waiter) != STATUS_OK)
            return NULL;
    }
    return event;
}

/* ---- a run ---- */

struct event_log {
    struct sql_event *event;
    const struct account_name *definer;
};

static void log_line(const struct event_log *log, const char *what, struct slice message) {
    const struct sql_server *server = log->event->scheduler->server;
    struct arena *arena = &log->event->arena;
    if (server->options.log == NULL) return;
    const char *who =
        arena_printf(arena, "[%s@%s][%s.%s]", arena_text(arena, log->definer->user),
                     arena_text(arena, log->definer->host), arena_text(arena, log->event->database),
                     arena_text(arena, log->event->name));
    server->options.log(
        arena_printf(arena, "Event Scheduler: %s %s%s", who, what, arena_text(arena, message)));
}

static void log_outcome(const struct event_log *log, const struct diagnostics *diagnostics,
                        enum status status) {
    uint32_t count = MIN(diagnostics->count, (uint32_t)LOG_LINES_MAX);
    for (uint32_t i = 0; i < count; i++) log_line(log, "", diagnostics->conditions[i].message);
    if (diagnostics->count == 0 && status != STATUS_OK)
        log_line(log, "", diagnostics->error.message);
    if (status != STATUS_OK) log_line(log, "event execution failed.", SLICE_EMPTY);
}

/* Results of an event are for nobody. */
static void ignore_columns(struct result_sink *sink, const struct result_column *columns,
                           uint32_t count) {
    (void)sink;
    (void)columns;
    (void)count;
}

/* As it is now: it may have been altered since it was planned. False: it is gone. */
static bool load(struct sql_event *event, struct stored_routine *stored_out,
                 struct slice *bytes_out) {
    struct cluster *cluster = event->scheduler->server->options.cluster;
    struct schema *schema = schema_hold(cluster);
    struct slice bytes, key = routine_key(&event->arena, AST_EVENT, event->name);
    bool is_there = schema_object(schema, event->database, key, &bytes);
    if (is_there) *bytes_out = arena_copy(&event->arena, bytes);
    schema_release(cluster, schema);
    if (!is_there) return false;
    struct reader reader = reader_of(*bytes_out);
    return routine_decode(&reader, &event->arena, stored_out) &&
           stored_out->schedule.id == event->id;
}

static enum status run_body(struct sql_event *event, const struct stored_routine *stored,
                            struct slice bytes) {
    struct session *session = event->session;
    const struct event_log log = {event, &stored->definer};
    struct value zone = value_of_string(stored->schedule.zone, COLLATION_UTF8MB4_BIN);
    struct recorder nobody;
    recorder_open(&nobody, &event->arena, 0);
    nobody.sink.columns = ignore_columns;
    statement_begin(session, &nobody.sink, stored->body, COMMAND_QUERY);
    enum status status = settings_put(session, VARIABLE_time_zone, &zone);
    if (status == STATUS_OK) status = routine_event_run(session, event->database, stored, bytes);
    log_outcome(&log, session->frame->diagnostics, status);
    statement_end(session);
    return status;
}

/* EVENT-PLAN-3 */
static void drop(struct sql_event *event, struct waiter *waiter) {
    struct cluster *cluster = event->scheduler->server->options.cluster;
    struct stored_routine stored;
    struct slice bytes;
    enum status status = STATUS_UNAVAILABLE;
    while (status == STATUS_UNAVAILABLE ||
           (status == STATUS_UNKNOWN_OUTCOME && waiter->cancel == CANCEL_NOT)) {
        bool is_same = load(event, &stored, &bytes) && stored.altered_us == event->altered_us;
        if (!is_same) return; /* it has another schedule */
        const struct ddl_change change = {.kind = DDL_DROP_OBJECT,
                                          .database = event->database,
                                          .name =
                                              routine_key(&event->arena, AST_EVENT, event->name)};
        status = cluster_ddl(cluster, waiter, &change);
    }
    if (status != STATUS_OK) return;
    struct schema *schema = schema_hold(cluster);
    const struct event_runs runs = {cluster, waiter, event_run_table(schema), &event->arena};
    if (runs.table != NULL) status = event_run_forget(&runs, event->id);
    schema_release(cluster, schema);
}

void sql_event_run(struct sql_event *event, struct waiter *waiter, uint64_t connection_id) {
    struct stored_routine stored;
    struct slice bytes;
    if (event->runs && load(event, &stored, &bytes)) {
        struct event_scheduler *scheduler = event->scheduler;
        struct event_guard guard = {.server = scheduler->server,
                                    .waiter = waiter,
                                    .arena = &event->arena,
                                    .turn = &scheduler->turn};
        if (!event_guard_begin(&guard, event->database, &stored)) return;
        const struct session_options options = {.waiter = waiter,
                                                .connection_id = connection_id,
                                                .user = stored.definer.user,
                                                .host = stored.definer.host,
                                                .account_user = stored.definer.user,
                                                .account_host = stored.definer.host,
                                                .database = event->database,
                                                .capabilities = CLIENT_MULTI_RESULTS,
                                                .collation_id = COLLATION_DEFAULT};
        event->session = session_open(event->scheduler->server, &options);
        enum status status = run_body(event, &stored, bytes);
        waiter_clear_cancel(waiter); /* a KILL was for the body */
        session_close(event->session);
        event->session = NULL;
        event_guard_end(&guard, status);
    }
    if (event->is_dropped_after) drop(event, waiter);
}
