/* account.c: the stored format of accounts, and the list that logins and privilege checks search.
 *
 *   (ACCOUNT-1) The list starts with the hosts that have no wildcard. Host patterns follow, with a
 *       later first wildcard before an earlier one, so '%' is last. Among equally specific hosts,
 *       named users come before the anonymous one. As in MySQL, a login uses the first account that
 *       matches.
 *   (ACCOUNT-2) A newer dictionary version replaces only the accounts that it has changed. The old
 *       ones stay in the list's arena. The list is rebuilt when that arena has doubled, when its
 *       arrays are full, or after many changes at once.
 */
#include "sql/catalog/account.h"

#include <stdlib.h>

#include "base/format_level.h"
#include "base/hash.h"
#include "cluster/dictionary.h"
#include "row/table/salvage_mark.h"
#include "row/text/collation.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/routine.h"

#define DATABASE          SLICE_LITERAL("mysql")
#define CHANGES_MAX       64 /* A rebuild is cheaper than many moves within the sorted array. */
#define GARBAGE_BYTES_MIN (64 * KIB)

struct account_list {
    struct arena arena;           /* It is reset whenever the list is rebuilt (ACCOUNT-2). */
    size_t built_bytes;           /* The size of the arena after the last rebuild. */
    struct kept_objects *objects; /* The objects from which the accounts were decoded. */
    struct account **accounts;    /* It has room for `capacity` accounts, a power of two. */
    struct account **by_user;     /* A chained hash table, keyed by user name. */
    uint64_t walk;
    uint32_t count, capacity, version, password_count;
    bool has_lost_roles;
};

/* ---- the stored format ---- */

static void put_table(struct buffer *out, const struct account_table *table) {
    buffer_append_sized32(out, table->database);
    buffer_append_sized32(out, table->table);
    buffer_append_le64(out, table->privileges);
    buffer_append_le64(out, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) {
        buffer_append_sized32(out, table->columns[i].name);
        buffer_append_le64(out, table->columns[i].privileges);
    }
}

static void put_routine(struct buffer *out, const struct account_routine *routine) {
    buffer_append_sized32(out, routine->database);
    buffer_append_sized32(out, routine->name);
    buffer_append_byte(out, routine->kind);
    buffer_append_le64(out, routine->privileges);
}

static void put_role(struct buffer *out, const struct account_role *role) {
    buffer_append_sized32(out, role->user);
    buffer_append_sized32(out, role->host);
    buffer_append_byte(out, role->flags);
}

static void put_named(struct buffer *out, const struct named_grant *grant) {
    buffer_append_byte(out, grant->kind);
    buffer_append_sized32(out, grant->name);
    buffer_append_sized32(out, grant->host);
    buffer_append_le64(out, grant->privileges);
}

/* The grantors are an optional last part, because release 0.9 does not store them. */
#define GRANTORS_MARK 'G'

static void put_grantors(struct buffer *out, const struct account *account) {
    size_t size = 0;
    for (uint32_t i = 0; i < account->table_count; i++) size += account->tables[i].grantor.size;
    for (uint32_t i = 0; i < account->routine_count; i++) size += account->routines[i].grantor.size;
    if (size == 0) return;
    buffer_append_byte(out, GRANTORS_MARK);
    for (uint32_t i = 0; i < account->table_count; i++)
        buffer_append_sized32(out, account->tables[i].grantor);
    for (uint32_t i = 0; i < account->routine_count; i++)
        buffer_append_sized32(out, account->routines[i].grantor);
}

