/* table_lock.c: LOCK TABLES and FLUSH TABLES WITH READ LOCK, for all SQL daemons of the cluster.
 *
 *   LOCK TABLES: (mutex) nobody else's lock is in the way --> claimed --> sealed
 *                --> settled (mutex given back)
 *
 * What a session has locked is an object of the dictionary, so every daemon knows it in the version
 * that it plans with, and a statement that meets no lock at all pays a comparison of two numbers.
 * Who meets another's lock gives its version away and waits for a newer one, for at most
 * lock_wait_timeout.
 *
 *   (TABLE-LOCK-1) A change of the dictionary passes no version that a statement holds (V3), so
 *       each of the three changes waits for the statements that began before the last but one. When
 *       `sealed` returns, no statement runs that has not seen the claim; when `settled` returns, no
 *       COMMIT runs that has not seen the seal.
 *   (TABLE-LOCK-2) Claimed locks stop new statements, sealed ones also the COMMIT of a transaction
 *       that has written the table; until the seal it may end, or it would wait for us and we for a
 *       statement that waits for its row.
 *   (TABLE-LOCK-3) One LOCK TABLES at a time takes its locks, by a named lock of the system shard.
 *   (TABLE-LOCK-4) A lock whose daemon's incarnation is over is none.
 *   (TABLE-LOCK-5) A session that drops or renames what it has locked keeps its locks on what is
 *       left, under the new names, which it has locked before they are there. When nothing is left
 *       it is without locks.
 *   - A transaction whose COMMIT waits keeps its row locks: where MySQL would not have given the
 *     table lock yet, the holder may meet them (docs/MYSQL.md, Differences).
 */
#include "sql/query/table_lock.h"

#include "base/grow.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/common/quote.h"
#include "sql/query/query.h"
#include "sql/query/transaction.h"
#include "sql/session/named_lock.h"

#define WAIT_STEP_US  20000
#define MUTEX_NAME    SLICE_LITERAL("#table locks")
#define MUTEX_WAIT_MS 60000
#define OBJECT_PREFIX SLICE_LITERAL("tablelock/")

enum lock_stage { LOCK_CLAIMED, LOCK_SEALED };

/* One entry of an object: | mode | database | table |, behind incarnation and stage. */
struct table_lock {
    struct table_lock *next;
    uint32_t incarnation;
    uint64_t session_id;
    uint8_t mode, stage;
    struct slice database, table; /* empty: all */
};

/* What sessions of the cluster have locked, as one version of the dictionary has it. */
struct table_lock_list {
    struct arena arena;
    uint32_t version; /* 0: none was looked at */
    const struct table_lock *first;
};

/* A table that the open transaction has written. */
struct written_table {
    struct written_table *next;
    struct slice database, table;
};

struct table_lock_holder {
    struct arena arena; /* of `written` */
    struct written_table *written;
    bool has_locks, has_read_lock; /* the latter: by FLUSH TABLES WITH READ LOCK */
};

struct table_lock_list *table_lock_list_open(struct arena *arena, struct chunk_source *source) {
    struct table_lock_list *list = arena_new(arena, struct table_lock_list);
    arena_open(&list->arena, source, 0);
    return list;
}

void table_lock_list_close(struct table_lock_list *list) { arena_close(&list->arena); }

void table_lock_open(struct session *session) {
    session->table_locks = arena_new(&session->arena, struct table_lock_holder);
    arena_open(&session->table_locks->arena, session->server->source, 0);
}

void table_lock_close(struct session *session) { arena_close(&session->table_locks->arena); }

bool table_lock_is_held(const struct session *session) { return session->table_locks->has_locks; }

/* ---- what the dictionary has ---- */

static void decode(struct slice bytes, struct arena *arena, struct table_lock **list) {
    struct reader reader = reader_of(arena_copy(arena, bytes));
    uint32_t incarnation = reader_u32(&reader);
    uint64_t session_id = reader_u64(&reader);
    uint8_t stage = reader_u8(&reader);
    while (!reader.failed && reader_left(&reader) > 0) {
        struct table_lock *lock = arena_new(arena, struct table_lock);
        *lock = (struct table_lock){.next = *list,
                                    .incarnation = incarnation,
                                    .session_id = session_id,
                                    .mode = reader_u8(&reader),
                                    .stage = stage};
        lock->database = reader_slice(&reader);
        lock->table = reader_slice(&reader);
        if (!reader.failed) *list = lock;
    }
}

