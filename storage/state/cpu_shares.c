/* cpu_shares.c: finds the share of the CPU to which a request belongs, by its table. */
#include "storage/state/cpu_shares.h"

#include "wire/message.h"

#define GENERATION_US 10000000

struct listed_share {
    struct cpu_share share; /* Its percentage is 0 once the quota has been removed. */
    uint64_t generation;    /* That of the last request which has named it. */
};

void cpu_shares_open(struct cpu_shares *shares, struct chunk_source *source) {
    *shares = (struct cpu_shares){0};
    map_open(&shares->by_id, source);
    map_open(&shares->by_table, source);
    map_open(&shares->by_old_table, source);
}

/* CPU-SHARES-1 */
static void generation_begin(struct cpu_shares *shares) {
    struct chunk_source *source = shares->by_id.source;
    struct map kept;
    map_open(&kept, source);
    uint64_t cursor = 0, id;
    for (struct listed_share *listed; (listed = map_next(&shares->by_id, &cursor, &id)) != NULL;) {
        if (listed->generation == shares->generation)
            map_put(&kept, id, listed);
        else
            source->give(source, listed, sizeof *listed);
    }
    map_close(&shares->by_id);
    shares->by_id = kept;
    map_close(&shares->by_old_table);
    shares->by_old_table = shares->by_table;
    map_open(&shares->by_table, source);
    shares->generation++;
    shares->running = NULL;
}

void cpu_shares_close(struct cpu_shares *shares) {
    generation_begin(shares);
    generation_begin(shares);
}

void cpu_shares_age(struct cpu_shares *shares, uint64_t now_us) {
    if (now_us < shares->generation_end_us) return;
    shares->generation_end_us = now_us + GENERATION_US;
    generation_begin(shares);
}

const struct cpu_share *cpu_shares_renew(struct cpu_shares *shares,
                                         const struct quota_use *request) {
    struct listed_share *listed = map_find(&shares->by_id, request->share_id);
    if (listed != NULL) listed->share.percent = request->cpu_percent;
    if (request->cpu_percent == 0) return NULL;
    if (listed == NULL) {
        listed = shares->by_id.source->take(shares->by_id.source, sizeof *listed);
        *listed = (struct listed_share){.share.percent = request->cpu_percent};
        map_put(&shares->by_id, request->share_id, listed);
    }
    listed->generation = shares->generation;
    for (struct reader ids = reader_of(request->table_ids); reader_left(&ids) >= sizeof(uint32_t);)
        map_put(&shares->by_table, reader_u32(&ids), &listed->share);
    return &listed->share;
}

static struct cpu_share *share_of(const struct cpu_shares *shares, const struct message *request) {
    const uint32_t table_id = request->header.kind == MESSAGE_READ    ? request->read.table_id
                              : request->header.kind == MESSAGE_WRITE ? request->write.table_id
                                                                      : request->change.table_id;
    struct cpu_share *share = map_find(&shares->by_table, table_id);
    if (share == NULL) share = map_find(&shares->by_old_table, table_id);
    return share == NULL || share->percent == 0 ? NULL : share;
}

void cpu_shares_note_work(struct cpu_shares *shares, const struct message *request,
                          uint64_t now_us) {
    struct cpu_share *share = share_of(shares, request);
    cpu_demand_note(&shares->demand, share, now_us);
    if (share != NULL) shares->running = share;
}

void cpu_shares_charge(struct cpu_shares *shares, uint64_t now_us, uint64_t step_ns) {
    if (shares->running != NULL && shares->running->percent != 0)
        cpu_share_charge(shares->running, &shares->demand, now_us, step_ns);
    shares->running = NULL;
}

uint64_t cpu_shares_admit(struct cpu_shares *shares, const struct message *request,
                          uint64_t now_us) {
    struct cpu_share *share = share_of(shares, request);
    return share == NULL ? now_us : cpu_share_admit(share, &shares->demand, now_us);
}
