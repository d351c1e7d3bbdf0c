/* storage/state/cpu_quotas.h: the quotas of a storage daemon's time that databases may use.
 *
 * A shard does not know the database of a table, because a rename changes only the dictionary. The
 * SQL daemons therefore list the tables of each quota in their QUOTA_USE requests.
 *
 *   (CPU-QUOTAS-1) A table or a quota that no request has named for two generations is forgotten.
 *       A table's quota is named whenever the table is, so it is never freed before the table.
 */
#ifndef STORAGE_STATE_CPU_QUOTAS_H
#define STORAGE_STATE_CPU_QUOTAS_H

#include "base/map.h"
#include "base/scheduler.h"

struct message;
struct quota_use;

struct cpu_quotas {
    struct map by_id;
    struct map by_table, by_old_table; /* The tables of this generation and of the previous one. */
    uint64_t generation, generation_end_us;
    bool has_request;          /* Whether the current step has worked for a request. */
    struct cpu_quota *running; /* The quota of that request, or NULL. */
};

void cpu_quotas_open(struct cpu_quotas *quotas, struct chunk_source *source);
void cpu_quotas_close(struct cpu_quotas *quotas);
static inline bool cpu_quotas_exist(const struct cpu_quotas *quotas) {
    return quotas->by_id.count > 0;
}
/* Begins a new generation if one is due. */
void cpu_quotas_age(struct cpu_quotas *quotas, uint64_t now_us);
/* Assigns the request's tables to its quota, and returns that. Returns NULL if it has none. */
const struct cpu_quota *cpu_quotas_renew(struct cpu_quotas *quotas,
                                         const struct quota_use *request);
/* Returns the quota of a READ, WRITE or CHANGE, or NULL. */
struct cpu_quota *cpu_quotas_find(const struct cpu_quotas *quotas, const struct message *request);
/* Notes that the current step works for such a request. */
void cpu_quotas_note_work(struct cpu_quotas *quotas, const struct message *request);
/* Charges a step that has ended to the quota for which it has worked. */
void cpu_quotas_charge(struct cpu_quotas *quotas, struct scheduler *scheduler, uint64_t step_ns);

#endif
