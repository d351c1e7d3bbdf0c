/* resources.c: performance_schema's summaries of waits, file operations and memory.
 *
 * Each table sums what the live daemons have counted since they started, and takes that from their
 * status reports. The same counters feed /metrics, so TRUNCATE does not reset them.
 */
#include "sql/catalog/monitor/resources.h"

#include "cluster/binlog/budget.h"
#include "cluster/cluster.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/monitor/survey.h"
#include "sql/catalog/privilege.h"

#define PAGE_BYTES 16384 /* InnoDB's page, the unit in which tools expect memory. */
/* Some drivers list all variables at each login, so innodb_buffer_pool_size may be this old. */
#define LIMIT_KEEP_US     10000000
#define TRANSACTION_SHARE 3u /* The rest is left to concurrent transactions. */

/* Returns a member of the reply of a node in this role, or NULL. The nodes of an embedded server
 * all reply with the whole process, which must count only once. */
static const struct json *part_of(const struct survey *survey, uint32_t index, enum node_role role,
                                  const char *key) {
    const bool has_role = survey->configuration->nodes[index].role == role;
    return has_role ? json_get(survey->replies[index], key) : NULL;
}

static enum status survey_for(struct info_row *row, const char *table, uint32_t roles,
                              struct survey *survey_out) {
    const enum status status = info_check_performance_table(row->session, table);
    return status == STATUS_OK ? survey_take(row, roles, survey_out) : status;
}

/* ---- timers ---- */

static void total_merge(struct wait_total *total, const struct json *more) {
    if (json_get_number(more, "count") == 0) return;
    if (total->count == 0 || json_get_number(more, "min_us") < total->min_us)
        total->min_us = json_get_number(more, "min_us");
    total->max_us = MAX(total->max_us, json_get_number(more, "max_us"));
    total->count += json_get_number(more, "count");
    total->sum_us += json_get_number(more, "sum_us");
}

/* Adds the count, and the sum, minimum, average and maximum in picoseconds. */
static void put_total(struct info_row *row, const struct wait_total *total) {
    info_uint(row, total->count);
    info_uint(row, total->sum_us * 1000000);
    info_uint(row, total->min_us * 1000000);
    info_uint(row, total->count == 0 ? 0 : total->sum_us * 1000 / total->count * 1000);
    info_uint(row, total->max_us * 1000000);
}

enum status info_wait_summary(struct info_row *row) {
    struct survey survey;
    enum status status =
        survey_for(row, "events_waits_summary_global_by_event_name", ROLE_BIT(ROLE_SQL), &survey);
    for (enum wait_reason reason = WAIT_CLUSTER; reason < WAIT_REASON_COUNT && status == STATUS_OK;
         reason++) {
        struct wait_total total = {0};
        for (uint32_t i = 0; i < survey.configuration->node_count; i++) {
            const struct json *waits = json_get(part_of(&survey, i, ROLE_SQL, "sql"), "waits");
            total_merge(&total, json_get(waits, wait_reason_name(reason)));
        }
        info_literal(row, arena_printf(row->arena, "wait/tessera/%s", wait_reason_name(reason)));
        put_total(row, &total);
        status = info_emit(row);
    }
    return status;
}

/* ---- files (server/driver/file_statistics.h) ---- */

#define FILE_EVENT_PREFIX "wait/io/file/tessera/"
#define SURVEY_FILES      (SURVEY_STORAGE | ROLE_BIT(ROLE_STREAM))

struct file_totals {
    struct wait_total all, reads, writes, others;
    uint64_t read_bytes, written_bytes;
};

static void file_totals_merge(struct file_totals *totals, const struct json *more) {
    const struct json *read = json_get(more, "read"), *write = json_get(more, "write");
    total_merge(&totals->all, read);
    total_merge(&totals->all, write);
    total_merge(&totals->all, json_get(more, "other"));
    total_merge(&totals->reads, read);
    total_merge(&totals->writes, write);
    total_merge(&totals->others, json_get(more, "other"));
    totals->read_bytes += json_get_number(read, "bytes");
    totals->written_bytes += json_get_number(write, "bytes");
}

static enum status file_totals_emit(struct info_row *row, const struct file_totals *totals) {
    put_total(row, &totals->all);
    put_total(row, &totals->reads);
    info_int(row, (int64_t)totals->read_bytes);
    put_total(row, &totals->writes);
    info_int(row, (int64_t)totals->written_bytes);
    put_total(row, &totals->others);
    return info_emit(row);
}

static const struct json *file_list(const struct survey *survey, uint32_t index, const char *key) {
    const struct json *store = part_of(survey, index, ROLE_STORAGE, "store");
    return json_get(store != NULL ? store : part_of(survey, index, ROLE_STREAM, "stream"), key);
}