void account_encode(const struct account *account, struct buffer *out) {
    const struct slice texts[] = {account->user,   account->host,    account->plugin,
                                  account->stored, account->comment, account->attribute};
    buffer_append_byte(out, FORMAT_LEVEL);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) buffer_append_sized32(out, texts[i]);
    buffer_append_byte(out, account->is_locked);
    buffer_append_byte(out, account->is_expired);
    buffer_append_byte(out, account->is_role);
    buffer_append_byte(out, account->tls);
    for (uint32_t i = 0; i < ACCOUNT_TLS_TEXT_COUNT; i++)
        buffer_append_sized32(out, account->tls_texts[i]);
    buffer_append_le64(out, account->global);
    buffer_append_le64(out, account->database_count);
    for (uint32_t i = 0; i < account->database_count; i++) {
        buffer_append_sized32(out, account->databases[i].pattern);
        buffer_append_le64(out, account->databases[i].privileges);
    }
    buffer_append_le64(out, account->table_count);
    for (uint32_t i = 0; i < account->table_count; i++) put_table(out, &account->tables[i]);
    buffer_append_le64(out, account->routine_count);
    for (uint32_t i = 0; i < account->routine_count; i++) put_routine(out, &account->routines[i]);
    buffer_append_le64(out, account->role_count);
    for (uint32_t i = 0; i < account->role_count; i++) put_role(out, &account->roles[i]);
    buffer_append_le64(out, account->named_count);
    for (uint32_t i = 0; i < account->named_count; i++) put_named(out, &account->named[i]);
    for (uint32_t i = 0; i < ACCOUNT_NUMBER_COUNT; i++)
        buffer_append_le64(out, account->numbers[i]);
    buffer_append_sized32(out, account->second);
    buffer_append_le64(out, account->past_count);
    for (uint32_t i = 0; i < account->past_count; i++) {
        buffer_append_sized32(out, account->past[i].stored);
        buffer_append_le64(out, account->past[i].set_us);
    }
    put_grantors(out, account);
}

static struct slice take_slice(struct reader *reader, struct arena *arena) {
    return arena_copy(arena, reader_slice32(reader));
}

/* Reads a count of entries that have at least `size` bytes each. Fails the reader if so many cannot
 * fit in the remaining bytes. */
static uint32_t take_count(struct reader *reader, size_t size) {
    uint64_t count = reader_u64(reader);
    if (count > reader_left(reader) / size) {
        reader_fail(reader);
        return 0;
    }
    return (uint32_t)count;
}

static void take_table(struct reader *reader, struct arena *arena, struct account_table *table) {
    table->database = take_slice(reader, arena);
    table->table = take_slice(reader, arena);
    table->privileges = reader_u64(reader);
    table->column_count = take_count(reader, 12);
    table->columns = arena_array(arena, struct account_column, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) {
        table->columns[i].name = take_slice(reader, arena);
        table->columns[i].privileges = reader_u64(reader);
    }
}

static void take_routines(struct reader *reader, struct arena *arena, struct account *out) {
    out->routine_count = take_count(reader, 17);
    out->routines = arena_array(arena, struct account_routine, out->routine_count);
    for (uint32_t i = 0; i < out->routine_count; i++) {
        struct account_routine *routine = &out->routines[i];
        routine->database = take_slice(reader, arena);
        routine->name = take_slice(reader, arena);
        routine->kind = reader_u8(reader);
        routine->privileges = reader_u64(reader);
    }
}

static void take_roles(struct reader *reader, struct arena *arena, struct account *out) {
    out->role_count = take_count(reader, 9);
    out->roles = arena_array(arena, struct account_role, out->role_count);
    for (uint32_t i = 0; i < out->role_count; i++) {
        struct slice user = take_slice(reader, arena), host = take_slice(reader, arena);
        out->roles[i] =
            (struct account_role){.user = user, .host = host, .flags = reader_u8(reader)};
    }
}

static void take_named(struct reader *reader, struct arena *arena, struct account *out) {
    out->named_count = take_count(reader, 17);
    out->named = arena_array(arena, struct named_grant, out->named_count);
    for (uint32_t i = 0; i < out->named_count; i++) {
        struct named_grant *grant = &out->named[i];
        grant->kind = reader_u8(reader);
        grant->name = take_slice(reader, arena);
        grant->host = take_slice(reader, arena);
        grant->privileges = reader_u64(reader);
    }
}

