/* files_world.c: the fixture that runs the files of two stream nodes for unit tests. */
#include "tests/unit/binlog/file/files_world.h"

/* ---- the disk ---- */

static int name_compare(struct disk_file a, struct disk_file b) {
    if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
    return (a.number > b.number) - (a.number < b.number);
}

struct fake_binlog_file *files_world_file(struct files_node *node, struct disk_file name) {
    for (uint32_t i = 0; i < node->file_count; i++)
        if (name_compare(node->disk[i].name, name) == 0) return &node->disk[i];
    return NULL;
}

static void file_write(struct files_world *world, struct files_node *node,
                       const struct disk_op *op) {
    struct fake_binlog_file *file = files_world_file(node, op->file);
    if (file == NULL) {
        CHECK(node->file_count < FAKE_FILES_MAX);
        file = &node->disk[node->file_count++];
        for (; file > node->disk && name_compare(file[-1].name, op->file) > 0; file--)
            *file = file[-1];
        *file = (struct fake_binlog_file){op->file, buffer_of(&world->arena), 0,
                                          op->file.kind != DISK_CHECKPOINT};
    }
    while (file->bytes.size < op->offset + op->bytes.size) buffer_append_byte(&file->bytes, 0);
    memcpy(file->bytes.data + op->offset, op->bytes.data, op->bytes.size);
    file->synced_size =
        op->kind == DISK_WRITE_SYNC ? file->bytes.size : MIN(file->synced_size, op->offset);
}

static void disk_list(struct files_world *world, const struct files_node *node,
                      struct disk_done *done) {
    struct disk_listed *listed = arena_array(&world->arena, struct disk_listed, node->file_count);
    for (const struct fake_binlog_file *file = node->disk; file < node->disk + node->file_count;
         file++)
        if (file->is_published)
            listed[done->listed_count++] = (struct disk_listed){file->name, file->bytes.size};
    done->listed = listed;
}

static struct disk_done disk_perform(struct files_world *world, struct files_node *node,
                                     const struct disk_op *op) {
    struct disk_done done = {.tag = op->tag, .kind = op->kind};
    struct fake_binlog_file *file = files_world_file(node, op->file);
    if (op->kind == DISK_LIST) {
        disk_list(world, node, &done);
    } else if (op->kind == DISK_RESERVE) {
        done.free_bytes = node->is_disk_full ? 0 : GIB;
    } else if (op->kind == DISK_WRITE || op->kind == DISK_WRITE_SYNC) {
        done.status = node->is_disk_full ? STATUS_FULL : STATUS_OK;
        if (!node->is_disk_full) file_write(world, node, op);
    } else if (file == NULL) {
        done.status = op->kind == DISK_REMOVE ? STATUS_OK : STATUS_NOT_FOUND;
    } else if (op->kind == DISK_READ) {
        done.bytes =
            slice_part(buffer_slice(&file->bytes), MIN(op->offset, file->bytes.size), op->size);
    } else if (op->kind == DISK_REMOVE) {
        node->file_count--;
        memmove(file, file + 1, (size_t)(node->disk + node->file_count - file) * sizeof *file);
    } else {
        file->synced_size = file->bytes.size;
        file->is_published = true;
    }
    return done;
}

/* ---- steps ---- */

static void effects_carry_out(struct files_world *world, struct files_node *node) {
    for (uint32_t i = 0; i < world->effects.count; i++) {
        const struct effect *effect = &world->effects.list[i];
        CHECK(effect->kind != EFFECT_STOP && node->op_count < FAKE_OPS_MAX);
        if (effect->kind == EFFECT_DISK) node->ops[node->op_count++] = effect->disk_op;
        if (effect->kind != EFFECT_SEND) continue;
        const struct message *message = effect->message;
        CHECK(world->mail_count < FAKE_MAIL_MAX);
        if (message->header.kind == MESSAGE_BINLOG_REPORT) node->report = message->binlog_report;
        if (node_is_stream(message->header.to_node)) world->mail[world->mail_count++] = message;
        if (node_is_sql(message->header.to_node)) world->reply = message;
    }
    node->deadline_us = world->effects.deadline_us;
    effects_clear(&world->effects);
}

static void node_step(struct files_world *world, struct files_node *node, struct event event) {
    event.now_us = world->now_us;
    (void)binlog_files_begin_step(node->files, &event, &world->effects);
    binlog_files_end_step(node->files);
    effects_carry_out(world, node);
}

static void message_deliver(struct files_world *world, const struct message *message) {
    node_step(world, &world->nodes[message->header.to_node - NODE_STREAM_FIRST],
              (struct event){.kind = EVENT_MESSAGE, .message = message});
}