enum status info_file_summary_by_kind(struct info_row *row) {
    static const char *const kinds[] = {"redo", "checkpoint", "sorted", "binlog"};
    struct survey survey;
    enum status status = survey_for(row, "file_summary_by_event_name", SURVEY_FILES, &survey);
    for (size_t kind = 0; kind < ARRAY_COUNT(kinds) && status == STATUS_OK; kind++) {
        struct file_totals totals = {0};
        for (uint32_t i = 0; i < survey.configuration->node_count; i++) {
            const struct json *list = file_list(&survey, i, "io");
            for (uint32_t k = 0; k < json_array_length(list); k++)
                if (json_is_text(json_get(&list->items[k], "kind"), kinds[kind]))
                    file_totals_merge(&totals, &list->items[k]);
        }
        info_literal(row, arena_printf(row->arena, FILE_EVENT_PREFIX "%s", kinds[kind]));
        status = file_totals_emit(row, &totals);
    }
    return status;
}

static enum status file_emit(struct info_row *row, struct slice node, const struct json *file) {
    struct arena *arena = row->arena;
    struct file_totals totals = {0};
    file_totals_merge(&totals, file);
    info_literal(row, arena_printf(arena, "%s/%s", arena_text(arena, node),
                                   json_get_text(file, "name", arena)));
    info_literal(row,
                 arena_printf(arena, FILE_EVENT_PREFIX "%s", json_get_text(file, "kind", arena)));
    info_null(row); /* OBJECT_INSTANCE_BEGIN is an address in MySQL's memory. */
    return file_totals_emit(row, &totals);
}

enum status info_file_summary_by_file(struct info_row *row) {
    struct survey survey;
    enum status status = survey_for(row, "file_summary_by_instance", SURVEY_FILES, &survey);
    for (uint32_t i = 0; status == STATUS_OK && i < survey.configuration->node_count; i++) {
        const struct json *files = file_list(&survey, i, "io_by_file");
        for (uint32_t k = 0; k < json_array_length(files) && status == STATUS_OK; k++)
            status = file_emit(row, survey.configuration->nodes[i].name, &files->items[k]);
    }
    return status;
}

/* ---- memory ---- */

static const struct memory_area {
    const char *name;
    enum node_role role;
    const char *machine; /* The member of the reply that has the figures, or NULL for the heap. */
} memory_areas[] = {
    {"memory/tessera/rows", ROLE_STORAGE, "store"},
    {"memory/tessera/storage_daemons", ROLE_STORAGE, NULL},
    {"memory/tessera/sql_daemons", ROLE_SQL, NULL},
    {"memory/tessera/stream_daemons", ROLE_STREAM, NULL},
    {"memory/tessera/controllers", ROLE_META, NULL},
};

static const struct json *allocations_of(const struct survey *survey, uint32_t index,
                                         const struct memory_area *area) {
    if (area->machine != NULL)
        return json_get(part_of(survey, index, area->role, area->machine), "allocations");
    /* An embedded server has one heap, which counts as that of its SQL daemon. */
    if (area->role != ROLE_SQL && json_get(survey->replies[index], "sql") != NULL) return NULL;
    return part_of(survey, index, area->role, "allocations");
}

static enum status memory_area_emit(struct info_row *row, const struct survey *survey,
                                    const struct memory_area *area) {
    uint64_t used_count = 0, used_bytes = 0, freed_count = 0, freed_bytes = 0;
    for (uint32_t i = 0; i < survey->configuration->node_count; i++) {
        const struct json *allocations = allocations_of(survey, i, area);
        used_count += json_get_number(allocations, "used_count");
        used_bytes += json_get_number(allocations, "used_bytes");
        freed_count += json_get_number(allocations, "freed_count");
        freed_bytes += json_get_number(allocations, "freed_bytes");
    }
    info_literal(row, area->name);
    info_uint(row, used_count + freed_count);
    info_uint(row, freed_count);
    info_uint(row, used_bytes + freed_bytes);
    info_uint(row, freed_bytes);
    /* The lowest use was that at the start. The highest is not recorded. */
    info_int(row, 0);
    info_int(row, (int64_t)used_count);
    info_null(row);
    info_int(row, 0);
    info_int(row, (int64_t)used_bytes);
    info_null(row);
    return info_emit(row);
}

enum status info_memory_summary(struct info_row *row) {
    struct survey survey;
    enum status status =
        survey_for(row, "memory_summary_global_by_event_name", SURVEY_ALL, &survey);
    for (size_t i = 0; i < ARRAY_COUNT(memory_areas) && status == STATUS_OK; i++)
        status = memory_area_emit(row, &survey, &memory_areas[i]);
    return status;
}

