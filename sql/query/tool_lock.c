/* tool_lock.c: the names of GET_LOCK that are reserved for the `tessera` command.
 *
 * All accounts share the names of locks, so any account could stop a command by taking its lock
 * first. Such a name therefore needs a privilege that its command needs anyway. The names are the
 * same in all releases, so that the commands of two releases exclude each other during an upgrade.
 *
 *   (TOOL-LOCK-1) The check sees the name after it was folded to lower case. The system shard
 *       compares those bytes, so no other spelling reaches a reserved lock.
 */
#include "sql/query/private.h"

#include "row/table/backup_item.h"
#include "sql/catalog/privilege.h"
#include "sql/session/named_lock.h"

/* Returns the database in which the holder of the lock keeps its progress, or an empty name. An
 * import's locks are named after its database, and a restore's lock after its table. */
static struct slice record_database_of(struct slice name) {
    const struct slice suffix = SLICE_LITERAL(IMPORT_ALTER_LOCK_SUFFIX);
    if (slice_has_prefix(name, SLICE_LITERAL("mysql." RESTORE_TABLE_PREFIX)))
        return SLICE_LITERAL("mysql");
    if (!slice_equal(name, SLICE_LITERAL(IMPORT_DATABASE)) &&
        !slice_has_prefix(name, SLICE_LITERAL(IMPORT_DATABASE "_")))
        return SLICE_EMPTY;
    const size_t stem_size = name.size - suffix.size;
    const bool has_suffix = slice_equal(slice_part(name, stem_size, suffix.size), suffix);
    return has_suffix ? slice_part(name, 0, stem_size) : name;
}

enum status tool_lock_authorize(struct session *session, const struct value *given) {
    struct slice name;
    const enum status status = named_lock_name(session, given, &name); /* TOOL-LOCK-1 */
    if (status != STATUS_OK) return status;
    if (slice_has_prefix(name, SLICE_LITERAL(BACKUP_LOCK_PREFIX)) ||
        slice_has_prefix(name, SLICE_LITERAL(ARCHIVER_LOCK_PREFIX)))
        return privilege_check_global(session, PRIVILEGE(BACKUP_ADMIN));
    const struct slice database = record_database_of(name);
    return database.size == 0 ? STATUS_OK
                              : privilege_check_database(session, PRIVILEGE(CREATE), database);
}
