/* meta/dictionary/dictionary_copy.h: the copies of the data dictionary in the node groups that do
 * not hold the system shard (R16). The shard with the lowest id of each group stores one.
 *
 *     dictionary_copy.c      keeps the copies current
 *     dictionary_salvage.c   reads them after the system shard is lost
 *
 *   (DICTIONARY-COPY-1) Each write brings a copy to a state that the system shard has committed.
 *   (DICTIONARY-COPY-2) The controller acts on a change only when all copies have it, or when the
 *       placement records that one of them lags.
 */
#ifndef META_DICTIONARY_DICTIONARY_COPY_H
#define META_DICTIONARY_DICTIONARY_COPY_H

#include "base/list.h"
#include "meta/dictionary/dictionary_link.h"

/* This pair orders the copies by age. Its value is the epoch and the revision of the system
 * shard's write, both in big endian. */
#define DICTIONARY_KEY_COPIED SLICE_LITERAL("copied")

struct dictionary_copies {
    /* The pairs that a copy should have (pair_set.h). The set is complete or empty, and it outlasts
     * the loss of the system shard. */
    struct slice_map image;
    bool is_salvaged; /* The image was read from a copy, and not from the system shard. */
    struct list all;
    uint64_t placement_revision; /* The revision whose groups `all` lists. */
    bool is_lag_proposed; /* The value of has_lagging_copy in the latest placement decision. */
};

void dictionary_copies_open(struct controller *controller);
void dictionary_copies_close(struct controller *controller);
/* Returns whether the shard stores the copy of its group. The group of a new system shard has one
 * only while that shard is loading. */
bool dictionary_copy_is_in(const struct placement *placement,
                           const struct configuration_shard *shard);
/* Takes the pairs that were read from the system shard, and compares all copies with them. */
void dictionary_copies_on_load(struct controller *controller, struct slice_map *pairs);
/* Schedules a decision that the system shard has committed for all copies. */
void dictionary_copies_on_commit(struct controller *controller, const struct decision *decision);
/* Sends the requests that are due. Returns whether the controller may go on (DICTIONARY-COPY-2). */
bool dictionary_copies_work(struct controller *controller);
void dictionary_copies_decide_placement(struct controller *controller, struct decision *decision);
bool dictionary_copies_on_reply(struct controller *controller, const struct message *message);
void dictionary_copies_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_copies_deadline(const struct controller *controller);

struct dictionary_salvage {
    struct dictionary_link link; /* It is idle unless the copies are being read. */
    struct arena read_arena;
    struct slice_map read, newest; /* The copy that is being read, and the newest one before it. */
    uint64_t sources_hash; /* Identifies the copies that could be read when the search began. */
};

void dictionary_salvage_open(struct controller *controller);
void dictionary_salvage_close(struct controller *controller);
/* Returns whether the image is the newest dictionary within reach. Otherwise it reads the copies of
 * all groups that have a live primary, and the caller tries again later. */
bool dictionary_salvage_find(struct controller *controller);
/* Returns whether the image may lack an acknowledged change. */
bool dictionary_salvage_may_lag(const struct controller *controller);
/* Returns the image's pairs with the marks of row/table/salvage_mark.h, for a new system shard. */
struct config_store_pair *dictionary_salvage_list(struct controller *controller,
                                                  struct arena *arena);
/* Returns the write that marks the objects of a dictionary that has gone back in time (R9). It also
 * stores the dictionary's counters. */
struct link_write dictionary_salvage_marks(const struct slice_map *loaded, struct arena *arena);
void dictionary_salvage_work(struct controller *controller);
bool dictionary_salvage_on_reply(struct controller *controller, const struct message *message);

#endif
