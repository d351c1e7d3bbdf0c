/* recent_changes.c: tessera.recent_changes, the risky transactions and schema changes (H4). */
#include "sql/catalog/monitor/recent_changes.h"

#include "cluster/dictionary.h"
#include "cluster/past/dropped.h"
#include "cluster/table.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/common/quote.h"
#include "sql/session/session.h"

static bool may_read_past(struct session *session, struct slice database, struct slice name) {
    const uint64_t held = name.size == 0 ? privilege_database(session, database)
                                         : privilege_table(session, database, name);
    return (held & PAST_PRIVILEGES) == PAST_PRIVILEGES;
}

static uint32_t version_before(const struct past_list *list, const struct past_change *change) {
    for (uint32_t i = list->point_count; i-- > 0;)
        if (list->points[i].timestamp <= change->before) return list->points[i].version;
    return 0;
}

/* A new tenant may have got the name of the database since (QUERY-PAST-3). The drop of a database
 * names no more than its account, and its owner needs it for the undo. */
static bool is_of_same_tenant(struct session *session, const struct past_detail *detail,
                              const struct past_changed_table *then, uint32_t version) {
    if ((privilege_global(session) & PAST_PRIVILEGES) == PAST_PRIVILEGES) return true;
    if (!schema_has_database(session->schema, then->database))
        return detail->kind == PAST_OF_DROP && then->name.size == 0;
    return past_check_database(session_cluster(session), session->waiter, version, then->database,
                               session->frame->arena) == STATUS_OK;
}

bool recent_change_is_visible(struct session *session, const struct past_list *list,
                              const struct past_change *change, const struct past_detail *detail) {
    const struct account_name author = {detail->label.user, detail->label.host};
    if (principal_is_account(&session->client, &author)) return true;
    const uint32_t version = version_before(list, change);
    struct principal *outer = session->frame->principal;
    session->frame->principal = &session->client; /* A definer does not lend its rights. */
    bool is_entitled = detail->table_count > 0 || (privilege_global(session) & PRIVILEGE(SUPER));
    for (uint32_t i = 0; i < detail->table_count && is_entitled; i++) {
        const struct past_changed_table *then = &detail->tables[i];
        const struct table *now = schema_table_by_id(session->schema, then->id);
        is_entitled = may_read_past(session, then->database, then->name) &&
                      (now == NULL ? is_of_same_tenant(session, detail, then, version)
                                   : may_read_past(session, now->definition->database,
                                                   now->definition->name));
    }
    session->frame->principal = outer;
    return is_entitled;
}

static struct slice tables_text(const struct past_detail *detail, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    for (uint32_t i = 0; i < detail->table_count; i++) {
        const struct past_changed_table *table = &detail->tables[i];
        if (i > 0) buffer_append_byte(&out, ',');
        buffer_append(&out, table->database);
        buffer_append_byte(&out, '.');
        buffer_append(&out, table->name.size > 0 ? table->name : SLICE_LITERAL("*"));
    }
    return buffer_slice(&out);
}

/* FLASHBACK TABLE and FLASHBACK DATABASE bring back only the last object of a name. */
static bool is_dropped_again(const struct past_changed_table *table,
                             const struct past_detail *later, uint32_t later_count) {
    for (uint32_t i = 0; i < later_count; i++)
        for (uint32_t j = 0; later[i].kind == PAST_OF_DROP && j < later[i].table_count; j++)
            if (slice_equal(later[i].tables[j].name, table->name) &&
                slice_equal(later[i].tables[j].database, table->database))
                return true;
    return false;
}

/* Returns the statements that take a change back, or nothing. Later changes follow `detail`. */
static struct slice undo_text(struct info_row *row, uint64_t id, const struct past_detail *detail,
                              uint32_t later_count) {
    struct buffer out = buffer_of(row->arena);
    if (detail->kind == PAST_OF_ROWS)
        buffer_printf(&out, "FLASHBACK TRANSACTION %llu", (unsigned long long)id);
    for (uint32_t i = 0; detail->kind == PAST_OF_DROP && i < detail->table_count; i++) {
        const struct past_changed_table *table = &detail->tables[i];
        if (schema_table_by_id(row->session->schema, table->id) != NULL ||
            is_dropped_again(table, detail + 1, later_count))
            return SLICE_EMPTY;
        if (i > 0) buffer_append_text(&out, "; ");
        buffer_append_text(&out, table->name.size > 0 ? "FLASHBACK TABLE " : "FLASHBACK DATABASE ");
        quote_name(&out, table->database);
        if (table->name.size == 0) continue;
        buffer_append_byte(&out, '.');
        quote_name(&out, table->name);
    }
    return buffer_slice(&out);
}

enum status info_tessera_recent_changes(struct info_row *row) {
    struct session *session = row->session;
    struct past_list list = {0};
    enum status status = past_list(session_cluster(session), session->waiter, row->arena, &list);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    struct past_detail *details = arena_array(row->arena, struct past_detail, list.change_count);
    for (uint32_t i = 0; i < list.change_count; i++)
        if (!past_detail_decode(list.changes[i].detail, row->arena, &details[i]))
            details[i] = (struct past_detail){0};
    for (uint32_t i = 0; i < list.change_count && status == STATUS_OK; i++) {
        const struct past_change *change = &list.changes[i];
        const struct past_detail *detail = &details[i];
        if (detail->kind == 0 || !recent_change_is_visible(session, &list, change, detail))
            continue;
        info_uint(row, change->id);
        info_precise_time(row, change->time_us);
        info_definer(row, &(struct account_name){detail->label.user, detail->label.host});
        info_text(row, tables_text(detail, row->arena));
        info_uint(row, change->row_count);
        info_text(row, detail->label.statement);
        info_text_or_null(row, undo_text(row, change->id, detail, list.change_count - i - 1));
        status = info_emit(row);
    }
    return status;
}
