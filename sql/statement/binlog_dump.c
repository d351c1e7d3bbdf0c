/* binlog_dump.c: sends the binlog to a consumer, for COM_BINLOG_DUMP and COM_BINLOG_DUMP_GTID.
 *
 * The stream is that of MySQL's Binlog_sender (sql/rpl_binlog_sender.cc). For each file it has
 *
 *     | artificial Rotate | Format_description | the file's events from the start position on |
 *
 * and heartbeats, which keep the connection alive and tell a replica about events that were left
 * out. A dump by GTID leaves out the transactions that the consumer has. It starts directly at the
 * first one that is missing, which it finds in the index of the stream nodes.
 *
 *   (BINLOG-DUMP-1) A consumer never gets a stream with a gap. If it lacks a GTID of
 *       gtid_purged, or its position is in no file, it gets ER_SOURCE_FATAL_ERROR_READING_BINLOG
 *       (1236). A replica stops at that error, but reconnects after any other, so no passing fault
 *       may use it.
 *   (BINLOG-DUMP-2) The dump pulls. It reads more only when the consumer has taken the last bytes,
 *       so a stalled consumer holds one buffer here and nothing in a stream node.
 */
#include "cluster/dictionary.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/consumer.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/user_variable.h"
#include "sql/statement/binlog_cursor.h"
#include "sql/statement/statement.h"

enum dump_flag { DUMP_DOES_NOT_BLOCK = 1, DUMP_HEARTBEAT_V2 = 2 };

/* A dump outlasts an outage of all stream nodes that is shorter than this. */
#define OUTAGE_US_MAX ((uint64_t)60 * 1000000)
/* During an outage, the dump looks after its heartbeats this often. */
#define OUTAGE_STEP_MS   500
#define HEARTBEAT_US_MIN 1000
/* An error message shows at most this much of a GTID set. */
#define SET_TEXT_BYTES_MAX 120

#define STATE_SENDING "Sending binlog event to replica"
#define STATE_WAITING "Source has sent all binlog to replica; waiting for more updates"

struct dump {
    struct session *session;
    const struct dump_request *request;
    struct event_sink *sink;
    struct arena *arena;
    struct binlog_client client;
    struct binlog_cursor cursor;
    struct gtid_set excluded; /* The transactions that the consumer has. */
    struct gtid_set purged;   /* gtid_purged, when the dump began. */
    /* The end of the binlog when the dump began. A dump that does not block stops there. */
    struct binlog_boundary end;
    bool blocks;
    /* The consumer expects a checksum. After the first Format_description it always does. */
    bool has_checksums;
    bool is_skipping; /* The current transaction is excluded. */
    bool has_skipped; /* Events were left out, and no heartbeat has said so yet. */
    uint32_t server_id;
    uint64_t heartbeat_us; /* The period of heartbeats, or 0 for none. */
    uint64_t sent_us;      /* When the last event was sent. */
};

static enum status dump_fail(struct dump *dump, const char *reason) {
    return diagnostics_error_text(dump->session->frame->diagnostics,
                                  ER_SOURCE_FATAL_ERROR_READING_BINLOG, "%s", reason);
}

/* ---- sending ---- */

static enum status dump_send(struct dump *dump, struct slice event) {
    dump->sent_us = dump->session->waiter->now_us;
    dump->sink->begin(dump->sink);
    const enum status status = dump->sink->append(dump->sink, event);
    return status == STATUS_OK ? dump->sink->end(dump->sink) : status;
}

/* Sends a Rotate or a heartbeat that is in no file, and names an offset in the cursor's file. */
static enum status dump_send_place(struct dump *dump, enum binlog_event_type type,
                                   uint64_t offset) {
    const struct arena_mark mark = arena_mark(dump->arena);
    const struct binlog_place place = {
        binlog_client_name(&dump->client, dump->cursor.at.file, dump->arena), offset};
    struct buffer event = buffer_of(dump->arena);
    struct binlog_writer writer = {
        .out = &event, .server_id = dump->server_id, .omits_checksums = !dump->has_checksums};
    if (type == BINLOG_ROTATE)
        binlog_put_rotate(&writer, &place);
    else
        binlog_put_heartbeat(&writer, type, &place);
    const enum status status = dump_send(dump, buffer_slice(&event));
    arena_release(dump->arena, &mark);
    return status;
}