/* Of the version that the statement holds; kept until another one is asked for. */
static const struct table_lock *locks_of(struct session *session) {
    struct table_lock_list *list = session->server->table_locks;
    uint32_t version = schema_version(session->schema);
    if (list->version == version) return list->first;
    struct schema_cursor cursor = {0};
    struct slice name, bytes;
    struct table_lock *first = NULL;
    const struct slice prefix = OBJECT_PREFIX;
    if (list->arena.used_bytes > 0) arena_reset(&list->arena);
    while (schema_next_object(session->schema, SYSTEM_DATABASE, &cursor, &name, &bytes))
        if (slice_equal(slice_part(name, 0, MIN(prefix.size, name.size)), prefix))
            decode(bytes, &list->arena, &first);
    list->version = version;
    list->first = first;
    return first;
}

static bool is_own(struct session *session, const struct table_lock *lock) {
    return lock->session_id == session->id &&
           lock->incarnation == cluster_incarnation(session_cluster(session));
}

static bool is_over(struct session *session, const struct table_lock *lock) { /* TABLE-LOCK-4 */
    return cluster_incarnation_is_over(session_cluster(session), lock->incarnation);
}

static bool covers(const struct table_lock *lock, struct slice database, struct slice table) {
    if (lock->mode == TABLE_LOCK_ALL_READ) return true;
    return slice_equal(lock->database, database) && slice_equal(lock->table, table);
}

/* Is another's lock in the way of reading, or writing, the table? */
static bool is_blocked(struct session *session, const struct table_access *access) {
    for (const struct table_lock *lock = locks_of(session); lock != NULL; lock = lock->next) {
        bool matters = access->mode == TABLE_LOCK_WRITE || lock->mode == TABLE_LOCK_WRITE;
        if (!matters || lock->stage < access->stage_min) continue;
        if (!covers(lock, access->database, access->table)) continue;
        if (!is_own(session, lock) && !is_over(session, lock)) return true;
    }
    return false;
}

struct wanted_locks {
    struct table_access *items;
    uint32_t count, capacity;
};

static void list_add(struct session *session, struct wanted_locks *list,
                     const struct table_access *access) {
    list->items = array_grow(session->frame->arena, list->items, list->count, &list->capacity,
                             sizeof *list->items);
    list->items[list->count++] = *access;
}

/* ---- waiting ---- */

static enum status wait_step(struct session *session) {
    struct waiter *waiter = session->waiter;
    uint64_t before = waiter->deadline_us;
    schema_release(session_cluster(session), session->schema);
    session->schema = NULL;
    waiter->deadline_us = MIN(before, waiter->now_us + WAIT_STEP_US);
    enum wait_result result = waiter_wait(waiter, WAIT_DEADLINE);
    waiter->deadline_us = before;
    session->schema = schema_hold(session_cluster(session));
    return result == WAIT_WOKEN ? STATUS_OK : STATUS_CANCELLED;
}

/* OLD_SCHEMA: it is free now, but whoever looked at the dictionary before has to look again. */
static enum status wait_for(struct session *session, const struct table_access *access) {
    uint64_t since_us = session->waiter->now_us;
    uint64_t limit_us = (uint64_t)session->settings->table_lock_wait_s * 1000000;
    if (!is_blocked(session, access)) return STATUS_OK;
    session->counts.transactions.tables_waited++;
    if (session->transaction->is_running) limit_us = 0; /* the statement around holds the version */
    while (is_blocked(session, access)) {
        if (session->waiter->now_us - since_us >= limit_us)
            return diagnostics_error(session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT);
        if (wait_step(session) != STATUS_OK)
            return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    }
    return STATUS_OLD_SCHEMA;
}

