/* base/limits.h: the limits of the system, and the relations between them.
 *
 * Input that exceeds a limit gets a status and MySQL's error, and never ends the process. Where
 * MySQL has a limit, Tessera has the same one, because clients size their buffers by it. A name
 * ends in the unit and _MAX, and the limit itself is a legal value. A constant that is part of a
 * stored format, such as BUCKET_COUNT, must never change.
 */
#ifndef BASE_LIMITS_H
#define BASE_LIMITS_H

#include "base/check.h"
#include "base/sanitize.h"

#define KIB ((uint64_t)1 << 10)
#define MIB ((uint64_t)1 << 20)
#define GIB ((uint64_t)1 << 30)

/* The size of a cluster. Sets of nodes and of shards are bitmaps, which these limits size. */
#define NODES_MAX 960 /* Storage nodes. Each is a process with one thread. */
/* The storage nodes of one host, and those with which a cluster is created. */
#define HOST_STORAGE_NODES_MAX 144
#define REPLICAS_MAX           4 /* The copies of each row that an operator can ask for. */
/* The storage nodes in one node group. A new member joins before the old one leaves (E1). */
#define GROUP_NODES_MAX  (REPLICAS_MAX + 1)
#define NODE_GROUPS_MAX  NODES_MAX
#define SHARDS_MAX       64   /* Shards in one node group. */
#define SHARDS_TOTAL_MAX 9216 /* Shards in a cluster, and the highest number of a shard. */
#define SQL_NODES_MAX    255
#define META_NODES_MAX   7
/* A row's bucket is the hash of its partition key modulo this number. It is 2^8 * 3 * 5, so the
 * buckets divide evenly among 1 to 6, 8, 10, 12, 15 or 16 shards, and many larger counts. */
#define BUCKET_COUNT 3840

/* Table definitions and accounts. These are the limits of MySQL and InnoDB. */
#define IDENTIFIER_CHARS_MAX 64
#define IDENTIFIER_BYTES_MAX 256 /* A character takes up to 4 bytes. */
#define COLUMNS_MAX          1017
#define INDEXES_MAX          64 /* Secondary indexes of one table. */
#define KEY_PARTS_MAX        16
#define KEY_BYTES_MAX        3072 /* The values of one key, before they are encoded. */
/* In the worst case, the key encoding escapes every byte and so doubles the size. */
#define KEY_ENCODED_BYTES_MAX (2 * KEY_BYTES_MAX + 4 * KEY_PARTS_MAX)
#define ENUM_MEMBER_COUNT_MAX 65535
#define SET_MEMBER_COUNT_MAX  64
#define DECIMAL_PRECISION_MAX 65
#define DECIMAL_SCALE_MAX     30
#define FSP_MAX               6 /* Digits in the fraction of a second. */
#define USER_CHARS_MAX        32
#define HOST_CHARS_MAX        255

/* Rows and values. The long values of a larger row are stored in separate parts
 * (row/format/stub.h). */
#define ROW_INLINE_BYTES_MAX 65536
#define VALUE_BYTES_MAX      (4 * GIB - 1) /* The size of a LONGBLOB. */

/* Network traffic. A client's packet may be as large as MySQL's largest max_allowed_packet. Data
 * between nodes is cut into smaller messages, so that one statement never occupies a link for long.
 */
#define PACKET_BYTES_MAX       GIB
#define PACKET_PIECE_BYTES_MAX (16 * MIB - 1) /* The payload after one packet header. */
#define PRELOGIN_BYTES_MAX     (64 * KIB)     /* The memory of a client that has not logged in. */
#define MESSAGE_BYTES_MAX      (64 * MIB)
/* Connections of one SQL daemon. This is also MySQL's largest max_connections. */
#define CONNECTIONS_MAX          100000
#define STATEMENT_PARAMETERS_MAX 65535

/* Bounds on the work that is done without letting other work run. */
/* The most work that a pushed-down program (a filter or aggregation that runs on the storage node)
 * may do in one call of a shard's state machine. The unit is about one byte examined
 * (base/work_budget.h). */
#define STEP_WORK_MAX (512 * KIB)
/* The most rows that a shard processes in one step (one call of its state machine). */
#define STEP_ROWS_MAX 1000
/* The depth of a bound expression, including implicit casts and expanded views. */
#define EXPRESSION_DEPTH_MAX 500
#define JOIN_TABLES_MAX      61

/* The stacks of fibers. sql/common/stack.h explains the reserve, which recursive code must leave
 * free. The build refuses a function whose frame is as large as the guard region, so an overrun
 * cannot reach the stack of another fiber. */
#define FIBER_STACK_BYTES         (SANITIZE_STACK_FACTOR * 1024 * KIB)
#define FIBER_STACK_RESERVE_BYTES (SANITIZE_STACK_FACTOR * 768 * KIB)
#define FIBER_STACK_GUARD_BYTES   (SANITIZE_STACK_FACTOR * 128 * KIB)
#define FIBER_STACK_BYTES_MIN     (16 * KIB)

static_assert(SHARDS_MAX <= 64, "a set of shards of a group is a uint64_t");
static_assert(GROUP_NODES_MAX <= 8, "a set of replicas of a shard is a byte");
static_assert(SQL_NODES_MAX <= UINT8_MAX, "the index of a SQL daemon is a byte");
static_assert(HOST_STORAGE_NODES_MAX * SHARDS_MAX <= SHARDS_TOTAL_MAX, "any first shape fits");
static_assert(NODES_MAX <= BUCKET_COUNT, "every storage node can own a bucket");
static_assert(SHARDS_TOTAL_MAX <= UINT16_MAX, "shard numbers are 16 bits");
static_assert(BUCKET_COUNT % 256 == 0 && BUCKET_COUNT % 15 == 0, "buckets divide evenly");
static_assert(BUCKET_COUNT >= SHARDS_MAX, "no shard of a group is empty");
static_assert(BUCKET_COUNT <= UINT16_MAX, "bucket numbers are 16 bits");
static_assert(IDENTIFIER_CHARS_MAX * 4 == IDENTIFIER_BYTES_MAX, "utf8mb4");
static_assert(KEY_PARTS_MAX <= 64, "a set of key parts is a uint64_t");
static_assert(COLUMNS_MAX >= KEY_PARTS_MAX && COLUMNS_MAX <= UINT16_MAX, "columns are 16 bits");
static_assert(INDEXES_MAX + 1 <= UINT8_MAX, "index numbers are bytes, 0 is the primary key");
static_assert(KEY_ENCODED_BYTES_MAX < ROW_INLINE_BYTES_MAX, "an encoded key fits inline");
static_assert(2 * ROW_INLINE_BYTES_MAX < MESSAGE_BYTES_MAX,
              "a row's old and new images fit in one message");
static_assert(PACKET_PIECE_BYTES_MAX < MESSAGE_BYTES_MAX, "a full packet fits in one message");
static_assert(PACKET_BYTES_MAX <= VALUE_BYTES_MAX, "a value can hold a whole packet");
static_assert(PACKET_BYTES_MAX < UINT32_MAX && MESSAGE_BYTES_MAX < UINT32_MAX, "sizes are 32 bits");
static_assert(FIBER_STACK_BYTES >= FIBER_STACK_BYTES_MIN, "stacks are usable");
static_assert(FIBER_STACK_RESERVE_BYTES < FIBER_STACK_BYTES, "checked recursion has room");

#endif