static enum status dump_send_heartbeat(struct dump *dump) {
    const bool is_v2 = (dump->request->flags & DUMP_HEARTBEAT_V2) != 0;
    dump->has_skipped = false;
    return dump_send_place(dump, is_v2 ? BINLOG_HEARTBEAT_V2 : BINLOG_HEARTBEAT,
                           dump->cursor.at.offset);
}

static uint64_t dump_heartbeat_due_us(const struct dump *dump) {
    return dump->heartbeat_us == 0 ? UINT64_MAX : dump->sent_us + dump->heartbeat_us;
}

/* ---- reading ---- */

/* Buffers `size` bytes that are known to exist, and outlasts an outage without a heartbeat, because
 * the consumer may have received a part of an event. */
static enum status dump_fill(struct dump *dump, size_t size) {
    if (dump->cursor.buffered.size >= size) return STATUS_OK;
    const struct waiter *waiter = dump->session->waiter;
    const uint64_t give_up_us = waiter->now_us + OUTAGE_US_MAX;
    dump->cursor.wait_ms = OUTAGE_STEP_MS;
    for (;;) {
        const enum status status = binlog_cursor_fill(&dump->cursor, size);
        /* END comes from a stream node that is behind the one that was asked before. */
        if (status != STATUS_UNAVAILABLE && status != STATUS_END) return status;
        if (waiter->now_us >= give_up_us) return STATUS_UNAVAILABLE;
    }
}

/* Waits for the next event, and sends heartbeats meanwhile. */
static enum status dump_await(struct dump *dump, struct binlog_header *header_out) {
    struct session *session = dump->session;
    const struct waiter *waiter = session->waiter;
    uint64_t give_up_us = waiter->now_us + OUTAGE_US_MAX;
    while (dump->cursor.buffered.size == 0) {
        enum status status = STATUS_OK;
        if (waiter->now_us >= dump_heartbeat_due_us(dump)) status = dump_send_heartbeat(dump);
        if (status == STATUS_OK) status = dump->sink->flush(dump->sink);
        if (status != STATUS_OK) return status;
        const uint64_t due_us = MAX(dump_heartbeat_due_us(dump), waiter->now_us + 1);
        dump->cursor.wait_ms = (uint32_t)MIN((due_us - waiter->now_us) / 1000 + 1, OUTAGE_STEP_MS);
        status = binlog_cursor_fill(&dump->cursor, 1);
        if (status == STATUS_UNAVAILABLE && waiter->now_us < give_up_us) continue;
        if (status != STATUS_END && status != STATUS_OK) return status;
        give_up_us = waiter->now_us + OUTAGE_US_MAX;
        session->wait_state = status == STATUS_END ? STATE_WAITING : STATE_SENDING;
        if (status == STATUS_END && dump->has_skipped) status = dump_send_heartbeat(dump);
        if (status == STATUS_CANCELLED) return status;
    }
    const enum status status = dump_fill(dump, BINLOG_HEADER_BYTES);
    return status == STATUS_OK ? binlog_cursor_peek(&dump->cursor, header_out) : status;
}

/* Sends the event at the cursor in as many parts as it takes. */
static enum status dump_copy(struct dump *dump, const struct binlog_header *header) {
    struct binlog_cursor *cursor = &dump->cursor;
    enum status status = STATUS_OK;
    dump->sink->begin(dump->sink);
    for (size_t left = header->size; left > 0;) {
        status = dump_fill(dump, 1);
        if (status != STATUS_OK) return status;
        const struct slice part = slice_part(cursor->buffered, 0, left);
        status = dump->sink->append(dump->sink, part);
        if (status != STATUS_OK) return status;
        binlog_cursor_skip(cursor, part.size);
        left -= part.size;
    }
    dump->sent_us = dump->session->waiter->now_us;
    return dump->sink->end(dump->sink);
}