/* ---- what statements ask ---- */

/* A session with locks may use what it has locked, as it has locked it. */
static enum status check_own(struct session *session, const struct table_access *access) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *name = arena_text(session->frame->arena, access->table);
    bool writes = access->mode == TABLE_LOCK_WRITE;
    if (session->table_locks->has_read_lock)
        return writes ? diagnostics_error(diagnostics, ER_CANT_UPDATE_WITH_READLOCK) : STATUS_OK;
    if (!session->table_locks->has_locks) return STATUS_OK;
    uint8_t found = 0;
    for (const struct table_lock *lock = locks_of(session); lock != NULL; lock = lock->next) {
        bool is_it = is_own(session, lock) && covers(lock, access->database, access->table);
        if (is_it) found = MAX(found, lock->mode);
    }
    if (found == 0) return diagnostics_error(diagnostics, ER_TABLE_NOT_LOCKED, name);
    if (writes && found != TABLE_LOCK_WRITE)
        return diagnostics_error(diagnostics, ER_TABLE_NOT_LOCKED_FOR_WRITE, name);
    return STATUS_OK;
}

enum status table_lock_pass(struct session *session, const struct table_access *access) {
    bool is_table = !catalog_is_virtual(access->database) &&
                    !slice_equal(access->database, SYSTEM_DATABASE) &&
                    !(access->database.size > 0 && access->database.data[0] == '#');
    if (!is_table || locks_of(session) == NULL) return STATUS_OK;
    enum status status = access->is_within_view ? STATUS_OK : check_own(session, access);
    if (status != STATUS_OK) return status;
    return wait_for(session, access);
}

enum status table_lock_pass_accesses(struct session *session, const struct bound_statement *bound) {
    const uint32_t changes = NEED_INSERT | NEED_UPDATE | NEED_DELETE;
    bool has_locks = locks_of(session) != NULL;
    for (uint32_t i = 0; has_locks && i < bound->access_count; i++) {
        const struct bound_access *need = &bound->accesses[i];
        const struct table_access access = {.database = need->schema,
                                            .table = need->table,
                                            .is_within_view = need->security != NULL,
                                            .mode = need->privileges & changes ? TABLE_LOCK_WRITE
                                                                               : TABLE_LOCK_READ};
        enum status status = table_lock_pass(session, &access);
        if (status != STATUS_OK) return status;
    }
    session->counts.transactions.tables_passed += bound->access_count;
    return STATUS_OK;
}

void table_lock_note_written(struct session *session, const struct bound_statement *bound) {
    struct table_lock_holder *holder = session->table_locks;
    const uint32_t changes = NEED_INSERT | NEED_UPDATE | NEED_DELETE;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *need = &bound->accesses[i];
        if ((need->privileges & changes) == 0) continue;
        struct written_table *at = holder->written;
        while (at != NULL &&
               !(slice_equal(at->database, need->schema) && slice_equal(at->table, need->table)))
            at = at->next;
        if (at != NULL) continue;
        at = arena_new(&holder->arena, struct written_table);
        *at = (struct written_table){holder->written, arena_copy(&holder->arena, need->schema),
                                     arena_copy(&holder->arena, need->table)};
        holder->written = at;
    }
}

void table_lock_forget_written(struct session *session) {
    session->table_locks->written = NULL;
    if (session->table_locks->arena.used_bytes > 0) arena_reset(&session->table_locks->arena);
}

enum status table_lock_pass_commit(struct session *session) { /* (TABLE-LOCK-2) */
    const struct written_table *written = session->table_locks->written;
    if (written == NULL || session->schema == NULL) return STATUS_OK;
    if (locks_of(session) == NULL) return STATUS_OK;
    for (; written != NULL; written = written->next) {
        const struct table_access access = {.database = written->database,
                                            .table = written->table,
                                            .mode = TABLE_LOCK_WRITE,
                                            .stage_min = LOCK_SEALED};
        enum status status = wait_for(session, &access);
        if (status != STATUS_OK && status != STATUS_OLD_SCHEMA) return status;
    }
    return STATUS_OK;
}

