/* info_quotas.c: the table tessera.database_quotas.
 *
 * The reading daemon measures each database anew, and adds up the counters of all SQL daemons. Its
 * request has the names of some databases, each after its size as a u32. The answer has
 * COUNTER_COUNT u64 for each name.
 */
#include "sql/catalog/monitor/info_quotas.h"

#include "cluster/database_quota.h"
#include "cluster/dictionary.h"
#include "cluster/rpc/sql_peer.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/sql_peer.h"

enum { SIZE_REFUSALS, TRANSACTION_REFUSALS, SQL_CPU, SQL_DELAY, COUNTER_COUNT };
enum { PAGE_DATABASES = 256 };
/* The databases that the query reaches later than this show their last measurement. */
#define MEASURING_US 1000000

struct quota_page {
    struct slice names[PAGE_DATABASES];
    uint64_t counters[PAGE_DATABASES][COUNTER_COUNT];
    uint32_t count;
    uint64_t measuring_until_us;
};

void database_quotas_answer(const struct cluster *cluster, struct reader *question,
                            struct buffer *out) {
    while (reader_left(question) > 0 && !question->failed) {
        struct database_use use = {0};
        database_quota_use(cluster, reader_take(question, reader_u32(question)), &use);
        const uint64_t counters[COUNTER_COUNT] = {[SIZE_REFUSALS] = use.size_refusal_count,
                                                  [TRANSACTION_REFUSALS] =
                                                      use.transaction_refusal_count,
                                                  [SQL_CPU] = use.sql_cpu_us,
                                                  [SQL_DELAY] = use.sql_delay_us};
        for (size_t i = 0; i < COUNTER_COUNT; i++) buffer_append_le64(out, counters[i]);
    }
}

static void page_add(struct quota_page *page, struct slice answer) {
    struct reader reader = reader_of(answer);
    for (uint32_t i = 0; i < page->count; i++)
        for (size_t k = 0; k < COUNTER_COUNT; k++) page->counters[i][k] += reader_u64(&reader);
}

static enum status page_count(struct session *session, struct quota_page *page) {
    struct buffer names = buffer_of(session->frame->arena), own = names;
    for (uint32_t i = 0; i < page->count; i++) {
        buffer_append_le32(&names, (uint32_t)page->names[i].size);
        buffer_append(&names, page->names[i]);
    }
    struct reader question = reader_of(buffer_slice(&names));
    struct peer_query_answers answers;
    database_quotas_answer(session_cluster(session), &question, &own);
    memset(page->counters, 0, sizeof page->counters);
    page_add(page, buffer_slice(&own));
    const enum status status =
        sql_peers_query(session, SQL_PEER_DATABASE_QUOTAS, buffer_slice(&names), &answers);
    if (status != STATUS_OK) return status;
    sql_peers_warn(session, &answers);
    for (uint32_t i = 0; i < answers.count; i++) page_add(page, answers.items[i].text);
    return STATUS_OK;
}

static void put_if(struct info_row *row, uint64_t condition, uint64_t number) {
    if (condition != 0)
        info_uint(row, number);
    else
        info_null(row);
}

static enum status database_emit(struct info_row *row, const struct quota_page *page, uint32_t at) {
    struct session *session = row->session;
    struct cluster *cluster = session_cluster(session);
    const uint64_t *counters = page->counters[at];
    struct database_use use;
    if (session->waiter->now_us < page->measuring_until_us &&
        database_quota_measure(cluster, session->waiter, page->names[at], &use) == STATUS_CANCELLED)
        return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    if (!database_quota_use(cluster, page->names[at], &use)) return STATUS_OK;
    const struct database_quota quota = use.quota;
    info_text(row, page->names[at]);
    put_if(row, use.measured_us, use.stored_bytes);
    put_if(row, quota.stored_bytes_max, quota.stored_bytes_max);
    info_uint(row, counters[SIZE_REFUSALS]);
    put_if(row, quota.transaction_bytes_max, quota.transaction_bytes_max);
    info_uint(row, counters[TRANSACTION_REFUSALS]);
    const uint64_t cpu[] = {quota.cpu_percent_max, counters[SQL_CPU], counters[SQL_DELAY],
                            use.storage_cpu_us, use.storage_delay_us};
    for (size_t i = 0; i < ARRAY_COUNT(cpu); i++) put_if(row, quota.cpu_percent_max, cpu[i]);
    return info_emit(row);
}

static enum status page_emit(struct info_row *row, struct quota_page *page) {
    enum status status = page->count == 0 ? STATUS_OK : page_count(row->session, page);
    for (uint32_t i = 0; i < page->count && status == STATUS_OK; i++)
        status = database_emit(row, page, i);
    page->count = 0;
    return status;
}

enum status info_tessera_database_quotas(struct info_row *row) {
    struct session *session = row->session;
    const bool sees_all = (privilege_global(session) & (PRIVILEGE(PROCESS) | PRIVILEGE(SUPER) |
                                                        PRIVILEGE(CONNECTION_ADMIN))) != 0;
    struct quota_page *page = arena_new(session->frame->arena, struct quota_page);
    page->measuring_until_us = session->waiter->now_us + MEASURING_US;
    struct schema_cursor cursor = {0};
    enum status status = STATUS_OK;
    for (struct slice name;
         status == STATUS_OK && schema_next_database(session->schema, &cursor, &name);) {
        waiter_count(session->waiter, sizeof(struct database_use));
        if (!database_quota_is_set(database_quota_of(session->schema, name)) ||
            (!sees_all && !privilege_any_in_database(session, name)))
            continue;
        page->names[page->count++] = name;
        if (page->count == PAGE_DATABASES) status = page_emit(row, page);
    }
    return status == STATUS_OK ? page_emit(row, page) : status;
}
