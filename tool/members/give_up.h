/* tool/members/give_up.h: `tessera recover --give-up`, which goes on without a node group (R15). */
#ifndef TOOL_MEMBERS_GIVE_UP_H
#define TOOL_MEMBERS_GIVE_UP_H

#include "server/process/deployment.h"

struct give_up_options {
    const char *daemon; /* The name of any member of the group. */
    /* The members whose files the operator knows to be gone, with commas between them, or NULL. */
    const char *destroyed;
    bool is_dry_run;
    bool (*is_accepted)(void); /* Asks the operator after the plan is printed. NULL means yes. */
};

/* Runs the command, and returns its exit status. */
int give_up_run(const struct deployment *deployment, const struct give_up_options *options);

#endif