/* ---- taking and giving ---- */

/* What gives a lock back is done again when the statement is killed meanwhile: nobody else would do
 * it until the daemon ends. `cause_io` is what the waiter hears again afterwards, by
 * interrupt_again. */
static bool is_interrupted(struct waiter *waiter, enum status status, enum cancel_cause *cause_io) {
    if (status != STATUS_CANCELLED || waiter->cancel == CANCEL_SHUTDOWN) return false;
    *cause_io = MAX(*cause_io, waiter->cancel);
    waiter_clear_cancel(waiter);
    return true;
}

static void interrupt_again(struct waiter *waiter, enum cancel_cause cause) {
    if (cause != CANCEL_NOT && waiter->cancel == CANCEL_NOT) waiter_cancel(waiter, cause);
}

static struct slice object_name(struct session *session) {
    return slice_of_text(arena_printf(session->frame->arena, "tablelock/%u-%llu",
                                      cluster_incarnation(session_cluster(session)),
                                      (unsigned long long)session->id));
}

static enum status put(struct session *session, const struct table_access *accesses, uint32_t count,
                       enum lock_stage stage) {
    size_t size = 13;
    for (uint32_t i = 0; i < count; i++)
        size += 21 + accesses[i].database.size + accesses[i].table.size;
    struct writer writer = writer_of(arena_alloc(session->frame->arena, size), size);
    writer_u32(&writer, cluster_incarnation(session_cluster(session)));
    writer_u64(&writer, session->id);
    writer_u8(&writer, (uint8_t)stage);
    for (uint32_t i = 0; i < count; i++) {
        writer_u8(&writer, (uint8_t)accesses[i].mode);
        writer_slice(&writer, accesses[i].database);
        writer_slice(&writer, accesses[i].table);
    }
    CHECK(!writer.failed);
    struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                .database = SYSTEM_DATABASE,
                                .name = object_name(session),
                                .object = writer_written(&writer)};
    return dictionary_change(session, &change);
}

static enum status mutex(struct session *session, enum named_lock_kind kind) { /* TABLE-LOCK-3 */
    uint64_t holder;
    const struct named_lock_request request = {.kind = kind,
                                               .owner = named_lock_owner(session),
                                               .wait_ms = MUTEX_WAIT_MS,
                                               .name = MUTEX_NAME};
    struct cluster *cluster = session_cluster(session);
    if (session->schema != NULL) schema_release(cluster, session->schema);
    session->schema = NULL;
    enum cancel_cause cause = CANCEL_NOT;
    enum status status;
    do {
        status = cluster_named_lock(cluster, session->waiter, &request, &holder);
    } while (kind == NAMED_LOCK_RELEASE && is_interrupted(session->waiter, status, &cause));
    interrupt_again(session->waiter, cause);
    session->schema = schema_hold(cluster);
    return status;
}

/* With the mutex: is nobody's lock in the way of all of these? */
static bool may_take(struct session *session, const struct table_access *accesses, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (accesses[i].mode != TABLE_LOCK_ALL_READ && is_blocked(session, &accesses[i]))
            return false;
        for (const struct table_lock *lock = locks_of(session); lock != NULL; lock = lock->next) {
            bool is_conflict = accesses[i].mode == TABLE_LOCK_ALL_READ &&
                               lock->mode == TABLE_LOCK_WRITE && !is_own(session, lock) &&
                               !is_over(session, lock);
            if (is_conflict) return false;
        }
    }
    return true;
}

static enum status take(struct session *session, const struct table_access *accesses,
                        uint32_t count) {
    session->table_locks->has_locks = true; /* perhaps: a killed put may be done all the same */
    enum status status = put(session, accesses, count, LOCK_CLAIMED);
    for (int i = 0; i < 2 && status == STATUS_OK; i++) /* (TABLE-LOCK-1) */
        status = put(session, accesses, count, LOCK_SEALED);
    if (status == STATUS_OK) return STATUS_OK;
    enum status undone = table_lock_release(session);
    (void)undone; /* the connection closes without it */
    return status;
}

