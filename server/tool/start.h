/* server/tool/start.h: nodes on their way from nothing to serving, for `tessera up` and `start`. */
#ifndef SERVER_TOOL_START_H
#define SERVER_TOOL_START_H

#include "server/process/deployment.h"
#include "server/process/process.h"

struct start {
    struct deployment_node node;
    int supervisor_pid; /* a child of ours; 0: somebody else has it started */
    bool was_running;   /* it lacked a keeper, nothing else */
    bool serves;
};

/* Whether it runs, or will in a moment. A node that pauses because it ended gives its pause up. */
enum start_need { START_NOTHING, START_SUPERVISOR, START_NODE };
enum start_need start_need(const struct deployment *deployment, const struct deployment_node *node);
/* Starts what start_need said. False: it cannot be; a message was printed. */
bool start_begin(const struct deployment *deployment, struct start *start, enum start_need need,
                 const struct inherited *inherited);

/* Ctrl-C and SIGTERM are seen by starts_await alone from now on. */
void starts_hold_signals(void);
enum start_outcome {
    START_SERVES,      /* all of them */
    START_ENDED,       /* failed_out has, before it served */
    START_LATE,        /* failed_out runs and does not serve yet */
    START_INTERRUPTED, /* by Ctrl-C or SIGTERM */
};
/* Says meanwhile for whom they wait. */
enum start_outcome starts_await(const struct deployment *deployment, struct start *starts,
                                uint32_t count, const struct start **failed_out);
/* Ends those that start_begin started. */
void starts_undo(const struct deployment *deployment, const struct start *starts, uint32_t count);

#endif
