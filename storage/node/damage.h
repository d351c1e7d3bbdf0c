/* storage/node/damage.h: what a running storage daemon does about a damaged sorted file (R13). */
#ifndef STORAGE_NODE_DAMAGE_H
#define STORAGE_NODE_DAMAGE_H

#include "wire/step.h"

struct json_builder;
struct store;

struct damage {
    uint64_t file_number;   /* the damaged file that was last logged, or 0 */
    uint32_t covered_beats; /* for how long healthy peers have had all shards of this daemon */
    uint32_t unused_beats;  /* for how long it has also been outside all in-sync sets */
    bool is_peer_damaged;   /* whether another node of the group reports damage (DAMAGE-3) */
};

void damage_on_beat(struct store *store, struct effects *out);
void damage_describe(const struct store *store, struct json_builder *json);

#endif