/* Reads the numeric attributes and the password history. */
static void take_policy(struct reader *reader, struct arena *arena, struct account *out) {
    for (uint32_t i = 0; i < ACCOUNT_NUMBER_COUNT; i++) out->numbers[i] = reader_u64(reader);
    out->second = take_slice(reader, arena);
    out->past_count = take_count(reader, 12);
    out->past = arena_array(arena, struct account_password, out->past_count);
    for (uint32_t i = 0; i < out->past_count; i++) {
        out->past[i].stored = take_slice(reader, arena);
        out->past[i].set_us = reader_u64(reader);
    }
}

static void take_grantors(struct reader *reader, struct arena *arena, struct account *out) {
    struct reader ahead = *reader;
    if (reader_u8(&ahead) != GRANTORS_MARK) return;
    *reader = ahead;
    for (uint32_t i = 0; i < out->table_count; i++)
        out->tables[i].grantor = take_slice(reader, arena);
    for (uint32_t i = 0; i < out->routine_count; i++)
        out->routines[i].grantor = take_slice(reader, arena);
}

enum status account_decode(struct slice bytes, struct arena *arena, struct account *out) {
    struct reader reader = reader_of(bytes);
    *out = (struct account){0};
    if (reader_u8(&reader) != FORMAT_LEVEL) return STATUS_CORRUPT;
    struct slice *texts[] = {&out->user,   &out->host,    &out->plugin,
                             &out->stored, &out->comment, &out->attribute};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) *texts[i] = take_slice(&reader, arena);
    out->is_locked = reader_u8(&reader);
    out->is_expired = reader_u8(&reader);
    out->is_role = reader_u8(&reader);
    out->tls = reader_u8(&reader);
    for (uint32_t i = 0; i < ACCOUNT_TLS_TEXT_COUNT; i++)
        out->tls_texts[i] = take_slice(&reader, arena);
    out->global = reader_u64(&reader);
    out->database_count = take_count(&reader, 12);
    out->databases = arena_array(arena, struct account_database, out->database_count);
    for (uint32_t i = 0; i < out->database_count; i++) {
        out->databases[i].pattern = take_slice(&reader, arena);
        out->databases[i].privileges = reader_u64(&reader);
    }
    out->table_count = take_count(&reader, 24);
    out->tables = arena_array(arena, struct account_table, out->table_count);
    for (uint32_t i = 0; i < out->table_count; i++) take_table(&reader, arena, &out->tables[i]);
    take_routines(&reader, arena, out);
    take_roles(&reader, arena, out);
    take_named(&reader, arena, out);
    take_policy(&reader, arena, out);
    take_grantors(&reader, arena, out);
    if (salvage_mark_take(&reader)) out->is_locked = ACCOUNT_SUSPENDED;
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

struct slice account_object_name(struct slice user, struct slice host, struct arena *arena) {
    struct buffer name = buffer_of(arena);
    buffer_append(&name, ACCOUNT_PREFIX);
    buffer_append(&name, user);
    buffer_append_byte(&name, '@');
    buffer_append(&name, host);
    return buffer_slice(&name);
}

/* Returns all dynamic privileges if the account has the global GRANT OPTION, and otherwise none.
 * Each dynamic privilege has its own GRANT OPTION, but only the exceptions from this default are
 * stored. */
static uint64_t grantable_by_default(const struct account *account) {
    return (account->global & PRIVILEGE(GRANT)) != 0 ? PRIVILEGES_DYNAMIC : 0;
}

uint64_t account_grantable(const struct account *account) {
    return (grantable_by_default(account) ^ account->numbers[ACCOUNT_GRANT_EXCEPTIONS]) &
           account->global;
}

void account_set_grantable(struct account *account, uint64_t privileges) {
    account->numbers[ACCOUNT_GRANT_EXCEPTIONS] =
        (grantable_by_default(account) ^ privileges) & account->global & PRIVILEGES_DYNAMIC;
}

