/* storage/state/cpu_shares.h: the shares of a storage daemon's time that databases may use.
 *
 * A shard does not know the database of a table, because a rename changes only the dictionary. The
 * SQL daemons therefore list the tables of each share in their QUOTA_USE requests.
 *
 *   (CPU-SHARES-1) A table or a share that no request has named for two generations is forgotten.
 *       A table's share is named whenever the table is, so it is never freed before the table.
 */
#ifndef STORAGE_STATE_CPU_SHARES_H
#define STORAGE_STATE_CPU_SHARES_H

#include "base/cpu_share.h"
#include "base/map.h"

struct message;
struct quota_use;

struct cpu_shares {
    struct map by_id;
    struct map by_table, by_old_table; /* The tables of this generation and of the previous one. */
    uint64_t generation, generation_end_us;
    struct cpu_demand demand;
    struct cpu_share *running; /* The share for which the current step has worked, or NULL. */
};

void cpu_shares_open(struct cpu_shares *shares, struct chunk_source *source);
void cpu_shares_close(struct cpu_shares *shares);
static inline bool cpu_shares_exist(const struct cpu_shares *shares) {
    return shares->by_id.count > 0;
}
/* Begins a new generation if one is due. */
void cpu_shares_age(struct cpu_shares *shares, uint64_t now_us);
/* Assigns the request's tables to its share, and returns that. Returns NULL if it has none. */
const struct cpu_share *cpu_shares_renew(struct cpu_shares *shares,
                                         const struct quota_use *request);
/* Notes that the current step works for this READ, WRITE or CHANGE. */
void cpu_shares_note_work(struct cpu_shares *shares, const struct message *request,
                          uint64_t now_us);
/* Charges a step that has ended to the share for which it has worked. */
void cpu_shares_charge(struct cpu_shares *shares, uint64_t now_us, uint64_t step_ns);
/* Returns as cpu_share_admit, for the share of a READ, WRITE or CHANGE. */
uint64_t cpu_shares_admit(struct cpu_shares *shares, const struct message *request,
                          uint64_t now_us);

#endif