static bool node_work(struct files_world *world, struct files_node *node) {
    if (node->op_count > 0) {
        struct disk_op *chosen = &node->ops[random_below(&world->random, node->op_count)];
        const struct disk_done done = disk_perform(world, node, chosen);
        *chosen = node->ops[--node->op_count];
        node_step(world, node, (struct event){.kind = EVENT_DISK_DONE, .disk_done = done});
        return true;
    }
    if (node->deadline_us > world->now_us) return false;
    node_step(world, node, (struct event){.kind = EVENT_DEADLINE});
    return true;
}

static void world_settle(struct files_world *world) {
    for (bool is_busy = true; is_busy;) {
        is_busy = world->mail_count > 0;
        if (is_busy) message_deliver(world, world->mail[--world->mail_count]);
        is_busy |= node_work(world, &world->nodes[0]);
        is_busy |= node_work(world, &world->nodes[1]);
    }
}

void files_world_pass(struct files_world *world, uint64_t us) {
    for (const uint64_t until_us = world->now_us + us; world->now_us < until_us;) {
        world->now_us =
            MIN(until_us, MIN(world->nodes[0].deadline_us, world->nodes[1].deadline_us));
        world_settle(world);
    }
}

struct binlog_files *files_world_enter(struct files_world *world, struct files_node *node) {
    const struct event event = {.now_us = world->now_us, .kind = EVENT_DEADLINE};
    (void)binlog_files_begin_step(node->files, &event, &world->effects);
    return node->files;
}

void files_world_leave(struct files_world *world, struct files_node *node) {
    binlog_files_end_step(node->files);
    effects_carry_out(world, node);
    world_settle(world);
}

const struct message *files_world_ask(struct files_world *world, struct files_node *node,
                                      struct message request) {
    request.header.from_node = NODE_SQL_FIRST;
    request.header.to_node = node->number;
    world->reply = NULL;
    message_deliver(world, &request);
    world_settle(world);
    return world->reply;
}

/* ---- the controller ---- */

static struct message message_of_controller(const struct files_node *node, enum message_kind kind) {
    return (struct message){.header = {.kind = (uint8_t)kind,
                                       .from_node = NODE_META_FIRST,
                                       .to_node = node->number,
                                       .controller_epoch = 1}};
}

void files_world_configure(struct files_world *world) {
    const size_t size = configuration_encoded_size(&world->configuration);
    struct writer writer = writer_of(arena_alloc(&world->arena, size), size);
    world->configuration.revision++;
    configuration_write(&writer, &world->configuration);
    for (uint32_t i = 0; i < ARRAY_COUNT(world->nodes); i++) {
        struct message message = message_of_controller(&world->nodes[i], MESSAGE_CONFIGURATION);
        message.configuration =
            (struct configuration){world->configuration.revision, writer_written(&writer)};
        message_deliver(world, &message);
    }
    world_settle(world);
}

static void node_start(struct files_world *world, struct files_node *node) {
    node->chunks = chunks_open();
    const struct binlog_files_options options = {
        .node = node->number, .source = &node->chunks.source, .piece_bytes = 100};
    node->files = binlog_files_open(&options, world->now_us, &world->effects);
    effects_carry_out(world, node);
    struct message registered = message_of_controller(node, MESSAGE_REGISTERED);
    registered.registered.incarnation = node->number;
    message_deliver(world, &registered);
}

static void node_stop(struct files_node *node) {
    binlog_files_close(node->files);
    CHECK(node->chunks.out_bytes == 0);
    node->op_count = 0;
}

void files_world_crash(struct files_world *world, struct files_node *node) {
    node_stop(node);
    for (struct fake_binlog_file *file = node->disk; file < node->disk + node->file_count; file++)
        memset(file->bytes.data + file->synced_size, 0xee, file->bytes.size - file->synced_size);
    node_start(world, node);
    files_world_configure(world);
}

void files_world_open(struct files_world *world) {
    *world = (struct files_world){.chunks = chunks_open(), .now_us = 1000000};
    arena_open(&world->arena, &world->chunks.source, 0);
    effects_open(&world->effects, &world->arena);
    random_open(&world->random, 1);
    world->configuration = (struct cluster_configuration){
        .format_level = FORMAT_LEVEL,
        .cluster_id = 7,
        .binlog = {.stage = BINLOG_STARTING,
                   .generation = 1,
                   .uuid = {1},
                   .limits = {BINLOG_FILE_BYTES_MIN, BINLOG_KEEP_S_DEFAULT, GIB, GIB},
                   .first_file = 1,
                   .member_count = 1,
                   .members = {{NODE_STREAM_FIRST, false}}}};
    for (uint32_t i = 0; i < ARRAY_COUNT(world->nodes); i++) {
        world->nodes[i].number = (uint16_t)(NODE_STREAM_FIRST + i);
        node_start(world, &world->nodes[i]);
    }
    files_world_configure(world);
}

void files_world_close(struct files_world *world) {
    for (uint32_t i = 0; i < ARRAY_COUNT(world->nodes); i++) node_stop(&world->nodes[i]);
    arena_close(&world->arena);
}
