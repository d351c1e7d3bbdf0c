/* storage/state/refusal.h: the reply with which each kind of request is refused.
 *
 * A request of a SQL daemon or of the controller must get a reply, even from a node that is
 * recovering or has restarted. The sender does not repeat a request while its connection stays
 * open.
 */
#ifndef STORAGE_REFUSAL_H
#define STORAGE_REFUSAL_H

#include "wire/step.h"

/* Returns the kind of the request's reply, or DONE if that kind cannot express a refusal. Returns
 * MESSAGE_NONE if the sender needs no reply or retries on a timer. */
uint8_t refusal_kind_of(const struct message *request);
/* Stores the status in a reply, in the field that the reply's kind uses for it. */
void refusal_set(struct message *answer, enum status status);

#endif