/* Buffers the whole event at the cursor, which must be of a type that is always small. */
static enum status dump_whole(struct dump *dump, const struct binlog_header *header,
                              struct slice *event_out) {
    if (header->size > BINLOG_CURSOR_BYTES) return STATUS_CORRUPT;
    const enum status status = dump_fill(dump, header->size);
    *event_out = slice_part(dump->cursor.buffered, 0, header->size);
    return status;
}

/* Decides at a Gtid event whether its transaction is left out. */
static enum status dump_on_gtid(struct dump *dump, const struct binlog_header *header) {
    struct binlog_decoder decoder = {.has_checksums = true};
    struct binlog_event event;
    struct slice bytes;
    enum status status = dump_whole(dump, header, &bytes);
    if (status == STATUS_OK) status = binlog_decode(&decoder, bytes, &event);
    if (status == STATUS_OK)
        dump->is_skipping = gtid_set_contains(&dump->excluded, &event.gtid.gtid);
    return status;
}

/* Sends or skips the event at the cursor. */
static enum status dump_event(struct dump *dump, const struct binlog_header *header) {
    enum status status = STATUS_OK;
    if (header->type == BINLOG_ROTATE) dump->is_skipping = false;
    if (binlog_is_gtid(header->type) && dump->excluded.count > 0)
        status = dump_on_gtid(dump, header);
    if (status != STATUS_OK) return status;
    if (dump->is_skipping) {
        binlog_cursor_skip(&dump->cursor, header->size);
        dump->has_skipped = true;
        return STATUS_OK;
    }
    if (dump->has_skipped) status = dump_send_heartbeat(dump);
    return status == STATUS_OK ? dump_copy(dump, header) : status;
}

/* ---- one file ---- */

/* Sends the file's Format_description. If the consumer starts later in the file, the event gets the
 * position 0, so that a replica does not take it for its own progress. */
static enum status dump_format(struct dump *dump, uint64_t start) {
    struct binlog_header header;
    struct slice event;
    enum status status = dump_fill(dump, BINLOG_HEADER_BYTES);
    if (status == STATUS_OK) status = binlog_cursor_peek(&dump->cursor, &header);
    if (status == STATUS_OK) status = dump_whole(dump, &header, &event);
    if (status != STATUS_OK) return status;
    if (header.type != BINLOG_FORMAT_DESCRIPTION) return STATUS_CORRUPT;
    if (start > BINLOG_MAGIC_BYTES) binlog_event_move((uint8_t *)event.data, 0);
    status = dump_send(dump, event);
    binlog_cursor_skip(&dump->cursor, header.size);
    dump->has_checksums = true;
    return status;
}

/* Sends the events with which a file is announced, and moves the cursor to `start`. */
static enum status dump_enter(struct dump *dump, struct binlog_offset start) {
    struct binlog_cursor *cursor = &dump->cursor;
    const bool is_by_gtid = dump->request->start == DUMP_FROM_GTID_SET;
    const uint64_t announced = is_by_gtid ? BINLOG_MAGIC_BYTES : start.offset;
    consumer_enter_file(dump->session, start.file);
    binlog_cursor_seek(cursor, (struct binlog_offset){start.file, BINLOG_MAGIC_BYTES});
    enum status status = dump_fill(dump, BINLOG_HEADER_BYTES);
    if (status == STATUS_OK) status = dump_send_place(dump, BINLOG_ROTATE, announced);
    if (status == STATUS_OK) status = dump_format(dump, announced);
    if (status != STATUS_OK || start.offset == BINLOG_MAGIC_BYTES) return status;
    if (is_by_gtid) {
        struct binlog_header previous_gtids;
        status = dump_await(dump, &previous_gtids);
        if (status == STATUS_OK) status = dump_copy(dump, &previous_gtids);
        dump->has_skipped = start.offset > cursor->at.offset;
    }
    binlog_cursor_seek(cursor, start);
    return status;
}

