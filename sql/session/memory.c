/* memory.c: enforces the limits on a connection's memory. memory.h states the rules. */
#include "sql/session/memory.h"

#include "base/work_budget.h"
#include "sql/session/session.h"

/* No memory limit applies to a connection up to this size (MEMORY-4). An idle one is charged about
 * 100 KiB. */
#define SMALL_CONNECTION_BYTES (160 * KIB)
/* An account that uses at most 1/64 of the total memory is limited only by its own share, even if
 * other accounts have used up the total (MEMORY-4). */
#define SMALL_ACCOUNT_DIVISOR 64
/* A connection that is beyond a limit may grow by this much before it is closed (MEMORY-3). That is
 * enough for the network buffers of statements that free memory again. */
#define OVERDRAFT_BYTES MIB
/* memory_require keeps this much free, so that the next small statements still fit. */
#define HEADROOM_BYTES (4 * METER_STEP_BYTES)

/* Temporary tables may take half of the connections' memory, up to this. */
#define TEMPORARY_BYTES_MAX GIB

void memory_set_totals(struct sql_server *server) {
    struct spill_files *files = server->options.spill_files;
    quota_set_total(server, QUOTA_MEMORY_BYTES, server->memory_bytes);
    quota_set_total(server, QUOTA_TEMPORARY_BYTES,
                    MIN(server->memory_bytes / 2, TEMPORARY_BYTES_MAX));
    if (files != NULL && files->capacity != NULL)
        quota_set_total(server, QUOTA_SPILL_BYTES, files->capacity(files));
    if (files != NULL && files->count_max != 0)
        quota_set_total(server, QUOTA_SPILL_FILES, files->count_max);
    server->connections_bytes_max =
        settings_global(server, VARIABLE_global_connection_memory_limit).u;
}

bool sql_server_set_resident(struct sql_server *server, uint64_t bytes, uint64_t budget_bytes) {
    struct quotas *quotas = &server->quotas;
    const uint64_t ordinary_max = quotas->limits[QUOTA_MEMORY_BYTES].ordinary_max;
    const uint64_t peak_bytes = bytes - MIN(bytes, quotas->used[QUOTA_MEMORY_BYTES]) + ordinary_max;
    quotas->unmetered_bytes = MIN(peak_bytes - MIN(peak_bytes, budget_bytes), ordinary_max / 2);
    if (bytes < budget_bytes / 2) quotas->unmetered_bytes = 0; /* The pressure is over. */
    return quotas->unmetered_bytes > 0;
}

/* ---- limits ---- */

/* Unless the session has lowered tmp_table_size below its default, it gets a share of the daemon's
 * free memory. That is at most a quarter of a statement's budget, because growing arrays need
 * room. */
uint64_t memory_keep_bytes(const struct session *session) {
    const uint64_t default_bytes = 16 * MIB, share_bytes_max = 64 * MIB, share_divisor = 16;
    const uint64_t keep_bytes = session->settings->keep_bytes;
    if (keep_bytes < default_bytes) return keep_bytes;
    const uint64_t total = session->server->memory_bytes;
    const uint64_t used = MIN(session->server->quotas.used[QUOTA_MEMORY_BYTES], total);
    const uint64_t share_bytes = MIN((total - used) / share_divisor, share_bytes_max);
    return MAX(keep_bytes, share_bytes);
}

static enum quota_verdict check_quota(const struct quota_holder *quota, uint64_t size) {
    const struct quota_limits *limits = &quota->quotas->limits[QUOTA_MEMORY_BYTES];
    uint64_t of_account = quota->account->used[QUOTA_MEMORY_BYTES] + size;
    if (!quota->is_administrator && of_account > limits->share) return QUOTA_EXCEEDS_SHARE;
    /* An account that uses little memory is served even if other accounts have used up the total
     * (MEMORY-4). */
    if (of_account <= limits->total / SMALL_ACCOUNT_DIVISOR) return QUOTA_FITS;
    const struct quotas *quotas = quota->quotas;
    const uint64_t of_all = quotas->used[QUOTA_MEMORY_BYTES] + quotas->unmetered_bytes + size;
    return quota_check_demand(limits,
                              (struct quota_demand){of_account, of_all, quota->is_administrator});
}

/* Returns the memory limit that `size` more bytes would exceed, if any. As in MySQL,
 * connection_memory_limit and global_connection_memory_limit do not bind administrators. */