static enum status lock_all(struct session *session, const struct table_access *accesses,
                            uint32_t count) {
    uint64_t since_us = session->waiter->now_us;
    uint64_t limit_us = (uint64_t)session->settings->table_lock_wait_s * 1000000;
    for (;;) {
        enum status status = mutex(session, NAMED_LOCK_GET);
        if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
        bool may = may_take(session, accesses, count);
        if (may) status = take(session, accesses, count);
        enum status given = mutex(session, NAMED_LOCK_RELEASE);
        (void)given; /* it is lost with the shard's primary, which is as good */
        if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
        if (may) return STATUS_OK;
        if (session->waiter->now_us - since_us >= limit_us)
            return diagnostics_error(session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT);
        if (wait_step(session) != STATUS_OK)
            return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    }
}

enum status table_lock_release(struct session *session) {
    if (!session->table_locks->has_locks) return STATUS_OK;
    bool holds = session->schema != NULL;
    if (!holds) session->schema = schema_hold(session_cluster(session));
    enum cancel_cause cause = CANCEL_NOT;
    enum status status;
    do {
        struct ddl_change change = {
            .kind = DDL_DROP_OBJECT, .database = SYSTEM_DATABASE, .name = object_name(session)};
        status = dictionary_give_back(session, &change);
    } while (is_interrupted(session->waiter, status, &cause));
    interrupt_again(session->waiter, cause);
    if (!holds) {
        schema_release(session_cluster(session), session->schema);
        session->schema = NULL;
    }
    session->table_locks->has_locks = session->table_locks->has_read_lock = false;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) return STATUS_OK;
    session->must_close = 1; /* nobody may believe that it is still there */
    return diagnostics_status(session->frame->diagnostics, status);
}

enum status table_lock_release_for_begin(struct session *session) {
    return session->table_locks->has_read_lock ? STATUS_OK : table_lock_release(session);
}

/* ---- DDL ---- */

/* Nobody else could use it. */
static bool is_temporary(const struct session *session, const struct ast_name *name) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    return temporary_find(session, database, name->object) != NULL;
}

static struct table_access access_of_name(const struct session *session,
                                          const struct ast_name *name, enum table_lock_mode mode) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    return (struct table_access){.database = database, .table = name->object, .mode = mode};
}

static void own_list(struct session *session, struct wanted_locks *list) {
    struct arena *arena = session->frame->arena;
    for (const struct table_lock *lock = locks_of(session); lock != NULL; lock = lock->next) {
        if (!is_own(session, lock)) continue;
        const struct table_access access = {.database = arena_copy(arena, lock->database),
                                            .table = arena_copy(arena, lock->table),
                                            .mode = (enum table_lock_mode)lock->mode};
        list_add(session, list, &access);
    }
}

/* What the session has locked gets these names next (TABLE-LOCK-5). */
static enum status own_widen(struct session *session, const struct ast_names *names) {
    struct wanted_locks list = {0};
    if (!session->table_locks->has_locks) return STATUS_OK;
    own_list(session, &list);
    uint32_t before = list.count;
    for (uint32_t i = 0; i < names->count; i++) {
        const struct table_access to = access_of_name(session, &names->items[i], TABLE_LOCK_WRITE);
        if (schema_table(session->schema, to.database, to.table) == NULL)
            list_add(session, &list, &to);
    }
    return list.count == before ? STATUS_OK : put(session, list.items, list.count, LOCK_SEALED);
}

enum status table_lock_follow(struct session *session, const struct ast_statement *statement) {
    struct wanted_locks list = {0};
    bool may_end = statement->kind == AST_DROP_TABLE || statement->kind == AST_RENAME_TABLE ||
                   statement->kind == AST_ALTER_TABLE;
    const struct table_lock_holder *holder = session->table_locks;
    if (!may_end || !holder->has_locks || holder->has_read_lock) return STATUS_OK;
    own_list(session, &list);
    uint32_t left = 0;
    for (uint32_t i = 0; i < list.count; i++)
        if (schema_table(session->schema, list.items[i].database, list.items[i].table) != NULL)
            list.items[left++] = list.items[i];
    if (left == 0) return table_lock_release(session);
    return left == list.count ? STATUS_OK : put(session, list.items, left, LOCK_SEALED);
}