bool account_is_verifiable(const struct account *account) {
    return slice_equal(account->plugin, SLICE_LITERAL("caching_sha2_password")) ||
           slice_equal(account->plugin, SLICE_LITERAL("sha256_password")) ||
           slice_equal(account->plugin, SLICE_LITERAL("mysql_native_password"));
}

struct account *account_copy(const struct account *account, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    struct account *copy = arena_new(arena, struct account);
    account_encode(account, &bytes);
    enum status status = account_decode(buffer_slice(&bytes), arena, copy);
    CHECK(status == STATUS_OK);
    return copy;
}

/* ---- entries ---- */

struct account_database *account_database_of(struct account *account, struct slice pattern,
                                             struct arena *arena) {
    for (uint32_t i = 0; i < account->database_count; i++)
        if (slice_equal(account->databases[i].pattern, pattern)) return &account->databases[i];
    uint32_t count = account->database_count;
    struct account_database *databases = arena_array(arena, struct account_database, count + 1);
    if (count > 0) memcpy(databases, account->databases, count * sizeof *databases);
    databases[count] = (struct account_database){.pattern = pattern};
    account->databases = databases;
    account->database_count++;
    return &databases[count];
}

struct account_table *account_table_of(struct account *account, struct slice database,
                                       struct slice table, struct arena *arena) {
    for (uint32_t i = 0; i < account->table_count; i++) {
        struct account_table *entry = &account->tables[i];
        if (slice_equal(entry->database, database) && slice_equal(entry->table, table))
            return entry;
    }
    uint32_t count = account->table_count;
    struct account_table *tables = arena_array(arena, struct account_table, count + 1);
    if (count > 0) memcpy(tables, account->tables, count * sizeof *tables);
    tables[count] = (struct account_table){.database = database, .table = table};
    account->tables = tables;
    account->table_count++;
    return &tables[count];
}

struct account_column *account_column_of(struct account_table *table, struct slice name,
                                         struct arena *arena) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (slice_equal_nocase(table->columns[i].name, name)) return &table->columns[i];
    uint32_t count = table->column_count;
    struct account_column *columns = arena_array(arena, struct account_column, count + 1);
    if (count > 0) memcpy(columns, table->columns, count * sizeof *columns);
    uint32_t place = count; /* SHOW GRANTS lists the columns by name. */
    for (; place > 0 && slice_compare(columns[place - 1].name, name) > 0; place--)
        columns[place] = columns[place - 1];
    columns[place] = (struct account_column){.name = name};
    table->columns = columns;
    table->column_count++;
    return &columns[place];
}

struct account_routine *account_routine_find(const struct account *account, struct slice database,
                                             uint8_t kind, struct slice name) {
    for (uint32_t i = 0; i < account->routine_count; i++) {
        struct account_routine *entry = &account->routines[i];
        if (entry->kind == kind && slice_equal(entry->database, database) &&
            slice_equal_nocase(entry->name, name))
            return entry;
    }
    return NULL;
}

struct account_routine *account_routine_of(struct account *account, struct slice database,
                                           uint8_t kind, struct slice name, struct arena *arena) {
    struct account_routine *found = account_routine_find(account, database, kind, name);
    if (found != NULL) return found;
    uint32_t count = account->routine_count;
    struct account_routine *routines = arena_array(arena, struct account_routine, count + 1);
    if (count > 0) memcpy(routines, account->routines, count * sizeof *routines);
    routines[count] = (struct account_routine){.database = database, .name = name, .kind = kind};
    account->routines = routines;
    account->routine_count++;
    return &routines[count];
}

struct account_role *account_role_find(const struct account *account, struct slice user,
                                       struct slice host) {
    for (uint32_t i = 0; i < account->role_count; i++) {
        struct account_role *role = &account->roles[i];
        if (slice_equal(role->user, user) && slice_equal_nocase(role->host, host)) return role;
    }
    return NULL;
}