static struct memory_refusal check_limits(const struct session *session, uint64_t size) {
    const struct quota_holder *quota = &session->quota;
    uint64_t own = quota->held[QUOTA_MEMORY_BYTES] + size;
    uint64_t all = quota->quotas->used[QUOTA_MEMORY_BYTES] + size;
    if (own <= SMALL_CONNECTION_BYTES) return (struct memory_refusal){.limit = MEMORY_FITS};
    if (!quota->is_administrator && own > session->memory.bytes_max)
        return (struct memory_refusal){.limit = MEMORY_OF_CONNECTION, .wanted_bytes = own};
    if (!quota->is_administrator && all > session->server->connections_bytes_max)
        return (struct memory_refusal){.limit = MEMORY_OF_CONNECTIONS, .wanted_bytes = all};
    enum quota_verdict verdict = check_quota(quota, size);
    return (struct memory_refusal){.limit = verdict == QUOTA_FITS ? MEMORY_FITS : MEMORY_OF_QUOTA,
                                   .resource = QUOTA_MEMORY_BYTES,
                                   .verdict = verdict};
}

static bool fits(const struct session *session, uint64_t size) {
    return check_limits(session, size).limit == MEMORY_FITS;
}

/* Returns whether `size` more bytes fit. If not, remembers the limit for the client's error
 * message. */
static bool request(struct session *session, uint64_t size) {
    const struct memory_refusal refusal = check_limits(session, size);
    if (refusal.limit == MEMORY_FITS) return true;
    session->memory.last_refusal = refusal;
    session->memory.is_refused = true;
    return false;
}

void memory_note_quota(struct session *session, enum quota_resource resource,
                       enum quota_verdict verdict) {
    session->memory.last_refusal =
        (struct memory_refusal){.limit = MEMORY_OF_QUOTA, .resource = resource, .verdict = verdict};
    session->memory.is_refused = true;
}

/* ---- the meters ---- */

static void set_charge(struct quota_holder *quota, enum quota_resource resource, uint64_t bytes) {
    quota_give(quota, resource, quota->held[resource]);
    quota_charge(quota, resource, bytes);
}

static bool has_room(struct meter_owner *owner, size_t size) {
    return request(CONTAINER_OF(owner, struct session, memory.owner), size);
}

static void on_change(struct meter_owner *owner, enum meter_change change) {
    struct session *session = CONTAINER_OF(owner, struct session, memory.owner);
    struct meter *meter = session->memory.meter;
    session->record->memory_bytes = MAX(session->record->memory_bytes, meter->reported_bytes);
    /* New memory is about to be filled, so it counts as work (WAIT-7). An allocation is no safe
     * place for a yield, which is therefore left to the next waiter_count or exec_yield. */
    if (change == METER_GREW && session->waiter != NULL)
        session->waiter->work +=
            work_of_copy(meter->reported_bytes - session->quota.held[QUOTA_MEMORY_BYTES]);
    /* The meter is charged to the account's quota (MEMORY-1). */
    set_charge(&session->quota, QUOTA_MEMORY_BYTES, meter->reported_bytes);
    /* Memory is short when the account could not double its use. Operators spill earlier then. */
    meter->source.is_short = !fits(session, session->quota.account->used[QUOTA_MEMORY_BYTES]);
    if (!meter->source.is_short || fits(session, 0)) {
        meter->is_exhausted = false;
        session->memory.overdrawn_bytes = 0;
        return;
    }
    if (change == METER_SHRANK) return;
    meter->is_exhausted = !request(session, 0);
    /* A statement that exceeds a memory limit is stopped as if by KILL QUERY (MEMORY-2). */
    if (session->command->kind != COMMAND_SLEEPS) waiter_cancel(session->waiter, CANCEL_QUERY);
}

static bool temporary_has_room(struct meter_owner *owner, size_t size) {
    struct session *session = CONTAINER_OF(owner, struct session, memory.temporary_owner);
    enum quota_verdict verdict = quota_check(&session->quota, QUOTA_TEMPORARY_BYTES, size);
    if (verdict == QUOTA_FITS) return request(session, size + HEADROOM_BYTES);
    memory_note_quota(session, QUOTA_TEMPORARY_BYTES, verdict);
    return false;
}