/* ---- InnoDB's and MyISAM's caches ---- */

/* No page is ever compressed, so the counters for each size of compressed page are 0. */
enum status info_compressed_pages(struct info_row *row) {
    enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    for (int64_t size = 1024; size <= PAGE_BYTES && status == STATUS_OK; size *= 2) {
        info_int(row, size);
        for (uint32_t i = 1; i < row->count; i++) info_int(row, 0);
        status = info_emit(row);
    }
    return status;
}

static enum status variable_emit(struct info_row *row, const char *name, uint64_t number) {
    info_literal(row, name);
    info_literal(row, arena_printf(row->arena, "%llu", (unsigned long long)number));
    return info_emit(row);
}

struct row_reads {
    uint64_t hit_count, miss_count;
};

/* Adds a storage daemon's figures. Returns false if it has not reported them. */
static bool row_memory_add(struct row_memory *sum, struct row_reads *reads, struct slice report,
                           struct arena *arena) {
    struct json_reading reading = {0};
    struct json reply;
    if (json_read(report, arena, &reading, &reply) != STATUS_OK) return false;
    sum->used_bytes += json_get_number(json_get(&reply, "store"), "memory_used");
    const struct json *cache = json_get(json_get(&reply, "store"), "row_cache");
    sum->limit_bytes += json_get_number(cache, "limit_bytes");
    reads->hit_count += json_get_number(cache, "hits");
    reads->miss_count += json_get_number(cache, "misses");
    return true;
}

/* Updates server->row_memory. Returns CANCELLED, or UNAVAILABLE if a live storage daemon is silent
 * or none is live. The old figures then stay, because a partial sum would look like a fact. */
static enum status row_memory_refresh(struct session *session, struct row_reads *reads_out) {
    *reads_out = (struct row_reads){0};
    struct row_memory sum = {.asked_us = session->waiter->now_us};
    struct node_statuses statuses;
    struct arena arena;
    if (!cluster_is_ready(session_cluster(session))) return STATUS_UNAVAILABLE;
    arena_open(&arena, session_source(session), 0);
    enum status status = cluster_node_statuses(session_cluster(session), session->waiter,
                                               SURVEY_STORAGE, &arena, &statuses);
    for (uint32_t i = 0; status == STATUS_OK && i < statuses.configuration->node_count; i++)
        if (node_status_is_wanted(&statuses.configuration->nodes[i], SURVEY_STORAGE) &&
            !row_memory_add(&sum, reads_out, statuses.texts[i], &arena))
            status = STATUS_UNAVAILABLE;
    arena_close(&arena);
    if (status != STATUS_CANCELLED) session->server->row_memory.asked_us = sum.asked_us;
    if (status == STATUS_OK && sum.limit_bytes == 0) return STATUS_UNAVAILABLE;
    if (status == STATUS_OK) session->server->row_memory = sum;
    return status;
}

static uint64_t transaction_bytes_of(const struct node_statuses *statuses, struct arena *arena) {
    const struct cluster_configuration *configuration = statuses->configuration;
    uint64_t bytes = UINT64_MAX;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        struct row_memory memory = {0};
        struct row_reads reads = {0};
        if (!node_status_is_wanted(&configuration->nodes[i], SURVEY_STORAGE)) continue;
        if (!row_memory_add(&memory, &reads, statuses->texts[i], arena)) return 0;
        bytes = MIN(bytes, memory.limit_bytes / TRANSACTION_SHARE);
    }
    return bytes;
}

uint64_t resources_transaction_bytes(struct session *session) {
    struct node_statuses statuses;
    struct arena arena;
    arena_open(&arena, session_source(session), 0);
    const enum status status = cluster_node_statuses(session_cluster(session), session->waiter,
                                                     SURVEY_STORAGE, &arena, &statuses);
    const uint64_t bytes = status == STATUS_OK ? transaction_bytes_of(&statuses, &arena) : 0;
    arena_close(&arena);
    return bytes;
}

static struct slice fullest_node_of(const struct node_statuses *statuses, struct arena *arena) {
    struct slice name = SLICE_EMPTY;
    int64_t room_min = INT64_MAX;
    for (uint32_t i = 0; i < statuses->configuration->node_count; i++) {
        struct json_reading reading = {0};
        struct json reply;
        if (statuses->texts[i].size == 0 ||
            json_read(statuses->texts[i], arena, &reading, &reply) != STATUS_OK)
            continue;
        const struct json *cache = json_get(json_get(&reply, "store"), "row_cache");
        const int64_t room = (int64_t)(json_get_number(cache, "pinned_limit_bytes") -
                                       json_get_number(cache, "pinned_bytes"));
        if (cache == NULL || room >= room_min) continue;
        room_min = room;
        name = statuses->configuration->nodes[i].name;
    }
    return name;
}

