/* describe.c: the names and descriptions of events, as SHOW BINLOG EVENTS has them. */
#include <inttypes.h>

#include "binlog/format/rows.h"

const char *binlog_event_name(uint8_t type) {
    static const char *const names[] = {
        [BINLOG_QUERY] = "Query",
        [BINLOG_STOP] = "Stop",
        [BINLOG_ROTATE] = "Rotate",
        [BINLOG_INTVAR] = "Intvar",
        [BINLOG_APPEND_BLOCK] = "Append_block",
        [BINLOG_DELETE_FILE] = "Delete_file",
        [BINLOG_RAND] = "RAND",
        [BINLOG_USER_VAR] = "User var",
        [BINLOG_FORMAT_DESCRIPTION] = "Format_desc",
        [BINLOG_XID] = "Xid",
        [BINLOG_BEGIN_LOAD_QUERY] = "Begin_load_query",
        [BINLOG_EXECUTE_LOAD_QUERY] = "Execute_load_query",
        [BINLOG_TABLE_MAP] = "Table_map",
        [BINLOG_INCIDENT] = "Incident",
        [BINLOG_HEARTBEAT] = "Heartbeat",
        [BINLOG_IGNORABLE] = "Ignorable",
        [BINLOG_ROWS_QUERY] = "Rows_query",
        [BINLOG_WRITE_ROWS] = "Write_rows",
        [BINLOG_UPDATE_ROWS] = "Update_rows",
        [BINLOG_DELETE_ROWS] = "Delete_rows",
        [BINLOG_GTID] = "Gtid",
        [BINLOG_ANONYMOUS_GTID] = "Anonymous_Gtid",
        [BINLOG_PREVIOUS_GTIDS] = "Previous_gtids",
        [BINLOG_TRANSACTION_CONTEXT] = "Transaction_context",
        [BINLOG_VIEW_CHANGE] = "View_change",
        [BINLOG_XA_PREPARE] = "XA_prepare",
        [BINLOG_PARTIAL_UPDATE_ROWS] = "Update_rows_partial",
        [BINLOG_TRANSACTION_PAYLOAD] = "Transaction_payload",
        [BINLOG_HEARTBEAT_V2] = "Heartbeat_v2",
        [BINLOG_TAGGED_GTID] = "Gtid_tagged_log_event",
    };
    return type < sizeof names / sizeof *names && names[type] != NULL ? names[type] : "Unknown";
}

static void describe_query(const struct binlog_query *query, struct buffer *out) {
    if (query->database.size > 0 && !query->suppresses_use) {
        buffer_append(out, SLICE_LITERAL("use `"));
        for (size_t i = 0; i < query->database.size; i++) {
            if (query->database.data[i] == '`') buffer_append_byte(out, '`');
            buffer_append_byte(out, query->database.data[i]);
        }
        buffer_append(out, SLICE_LITERAL("`; "));
    }
    buffer_append(out, query->text);
    if (query->ddl_xid != 0) buffer_printf(out, " /* xid=%" PRIu64 " */", query->ddl_xid);
}

static void describe_gtid(const struct gtid *gtid, struct buffer *out) {
    buffer_append(out, SLICE_LITERAL("SET @@SESSION.GTID_NEXT= '"));
    if (gtid->number == 0) buffer_append(out, SLICE_LITERAL("ANONYMOUS"));
    if (gtid->number != 0) gtid_print(gtid, out);
    buffer_append_byte(out, '\'');
}

static void describe_table_map(const struct binlog_event *event, struct buffer *out) {
    struct binlog_table table;
    buffer_printf(out, "table_id: %" PRIu64, event->table_id);
    if (binlog_table_decode(event->body, out->arena, &table) != STATUS_OK) return;
    buffer_append(out, SLICE_LITERAL(" ("));
    buffer_append(out, table.database);
    buffer_append_byte(out, '.');
    buffer_append(out, table.name);
    buffer_append_byte(out, ')');
}

void binlog_event_describe(const struct binlog_event *event, struct buffer *out) {
    struct gtid_set set;
    if (binlog_is_gtid(event->header.type)) describe_gtid(&event->gtid.gtid, out);
    if (binlog_is_rows(event->header.type)) {
        const bool ends = (event->rows.flags & BINLOG_ROWS_STATEMENT_END) != 0;
        buffer_printf(out, "table_id: %" PRIu64 "%s", event->rows.table_id,
                      ends ? " flags: STMT_END_F" : "");
    }
    switch (event->header.type) {
    case BINLOG_FORMAT_DESCRIPTION:
        buffer_append(out, SLICE_LITERAL("Server ver: "));
        buffer_append(out, event->format.server_version);
        buffer_append(out, SLICE_LITERAL(", Binlog ver: 4"));
        return;
    case BINLOG_PREVIOUS_GTIDS:
        if (gtid_set_decode(event->body, out->arena, &set) == STATUS_OK) gtid_set_print(&set, out);
        return;
    case BINLOG_ROTATE:
        buffer_append(out, event->place.file);
        buffer_printf(out, ";pos=%" PRIu64, event->place.position);
        return;
    case BINLOG_QUERY: describe_query(&event->query, out); return;
    case BINLOG_TABLE_MAP: describe_table_map(event, out); return;
    case BINLOG_XID: buffer_printf(out, "COMMIT /* xid=%" PRIu64 " */", event->xid); return;
    case BINLOG_ROWS_QUERY:
    case BINLOG_INCIDENT:
        buffer_append(out, SLICE_LITERAL("# "));
        buffer_append(out, event->text);
        return;
    default: return;
    }
}