struct account_role *account_role_of(struct account *account, struct slice user, struct slice host,
                                     struct arena *arena) {
    struct account_role *found = account_role_find(account, user, host);
    if (found != NULL) return found;
    uint32_t count = account->role_count;
    struct account_role *roles = arena_array(arena, struct account_role, count + 1);
    if (count > 0) memcpy(roles, account->roles, count * sizeof *roles);
    roles[count] = (struct account_role){.user = user, .host = host};
    account->roles = roles;
    account->role_count++;
    return &roles[count];
}

static void add_table(struct account *account, const struct account_table *from,
                      struct arena *arena) {
    struct account_table *to = account_table_of(account, from->database, from->table, arena);
    to->privileges |= from->privileges;
    for (uint32_t i = 0; i < from->column_count; i++)
        account_column_of(to, from->columns[i].name, arena)->privileges |=
            from->columns[i].privileges;
}

/* A privilege stays revoked in a database only if neither account has it there. */
static void add_named(struct account *account, const struct account *from, struct arena *arena) {
    for (uint32_t i = 0; i < from->named_count; i++) {
        struct named_grant grant = from->named[i];
        if (grant.kind == NAMED_RESTRICTION)
            grant.privileges &= ~named_grant_unrestricted(account, &grant.name);
        if (grant.kind != NAMED_PROXY) named_grant_add(account, &grant, arena);
    }
    for (uint32_t i = 0; i < account->named_count; i++)
        if (account->named[i].kind == NAMED_RESTRICTION)
            account->named[i].privileges &=
                ~named_grant_unrestricted(from, &account->named[i].name);
}

void account_add(struct account *account, const struct account *from, struct arena *arena) {
    uint64_t grantable = account_grantable(account) | account_grantable(from);
    add_named(account, from, arena);
    account->global |= from->global;
    account_set_grantable(account, grantable);
    for (uint32_t i = 0; i < from->database_count; i++)
        account_database_of(account, from->databases[i].pattern, arena)->privileges |=
            from->databases[i].privileges;
    for (uint32_t i = 0; i < from->table_count; i++) add_table(account, &from->tables[i], arena);
    for (uint32_t i = 0; i < from->routine_count; i++) {
        const struct account_routine *routine = &from->routines[i];
        account_routine_of(account, routine->database, routine->kind, routine->name, arena)
            ->privileges |= routine->privileges;
    }
    for (uint32_t i = 0; i < from->role_count; i++) {
        const struct account_role *role = &from->roles[i];
        if ((role->flags & ACCOUNT_ROLE_ADMIN) != 0)
            account_role_of(account, role->user, role->host, arena)->flags |= ACCOUNT_ROLE_ADMIN;
    }
}

void account_tidy(struct account *account) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < account->role_count; i++)
        if (account->roles[i].flags != 0) account->roles[kept++] = account->roles[i];
    account->role_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < account->named_count; i++)
        if (account->named[i].privileges != 0) account->named[kept++] = account->named[i];
    account->named_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < account->routine_count; i++)
        if (account->routines[i].privileges != 0) account->routines[kept++] = account->routines[i];
    account->routine_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < account->database_count; i++)
        if (account->databases[i].privileges != 0)
            account->databases[kept++] = account->databases[i];
    account->database_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < account->table_count; i++) {
        struct account_table *table = &account->tables[i];
        uint32_t columns = 0;
        for (uint32_t c = 0; c < table->column_count; c++)
            if (table->columns[c].privileges != 0) table->columns[columns++] = table->columns[c];
        table->column_count = columns;
        if (table->privileges != 0 || columns > 0) account->tables[kept++] = *table;
    }
    account->table_count = kept;
}

/* ---- the list ---- */

struct account_list *account_list_open(struct arena *arena, struct chunk_source *source) {
    struct account_list *list = arena_new(arena, struct account_list);
    arena_open(&list->arena, source, 0);
    list->objects = kept_objects_open(arena, source);
    return list;
}

