/* sim/workload/source_model.h: a MySQL source whose binlog is a function of the transaction's
 * number.
 *
 * The first transactions create the tables `counters` and `journal` in the database `followed`.
 * Later ones are DDL that fails if it is repeated or left out, or change rows. Transaction n then
 * sets a counter to n, inserts n into the journal, which has no key, and deletes an old entry.
 *
 * A source without GTIDs logs anonymous transactions, and is followed by file and position.
 */
#ifndef SIM_WORKLOAD_SOURCE_MODEL_H
#define SIM_WORKLOAD_SOURCE_MODEL_H

#include "base/random.h"
#include "binlog/format/gtid.h"
#include "sql/sql.h"

#define SOURCE_MODEL_ID   7
#define SOURCE_MODEL_UUID "11111111-1111-1111-1111-111111111111"
/* The journal keeps the entries of this many transactions. */
#define SOURCE_MODEL_WINDOW 40

/* One connection to the source. It breaks now and then, also in the middle of a transaction. */
struct source_model {
    struct source_link link;
    struct random random;
    struct arena link_arena, arena; /* These live for one connection and for one transaction. */
    struct gtid_set excluded;
    bool is_announced;   /* The connection has had the Rotate that names its first file. */
    uint64_t number;     /* The transaction that is being sent. */
    uint64_t ready_us;   /* When the next transaction commits on the source. */
    struct slice events; /* The rest of the transaction. */
    /* The applier has an event of a DDL statement, and has not asked for the next event yet. */
    bool is_applying_ddl;
};

void source_model_open(struct source_model *model, struct chunk_source *source, uint64_t seed);
struct gtid_source source_model_gtid_source(void);
/* Returns whether the transaction with this number inserts into the journal. */
bool source_model_has_rows(uint64_t number);

#endif
