/* scripted_server.h: a model of a MySQL server, which tests link in place of client/transport.c.
 *
 * The server has the table t (id BIGINT PRIMARY KEY, v BIGINT). A read finds each odd key, with the
 * key as its value. A write only counts, for its key, how often it has been committed.
 *
 * A script of bytes decides which faults happen: errors, deadlocks, lost connections, silence,
 * damaged replies and failed allocations. After the end of the script there are no more faults.
 */
#ifndef TESTS_UNIT_CLIENT_SCRIPTED_SERVER_H
#define TESTS_UNIT_CLIENT_SCRIPTED_SERVER_H

#include "base/bytes.h"

#define SCRIPTED_KEY_COUNT 4096 /* The key of a write must be below this. */

struct scripted_server {
    struct reader script;
    bool has_lied; /* It has sent a damaged reply, so the library cannot know the truth. */
    uint8_t commit_counts[SCRIPTED_KEY_COUNT];
    size_t allocation_count;
    size_t failing_allocation; /* The allocation with this number fails. 0 means none. */
};

/* Starts a new server, which the next tessera_connect reaches. There is only one at a time. */
struct scripted_server *scripted_server_open(struct slice script);

/* The tests compile the library with these in place of the C library's functions. */
void *scripted_malloc(size_t size);
void *scripted_calloc(size_t count, size_t size);
void *scripted_realloc(void *memory, size_t size);

#endif
