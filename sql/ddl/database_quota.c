/* database_quota.c: the options of CREATE and ALTER DATABASE that set quotas, and who may set them.
 */
#include "sql/ddl/database_quota.h"

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/privilege.h"
#include "sql/common/byte_size.h"
#include "sql/ddl/ddl.h"

bool ddl_option_is_quota(enum ast_option_kind kind) {
    return kind == AST_OPTION_MAX_STORED_BYTES || kind == AST_OPTION_MAX_TRANSACTION_BYTES ||
           kind == AST_OPTION_MAX_CPU_PERCENT;
}

enum status ddl_quota_authorize(struct session *session) {
    return privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(CONNECTION_ADMIN));
}

static enum status option_apply(struct session *session, const struct ast_option *option,
                                struct database_quota *quota_io) {
    const bool is_cpu = option->kind == AST_OPTION_MAX_CPU_PERCENT;
    uint64_t number = 0;
    const bool is_number = slice_is_word(option->value, "DEFAULT") ||
                           byte_size_parse(option->value, &number) == STATUS_OK;
    if (!is_number || (is_cpu && number > 100))
        return diagnostics_error_text(
            session->frame->diagnostics, ER_WRONG_VALUE, "Incorrect quota value: '%.64s'; use %s",
            session_text(session, option->value),
            is_cpu ? "a percentage from 1 to 100, or 0 for no limit"
                   : "a number of bytes with an optional K, M or G, or 0 for no limit");
    if (is_cpu) quota_io->cpu_percent_max = (uint8_t)number;
    if (option->kind == AST_OPTION_MAX_STORED_BYTES) quota_io->stored_bytes_max = number;
    if (option->kind == AST_OPTION_MAX_TRANSACTION_BYTES) quota_io->transaction_bytes_max = number;
    return STATUS_OK;
}

enum status ddl_quota_options(struct session *session, struct slice database,
                              const struct ast_options *options, struct database_quota *quota_io) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < options->count && status == STATUS_OK; i++) {
        if (!ddl_option_is_quota(options->items[i].kind)) continue;
        status = ddl_quota_authorize(session);
        if (status == STATUS_OK) status = option_apply(session, &options->items[i], quota_io);
    }
    if (status != STATUS_OK || !database_quota_is_set(*quota_io) ||
        !slice_equal(database, SYSTEM_DATABASE))
        return status;
    return diagnostics_error_text(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
                                  "Access to system schema 'mysql' is rejected.");
}

void ddl_quota_print(struct database_quota quota, struct buffer *out) {
    const char *const names[] = {"MAX_STORED_BYTES", "MAX_TRANSACTION_BYTES", "MAX_CPU_PERCENT"};
    const uint64_t values[] = {quota.stored_bytes_max, quota.transaction_bytes_max,
                               quota.cpu_percent_max};
    if (!database_quota_is_set(quota)) return;
    buffer_append_text(out, " /*T![quota]");
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (values[i] != 0) buffer_printf(out, " %s=%llu", names[i], (unsigned long long)values[i]);
    buffer_append_text(out, " */");
}

enum status ddl_quota_check_indexes(struct session *session, const struct ddl_change *change,
                                    uint64_t *bytes_out) {
    *bytes_out = 0;
    if (session_follows_binlog(session)) return STATUS_OK;
    const struct table *table = schema_table(session->schema, change->database, change->name);
    uint32_t count = 0;
    for (uint32_t i = 1; i < change->definition->index_count; i++)
        count += change->definition->indexes[i].id == 0;
    if (table == NULL || count == 0) return STATUS_OK;
    return database_quota_check_entries(session_cluster(session), session->waiter, table,
                                        change->definition, bytes_out);
}
