/* storage/node/damage.h: what a storage daemon does about a damaged sorted file (R13). */
#ifndef STORAGE_NODE_DAMAGE_H
#define STORAGE_NODE_DAMAGE_H

#include "base/limits.h"
#include "wire/step.h"

struct cluster_configuration;
struct json_builder;
struct store;

struct damage {
    uint64_t file_number;   /* the damaged file that was last logged, or 0 */
    uint32_t covered_beats; /* for how long healthy peers have had all shards of this daemon */
    uint32_t unused_beats;  /* for how long it has also been outside all in-sync sets */
    bool is_peer_damaged;   /* whether another node of the group reports damage (DAMAGE-3) */
    bool is_tolerated;      /* see damage_tolerate */
    /* The count of checkpoints that fulfils DAMAGE-4, or UINT64_MAX below that level. */
    uint64_t upgrade_checkpoint;
    /* For how long each shard has needed a repair, and has been unable to go on. */
    struct shard_damage {
        uint32_t damaged_beats, stuck_beats;
        uint64_t stuck_us;
    } shards[SHARDS_MAX];
    /* The newest configuration after a failed recovery, or NULL. The agent owns it. */
    const struct cluster_configuration *configuration;
};

/* Takes the level of each configuration that the daemon accepts. */
void damage_on_format_level(struct store *store, uint8_t level);
/* Recovery calls the first function for each configuration that it finds. The second lets it do
 * without missing files even without peers, and returns whether another attempt is worthwhile. */
void damage_on_stored_configuration(struct store *store);
bool damage_tolerate(struct store *store);
void damage_on_beat(struct store *store, struct effects *out);
/* After a failed recovery, the first function has the peers check their files. The second returns
 * whether an in-sync replica of each shard has passed that check (DAMAGE-3). */
void damage_on_unrecovered_beat(struct store *store, struct effects *out);
bool damage_peers_are_verified(struct store *store);
void damage_describe(const struct store *store, struct json_builder *json);

#endif
