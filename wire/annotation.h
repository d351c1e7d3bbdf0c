/* wire/annotation.h: what a SQL daemon tells the binlog about a transaction besides its rows (S9).
 *
 *     | u8 flags | varint size, session state | journal |        or nothing, if all are empty
 *
 * The COMMIT or PREPARE message takes it to the transaction's first shard. That shard reads only
 * the flags, and logs it only while the cluster has a binlog.
 */
#ifndef WIRE_ANNOTATION_H
#define WIRE_ANNOTATION_H

#include "base/arena.h"

enum annotation_flag {
    ANNOTATION_UNLOGGED = 1,
    ANNOTATION_INSEPARABLE = 2, /* This one needs FORMAT_LEVEL_0_12, and is never logged. */
};

struct annotation {
    /* The journal has several steps and lacks their writes, so no binlog may get it (BATCH-2). */
    bool is_inseparable;
    bool is_unlogged;           /* The transaction is left out of the binlog (sql_log_bin = 0). */
    struct slice session_state; /* The settings that its BEGIN event must have. */
    struct slice journal;       /* The transactions of a source that it applies (binlog/format/). */
};

static inline bool annotation_is_empty(const struct annotation *annotation) {
    return !annotation->is_unlogged && annotation->session_state.size == 0 &&
           annotation->journal.size == 0;
}

static inline struct slice annotation_encode(const struct annotation *annotation,
                                             struct arena *arena) {
    if (annotation_is_empty(annotation)) return SLICE_EMPTY;
    struct buffer out = buffer_of(arena);
    buffer_append_byte(&out, (annotation->is_unlogged ? ANNOTATION_UNLOGGED : 0) |
                                 (annotation->is_inseparable ? ANNOTATION_INSEPARABLE : 0));
    buffer_append_sized(&out, annotation->session_state);
    buffer_append(&out, annotation->journal);
    return buffer_slice(&out);
}

/* Returns false if the bytes are malformed. The result points into them. */
static inline bool annotation_decode(struct slice bytes, struct annotation *annotation_out) {
    struct reader reader = reader_of(bytes);
    *annotation_out = (struct annotation){0};
    if (bytes.size == 0) return true;
    const uint8_t flags = reader_u8(&reader);
    annotation_out->is_unlogged = (flags & ANNOTATION_UNLOGGED) != 0;
    annotation_out->is_inseparable = (flags & ANNOTATION_INSEPARABLE) != 0;
    annotation_out->session_state = reader_slice(&reader);
    annotation_out->journal = reader_take(&reader, reader_left(&reader));
    return !reader.failed;
}

#endif