void account_list_close(struct account_list *list) {
    kept_objects_close(list->objects);
    arena_close(&list->arena);
}

uint32_t account_list_version(const struct account_list *list) { return list->version; }

/* Returns a smaller number for a more specific host pattern (ACCOUNT-1). */
static size_t host_rank(struct slice host) {
    for (size_t i = 0; i < host.size; i++)
        if (host.data[i] == '%' || host.data[i] == '_') return SIZE_MAX - i - 1;
    return host.size == 0 ? SIZE_MAX : 0;
}

static bool is_before(const struct account *a, const struct account *b) {
    size_t rank_a = host_rank(a->host), rank_b = host_rank(b->host);
    if (rank_a != rank_b) return rank_a < rank_b;
    if ((a->user.size == 0) != (b->user.size == 0)) return b->user.size == 0;
    int order = slice_compare(a->host, b->host);
    return order != 0 ? order < 0 : slice_compare(a->user, b->user) < 0;
}

static int by_rank(const void *a, const void *b) {
    const struct account *one = *(struct account *const *)a, *other = *(struct account *const *)b;
    return is_before(one, other) ? -1 : is_before(other, one);
}

static struct account **chain_of(const struct account_list *list, struct slice user) {
    return &list->by_user[hash_bytes(user) & (list->capacity - 1)];
}

static struct account *chain_find(const struct account_list *list, struct slice user,
                                  struct slice host) {
    struct account *account = list->count > 0 ? *chain_of(list, user) : NULL;
    while (account != NULL &&
           !(slice_equal(account->user, user) && slice_equal_nocase(account->host, host)))
        account = account->next_of_hash;
    return account;
}

