/* tool/console/recorder.h: writes the surveys, and the SQL daemons' statements, to the history. */
#ifndef TOOL_CONSOLE_RECORDER_H
#define TOOL_CONSOLE_RECORDER_H

#include "tool/console/history_store.h"
#include "tool/console/rates.h"
#include "tool/console/survey.h"

/* The members belong to the event loop, except for those of `writer`. */
struct history_recorder {
    struct worker *worker;
    struct rates rates;
    struct recording *waiting, *running; /* Each may be NULL. */
    struct list readers; /* The exchanges that are resumed after the next recording. */
    bool is_last;        /* The console is about to end. */
    /* These tell readers the outcome of the last recording. The path is empty until one has opened
     * the file. The problem is a constant text without a path, or NULL. */
    struct history_file file;
    const char *problem;
    struct history_writer {
        struct history_store history;
        uint64_t retry_us, thin_us; /* The monotonic times at which those steps are due. */
    } writer;
};

/* The recorder must be zeroed. */
void recorder_open(struct history_recorder *recorder, struct loop *loop);
/* Starts to record a survey of the cluster, and does not wait. `before` is the previous one, or
 * NULL. */
void recorder_add(struct history_recorder *recorder, const struct console_survey *before,
                  const struct console_survey *survey);

#endif
