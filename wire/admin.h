/* wire/admin.h: the messages with which the `tessera` tool gives commands to the controller.
 *
 * All commands share one pair of messages. wire/admin_command.h lists the commands and their
 * arguments.
 */
#ifndef WIRE_ADMIN_H
#define WIRE_ADMIN_H

#include "wire/message_field.h"

/* ADMIN: tool -> controller. `command` is an enum admin_command, which gives `number`, `name` and
 * `payload` their meaning. The tool repeats a request with the same nonce until it is answered, so
 * every command must be idempotent.
 *
 * The reply is ADMIN_REPLY with the same nonce. It is sent once the command's changes of the
 * placement have committed. Its status is WRONG_PRIMARY if this controller is not the leader, and
 * BUSY if it has too many requests. The tool then tries again. With any other status than OK,
 * `reason` tells the operator in whole sentences what has failed and what to do.
 *
 * The receiving driver overwrites `origin`. For a joining host, it is the channel binding of the
 * TLS session. For a tool, it is the fingerprint of its host's key, or empty on a Unix socket. */
#define ADMIN_FIELDS(F)                                                                            \
    F(u64, nonce) F(u8, command) F(u64, number) F(bytes, name) F(bytes, payload) F(bytes, origin)
/* The reply's payload depends on the command. */
#define ADMIN_REPLY_FIELDS(F) F(u64, nonce) F(u8, status) F(bytes, reason) F(bytes, payload)

MESSAGE_STRUCT(admin, ADMIN_FIELDS)
MESSAGE_STRUCT(admin_reply, ADMIN_REPLY_FIELDS)

#endif
