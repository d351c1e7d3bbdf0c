/* wire/message.h: a message of any kind, with its header and its framing.
 *
 * A connection between two nodes carries a stream of frames. `size` counts the whole frame.
 *
 *     | u32 size | u32 crc32c of the rest | header (64 bytes) | body |
 *
 * Inside one process, a message is passed as a pointer and is never encoded. Its slices then point
 * into the arena of the sender's effects (wire/step.h).
 *
 * wire/message_list.h lists the kinds.
 */
#ifndef WIRE_MESSAGE_H
#define WIRE_MESSAGE_H

#include "base/limits.h"
#include "base/status.h"
#include "wire/admin.h"
#include "wire/binlog.h"
#include "wire/bucket_move.h"
#include "wire/bucket_transfer.h"
#include "wire/hand_over.h"
#include "wire/lock_report.h"
#include "wire/log_feed.h"
#include "wire/member.h"
#include "wire/message_list.h"
#include "wire/meta.h"
#include "wire/past.h"
#include "wire/reclaim.h"
#include "wire/replicate.h"
#include "wire/request.h"
#include "wire/shard_to_shard.h"

/* A node refuses every frame of another wire version. Programs that also read a higher format level
 * keep this one, so that they can take part in a rolling upgrade (wire/message_field.h). */
#define WIRE_VERSION FORMAT_LEVEL

#define MESSAGE_ENUM(number, NAME, name, ...) MESSAGE_##NAME = (number),
enum message_kind { MESSAGE_LIST(MESSAGE_ENUM) };
#undef MESSAGE_ENUM
#define MESSAGE_NONE 0 /* No message has this kind. */

/* The header of every message. A message leaves the fields that it does not need at 0.
 *
 *     kind, wire_version    These come first, and keep their place in every wire version.
 *     shard                 The addressed shard, or 0 for the node itself.
 *     term, config_version  The state of `shard` as the sender knows it (R2).
 *     map_version           The ownership version of `shard` that a request assumes (E3).
 *     schema_version        The version of the table definition that the sender planned with.
 *     request_id            Chosen by the requester and echoed in the reply. 0 if none is wanted.
 *     timestamp_seen        The largest timestamp that the sender has seen or revealed (T4).
 *     fence                 The count of failovers that the sender knows of (T9).
 *     caller_checks_leader  In a request, the sender asks the backups itself (T10). In a reply, the
 *                           primary takes no leases, so the caller should do so from now on.
 *     busy_percent          In a shard's reply, the recent load of its node (T11).
 *     order                 An enum request_order, for a hand-over (E2) or a failover (X25).
 *     scheduling            In a request, its class and flow (enum request_scheduling). In a
 *                           shard's reply and in an APPEND, an enum shard_contention.
 *     controller_epoch      The epoch of the sender, if it is the leading controller (N3).
 */
#define HEADER_FIELDS(F)                                                                           \
    F(u8, kind)                                                                                    \
    F(u8, wire_version)                                                                            \
    F(u16, shard)                                                                                  \
    F(u16, from_node)                                                                              \
    F(u16, to_node)                                                                                \
    F(u32, from_incarnation)                                                                       \
    F(u32, to_incarnation)                                                                         \
    F(u32, term)                                                                                   \
    F(u32, config_version)                                                                         \
    F(u32, map_version)                                                                            \
    F(u32, schema_version)                                                                         \
    F(u64, request_id)                                                                             \
    F(u64, timestamp_seen)                                                                         \
    F(u64, fence)                                                                                  \
    F(u8, caller_checks_leader)                                                                    \
    F(u8, busy_percent) F(u8, order) F(u8, scheduling) F(u32, controller_epoch)
MESSAGE_STRUCT(message_header, HEADER_FIELDS)

/* The values of `scheduling` are only advice, and need no format level. */
enum request_scheduling {
    SCHEDULING_INTERACTIVE = 0, /* Short work of an interactive client (WAIT-10). */
    /* The number of the flow is added to each of the following. */
    SCHEDULING_LONG = 1,
    SCHEDULING_SHORT = 85,             /* Short work of any other fiber. */
    SCHEDULING_INTERACTIVE_SCAN = 169, /* Interactive work that may become long in the shard. */
    /* This has no flow. It marks the COMPLETE of a lazy commit, and the reply to it (X22). */
    SCHEDULING_LAZY = 254,
};
enum shard_contention {
    CONTENTION_NONE = 0,
    CONTENTION_CLIENTS = 1, /* The shard's daemon has interactive clients (SCHEDULER-2). */
    /* Short work waits for a lock of the request's transaction. */
    CONTENTION_AWAITED = 255,
};
static inline bool request_header_is_interactive(const struct message_header *header) {
    return header->scheduling == SCHEDULING_INTERACTIVE ||
           header->scheduling >= SCHEDULING_INTERACTIVE_SCAN;
}
static inline bool request_header_is_long(const struct message_header *header) {
    return header->scheduling >= SCHEDULING_LONG && header->scheduling < SCHEDULING_SHORT;
}

