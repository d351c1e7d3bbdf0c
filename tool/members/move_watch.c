/* move_watch.c: prints the steps of the controller, and notices when none advances. */
#include "tool/members/move_watch.h"

#include <stdio.h>

#include "base/hash.h"
#include "io/log.h"
#include "io/loop.h"
#include "row/json/json_build.h"

#define PRINT_US 2000000 /* The interval between two lines about the same step. */

struct move_watch move_watch_begin(void) {
    return (struct move_watch){.advanced_us = clock_monotonic_us()};
}

void move_watch_print(struct move_watch *watch, const struct json *moves, struct arena *arena) {
    const struct json *steps = json_get(moves, "steps");
    uint64_t now_us = clock_monotonic_us();
    uint64_t steps_hash = json_array_length(json_get(moves, "exiting")), copied_bytes = 0;
    uint64_t texts_hash = 0;
    for (uint32_t i = 0; i < json_array_length(steps); i++) {
        const struct json *step = &steps->items[i], *name = json_get(step, "step");
        steps_hash += json_get_number(step, "node") << 16;
        steps_hash += json_get_number(step, "shard") << 32;
        if (name != NULL && name->kind == JSON_STRING)
            steps_hash = hash_bytes_seeded(name->text, steps_hash);
        copied_bytes += json_get_number(step, "copied_bytes");
        copied_bytes -= json_get_number(step, "buckets_left");
        const struct json *text = json_get(step, "text");
        if (text != NULL && text->kind == JSON_STRING)
            texts_hash = hash_bytes_seeded(text->text, texts_hash);
    }
    bool has_advanced = steps_hash + copied_bytes != watch->progress_hash;
    if (has_advanced) watch->advanced_us = now_us;
    watch->progress_hash = steps_hash + copied_bytes;
    if (steps_hash == watch->steps_hash &&
        (texts_hash == watch->texts_hash || now_us < watch->printed_us + PRINT_US))
        return;
    watch->steps_hash = steps_hash;
    watch->texts_hash = texts_hash;
    watch->printed_us = now_us;
    for (uint32_t i = 0; i < json_array_length(steps); i++) {
        const struct json *text = json_get(&steps->items[i], "text");
        if (text != NULL && text->kind == JSON_STRING)
            printf("  %s\n", arena_text(arena, text->text));
    }
    fflush(stdout);
}

bool move_watch_is_stuck(const struct move_watch *watch, uint64_t timeout_s) {
    if (clock_monotonic_us() < watch->advanced_us + timeout_s * 1000000) return false;
    log_error("nothing has advanced for %lu s. The cluster goes on trying. `tessera status` "
              "shows what it waits for, and this command can be run again.",
              (unsigned long)timeout_s);
    return true;
}