struct slice resources_fullest_node(struct session *session) {
    struct arena *arena = session->frame->arena;
    struct node_statuses statuses;
    const enum status status = cluster_node_statuses(session_cluster(session), session->waiter,
                                                     SURVEY_STORAGE, arena, &statuses);
    return status == STATUS_OK ? fullest_node_of(&statuses, arena) : SLICE_EMPTY;
}

enum status resources_read_variable(struct session *session, enum ast_scope scope,
                                    enum variable variable, struct value *value_out) {
    if (variable != VARIABLE_innodb_buffer_pool_size)
        return binlog_variable_read(session, scope, variable, value_out);
    const struct row_memory *memory = &session->server->row_memory;
    const bool is_recent =
        memory->asked_us != 0 && session->waiter->now_us < memory->asked_us + LIMIT_KEEP_US;
    struct row_reads reads;
    if (!is_recent && row_memory_refresh(session, &reads) == STATUS_CANCELLED)
        return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    *value_out = settings_read(session, scope, variable);
    value_out->u = memory->limit_bytes / PAGE_BYTES * PAGE_BYTES;
    return STATUS_OK;
}

/* The memory for rows stands for the buffer pool, because it is what an administrator must watch.
 * While it is unknown the rows are left out, so that SHOW STATUS works in any outage. */
static enum status pool_emit(struct info_row *row, enum storage_health health) {
    static const char *const names[] = {
        "Innodb_buffer_pool_bytes_data",    "Innodb_buffer_pool_pages_data",
        "Innodb_buffer_pool_pages_free",    "Innodb_buffer_pool_pages_total",
        "Innodb_buffer_pool_read_requests", "Innodb_buffer_pool_reads"};
    struct session *session = row->session;
    bool is_wanted = false;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) is_wanted |= info_wants_name(row, names[i]);
    if (!is_wanted) return STATUS_OK;
    const bool may_skip =
        health == STORAGE_IS_SILENT && session->server->row_memory.limit_bytes > 0;
    struct row_reads reads = {0};
    enum status status = may_skip ? STATUS_UNAVAILABLE : row_memory_refresh(session, &reads);
    /* The counters of reads come last, and are left out unless they are current. */
    const size_t count = ARRAY_COUNT(names) - (status == STATUS_OK ? 0 : 2);
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    const uint64_t used_bytes = session->server->row_memory.used_bytes;
    const uint64_t limit_bytes = session->server->row_memory.limit_bytes;
    if (status != STATUS_OK)
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "The figures of the buffer pool are %s, because a storage daemon has "
                              "not answered",
                              limit_bytes == 0 ? "missing" : "old");
    status = STATUS_OK;
    if (limit_bytes == 0) return status;
    const uint64_t total = limit_bytes / PAGE_BYTES;
    const uint64_t used = MIN(total, (used_bytes + PAGE_BYTES - 1) / PAGE_BYTES);
    const uint64_t numbers[ARRAY_COUNT(names)] = {
        used_bytes,      used, total - used, total, reads.hit_count + reads.miss_count,
        reads.miss_count};
    for (size_t i = 0; i < count && status == STATUS_OK; i++)
        status = variable_emit(row, names[i], numbers[i]);
    return status;
}

enum status resources_emit_status(struct info_row *row, enum storage_health health) {
    /* Eviction writes nothing back, and no table uses the key cache. */
    static const char *const zeros[] = {"Innodb_buffer_pool_pages_dirty",
                                        "Key_blocks_not_flushed",
                                        "Key_blocks_used",
                                        "Key_read_requests",
                                        "Key_reads",
                                        "Key_write_requests",
                                        "Key_writes"};
    const struct sql_server *server = row->session->server;
    enum status status = variable_emit(row, "Innodb_page_size", PAGE_BYTES);
    if (status == STATUS_OK)
        status = variable_emit(row, "Key_blocks_unused",
                               settings_global(server, VARIABLE_key_buffer_size).u /
                                   settings_global(server, VARIABLE_key_cache_block_size).u);
    for (size_t i = 0; i < ARRAY_COUNT(zeros) && status == STATUS_OK; i++)
        status = variable_emit(row, zeros[i], 0);
    return status == STATUS_OK ? pool_emit(row, health) : status;
}

/* ---- replication ---- */

enum status info_channels(struct info_row *row) { return row->session->server->channel_rows(row); }
