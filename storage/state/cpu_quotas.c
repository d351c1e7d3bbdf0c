/* cpu_quotas.c: finds the quota of the CPU to which a request belongs, by its table. */
#include "storage/state/cpu_quotas.h"

#include "wire/message.h"

#define GENERATION_US 10000000

struct listed_quota {
    struct cpu_quota quota; /* Its percentage is 0 once the quota has been removed. */
    uint64_t generation;    /* That of the last request which has named it. */
};

void cpu_quotas_open(struct cpu_quotas *quotas, struct chunk_source *source) {
    *quotas = (struct cpu_quotas){0};
    map_open(&quotas->by_id, source);
    map_open(&quotas->by_table, source);
    map_open(&quotas->by_old_table, source);
}

/* CPU-QUOTAS-1 */
static void generation_begin(struct cpu_quotas *quotas) {
    struct chunk_source *source = quotas->by_id.source;
    struct map kept;
    map_open(&kept, source);
    uint64_t cursor = 0, id;
    for (struct listed_quota *listed; (listed = map_next(&quotas->by_id, &cursor, &id)) != NULL;) {
        if (listed->generation == quotas->generation)
            map_put(&kept, id, listed);
        else
            source->give(source, listed, sizeof *listed);
    }
    map_close(&quotas->by_id);
    quotas->by_id = kept;
    map_close(&quotas->by_old_table);
    quotas->by_old_table = quotas->by_table;
    map_open(&quotas->by_table, source);
    quotas->generation++;
    quotas->running = NULL;
}

void cpu_quotas_close(struct cpu_quotas *quotas) {
    generation_begin(quotas);
    generation_begin(quotas);
}

void cpu_quotas_age(struct cpu_quotas *quotas, uint64_t now_us) {
    if (now_us < quotas->generation_end_us) return;
    quotas->generation_end_us = now_us + GENERATION_US;
    generation_begin(quotas);
}

const struct cpu_quota *cpu_quotas_renew(struct cpu_quotas *quotas,
                                         const struct quota_use *request) {
    struct listed_quota *listed = map_find(&quotas->by_id, request->share_id);
    if (listed != NULL) listed->quota.percent = request->cpu_percent;
    if (request->cpu_percent == 0) return NULL;
    if (listed == NULL) {
        listed = quotas->by_id.source->take(quotas->by_id.source, sizeof *listed);
        *listed = (struct listed_quota){.quota.percent = request->cpu_percent};
        map_put(&quotas->by_id, request->share_id, listed);
    }
    listed->generation = quotas->generation;
    for (struct reader ids = reader_of(request->table_ids); reader_left(&ids) >= sizeof(uint32_t);)
        map_put(&quotas->by_table, reader_u32(&ids), &listed->quota);
    return &listed->quota;
}

struct cpu_quota *cpu_quotas_find(const struct cpu_quotas *quotas, const struct message *request) {
    const uint32_t table_id = request->header.kind == MESSAGE_READ    ? request->read.table_id
                              : request->header.kind == MESSAGE_WRITE ? request->write.table_id
                                                                      : request->change.table_id;
    struct cpu_quota *quota = map_find(&quotas->by_table, table_id);
    if (quota == NULL) quota = map_find(&quotas->by_old_table, table_id);
    return quota == NULL || quota->percent == 0 ? NULL : quota;
}

void cpu_quotas_note_work(struct cpu_quotas *quotas, const struct message *request) {
    quotas->has_request = true;
    quotas->running = cpu_quotas_find(quotas, request);
}

void cpu_quotas_charge(struct cpu_quotas *quotas, struct scheduler *scheduler, uint64_t step_ns) {
    if (quotas->has_request) scheduler_charge_quota(scheduler, quotas->running, step_ns);
    quotas->has_request = false;
}
