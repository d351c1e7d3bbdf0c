/* logged_change.c: describes a request to the controller as a change in the binlog (A3).
 *
 * The description is computed from the dictionary version on which the request is based. The
 * controller refuses the request if that is outdated, so a published description is exact.
 */
#include "binlog/format/change.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "row/table/dictionary_table.h"
#include "sql/catalog/account.h"
#include "sql/catalog/unfinished.h"
#include "sql/ddl/install.h"
#include "sql/statement/logged.h"

static struct slice definition_bytes(struct table_definition definition, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    definition.shadow = NULL;
    table_encode(&definition, &out);
    return buffer_slice(&out);
}

/* A GRANT must not publish a password that was set with sql_log_bin = 0, or replace one that the
 * account has only on a standby. */
static void hide_passwords(struct change_item *item, struct slice before, struct arena *arena) {
    struct account old, account;
    if (account_decode(before, arena, &old) != STATUS_OK ||
        account_decode(item->after, arena, &account) != STATUS_OK ||
        !slice_equal(old.plugin, account.plugin) || !slice_equal(old.stored, account.stored) ||
        !slice_equal(old.second, account.second) || old.past_count != account.past_count)
        return;
    struct buffer out = buffer_of(arena);
    account.stored = account.second = SLICE_EMPTY;
    account.past_count = 0;
    account_encode(&account, &out);
    item->kind = CHANGE_PUT_GRANTS;
    item->after = buffer_slice(&out);
}

static void add_part(struct session *session, const struct pack_change *part,
                     struct binlog_change *out) {
    struct change_item item = {.entry = {part->database, part->name}};
    enum backup_item_kind kind;
    struct slice before;
    /* The controller revives no table while the binlog is on. */
    if (part->kind == DDL_REQUIRE_TABLE || part->kind == DDL_REVIVE_TABLE) return;
    if (part->kind == DDL_DROP_TABLE) {
        if (!table_name_is_published(part->database, part->name)) return;
        item.kind = CHANGE_DROP_TABLE;
    } else if (!install_kind_of(part->database, part->name, &kind)) {
        return;
    } else if (part->kind == DDL_DROP_OBJECT) {
        item.kind = CHANGE_DROP_OBJECT;
    } else {
        const bool exists = schema_object(session->schema, part->database, part->name, &before);
        item.kind = exists ? CHANGE_PUT_OBJECT : CHANGE_ADD_OBJECT;
        item.after = part->object;
        if (exists && kind == ITEM_ACCOUNT) hide_passwords(&item, before, session->frame->arena);
    }
    binlog_change_add(out, &item, session->frame->arena);
}

static bool describe_exchange(const struct schema *schema, const struct ddl_change *change,
                              struct change_item *item) {
    const struct table *table = schema_table_by_id(schema, change->partitioned_id);
    const struct partitioning *all = table == NULL ? NULL : table->definition->partitioning;
    if (all == NULL || change->partition >= all->count) return false;
    const struct partition_definition *partition = &all->items[change->partition];
    item->kind = CHANGE_EXCHANGE;
    item->other = item->entry;
    item->entry = (struct change_name){table->definition->database, table->definition->name};
    item->details = all->sub != NULL ? partition->sub_name : partition->name;
    return true;
}

/* Returns false unless the request is about one table or database. */
static bool describe_whole(struct session *session, const struct ddl_change *change,
                           struct change_item *item) {
    struct arena *arena = session->frame->arena;
    const struct table *old = schema_table(session->schema, change->database, change->name);
    *item = (struct change_item){.entry = {change->database, change->name},
                                 .after = change->object,
                                 .details = change->alter_details};
    if (change->definition != NULL)
        item->after = definition_bytes(table_with_pending(change->definition, arena), arena);
    switch ((int)change->kind) {
    case DDL_CREATE_DATABASE: item->kind = CHANGE_CREATE_DATABASE; return true;
    case DDL_DROP_DATABASE: item->kind = CHANGE_DROP_DATABASE; return true;
    case DDL_CREATE_TABLE:
        item->kind = CHANGE_CREATE_TABLE;
        if (change->confirms || unfinished_is_marked(change->definition))
            item->details = CHANGE_UNFINISHED;
        return true;
    case DDL_TRUNCATE_TABLE: item->kind = CHANGE_TRUNCATE_TABLE; return true;
    case DDL_EXCHANGE_PARTITION: return describe_exchange(session->schema, change, item);
    case DDL_ALTER_TABLE:
    case DDL_REBUILD_TABLE:
        item->kind = CHANGE_ALTER_TABLE;
        if (old != NULL) item->before = definition_bytes(*old->definition, arena);
        if (old != NULL && unfinished_is_marked(old->definition) &&
            !unfinished_is_marked(change->definition))
            *item = (struct change_item){.kind = CHANGE_FINISH_TABLE, .entry = item->entry};
        return old != NULL;
    }
    return false;
}

struct slice logged_change(struct session *session, const struct ddl_change *change) {
    struct arena *arena = session->frame->arena;
    const struct pack_change whole = {(uint8_t)change->kind, 0, change->database, change->name,
                                      change->object};
    struct binlog_change out = {0};
    struct change_item item;
    if (change->kind == DDL_ADD_OBJECT || change->kind == DDL_PUT_OBJECT ||
        change->kind == DDL_DROP_OBJECT)
        add_part(session, &whole, &out);
    else if (describe_whole(session, change, &item))
        binlog_change_add(&out, &item, arena);
    for (uint32_t i = 0; i < change->part_count; i++) add_part(session, &change->parts[i], &out);
    for (uint32_t i = 0; i < change->rename_count; i++) {
        const struct ddl_rename *rename = &change->renames[i];
        item = (struct change_item){.kind = CHANGE_RENAME,
                                    .entry = {rename->database, rename->name},
                                    .other = {rename->new_database, rename->new_name}};
        binlog_change_add(&out, &item, arena);
    }
    return out.count == 0 ? SLICE_EMPTY : binlog_change_encode(&out, arena);
}

struct slice logged_change_drop(const struct ddl_change *change, struct arena *arena) {
    struct change_item item = {.kind = change->definition != NULL ? CHANGE_DROP_TABLE
                                                                  : CHANGE_DROP_OBJECT,
                               .entry = {change->database, change->name}};
    return binlog_change_encode(&(struct binlog_change){.items = &item, .count = 1}, arena);
}

struct slice logged_change_finish(const struct ddl_change *change, struct arena *arena) {
    struct change_item item = {.kind = CHANGE_FINISH_TABLE,
                               .entry = {change->database, change->name}};
    return binlog_change_encode(&(struct binlog_change){.items = &item, .count = 1}, arena);
}