#define MESSAGE_HEADER_BYTES 64
#define MESSAGE_FRAME_BYTES  8

#define MESSAGE_UNION(number, NAME, name, ...) struct name name;
struct message {
    struct message_header header;
    union {
        MESSAGE_LIST(MESSAGE_UNION)
    };
};
#undef MESSAGE_UNION

/* Returns the size of the message's whole frame in bytes. */
size_t message_size(const struct message *message);
/* Writes a frame of message_size() bytes. The frame must fit into the writer and must not exceed
 * MESSAGE_BYTES_MAX. */
void message_encode(struct writer *writer, const struct message *message);
/* Sets *size_out to the size of the frame at the start of `stream`, or to 0 if fewer than 4 bytes
 * have arrived. Returns TOO_LARGE or CORRUPT for an impossible size, and the caller must then close
 * the connection. */
MUST_USE enum status message_frame(struct slice stream, size_t *size_out);
/* Decodes one whole frame. The slices in *message_out point into `frame`. Returns CORRUPT for a bad
 * checksum, another wire version or missing bytes. Returns UNSUPPORTED for an unknown kind or extra
 * bytes, which a higher format level may have added. The values of the fields are not validated, so
 * the receiver must check them. */
MUST_USE enum status message_decode(struct slice frame, struct message *message_out);
/* Returns whether no node waits for the message, so that a driver may keep it until it sends the
 * next one to the same node (X19). */
static inline bool message_can_wait(const struct message *message) {
    return message->header.kind == MESSAGE_WRITE && message->write.is_deferred;
}
/* Returns whether a driver may keep the message likewise, but only for a millisecond (X22). */
static inline bool message_is_lazy(const struct message *message) {
    const struct message_header *header = &message->header;
    return header->scheduling == SCHEDULING_LAZY &&
           (header->kind == MESSAGE_COMPLETE || header->kind == MESSAGE_DONE);
}
/* Returns the field `waits` of a reply, or NULL if its kind has none. */
static inline struct slice *message_waits(struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_ROWS: return &message->rows.waits;
    case MESSAGE_WRITTEN: return &message->written.waits;
    case MESSAGE_PREPARED: return &message->prepared.waits;
    case MESSAGE_DONE: return &message->done.waits;
    default: return NULL;
    }
}
/* Returns the field `claim` of a reply, or NULL if its kind has none. */
static inline struct slice *message_claim(struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_ROWS: return &message->rows.claim;
    case MESSAGE_WRITTEN: return &message->written.claim;
    case MESSAGE_DONE: return &message->done.claim;
    default: return NULL;
    }
}
/* Returns the number of a request that its transaction counts (X2), and 0 for any other message. */
uint32_t message_request_number(const struct message *message);
/* Returns the lowest format level that has all fields which the message uses. */
uint8_t message_level(const struct message *message);
/* Appends the message as one line of text, for example "STATISTICS 201 -> 11 shard 2 term 5.1 id 7:
 * table_id=9". */
void message_print(struct buffer *buffer, const struct message *message);
/* Returns the name of a message kind, such as "READ", or "?" for an unknown number. */
const char *message_name(uint8_t kind);
/* Returns the kind of reply that the sender of this kind waits for, or MESSAGE_NONE. */
uint8_t message_reply_kind(uint8_t kind);
/* Returns whether this kind has the field F(u8, status). */
bool message_has_status(uint8_t kind);
/* Returns that field, or OK if the message has none. */
MUST_USE enum status message_status(const struct message *message);
/* Sets that field, which the message must have. */
void message_set_status(struct message *message, enum status status);
/* Replaces each `bytes` field by a copy in `arena`, or by an empty slice if `arena` is NULL. */
void message_keep_slices(struct arena *arena, struct message *message);
/* Returns a deep copy in `arena`, for a receiver that keeps a message beyond the current step. */
struct message *message_copy(struct arena *arena, const struct message *message);
/* These handle the fields after the header, for a message that stays in its process. Decoding needs
 * the header's kind, and returns false for one that this wire version does not know. */
size_t message_body_size(const struct message *message);
void message_body_encode(struct writer *writer, const struct message *message);
bool message_body_decode(struct reader *reader, struct message *message_out);

#endif
