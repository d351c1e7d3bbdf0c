/* cluster/past/table_past.h: how the scans of a table read a restore point (H3). */
#ifndef CLUSTER_PAST_TABLE_PAST_H
#define CLUSTER_PAST_TABLE_PAST_H

#include "cluster/past.h"
#include "cluster/table.h"
#include "wire/message.h"

struct table_past {
    uint64_t snapshot, fence;
    uint64_t time_us; /* The time by which rows count as expired. */
    /* The shards have another definition now. They return rows as stored, and this daemon runs the
     * scan's program and its filter of expired rows. */
    bool is_altered;
    struct past_commit changed_by; /* That of past_table_changed_by, or zeros. */
};

static inline bool table_is_of_altered_past(const struct table *table) {
    return table->past != NULL && table->past->is_altered;
}
/* Turns a complete READ of the present into one of the restore point. */
void table_past_fill_read(const struct table_past *past, struct message *message);

#endif
