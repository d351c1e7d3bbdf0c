/* meta/state/owner.h: the ledger that charges each entry of the data dictionary to an account.
 *
 * Every SQL daemon keeps the whole dictionary in memory, so no account may be allowed to fill it.
 * The controller enforces the quota, because it decides the requests of all daemons one after the
 * other. An owner is a byte string that only SQL daemons interpret, and each request states its own
 * limits.
 *
 *     owner/KIND DB\0NAME   the owner          KIND is a byte of enum owner_kind
 *
 *   (OWNER-1) An entry belongs to the last requester that created or enlarged it. A request that
 *       does neither is never refused, so an account can always drop what it has.
 *   (OWNER-2) Only owners are stored. An entry's cost is computed from its current contents, so a
 *       schema change that fails or is undone needs no bookkeeping.
 *   (OWNER-3) A record whose entry does not exist is vacant and costs nothing. Later requests
 *       delete vacant records.
 *   (OWNER-4) While a schema change job runs, its table costs at least as much as the definition
 *       that the job will publish. Jobs that run side by side thus cannot exceed a quota together.
 *
 * Entries that the server creates for itself have no owner and are not counted.
 */
#ifndef META_STATE_OWNER_H
#define META_STATE_OWNER_H

#include "base/list.h"
#include "base/slice_map.h"
#include "wire/message.h"

struct decision;
struct meta_state;

enum owner_kind { OWNER_OF_DATABASE = 'd', OWNER_OF_TABLE = 't', OWNER_OF_OBJECT = 'o' };

struct owner_ledger {
    /* For each owner_kind, a map from an entry's key to its struct owner_record. */
    struct slice_map records[3];
    struct slice_map owners; /* Maps an owner's name to its struct owner. */
    /* The ownership records whose dictionary entry does not exist. They cost nothing, and later
     * requests delete them (OWNER-3). */
    struct list vacant;
    uint64_t bytes; /* The bytes of dictionary quota that all accounts use together. */
    /* The least memory for definitions that a storage node has left, or 0 if it is unknown (M6).
     * The other fields tell which node has reported it, and when. */
    uint64_t room_bytes, room_us;
    uint16_t room_node;
};

void owner_ledger_open(struct meta_state *state);
void owner_ledger_close(struct meta_state *state);
/* Takes the dictionary_room_bytes of a heartbeat. */
void owner_note_room(struct owner_ledger *ledger, uint16_t node, uint64_t bytes, uint64_t now_us);
/* Applies an owner record from the dictionary. `key` is the part after "owner/". Returns
 * STATUS_OK or STATUS_CORRUPT. */
MUST_USE enum status owner_apply(struct meta_state *state, struct slice key, struct slice owner);
/* Updates the quota usage after the dictionary entry with this key has appeared, changed or gone.
 * The key is a database's name, or else | database | 0 | name |. */
void owner_recount(struct meta_state *state, enum owner_kind kind, struct slice key);

/* Returns the bytes that a table with this key and definition counts against a quota. */
uint64_t owner_table_cost(const struct meta_state *state, struct slice key, struct slice bytes);
/* Reserves quota for a table while a job changes it, so concurrent jobs cannot exceed the quota. */
void owner_reserve(struct meta_state *state, struct slice key, uint64_t bytes);

/* Returns the dictionary quota that the request would exceed, or DDL_EXCEEDS_NOTHING. */
enum ddl_excess owner_check(const struct decision *decision, const struct ddl *ddl);
/* Records which account is charged for the dictionary entry that a successful DDL request creates
 * or enlarges. */
void owner_charge(struct decision *decision, const struct ddl *ddl);
/* Keeps a renamed dictionary entry charged to the same account. */
void owner_rename(struct decision *decision, enum owner_kind kind, struct slice from,
                  struct slice to);
/* Appends each account and the bytes of dictionary quota that it uses, for a SQL daemon. */
void owner_list(const struct meta_state *state, struct buffer *list);

#endif
