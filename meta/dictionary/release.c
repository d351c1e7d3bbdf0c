/* release.c: decides when the history gives up a dropped table or column (H5).
 *
 * The shards keep dropped rows until the system shard reports that no restore point needs them.
 * All drops up to one dictionary version are released together.
 *
 *   (RELEASE-1) That version is stored before any shard is told to delete. So a new leader never
 *       revives a table that some shards have deleted.
 *   (RELEASE-2) A new shard gets no definition of a dropped table, and a bucket move would wait for
 *       one. So the drops that it has missed are released before it takes buckets.
 */
#include "meta/core/context.h"
#include "meta/dictionary/dictionary.h"
#include "meta/job/ddl_state.h"
#include "meta/state/physical_table.h"

bool release_is_due(const struct controller *controller) {
    return controller->ddl_state->release_version > controller->state.dictionary.released_version;
}

void release_up_to(struct controller *controller, uint32_t version) {
    struct ddl_state *ddl_state = controller->ddl_state;
    uint64_t cursor = 0;
    for (const struct meta_drop *drop;
         (drop = map_next(&controller->state.dictionary.drops, &cursor, NULL)) != NULL;)
        if (drop->version <= version && !drop_is_released(&controller->state, drop))
            ddl_state->release_version = MAX(ddl_state->release_version, drop->version);
    if (release_is_due(controller)) controller->is_decision_wanted = true;
}

/* Counts the physical tables that the history keeps and that were dropped after `version`. */
static uint64_t kept_count_after(const struct meta_state *state, uint32_t version) {
    uint64_t cursor = 0, count = 0;
    for (const struct meta_drop *drop;
         (drop = map_next(&state->dictionary.drops, &cursor, NULL)) != NULL;)
        if (drop->version > version && !drop->is_of_columns && !drop_is_released(state, drop))
            count += 1 + drop->index_table_count;
    return count;
}

void drop_on_release(struct controller *controller, const struct message *message) {
    const struct meta_state *state = &controller->state;
    const struct past_release *release = &message->past_release;
    uint32_t low = release->version, high = state->dictionary.version;
    if (kept_count_after(state, low) <= release->table_count_max) high = low;
    /* A binary search finds the lowest version after which few enough tables were dropped. */
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (kept_count_after(state, middle) > release->table_count_max)
            low = middle + 1;
        else
            high = middle;
    }
    /* The newest drop stays even if it exceeds the limit, as that of a large database may. */
    if (low > release->version && kept_count_after(state, low) == 0) low--;
    release_up_to(controller, low);
}
