/* files_world.h: a test fixture with the files of two stream nodes, their disks and a clock. The
 * test plays the controller, the writers and a SQL daemon. */
#ifndef TESTS_UNIT_BINLOG_FILE_FILES_WORLD_H
#define TESTS_UNIT_BINLOG_FILE_FILES_WORLD_H

#include "base/random.h"
#include "binlog/file/files.h"
#include "tests/unit/base/chunks.h"

enum { FAKE_FILES_MAX = 512, FAKE_OPS_MAX = 64, FAKE_MAIL_MAX = 64 };

struct fake_binlog_file {
    struct disk_file name;
    struct buffer bytes;
    size_t synced_size;
    bool is_published;
};

struct files_node {
    uint16_t number;
    struct binlog_files *files;
    struct chunks chunks;
    uint64_t deadline_us;
    struct fake_binlog_file disk[FAKE_FILES_MAX];
    uint32_t file_count;
    struct disk_op ops[FAKE_OPS_MAX]; /* They complete in a random order. */
    uint32_t op_count;
    bool is_disk_full;
    struct binlog_report report; /* The last one. */
};

struct files_world {
    struct chunks chunks;
    struct arena arena;
    struct effects effects;
    struct random random;
    uint64_t now_us;
    struct cluster_configuration configuration;
    struct files_node nodes[2];
    const struct message *mail[FAKE_MAIL_MAX]; /* Messages between the two nodes. */
    uint32_t mail_count;
    const struct message *reply; /* The last message to the SQL daemon, or NULL. */
};

/* Starts both nodes. The first is the only member of a starting stream with small files. */
void files_world_open(struct files_world *world);
void files_world_close(struct files_world *world);
/* Sends world->configuration to both nodes, with a new revision. */
void files_world_configure(struct files_world *world);
/* Restarts a node after a power failure, which turns its unsynced bytes into garbage. */
void files_world_crash(struct files_world *world, struct files_node *node);
/* These two enclose the calls of a writer. The second also runs both nodes until they are idle. */
struct binlog_files *files_world_enter(struct files_world *world, struct files_node *node);
void files_world_leave(struct files_world *world, struct files_node *node);
void files_world_pass(struct files_world *world, uint64_t us);
/* Sends a request of the SQL daemon. Returns the reply, or NULL if the node holds the request. */
const struct message *files_world_ask(struct files_world *world, struct files_node *node,
                                      struct message request);
struct fake_binlog_file *files_world_file(struct files_node *node, struct disk_file name);

#endif