static enum status pass_name(struct session *session, const struct ast_name *name,
                             enum table_lock_mode mode) {
    if (is_temporary(session, name)) return STATUS_OK;
    const struct table_access access = access_of_name(session, name, mode);
    enum status status = table_lock_pass(session, &access);
    return status == STATUS_OLD_SCHEMA ? STATUS_OK : status;
}

static enum status pass_names(struct session *session, const struct ast_names *names) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        status = pass_name(session, &names->items[i], TABLE_LOCK_WRITE);
    return status;
}

static enum status pass_create(struct session *session, const struct ast_create_table *create) {
    enum status status = STATUS_OK;
    if (!create->is_temporary) status = pass_name(session, &create->table, TABLE_LOCK_WRITE);
    if (status != STATUS_OK || !create->is_like) return status;
    return pass_name(session, &create->like, TABLE_LOCK_READ);
}

/* `to` of an earlier part of the same RENAME is this session's. */
static enum status pass_rename(struct session *session, const struct ast_rename *rename) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < rename->from.count && status == STATUS_OK; i++) {
        const struct ast_name *from = &rename->from.items[i];
        uint32_t j = 0;
        while (j < i && !slice_equal(rename->to.items[j].object, from->object)) j++;
        if (j == i) status = pass_name(session, from, TABLE_LOCK_WRITE);
    }
    return status == STATUS_OK ? own_widen(session, &rename->to) : status;
}

static enum status pass_alter(struct session *session, const struct ast_alter_table *alter) {
    enum status status = pass_name(session, &alter->table, TABLE_LOCK_WRITE);
    for (uint32_t i = 0; i < alter->actions.count && status == STATUS_OK; i++) {
        struct ast_alter *action = &alter->actions.items[i];
        if (action->kind == AST_ALTER_EXCHANGE_PARTITION)
            status = pass_name(session, &action->table, TABLE_LOCK_WRITE);
        if (action->kind != AST_ALTER_RENAME_TABLE) continue;
        const struct ast_names to = {.items = &action->table, .count = 1};
        status = own_widen(session, &to);
    }
    return status;
}

/* What concerns no table that could be locked. */
static enum status pass_other(struct session *session) {
    const struct table_lock_holder *holder = session->table_locks;
    if (!holder->has_locks) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, holder->has_read_lock
                                                              ? ER_CANT_UPDATE_WITH_READLOCK
                                                              : ER_LOCK_OR_ACTIVE_TRANSACTION);
}

enum status table_lock_pass_ddl(struct session *session, const struct ast_statement *statement) {
    if (locks_of(session) == NULL) return STATUS_OK;
    switch ((int)statement->kind) {
    case AST_CREATE_TABLE: return pass_create(session, statement->create_table);
    case AST_CREATE_VIEW:
    case AST_ALTER_VIEW: return pass_name(session, &statement->create_view->name, TABLE_LOCK_WRITE);
    case AST_ALTER_TABLE: return pass_alter(session, statement->alter_table);
    case AST_CREATE_INDEX:
        return pass_name(session, &statement->create_index->table, TABLE_LOCK_WRITE);
    case AST_DROP_INDEX: return pass_name(session, &statement->drop_index->table, TABLE_LOCK_WRITE);
    case AST_DROP_TABLE:
    case AST_TRUNCATE: return pass_names(session, &statement->drop->names);
    case AST_RENAME_TABLE: return pass_rename(session, statement->rename);
    case AST_CREATE_DATABASE:
    case AST_ALTER_DATABASE:
    case AST_DROP_DATABASE:
    case AST_DROP_VIEW:
    case AST_CREATE_PROCEDURE:
    case AST_CREATE_FUNCTION:
    case AST_ALTER_PROCEDURE:
    case AST_ALTER_FUNCTION:
    case AST_DROP_PROCEDURE:
    case AST_DROP_FUNCTION:
    case AST_CREATE_EVENT:
    case AST_ALTER_EVENT:
    case AST_DROP_EVENT: return pass_other(session);
    }
    return STATUS_OK;
}

