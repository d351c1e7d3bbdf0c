/* wire/unchecked.h: frames without a checksum, for rows in a ring, which has its own (RING-2). */
#ifndef WIRE_UNCHECKED_H
#define WIRE_UNCHECKED_H

#include "wire/message.h"

/* Works like message_encode, but writes 0 for the checksum. It needs FORMAT_LEVEL_0_12. */
void message_encode_unchecked(struct writer *writer, const struct message *message);
/* Works like message_decode, but does not verify a ROWS frame whose checksum is 0. */
MUST_USE enum status message_decode_unchecked(struct slice frame, struct message *message_out);

#endif
