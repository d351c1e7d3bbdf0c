/* mailbox.c: a multi-producer, single-consumer queue on a lock-free stack.
 *
 * A sender pushes with compare-and-swap, as in Treiber, "Systems Programming: Coping with
 * Parallelism", IBM report RJ 5118, 1986. The receiver swaps the whole stack for NULL and reverses
 * it. No single item is ever popped, so there is no ABA problem.
 *
 *   (MAILBOX-1) Only a sender that finds the mailbox empty writes the eventfd, so a whole batch
 *       costs one system call.
 *   (MAILBOX-2) The receiver consumes the wakeup before it takes the items. An item that is posted
 *       in between is therefore taken or signalled again. A thread consumes it by a blocking read,
 *       and an event loop by its poll (LOOP-4), so neither needs a second system call.
 */
#include "io/mailbox.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "io/file.h"

void mailbox_open(struct mailbox *box) {
    atomic_init(&box->newest, NULL);
    box->fd = eventfd(0, EFD_CLOEXEC);
    if (box->fd < 0) die_errno("cannot create an eventfd");
}

void mailbox_close(struct mailbox *box) {
    close(box->fd);
    box->fd = -1;
}

int mailbox_fd(const struct mailbox *box) { return box->fd; }

void mailbox_post(struct mailbox *box, struct mail *mail) {
    struct mail *newest = atomic_load_explicit(&box->newest, memory_order_relaxed);
    do {
        mail->next = newest;
    } while (!atomic_compare_exchange_weak_explicit(&box->newest, &newest, mail,
                                                    memory_order_release, memory_order_relaxed));
    if (newest != NULL) return;
    uint64_t one = 1; /* The mailbox was empty, so wake the receiver (MAILBOX-1). */
    if (write(box->fd, &one, sizeof one) != (ssize_t)sizeof one)
        die_errno("cannot write to an eventfd");
}

static struct mail *mail_reverse(struct mail *mail) {
    struct mail *reversed = NULL;
    while (mail != NULL) {
        struct mail *next = mail->next;
        mail->next = reversed;
        reversed = mail;
        mail = next;
    }
    return reversed;
}

struct mail *mailbox_take(struct mailbox *box) {
    return mail_reverse(atomic_exchange_explicit(&box->newest, NULL, memory_order_acquire));
}

struct mail *mailbox_wait(struct mailbox *box) {
    struct mail *mail = NULL;
    while (mail == NULL) {
        eventfd_t count; /* MAILBOX-2 */
        if (eventfd_read(box->fd, &count) != 0 && errno != EINTR)
            die_errno("cannot read from an eventfd");
        mail = mailbox_take(box);
    }
    return mail;
}
