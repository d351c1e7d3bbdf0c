/* storage/node/directory.h: the identity of a storage daemon's data directory (N4).
 *
 * The identity of a directory is its cluster, its node, and the last incarnation (numbered run of
 * the daemon) that served from it. It is a record of the redo log and an item of each checkpoint,
 * and not a file of its own. An old or foreign redo/ folder therefore brings its own identity, and
 * cannot hide beside a new one.
 *
 *   (DIRECTORY-1) The daemon records an incarnation only when the controller tells it to, and takes
 *       part in no shard before that record is synced. Until then it appends no record of its own,
 *       so an old copy stays recognizable however often it is started.
 *   (DIRECTORY-2) Files that name another node, or two different clusters, are refused during
 *       recovery. All other comparisons need the placement, and are in
 *       meta/member/directory_check.c.
 */
#ifndef STORAGE_NODE_DIRECTORY_H
#define STORAGE_NODE_DIRECTORY_H

#include "wire/record.h"
#include "wire/step.h"

struct store;

struct directory {
    struct record_identity identity; /* all zeros if the files are new */
    /* log position of the identity that this process has logged, or 0 */
    uint64_t identity_position;
    /* The newest configuration that the daemon has accepted. */
    uint64_t revision;
    struct slice configuration;
    struct arena configuration_arena;
    const char *damage; /* why recovery has failed, or NULL */
};

void directory_open(struct directory *directory, struct chunk_source *source);
void directory_close(struct directory *directory);
/* Forgets what recovery has found so far, because it starts again from another checkpoint. */
void directory_forget(struct directory *directory);

/* These take what recovery has found in a checkpoint or in the log. The first stops the store if
 * the files are foreign (DIRECTORY-2). */
void directory_recover_identity(struct store *store, const struct record_identity *identity);
void directory_take_configuration(struct directory *directory, uint64_t revision,
                                  struct slice configuration);
/* Appends the identity and the configuration to the items of a checkpoint. */
void directory_append_items(const struct directory *directory, struct buffer *items);

/* Logs the number of this run of the daemon. Returns false if the redo buffer has no room. */
bool directory_record(struct store *store, uint64_t cluster_id, struct effects *out);
/* Returns whether the record that directory_record has appended is synced. */
bool directory_is_recorded(const struct store *store);
/* Logs a configuration that the daemon has accepted (R6). */
void directory_log_configuration(struct store *store, const struct configuration *configuration,
                                 struct effects *out);

/* Fills in the fields of a registration that describe the directory. The slices are in `arena`. */
void directory_describe(const struct store *store, struct register_node *request,
                        struct arena *arena);
/* Encodes each in-sync shard's confirmed and synced log position for a heartbeat. From these, the
 * controller recognizes a directory that is later replaced by an older copy (N4b). */
struct slice directory_log_floors(const struct store *store, struct arena *arena);

#endif
