/* base/trace.h: a ring buffer of a node's recent events, with a hash over all its events.
 *
 * The buffer is only in memory, and its owner decides when to print it. The hash covers the time,
 * text and values of every record since trace_open. It covers no address, so two simulator runs
 * with one seed have the same hash. The functions that add a record accept a NULL trace, and then
 * do nothing.
 */
#ifndef BASE_TRACE_H
#define BASE_TRACE_H

#include "base/bytes.h"

struct trace_record {
    uint64_t number; /* The sequence number, from 0. */
    uint64_t now_us;
    const char *text;      /* A string literal, in which each '%' stands for the next value. */
    const char *from, *to; /* The names of the states in a transition, and NULL in other records. */
    uint64_t values[3];
};
static_assert(sizeof(struct trace_record) == 64, "a record is a cache line");

struct trace {
    struct trace_record *records;
    uint32_t record_count; /* The capacity, which is a power of two. */
    uint64_t number_next;  /* The number of records that were ever added. */
    uint64_t now_us;
    uint64_t hash;
};

enum { TRACE_LINE_BYTES_MAX = 256 };

/* Opens a trace that borrows `records` for its whole lifetime. record_count must be a power of two.
 */
void trace_open(struct trace *trace, struct trace_record *records, uint32_t record_count);
/* Sets the timestamp of the records that are added next. Call it whenever a state machine begins to
 * handle an event. */
void trace_step(struct trace *trace, uint64_t now_us);
/* Adds a record. `text` must be a string literal, such as "commit txn % at lsn %". A value for
 * which the text has no '%' is not printed, but still enters the hash. */
void trace_add(struct trace *trace, const char *text, uint64_t a, uint64_t b, uint64_t c);
/* Records that the state machine with this name and id has changed its state. */
void trace_move(struct trace *trace, const char *name, uint64_t id, const char *from,
                const char *to);

/* Returns the record that was added `age` records ago, where 0 is the newest. Returns NULL if the
 * buffer no longer has it. */
const struct trace_record *trace_recent(const struct trace *trace, uint64_t age);
/* Formats the record as one NUL-terminated line without a newline, truncated to `size` bytes.
 * Returns the length. */
size_t trace_format(const struct trace_record *record, char *line, size_t size);

#endif