/* Returns the index at which the account is in the list, or would be. */
static uint32_t place_of(const struct account_list *list, const struct account *account) {
    uint32_t low = 0, high = list->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (is_before(list->accounts[middle], account))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns NULL if the bytes are no account. */
static struct account *list_decode(struct account_list *list, struct slice bytes) {
    struct account *account = arena_new(&list->arena, struct account);
    if (account_decode(bytes, &list->arena, account) != STATUS_OK) return NULL;
    account->walk = arena_new(&list->arena, uint64_t);
    return account;
}

static void list_insert(struct account_list *list, struct account *account, uint32_t place) {
    struct account **at = &list->accounts[place], **chain = chain_of(list, account->user);
    memmove(at + 1, at, (list->count++ - place) * sizeof *at);
    *at = account;
    account->next_of_hash = *chain;
    *chain = account;
    list->password_count += account->stored.size > 0;
}

static const struct account *list_remove_at(struct account_list *list, uint32_t place) {
    struct account **at = &list->accounts[place], *account = *at;
    struct account **chain = chain_of(list, account->user);
    memmove(at, at + 1, (--list->count - place) * sizeof *at);
    while (*chain != account) chain = &(*chain)->next_of_hash;
    *chain = account->next_of_hash;
    list->password_count -= account->stored.size > 0;
    return account;
}

/* Resolves each of the account's roles to its own account. */
static void roles_link(struct account_list *list, struct account *account) {
    for (uint32_t i = 0; i < account->role_count; i++) {
        struct account *role = chain_find(list, account->roles[i].user, account->roles[i].host);
        account->roles[i].account = role;
        if (role != NULL) role->may_be_granted = true;
        list->has_lost_roles |= role == NULL;
    }
}

static void roles_link_all(struct account_list *list) {
    list->has_lost_roles = false;
    for (uint32_t i = 0; i < list->count; i++) roles_link(list, list->accounts[i]);
}

static bool is_account(struct slice database, struct slice name) {
    return slice_equal(database, DATABASE) && slice_has_prefix(name, ACCOUNT_PREFIX);
}

static void list_rebuild(struct account_list *list, const struct schema *schema) {
    const struct schema_cursor first = schema_seek_object(schema, DATABASE, ACCOUNT_PREFIX);
    struct schema_cursor cursor = first;
    struct slice name, bytes;
    uint32_t count = 0;
    while (schema_next_object(schema, DATABASE, &cursor, &name, &bytes) &&
           is_account(DATABASE, name))
        count++;
    arena_reset(&list->arena);
    list->count = list->password_count = 0;
    for (list->capacity = CHANGES_MAX; list->capacity < count + count / 4;) list->capacity *= 2;
    list->accounts = arena_array(&list->arena, struct account *, list->capacity);
    list->by_user = arena_alloc_zeroed(&list->arena, list->capacity * sizeof *list->by_user);
    for (cursor = first; count > 0 && schema_next_object(schema, DATABASE, &cursor, &name, &bytes);
         count--) {
        struct account *account = list_decode(list, bytes);
        if (account != NULL) list_insert(list, account, list->count);
    }
    qsort(list->accounts, list->count, sizeof *list->accounts, by_rank);
    roles_link_all(list);
    list->built_bytes = list->arena.used_bytes;
}

/* Applies the changes up to `schema`, or returns false if the list must be rebuilt (ACCOUNT-2). */
static bool list_update(struct account_list *list, const struct schema *schema) {
    uint32_t change_count = 0;
    bool relinks = false;
    for (struct object_change change = {0};
         kept_objects_next_change(list->objects, schema, &change);) {
        if (!is_account(change.database, change.name)) continue;
        if (++change_count > CHANGES_MAX || list->count == list->capacity ||
            list->arena.used_bytes > 2 * list->built_bytes + GARBAGE_BYTES_MIN)
            return false;
        const struct account *before = list_decode(list, change.before);
        struct account *after = list_decode(list, change.after);
        if (before != NULL) relinks |= list_remove_at(list, place_of(list, before))->may_be_granted;
        if (after != NULL) {
            list_insert(list, after, place_of(list, after));
            roles_link(list, after);
        }
        relinks |= list->has_lost_roles;
    }
    if (relinks) roles_link_all(list);
    return true;
}

void account_list_renew(struct account_list *list, const struct schema *schema) {
    if (schema_version(schema) <= list->version) return;
    if (!list_update(list, schema)) list_rebuild(list, schema);
    kept_objects_renew(list->objects, schema);
    list->version = schema_version(schema);
}

/* ---- reading the list ---- */

const struct account *account_list_at(const struct account_list *list, uint32_t place) {
    return place < list->count ? list->accounts[place] : NULL;
}

const struct account *account_list_find(const struct account_list *list, struct slice user,
                                        struct slice host) {
    return chain_find(list, user, host);
}

const struct account *account_list_find_active(const struct account_list *list, struct slice user,
                                               struct slice host) {
    const struct account *account = account_list_find(list, user, host);
    return account != NULL && account->is_locked != ACCOUNT_SUSPENDED ? account : NULL;
}

const struct account *account_list_match(const struct account_list *list, struct slice user,
                                         struct slice host) {
    const struct slice users[] = {user, SLICE_EMPTY};
    const struct account *first = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(users) && list->count > 0; i++) {
        for (const struct account *account = *chain_of(list, users[i]); account != NULL;
             account = account->next_of_hash) {
            if (slice_equal(account->user, users[i]) &&
                (first == NULL || is_before(account, first)) &&
                (slice_equal_nocase(account->host, host) ||
                 collation_like(COLLATION_ASCII_GENERAL_CI, host, account->host, '\\')))
                first = account;
        }
    }
    return first;
}

bool account_list_has_password(const struct account_list *list) { return list->password_count > 0; }

bool account_list_has_lost_roles(const struct account_list *list) { return list->has_lost_roles; }

void account_walk_begin(struct account_list *list) { list->walk++; }

bool account_walk_has(const struct account_list *list, const struct account *account) {
    return *account->walk == list->walk;
}

bool account_walk_visit(struct account_list *list, const struct account *account) {
    bool is_new = !account_walk_has(list, account);
    *account->walk = list->walk;
    return is_new;
}