static enum status dump_files(struct dump *dump, struct binlog_offset start) {
    struct binlog_cursor *cursor = &dump->cursor;
    dump->session->wait_state = STATE_SENDING;
    dump->client.patience_ms = OUTAGE_STEP_MS;
    enum status status = dump_enter(dump, start);
    while (status == STATUS_OK &&
           (dump->blocks || binlog_offset_is_before(cursor->at, dump->end.at))) {
        struct binlog_header header;
        status = dump_await(dump, &header);
        if (status == STATUS_OK) status = dump_event(dump, &header);
        if (status == STATUS_OK && header.type == BINLOG_ROTATE)
            status =
                dump_enter(dump, (struct binlog_offset){cursor->at.file + 1, BINLOG_MAGIC_BYTES});
    }
    consumer_enter_file(dump->session, 0);
    return status;
}

/* ---- the start position (BINLOG-DUMP-1) ---- */

static enum status start_by_position(struct dump *dump, struct binlog_offset *start_out) {
    const struct dump_request *request = dump->request;
    struct binlog_file_list files;
    const enum status status = binlog_client_list(&dump->client, dump->arena, &files);
    if (status != STATUS_OK) return status;
    const uint32_t first = files.items[0].file;
    const uint32_t file =
        request->file.size == 0 ? first : binlog_client_file(&dump->client, request->file);
    if (file < first || file > dump->end.at.file)
        return dump_fail(dump, "Could not find first log file name in binary log index file");
    if (request->position < BINLOG_MAGIC_BYTES)
        return dump_fail(dump, "Client requested source to start replication from position < 4");
    *start_out = (struct binlog_offset){file, request->position};
    if (binlog_offset_is_before(dump->end.at, *start_out)) return STATUS_OUT_OF_RANGE;
    /* A replica that has read a whole file may name its end. */
    if (file < dump->end.at.file && file - first < files.count &&
        request->position == files.items[file - first].size)
        *start_out = (struct binlog_offset){file + 1, BINLOG_MAGIC_BYTES};
    return STATUS_OK;
}

static const char *set_text(struct dump *dump, const struct gtid_set *set) {
    struct buffer text = buffer_of(dump->arena);
    gtid_set_print(set, &text);
    return arena_text(dump->arena, slice_part(buffer_slice(&text), 0, SET_TEXT_BYTES_MAX));
}

static enum status refuse_purged(struct dump *dump) {
    const struct gtid_set missing = gtid_set_subtract(&dump->purged, &dump->excluded, dump->arena);
    return dump_fail(
        dump, arena_printf(dump->arena,
                           "Cannot replicate because the source purged required binary logs. "
                           "Replicate the missing transactions from elsewhere, or provision a new "
                           "replica from backup. The GTID set sent by the replica is '%s', and the "
                           "missing transactions are '%s'",
                           set_text(dump, &dump->excluded), set_text(dump, &missing)));
}

/* Finds the boundary after `count` transactions, and counts those that the consumer lacks. */
static enum status probe(struct dump *dump, uint64_t count, struct binlog_offset *at_out,
                         uint64_t *lacked_count_out) {
    struct binlog_boundary boundary;
    struct gtid_set before;
    enum status status = binlog_client_after_count(&dump->client, count, dump->arena, &boundary);
    if (status == STATUS_OK) status = gtid_set_decode(boundary.gtids, dump->arena, &before);
    if (status != STATUS_OK) return status;
    const struct gtid_set lacked = gtid_set_subtract(&before, &dump->excluded, dump->arena);
    *lacked_count_out = gtid_set_size(&lacked);
    *at_out = boundary.at;
    return STATUS_OK;
}

