/* install_authorize.c: the privileges that are needed to install another cluster's entries.
 *
 * The bytes may be forged, so an entry needs at least the privileges of the statements that could
 * produce it (sql/statement/authorize.c). An entry that is replaced or dropped counts as well.
 */
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/account.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/ddl/database_quota.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/ddl/user.h"

/* Only SUPER may hide a built-in object (BUILT-IN-4). */
static enum status for_name(struct session *session, uint64_t needed, struct slice database,
                            struct slice name) {
    const enum status status = privilege_check_table(session, needed, database, name);
    if (status != STATUS_OK || !built_in_has_name(session, database, name)) return status;
    return privilege_check_global(session, PRIVILEGE(SUPER));
}

/* ---- tables ---- */

/* Two tables of one restore have had their names side by side in the source. */
static enum status check_constraint_name(struct session *session,
                                         const struct table_definition *table,
                                         enum constraint_kind kind, struct slice name) {
    const uint64_t id = schema_constraint(session->schema, table->database, kind, name);
    const struct table *other = id == 0 ? NULL : schema_table_by_id(session->schema, id);
    if (other == NULL || slice_equal(other->definition->name, table->name) ||
        (table->restore_id != 0 && other->definition->restore_id == table->restore_id))
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics,
                             kind == CONSTRAINT_CHECK ? ER_CHECK_CONSTRAINT_DUP_NAME
                                                      : ER_FK_DUP_NAME,
                             session_text(session, name));
}

enum status install_check_new_table(struct session *session,
                                    const struct table_definition *definition) {
    enum status status =
        for_name(session, PRIVILEGE(CREATE), definition->database, definition->name);
    for (uint32_t i = 0; i < definition->check_count && status == STATUS_OK; i++)
        status = check_constraint_name(session, definition, CONSTRAINT_CHECK,
                                       definition->checks[i].name);
    for (uint32_t i = 0; i < definition->foreign_key_count && status == STATUS_OK; i++) {
        const struct foreign_key_definition *key = &definition->foreign_keys[i];
        const struct ast_name parent = {.schema = key->database, .object = key->table};
        status = privilege_check_columns(session, PRIVILEGE(REFERENCES), &parent,
                                         key->parent_columns, key->part_count);
        if (status == STATUS_OK)
            status = check_constraint_name(session, definition, CONSTRAINT_FOREIGN_KEY, key->name);
    }
    return status;
}

/* ---- objects ---- */

static enum status for_definer(struct session *session, struct account_name name) {
    return ddl_check_definer(session, &(struct ast_account){.user = name.user, .host = name.host});
}

static enum status for_definers(struct session *session, enum backup_item_kind kind,
                                struct slice bytes) {
    struct arena *arena = session->frame->arena;
    struct account_name definer;
    struct view view;
    if (kind == ITEM_VIEW) {
        if (!view_decode(bytes, arena, &view)) return STATUS_OK;
        view_definer(&view, arena, &definer.user, &definer.host);
        return for_definer(session, definer);
    }
    struct stored_triggers programs;
    enum status status = STATUS_OK;
    triggers_decode(bytes, arena, &programs);
    for (uint32_t i = 0; i < programs.count && status == STATUS_OK; i++)
        status = for_definer(session, programs.items[i].definer);
    return status;
}

static enum status for_all(struct session *session, uint64_t needed) {
    const uint64_t missing = needed & ~privilege_global(session);
    return missing == 0 ? STATUS_OK : privilege_check_global(session, missing & -missing);
}

bool install_may_grant_all(struct session *session) {
    return principal_is_system(session_principal(session)) ||
           ((PRIVILEGES_ALL & ~privilege_global(session)) == 0 &&
            (PRIVILEGES_DYNAMIC & ~privilege_grantable(session)) == 0);
}

/* An account can hold any privilege and any role, and others may name it as their role or definer.
 * So only an account that could grant everything may install one. */
static enum status for_account(struct session *session, const struct pack_change *change) {
    enum status status = for_all(session, PRIVILEGES_ALL);
    if (status == STATUS_OK && !install_may_grant_all(session))
        return privilege_refuse_account(session);
    struct account account;
    if (status != STATUS_OK ||
        account_decode(change->object, session->frame->arena, &account) != STATUS_OK)
        return status;
    return user_check_lengths(session,
                              &(struct ast_account){.user = account.user, .host = account.host});
}

static enum status for_kind(struct session *session, enum backup_item_kind kind,
                            const struct pack_change *change) {
    const struct slice database = change->database, name = backup_item_name(kind, change->name);
    const bool adds = change->kind == DDL_ADD_OBJECT;
    switch ((int)kind) {
    case ITEM_TABLESPACES: return privilege_check_global(session, PRIVILEGE(CREATE_TABLESPACE));
    case ITEM_DATABASE:
        return privilege_check_database(session,
                                        adds                              ? PRIVILEGE(CREATE)
                                        : change->kind == DDL_DROP_OBJECT ? PRIVILEGE(DROP)
                                                                          : PRIVILEGE(ALTER),
                                        database);
    case ITEM_VIEW:
        return for_name(session, PRIVILEGE(CREATE_VIEW) | (adds ? 0 : PRIVILEGE(DROP)), database,
                        name);
    case ITEM_TRIGGERS: return privilege_check_table(session, PRIVILEGE(TRIGGER), database, name);
    case ITEM_EVENT: return privilege_check_database(session, PRIVILEGE(EVENT), database);
    case ITEM_ACCOUNT: return for_account(session, change);
    case ITEM_VARIABLE:
        return for_all(session, PRIVILEGE(SYSTEM_VARIABLES_ADMIN) |
                                    PRIVILEGE(PERSIST_RO_VARIABLES_ADMIN) | PRIVILEGE(ROLE_ADMIN));
    }
    const enum status status = privilege_check_database(
        session, PRIVILEGE(CREATE_ROUTINE) | (adds ? 0 : PRIVILEGE(ALTER_ROUTINE)), database);
    const bool may_hide = kind == ITEM_FUNCTION && slice_equal(database, SYS_DATABASE);
    return status == STATUS_OK && may_hide ? for_all(session, PRIVILEGE(SUPER)) : status;
}

enum status install_authorize(struct session *session, const struct pack_change *change) {
    enum backup_item_kind kind;
    struct slice old;
    if (!install_kind_of(change->database, change->name, &kind)) return install_refuse(session);
    enum status status = for_kind(session, kind, change);
    if (status == STATUS_OK && kind == ITEM_DATABASE &&
        !database_quota_equal(database_quota_of(session->schema, change->database),
                              database_quota_decode(change->object)))
        status = ddl_quota_authorize(session);
    if (status != STATUS_OK || kind < ITEM_VIEW || kind > ITEM_EVENT) return status;
    if (schema_object(session->schema, change->database, change->name, &old))
        status = for_definers(session, kind, old);
    return status == STATUS_OK ? for_definers(session, kind, change->object) : status;
}