/* ---- the statements ---- */

/* Tables that the server makes up never change under a reader. */
static enum status access_virtual(struct session *session, const struct ast_table_lock *ast,
                                  struct slice database) {
    if (!ast->is_write) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
                             arena_text(session->frame->arena, session->identity->account.user),
                             arena_text(session->frame->arena, session->identity->account.host),
                             arena_text(session->frame->arena, database));
}

/* The view and all that it reads. */
static enum status access_view(struct session *session, const struct ast_table_lock *ast,
                               struct slice database, struct wanted_locks *list) {
    struct buffer text = buffer_of(session->frame->arena);
    const struct bound_access *accesses;
    uint32_t count;
    buffer_append(&text, SLICE_LITERAL("select * from "));
    quote_name(&text, database);
    buffer_append_byte(&text, '.');
    quote_name(&text, ast->table.object);
    const struct query query = {.text = buffer_slice(&text)};
    enum status status = query_accesses(session, &query, &accesses, &count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (catalog_is_virtual(accesses[i].schema)) continue;
        list_add(
            session, list,
            &(struct table_access){.database = accesses[i].schema,
                                   .table = accesses[i].table,
                                   .mode = ast->is_write ? TABLE_LOCK_WRITE : TABLE_LOCK_READ});
    }
    return status == STATUS_OK ? privilege_check_database(session, PRIVILEGE(LOCK_TABLES), database)
                               : status;
}

static enum status access_of(struct session *session, const struct ast_table_lock *ast,
                             struct wanted_locks *list) {
    const struct table *table;
    struct view view;
    struct slice database;
    enum status status = catalog_database(session, ast->table.schema, &database);
    if (status != STATUS_OK) return status;
    if (info_schema_find(session->server->info, database, ast->table.object) != NULL)
        return access_virtual(session, ast, database);
    if (view_find(session, database, ast->table.object, &view))
        return access_view(session, ast, database, list);
    status = catalog_table(session, &ast->table, &table);
    if (status != STATUS_OK) return status;
    struct arena *arena = session->frame->arena;
    const struct table_access access = {.database = arena_copy(arena, table->definition->database),
                                        .table = arena_copy(arena, table->definition->name),
                                        .mode = ast->is_write ? TABLE_LOCK_WRITE : TABLE_LOCK_READ};
    list_add(session, list, &access);
    status = privilege_check_database(session, PRIVILEGE(LOCK_TABLES), access.database);
    if (status != STATUS_OK) return status;
    return privilege_check_table(session, PRIVILEGE(SELECT), access.database, access.table);
}

enum status lock_tables_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_lock_tables *list = statement->lock_tables;
    struct wanted_locks accesses = {0};
    if (session->table_locks->has_read_lock && session->table_locks->has_locks) {
        for (uint32_t i = 0; i < list->count; i++)
            if (list->items[i].is_write)
                return diagnostics_error(session->frame->diagnostics, ER_CANT_UPDATE_WITH_READLOCK);
    }
    enum status status = table_lock_release(session);
    for (uint32_t i = 0; i < list->count && status == STATUS_OK; i++) {
        if (is_temporary(session, &list->items[i].table)) continue;
        status = access_of(session, &list->items[i], &accesses);
    }
    return status == STATUS_OK && accesses.count > 0
               ? lock_all(session, accesses.items, accesses.count)
               : status;
}

enum status table_lock_all_read(struct session *session) {
    const struct table_access all = {.mode = TABLE_LOCK_ALL_READ};
    enum status status = table_lock_release(session);
    if (status == STATUS_OK) status = lock_all(session, &all, 1);
    session->table_locks->has_read_lock = status == STATUS_OK;
    return status;
}

enum status unlock_tables_run(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    if (!session->table_locks->has_locks) return STATUS_OK;
    enum status status =
        session->table_locks->has_read_lock ? STATUS_OK : transaction_commit_implicitly(session);
    return status == STATUS_OK ? table_lock_release(session) : status;
}