static void temporary_on_change(struct meter_owner *owner, enum meter_change change) {
    struct session *session = CONTAINER_OF(owner, struct session, memory.temporary_owner);
    (void)change;
    set_charge(&session->quota, QUOTA_TEMPORARY_BYTES,
               session->memory.temporary_meter.reported_bytes);
    const uint64_t used_bytes = session->quota.account->used[QUOTA_TEMPORARY_BYTES];
    session->memory.temporary_meter.source.is_short =
        session->memory.meter->source.is_short ||
        quota_check(&session->quota, QUOTA_TEMPORARY_BYTES, used_bytes) != QUOTA_FITS;
    /* An idle session cannot shrink its caches, so the last part must suffice for many. */
    session->memory.temporary_meter.is_scarce =
        quota_check(&session->quota, QUOTA_TEMPORARY_BYTES, used_bytes / 3 * 2) != QUOTA_FITS;
}

void memory_open_meters(struct session *session, struct meter *meter) {
    struct session_memory *memory = &session->memory;
    meter_open(&memory->own_meter, session->server->source);
    memory->meter = meter != NULL ? meter : &memory->own_meter;
    meter_open(&memory->temporary_meter, &memory->meter->source);
    spill_quota_open(session);
}

void memory_begin_limits(struct session *session) {
    struct session_memory *memory = &session->memory;
    memory->owner = (struct meter_owner){on_change, has_room, NULL};
    memory->temporary_owner = (struct meter_owner){temporary_on_change, temporary_has_room, NULL};
    memory->meter->owner = &memory->owner;
    memory->temporary_meter.owner = &memory->temporary_owner;
    set_charge(&session->quota, QUOTA_MEMORY_BYTES, memory->meter->reported_bytes);
}

void memory_end_limits(struct session *session) {
    struct meter *meter = session->memory.meter;
    meter->owner = session->memory.temporary_meter.owner = NULL;
    meter->is_exhausted = meter->source.is_short = false;
}

/* ---- refusals ---- */

enum status memory_refuse(struct session *session) {
    const struct memory_refusal *refusal = &session->memory.last_refusal;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    unsigned long long wanted = refusal->wanted_bytes;
    switch (refusal->limit) {
    case MEMORY_OF_CONNECTION:
        return diagnostics_error(diagnostics, ER_DA_CONN_LIMIT,
                                 (unsigned long long)session->memory.bytes_max, wanted);
    case MEMORY_OF_CONNECTIONS:
        return diagnostics_error(diagnostics, ER_DA_GLOBAL_CONN_LIMIT,
                                 (unsigned long long)session->server->connections_bytes_max,
                                 wanted);
    case MEMORY_OF_QUOTA: return quota_refuse(session, refusal->resource, refusal->verdict);
    case MEMORY_FITS: break;
    }
    UNREACHABLE();
}

enum status memory_require(struct session *session, size_t size) {
    return request(session, size + HEADROOM_BYTES) ? STATUS_OK : memory_refuse(session);
}

static bool is_consequence(uint16_t error, const struct memory_refusal *refusal) {
    if (refusal->limit == MEMORY_OF_QUOTA &&
        (refusal->resource == QUOTA_SPILL_BYTES || refusal->resource == QUOTA_SPILL_FILES))
        return error == ER_TEMP_FILE_WRITE_FAILURE || error == ER_RECORD_FILE_FULL;
    return error == ER_QUERY_INTERRUPTED || error == ER_OUT_OF_SORTMEMORY ||
           error == ER_RECORD_FILE_FULL;
}

void memory_explain_failure(struct session *session) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (!session->memory.is_refused) return;
    if (!is_consequence(diagnostics->error.number, &session->memory.last_refusal)) return;
    diagnostics_clear(diagnostics);
    enum status status = memory_refuse(session);
    CHECK(status != STATUS_OK);
}

void memory_settle(struct session *session) {
    struct session_memory *memory = &session->memory;
    struct meter *meter = memory->meter;
    bool has_grown_beyond = meter->is_exhausted;
    memory->is_refused = meter->is_exhausted = false;
    if (!has_grown_beyond) return;
    if (memory->overdrawn_bytes == 0) memory->overdrawn_bytes = meter->used_bytes;
    if (meter->used_bytes > memory->overdrawn_bytes + OVERDRAFT_BYTES) memory->must_close = true;
}
