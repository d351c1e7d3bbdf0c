/* meta/dictionary/dictionary_store.h: the controller's reads and writes of the data dictionary in
 * the system shard (V7). dictionary_store.c has the state machine. */
#ifndef META_DICTIONARY_DICTIONARY_STORE_H
#define META_DICTIONARY_DICTIONARY_STORE_H

#include "base/machine.h"
#include "meta/state/state.h"

struct controller;

/* A position within a dictionary write, which is split into several messages if it is large. */
struct write_cursor {
    uint32_t part, pair, piece;
};

/* One transaction of the system shard. The controller repeats it until its outcome is known. */
struct store_write {
    uint64_t revision; /* The revision that the dictionary has after the write. */
    const struct config_store_pair *pairs;
    uint32_t pair_count;
    struct slice history;
    bool is_growth;
    /* Where the write's last sent message begins, and where the next one does. */
    struct write_cursor sent, next;
};

/* The progress of loading the dictionary. A value may span several replies. */
struct store_read {
    struct buffer resume, name, value;
    bool is_complete; /* The key `dictionary` was found, so the dictionary is initialized. */
};

struct dictionary_store {
    struct machine machine;
    uint32_t epoch;
    /* The sequence numbers of the last dictionary write that has committed, and of the last one
     * begun. */
    uint64_t revision, revision_last;
    struct arena decision_arena; /* The memory of `decision`, or of `read`. */
    struct decision decision;
    struct store_write write;
    struct store_read read;
    enum status refusal; /* The error with which the system shard refused the last write. */
    uint64_t request_id; /* The request in flight, or 0. */
    uint32_t term;       /* The system shard's term when the request was last sent. */
    /* When to resend the request. Without one, the earliest time of the next dictionary write. */
    uint64_t again_us;
    uint64_t stalled_at_us; /* When waiting DDL requests fail if the system shard stays silent. */
    bool is_full;           /* The error that the system shard is out of memory has been logged. */
};

void dictionary_store_open(struct controller *controller);
void dictionary_store_close(struct controller *controller);
/* Starts the timeout after which DDL requests fail if a new leader cannot load the dictionary. */
void dictionary_store_on_claim(struct controller *controller);
/* Records the dictionary's id in the configuration store, and later the fact that the system shard
 * has stored the dictionary. */
void dictionary_store_decide_placement(struct controller *controller, struct decision *decision);
/* Sends the system shard the read or write that is due, or prepares the next dictionary write. */
void dictionary_store_work(struct controller *controller);
/* Handles a reply of the system shard. Returns false if it is not for the request in flight. */
bool dictionary_store_on_reply(struct controller *controller, const struct message *message);
void dictionary_store_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_store_deadline(const struct controller *controller);
/* Returns whether the controller's memory holds the whole dictionary. */
bool dictionary_store_is_loaded(const struct controller *controller);
/* Returns whether the shard has never stored a table, so that an empty log means no data loss. */
bool dictionary_store_knows_empty(const struct controller *controller, uint16_t shard);

#endif