/* Finds the longest prefix of the binlog that the consumer has. If it lacks n transactions before a
 * boundary, the prefix ends at least n earlier. Most consumers have nothing after the prefix, so
 * the second probe finds it. Later probes bisect. */
static enum status find_first_lacked(struct dump *dump, struct binlog_offset *start_out) {
    uint64_t low = dump->end.purged_count, high = dump->end.count;
    for (uint32_t round = 0;; round++) {
        const uint64_t count = round < 2 ? high : high - (high - low) / 2;
        uint64_t lacked_count;
        const enum status status = probe(dump, count, start_out, &lacked_count);
        if (status != STATUS_OK || (lacked_count == 0 && count == high)) return status;
        if (lacked_count > count - low) return STATUS_NOT_FOUND;
        if (lacked_count == 0)
            low = count;
        else
            high = count - lacked_count;
    }
}

/* The archiver names its first transaction by the stream's UUID and its place in the stream. */
static enum status start_by_number(struct dump *dump, struct slice text,
                                   struct binlog_offset *start_out) {
    struct gtid first;
    uint64_t lacked_count;
    if (gtid_parse(text, &first) != STATUS_OK ||
        memcmp(first.source.uuid, dump->client.uuid, GTID_UUID_BYTES) != 0)
        return STATUS_OLD_TERM;
    if (first.number - 1 > dump->end.count) return STATUS_OUT_OF_RANGE;
    return probe(dump, first.number - 1, start_out, &lacked_count);
}

static enum status start_by_gtids(struct dump *dump, struct binlog_offset *start_out) {
    const struct gtid_source own = gtid_source_of(dump->client.uuid);
    const struct slice encoded = dump->request->gtid_set;
    struct gtid_set logged;
    struct value first;
    if (user_variable_get(dump->session, SLICE_LITERAL("tessera_binlog_from"), &first) ==
            STATUS_OK &&
        first.kind == VALUE_STRING)
        return start_by_number(dump, value_slice(&first), start_out);
    if (encoded.size > 0 && gtid_set_decode(encoded, dump->arena, &dump->excluded) != STATUS_OK)
        return diagnostics_error(dump->session->frame->diagnostics, ER_MALFORMED_PACKET);
    const enum status status = gtid_set_decode(dump->end.gtids, dump->arena, &logged);
    if (status != STATUS_OK) return status;
    if (gtid_set_last(&dump->excluded, &own) > gtid_set_last(&logged, &own))
        return dump_fail(dump, "Replica has more GTIDs than the source has, using the source's "
                               "SERVER_UUID. The replica may have followed another cluster.");
    if (!gtid_set_is_subset(&dump->purged, &dump->excluded)) return refuse_purged(dump);
    return find_first_lacked(dump, start_out);
}

/* ---- the command ---- */

/* Reads the user variables by which the consumer has announced what it understands. */
static enum status dump_negotiate(struct dump *dump) {
    struct session *session = dump->session;
    const struct value checksum =
        consumer_variable(session, "source_binlog_checksum", "master_binlog_checksum");
    const struct value period =
        consumer_variable(session, "source_heartbeat_period", "master_heartbeat_period");
    dump->has_checksums = slice_equal_nocase(sql_peer_text(&checksum), SLICE_LITERAL("CRC32"));
    if (!dump->has_checksums &&
        !slice_equal_nocase(sql_peer_text(&checksum), SLICE_LITERAL("NONE")))
        return dump_fail(dump, "Replica can not handle replication events with the checksum that "
                               "source is configured to log");
    uint64_t period_ns = 0;
    if (!value_is_null(&period) && value_to_uint(&period, &period_ns) != STATUS_OUT_OF_RANGE &&
        period_ns > 0)
        dump->heartbeat_us = MAX(period_ns / 1000, (uint64_t)HEARTBEAT_US_MIN);
    /* As in MySQL, the server id 0 also means that the consumer does not wait. */
    dump->blocks =
        (dump->request->flags & DUMP_DOES_NOT_BLOCK) == 0 && dump->request->server_id != 0;
    return STATUS_OK;
}

