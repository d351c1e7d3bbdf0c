/* io/mailbox.h: a lock-free queue from any number of threads to one receiver.
 *
 * The queue is intrusive. Any struct that embeds a struct mail can be posted, and the mailbox owns
 * no memory. The receiver either blocks in mailbox_wait, or watches mailbox_fd with
 * loop_doorbell_open and calls mailbox_take in each callback.
 */
#ifndef IO_MAILBOX_H
#define IO_MAILBOX_H

#include <stdatomic.h>

#include "base/check.h"

struct mail {
    struct mail *next;
};

struct mailbox {
    _Atomic(struct mail *) newest; /* The last item posted, which links to the older ones. */
    int fd; /* An eventfd that is written when the mailbox stops being empty. */
};

void mailbox_open(struct mailbox *box);
void mailbox_close(struct mailbox *box);
int mailbox_fd(const struct mailbox *box);
/* Appends an item. Any thread may call this. */
void mailbox_post(struct mailbox *box, struct mail *mail);
/* Removes and returns all items, oldest first and linked by `next`, or NULL if there are none. Only
 * the receiver may call this. */
struct mail *mailbox_take(struct mailbox *box);
/* Works like mailbox_take, but blocks until there is an item. */
struct mail *mailbox_wait(struct mailbox *box);

#endif
