/* stream.c: gives a new binlog the definitions of the tables that already exist (S5).
 *
 *   (META-STREAM-1) After a binlog is turned on, the controller repeats all table definitions under
 *       the dictionary key stream/tables, in the order of their ids. It begins only when the system
 *       shard keeps its log for that binlog, so every change in between is in the log too. Its
 *       value records the progress, and a new controller goes on from there.
 *   (META-STREAM-2) A batch has an entry with the id 0 and no definition if there is a database
 *       other than `mysql`. A consumer would lack it, with its views and routines (S10).
 */
#include <stdlib.h>

#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary.h"
#include "meta/job/ddl_state.h"
#include "row/table/dictionary_table.h"

/* One dictionary write copies about this many bytes of table definitions into a new binlog. */
#define REPEATED_BYTES (256 * KIB)

static bool repetition_is_due(const struct meta_state *state) {
    return binlog_is_on(&state->placement.binlog) &&
           (state->dictionary.stream_generation != state->placement.binlog.generation ||
            state->dictionary.stream_table_id != STREAM_TABLES_COMPLETE);
}

static bool run_is_current(const struct controller *controller) {
    const struct schema_run *run = &controller->ddl_state->stream_run;
    return run->is_active && run->failed == STATUS_OK &&
           run->items[0].revision == controller->state.placement.binlog.generation;
}

void stream_work(struct controller *controller) {
    struct schema_run *run = &controller->ddl_state->stream_run;
    if (!repetition_is_due(&controller->state)) {
        run->is_active = false;
        return;
    }
    if (!run_is_current(controller)) {
        run_begin(controller, run, RUN_TO_SYSTEM);
        run_add(run,
                &(struct schema_item){.change = SCHEMA_AWAIT_STREAM,
                                      .revision = controller->state.placement.binlog.generation});
    }
    run_work(controller, run);
}

static int id_order(const void *a, const void *b) {
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

/* Appends a batch of the table definitions with ids above `after`, and returns the last id. */
static uint32_t definitions_append(const struct meta_dictionary *dictionary, uint32_t after,
                                   struct buffer *out) {
    uint32_t *ids = arena_array(out->arena, uint32_t, dictionary->tables.count), count = 0;
    uint64_t cursor = 0;
    for (const struct meta_table *table;
         (table = map_next(&dictionary->tables, &cursor, NULL)) != NULL;)
        if (table->id > after) ids[count++] = table->id;
    /* Finish with an empty batch, because the last batch stays in the dictionary for good. */
    if (count == 0) return STREAM_TABLES_COMPLETE;
    qsort(ids, count, sizeof *ids, id_order);
    for (uint32_t i = 0; i < count && out->size < REPEATED_BYTES; i++) {
        const struct meta_table *table = map_find(&dictionary->tables, after = ids[i]);
        pack_u32(out, table->id);
        buffer_append_sized(out, table->definition_bytes);
    }
    return after;
}

/* Writes the object again as it is, so that the stream node finds it in the log (S10). */
static void only_follows_repeat(const struct meta_dictionary *dictionary,
                                struct decision *decision) {
    const struct meta_object *object =
        slice_map_find(&dictionary->objects, object_key(decision->arena, SLICE_LITERAL("mysql"),
                                                        SLICE_LITERAL(ONLY_FOLLOWS_NAME)));
    if (object == NULL) return;
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, object->version);
    buffer_append(&value, object->bytes);
    decision_put(decision, DICTIONARY_KEY_ONLY_FOLLOWS, buffer_slice(&value));
}

static bool has_user_database(const struct meta_dictionary *dictionary) {
    uint32_t cursor = 0;
    for (struct slice name; slice_map_next(&dictionary->databases, &cursor, &name) != NULL;)
        if (!slice_equal(name, SLICE_LITERAL("mysql"))) return true;
    return false;
}

bool stream_decide(struct controller *controller, struct decision *decision) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    uint32_t generation = controller->state.placement.binlog.generation;
    const struct schema_run *run = &controller->ddl_state->stream_run;
    if (!repetition_is_due(&controller->state) || !run_is_current(controller)) return false;
    if (run->shard_count == 0 || !run_is_done(run)) return false;
    uint32_t after = dictionary->stream_generation == generation ? dictionary->stream_table_id : 0;
    if (PLANTED(SKIP_DEFINITIONS)) after = STREAM_TABLES_COMPLETE;
    struct buffer definitions = buffer_of(decision->arena), value = buffer_of(decision->arena);
    pack_u32(&value, generation);
    pack_u32(&value, definitions_append(dictionary, after, &definitions));
    buffer_append(&value, buffer_slice(&definitions));
    if (has_user_database(dictionary)) { /* META-STREAM-2 */
        pack_u32(&value, 0);
        buffer_append_sized(&value, SLICE_EMPTY);
    }
    decision_put(decision, DICTIONARY_KEY_STREAM_TABLES, buffer_slice(&value));
    only_follows_repeat(dictionary, decision);
    decision->is_dictionary_changed = true;
    return true;
}
