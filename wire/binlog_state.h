/* wire/binlog_state.h: the controller's decisions about the binlog (S6), which the placement stores
 * and every configuration carries.
 *
 * A stream is one unbroken history of transactions. Each has a new generation and a new UUID.
 *
 *     off --> starting --> running --> off
 *                ^            |  no member has the files any more: the next generation
 *                +------------+
 *
 *   (BINLOG-STATE-1) A starting stream has at most one member, which chooses where it begins. Every
 *       later member copies from one that has the files. No byte is served while it is starting.
 *   (BINLOG-STATE-2) The names of files include the generation, so a position of an ended stream
 *       never means anything in a later one.
 *   (BINLOG-STATE-3) file_bytes is fixed for a generation, and first_file only rises.
 */
#ifndef WIRE_BINLOG_STATE_H
#define WIRE_BINLOG_STATE_H

#include "base/bytes.h"
#include "base/limits.h"

#define BINLOG_MEMBERS_MAX 2
#define BINLOG_UUID_BYTES  16
/* The size of a buffer for binlog_file_name. */
#define BINLOG_NAME_BYTES 32

/* The bounds of MySQL's max_binlog_size. */
#define BINLOG_FILE_BYTES_MIN     (4 * KIB)
#define BINLOG_FILE_BYTES_MAX     GIB
#define BINLOG_FILE_BYTES_DEFAULT (128 * MIB)
#define BINLOG_KEEP_S_DEFAULT     ((uint64_t)30 * 24 * 3600)
#define BINLOG_KEEP_BYTES_DEFAULT (16 * GIB)
#define BINLOG_LOG_BYTES_DEFAULT  (8 * GIB)

enum binlog_stage { BINLOG_ABSENT = 0, BINLOG_STARTING = 1, BINLOG_RUNNING = 2 };

/* The operator's choices. */
struct binlog_limits {
    uint64_t file_bytes; /* A file ends after the transaction with which it reaches this size. */
    uint64_t keep_s;     /* A file is purged when its last transaction is this old. */
    uint64_t keep_bytes; /* The oldest files are purged while all together are larger. */
    uint64_t log_bytes;  /* The most redo log that a storage node keeps for the stream. */
};

struct binlog_member {
    uint16_t node;
    uint8_t has_files; /* It serves the binlog, and another member can copy from it. */
};

struct binlog_state {
    uint8_t stage;                   /* enum binlog_stage */
    uint32_t generation;             /* The number of the present or last stream, or 0. */
    uint8_t uuid[BINLOG_UUID_BYTES]; /* The UUID of that stream's GTIDs. */
    struct binlog_limits limits;
    uint32_t first_file; /* The files before this one are purged. */
    /* The stream nodes. The shards keep their logs for exactly these. */
    uint8_t member_count;
    struct binlog_member members[BINLOG_MEMBERS_MAX];
};

static inline bool binlog_is_on(const struct binlog_state *state) {
    return state->stage != BINLOG_ABSENT;
}
/* Returns NULL if the node is not a member. */
const struct binlog_member *binlog_member_find(const struct binlog_state *state, uint16_t node);

/* These derive the cluster's server_id and server_uuid from its id. They never change, and do not
 * depend on whether the binlog is on. The server id is at least 65536 and below 2^31. */
uint32_t binlog_server_id(uint64_t cluster_id);
void binlog_server_uuid(uint64_t cluster_id, uint8_t uuid_out[BINLOG_UUID_BYTES]);
/* Makes a UUID of version 4 from a seed. */
void binlog_uuid_make(uint64_t seed, uint8_t uuid_out[BINLOG_UUID_BYTES]);

/* Formats "binlog.000001" in generation 1, "binlog2.000001" in generation 2, and so on. */
struct slice binlog_file_name(uint32_t generation, uint32_t file, char name_out[BINLOG_NAME_BYTES]);
/* The inverse of binlog_file_name. Returns false for any other text. */
MUST_USE bool binlog_file_parse(struct slice name, uint32_t *generation_out, uint32_t *file_out);

#define BINLOG_LIMITS_BYTES 32
void binlog_limits_write(struct writer *writer, const struct binlog_limits *limits);
void binlog_limits_read(struct reader *reader, struct binlog_limits *limits_out);
#define BINLOG_STATE_BYTES (10 + BINLOG_UUID_BYTES + BINLOG_LIMITS_BYTES + 3 * BINLOG_MEMBERS_MAX)
/* Writes exactly BINLOG_STATE_BYTES. */
void binlog_state_write(struct writer *writer, const struct binlog_state *state);
/* Fails the reader if a field is out of range. */
void binlog_state_read(struct reader *reader, struct binlog_state *state_out);

#endif