static enum status dump_run(struct dump *dump) {
    struct session *session = dump->session;
    struct server_identity identity;
    if (!binlog_client_open(&dump->client, session_cluster(session), session->waiter) ||
        !cluster_server_identity(session_cluster(session), &identity))
        return dump_fail(dump, "Binary log is not open");
    dump->server_id = identity.id;
    binlog_cursor_open(&dump->cursor, &dump->client, dump->arena);
    struct binlog_offset start = {0};
    enum status status = dump_negotiate(dump);
    if (status == STATUS_OK) status = consumer_begin_dump(session, dump->request->server_id);
    if (status == STATUS_OK) status = binlog_find_end(&dump->client, dump->arena, &dump->end);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_UNAVAILABLE : status;
    status = dump->request->start == DUMP_FROM_GTID_SET ? start_by_gtids(dump, &start)
                                                        : start_by_position(dump, &start);
    return status == STATUS_OK ? dump_files(dump, start) : status;
}

/* Leaves the error for the status with which a dump has ended, unless it has one already. */
static enum status dump_explain(struct dump *dump, enum status status) {
    if (consumer_is_superseded(dump->session))
        return dump_fail(dump, "A replica with the same server_uuid/server_id as this replica has "
                               "connected to the source");
    switch ((int)status) {
    case STATUS_OK:
    case STATUS_INVALID: return status;
    case STATUS_OLD_TERM:
        return dump_fail(dump, "The binary log that the replica has followed has ended. Provision "
                               "the replica from a new dump or backup.");
    case STATUS_NOT_FOUND: return dump_fail(dump, "could not find next log; it has been purged");
    case STATUS_OUT_OF_RANGE:
        return dump_fail(dump, "Client requested source to start replication from position > "
                               "file size");
    case STATUS_CORRUPT:
        return dump_fail(
            dump,
            arena_printf(
                dump->arena, "bogus data in log event; no event begins in '%s' at %llu",
                arena_text(dump->arena,
                           binlog_client_name(&dump->client, dump->cursor.at.file, dump->arena)),
                (unsigned long long)dump->cursor.at.offset));
    }
    return binlog_refused(dump->session, status);
}

static enum status replica_authorize(struct session *session) {
    const enum status status = statement_check_password(session, AST_SHOW);
    if (status != STATUS_OK) return status;
    return privilege_check_global(session, PRIVILEGE(REPLICATION_SLAVE));
}

void session_dump_binlog(struct session *session, const struct dump_request *request,
                         struct event_sink *events, struct result_sink *sink) {
    statement_begin(session, sink, SLICE_EMPTY,
                    request->start == DUMP_FROM_GTID_SET ? COMMAND_DUMPS_BY_GTID : COMMAND_DUMPS);
    waiter_make_long(session->waiter);
    struct dump dump = {.session = session,
                        .request = request,
                        .sink = events,
                        .arena = session->frame->arena,
                        .excluded = gtid_set_empty(session->frame->arena)};
    enum status status = replica_authorize(session);
    struct binlog_status position = {0};
    if (status == STATUS_OK && request->start == DUMP_FROM_GTID_SET)
        status = binlog_position_now(session, &position);
    dump.purged = position.purged;
    /* A dump may last for months, and must not keep an old dictionary in memory. */
    schema_release(session_cluster(session), session->schema);
    session->schema = NULL;
    if (status == STATUS_OK) status = dump_explain(&dump, dump_run(&dump));
    session->wait_state = NULL;
    session->must_close = 1;
    answer_send(session, status);
    statement_end(session);
}

void session_register_replica(struct session *session, const struct replica_report *report,
                              struct result_sink *sink) {
    statement_begin(session, sink, SLICE_EMPTY, COMMAND_QUERY);
    const enum status status = replica_authorize(session);
    if (status == STATUS_OK) consumer_register(session, report);
    answer_send(session, status);
    statement_end(session);
}
