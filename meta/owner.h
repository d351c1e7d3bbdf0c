/* meta/owner.h: the ledger of which account pays for each entry of the dictionary.
 *
 * Every SQL daemon keeps the whole dictionary in memory, so no account may fill it. The controller
 * enforces the limit, because it decides the requests of all daemons one after the other. An owner
 * is a byte string that only SQL daemons interpret, and each request states its own limits.
 *
 *   owner/KIND DB\0NAME   the owner          KIND is a byte of enum owner_kind
 *
 *   (OWNER-1) An entry belongs to the last requester that created or enlarged it. A request that
 *       does neither is never refused, so an account can always drop what it has.
 *   (OWNER-2) Only owners are stored. An entry's cost follows from the entry as it is now, so a
 *       schema change that fails or is undone needs no bookkeeping.
 *   (OWNER-3) A record whose entry does not exist is vacant and costs nothing. Later requests
 *       delete vacant records, except during a job, whose table may not be published yet.
 *
 * Entries that the server makes for itself, and those of releases without this ledger, have no
 * owner and are not counted.
 */
#ifndef META_OWNER_H
#define META_OWNER_H

#include "base/list.h"
#include "base/slice_map.h"
#include "wire/message.h"

struct decision;
struct meta_state;

enum owner_kind { OWNER_OF_DATABASE = 'd', OWNER_OF_TABLE = 't', OWNER_OF_OBJECT = 'o' };

struct owner_ledger {
    struct slice_map records[3]; /* for each kind: the entry's key -> struct owner_record */
    struct slice_map owners;     /* struct owner */
    struct list vacant;          /* OWNER-3 */
    uint64_t bytes;              /* of all owners */
};

void owner_ledger_open(struct meta_state *state);
void owner_ledger_close(struct meta_state *state);
/* Applies a pair of the store. `key` is what follows "owner/". Returns OK or CORRUPT. */
MUST_USE enum status owner_apply(struct meta_state *state, struct slice key, struct slice owner);
/* Updates the ledger after the entry with this key has appeared, changed or gone. The key is a
 * database's name, or else | database | 0 | name |. */
void owner_recount(struct meta_state *state, enum owner_kind kind, struct slice key);

/* Returns the limit that the request would exceed. */
enum ddl_excess owner_check(const struct decision *decision, const struct ddl *ddl);
/* Records the owner of a request that the decision carries out. */
void owner_charge(struct decision *decision, const struct ddl *ddl);
/* Lets the owner follow an entry that the decision renames. */
void owner_rename(struct decision *decision, enum owner_kind kind, struct slice from,
                  struct slice to);
/* Appends the list of a DICTIONARY_USED. */
void owner_list(const struct meta_state *state, struct buffer *list);

#endif
