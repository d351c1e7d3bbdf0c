/* tool/members/move_watch.h: prints the controller's progress for a command that waits for it. */
#ifndef TOOL_MEMBERS_MOVE_WATCH_H
#define TOOL_MEMBERS_MOVE_WATCH_H

#include "row/json/json.h"

#define MOVE_WATCH_LOOK_US   200000 /* The interval at which a command asks the controller. */
#define MOVE_WATCH_TIMEOUT_S 60

struct move_watch {
    uint64_t steps_hash, texts_hash, progress_hash; /* These identify the last report. */
    uint64_t printed_us, advanced_us;
};

struct move_watch move_watch_begin(void);
/* Prints the steps of the object "moves" in the controller's status if they are new, or if their
 * texts have changed and were not printed just now. */
void move_watch_print(struct move_watch *watch, const struct json *moves, struct arena *arena);
/* Returns true after printing a message if no step has advanced for this long. */
bool move_watch_is_stuck(const struct move_watch *watch, uint64_t timeout_s);

#endif
