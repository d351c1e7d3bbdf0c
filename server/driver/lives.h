/* server/driver/lives.h: what a process learns of its host's storage nodes without a message: that
 * one is dead, and what one that lives has pledged (wire/pledge.h).
 */
#ifndef SERVER_DRIVER_LIVES_H
#define SERVER_DRIVER_LIVES_H

#include "io/io.h"
#include "wire/configuration.h"
#include "wire/pledge.h"

/* The life page of a node is at its socket's path with this behind it. */
#define LIFE_SUFFIX ".alive"

struct lives;

struct lives_options {
    struct loop *loop;
    uint8_t role; /* of this process: only SQL daemons ask for witnesses */
    void *context;
    /* Called in the loop, once for each life that ends. NULL: nobody wants proofs of death. */
    void (*on_dead)(void *context, uint16_t node, uint32_t incarnation);
};

struct lives *lives_open(const struct lives_options *options);
void lives_close(struct lives *lives);
/* Of each newer configuration. */
void lives_learn(struct lives *lives, const struct cluster_configuration *configuration);
/* Whether the receiver of this VOUCH lives, and has pledged what it asks for. */
bool lives_vouch(const struct lives *lives, const struct message *vouch);

#endif
