/* meta/dictionary/dictionary_store.h: the controller's reads and writes of the data dictionary in
 * the system shard (V7). dictionary_store.c has the state machine. */
#ifndef META_DICTIONARY_DICTIONARY_STORE_H
#define META_DICTIONARY_DICTIONARY_STORE_H

#include "base/machine.h"
#include "meta/dictionary/dictionary_copy.h"

struct controller;

struct dictionary_store {
    struct machine machine;
    struct dictionary_link link; /* Leads to the system shard. */
    struct dictionary_copies copies;
    struct dictionary_salvage salvage;
    struct arena decision_arena; /* The memory of `decision`, or of a read. */
    struct decision decision;
    struct slice_map read;  /* The pairs that have been loaded so far (pair_set.h). */
    enum status refusal;    /* The error with which the system shard refused the last write. */
    uint64_t again_us;      /* The earliest time of the next decision. */
    uint64_t stalled_at_us; /* When waiting DDL requests fail if the system shard stays silent. */
    /* The revision of the write with which this controller has suspended the accounts, or 0. */
    uint64_t suspension_revision;
    bool is_full; /* The error that the system shard is out of memory has been logged. */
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
/* Prepares the replacement of a lost system shard (R16). It abandons the write in flight, and puts
 * the dictionary that the new shard would get into controller->state. Returns false if no copy has
 * been read yet, in which case the caller tries again later. */
bool dictionary_store_salvage(struct controller *controller);
/* Returns whether the shard has never stored a table, so that an empty log means no data loss. */
bool dictionary_store_knows_empty(const struct controller *controller, uint16_t shard);

#endif
