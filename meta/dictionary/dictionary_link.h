/* meta/dictionary/dictionary_link.h: the controller's requests to one shard that stores the data
 * dictionary or a copy of it (V7, R16).
 *
 * A link runs one read or write at a time. It splits that into messages, and repeats each message
 * until a primary of the shard answers.
 */
#ifndef META_DICTIONARY_DICTIONARY_LINK_H
#define META_DICTIONARY_DICTIONARY_LINK_H

#include "meta/state/state.h"

struct controller;
struct dictionary_link;

/* The shard writes this pair itself (storage/txn/dictionary.c). */
#define DICTIONARY_KEY_HEAD SLICE_LITERAL("epoch")

/* A position within a dictionary write, which is split into several messages if it is large. */
struct write_cursor {
    uint32_t part, pair, piece;
};

/* One transaction of the shard. The controller repeats it until its outcome is known. */
struct link_write {
    uint64_t revision; /* The revision that the dictionary has after the write. */
    const struct config_store_pair *pairs;
    uint32_t pair_count;
    struct slice history;
    bool is_growth;
    /* Where the write's last sent message begins, and where the next one does. */
    struct write_cursor sent, next;
};

/* Takes one pair of a read. Any other status than OK ends the read with CORRUPT. */
typedef enum status link_visit(struct controller *controller, struct dictionary_link *link,
                               const struct config_store_pair *pair);

struct dictionary_link {
    uint16_t shard;
    enum { LINK_IDLE, LINK_READING, LINK_WRITING } state;
    uint32_t epoch;
    /* The sequence numbers of the last write that has committed, and of the last one begun. */
    uint64_t revision, revision_last;
    struct link_write write;
    link_visit *visit;
    struct buffer resume, name, value; /* The progress of a read. A value may span replies. */
    uint64_t request_id;               /* The request in flight, or 0. */
    uint32_t term;                     /* The shard's term when the request was last sent. */
    uint64_t again_us;                 /* When to send the request, or to repeat it. */
};

/* These three begin an operation, and abandon the previous one. A claim writes the controller's
 * epoch, which ends the writes of earlier controllers. A read resets `arena` and then uses it. */
void dictionary_link_claim(struct controller *controller, struct dictionary_link *link);
void dictionary_link_write(struct dictionary_link *link, struct link_write write);
void dictionary_link_read(struct dictionary_link *link, struct arena *arena, link_visit *visit);
/* Sends the message that is due, if any. */
void dictionary_link_work(struct controller *controller, struct dictionary_link *link);
void dictionary_link_on_peer(struct controller *controller, struct dictionary_link *link,
                             const struct peer *peer);
uint64_t dictionary_link_deadline(const struct controller *controller,
                                  const struct dictionary_link *link);
/* Handles a reply, and returns
 *   NOT_FOUND  if it does not answer this link's request
 *   OK         if the operation is complete
 *   END        if the operation has advanced
 *   BUSY       if the shard cannot serve it yet
 * or a refusal from wire/meta.h. The link repeats a refused operation until another one begins. */
MUST_USE enum status dictionary_link_on_reply(struct controller *controller,
                                              struct dictionary_link *link,
                                              const struct message *message);

#endif
