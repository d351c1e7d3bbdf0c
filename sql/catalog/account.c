/* account.c: the stored format of accounts, and the list that logins and privilege checks search.
 *
 *   (ACCOUNT-1) A login first tries the hosts that have no wildcard. Host patterns follow, with a
 *       later first wildcard before an earlier one, so '%' is last. Among equally specific hosts,
 *       named users come before the anonymous one. As in MySQL, a login uses the first account that
 *       matches.
 *   (ACCOUNT-2) The list is in the dictionary's order, so a binary search finds a user's accounts.
 *       For a newer version, one merge pass compares the stored bytes, and decodes only those that
 *       differ. Replaced accounts stay in the list's arena, which is emptied when it has doubled.
 */
#include "sql/catalog/account.h"

#include <stdlib.h>

#include "base/format_level.h"
#include "base/grow.h"
#include "cluster/dictionary.h"
#include "row/table/salvage_mark.h"
#include "row/text/collation.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/routine.h"

#define DATABASE          SLICE_LITERAL("mysql")
#define GARBAGE_BYTES_MIN (64 * KIB)

/* An account, and a copy of the dictionary object from which it was decoded. */
struct listed {
    struct slice name, bytes;
    struct account *account;
};

struct listing {
    struct listed *items;
    uint32_t count, capacity;
};

struct account_list {
    struct arena arena;
    size_t built_bytes;           /* The size of the arena after all accounts were last decoded. */
    struct listing now, previous; /* The next renewal reuses the memory of `previous`. */
    uint64_t walk;
    uint32_t version;
    bool has_password, has_lost_roles;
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
    return list;
}

void account_list_close(struct account_list *list) { arena_close(&list->arena); }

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

void accounts_sort(struct account **accounts, uint32_t count) {
    if (count > 0) qsort(accounts, count, sizeof *accounts, by_rank);
}

/* Compares the name of an account's object with the names that begin with "account/`user`@". */
static int name_order(struct slice name, struct slice user) {
    const struct slice rest = slice_part(name, ACCOUNT_PREFIX.size, name.size);
    const int order = slice_compare(slice_part(rest, 0, user.size), user);
    if (order != 0) return order;
    return rest.size == user.size ? -1 : rest.data[user.size] - '@';
}

/* Returns the user's next account, or NULL. *place_io is 0 for the first call. */
static struct account *next_of_user(const struct account_list *list, struct slice user,
                                    uint32_t *place_io) {
    const struct listed *items = list->now.items;
    uint32_t low = *place_io, high = low == 0 ? list->now.count : low;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (name_order(items[middle].name, user) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    /* A user's name may contain '@', so other users may have the same prefix. */
    for (; low < list->now.count && name_order(items[low].name, user) == 0; low++) {
        *place_io = low + 1;
        if (slice_equal(items[low].account->user, user)) return items[low].account;
    }
    return NULL;
}

/* Appends the account of a dictionary object. `old` is the entry that may have the same bytes. */
static void list_add(struct account_list *list, struct listed object, const struct listed *old) {
    struct arena *arena = &list->arena;
    struct listing *now = &list->now;
    if (old != NULL && slice_equal(old->bytes, object.bytes)) {
        object = *old;
    } else {
        object = (struct listed){arena_copy(arena, object.name), arena_copy(arena, object.bytes),
                                 arena_new(arena, struct account)};
        if (account_decode(object.bytes, arena, object.account) != STATUS_OK) return;
        object.account->walk = arena_new(arena, uint64_t);
    }
    now->items = array_grow(arena, now->items, now->count, &now->capacity, sizeof *now->items);
    now->items[now->count++] = object;
}

/* Resolves each role to its account, and computes the facts about all accounts. */
static void list_link(struct account_list *list) {
    list->has_password = list->has_lost_roles = false;
    for (uint32_t i = 0; i < list->now.count; i++) {
        struct account *account = list->now.items[i].account;
        list->has_password |= account->stored.size > 0;
        for (uint32_t r = 0; r < account->role_count; r++) {
            struct account_role *role = &account->roles[r];
            role->account = account_list_find(list, role->user, role->host);
            list->has_lost_roles |= role->account == NULL;
        }
    }
}

void account_list_renew(struct account_list *list, const struct schema *schema) {
    if (schema_version(schema) <= list->version) return;
    if (list->arena.used_bytes > 2 * list->built_bytes + GARBAGE_BYTES_MIN) {
        arena_reset(&list->arena);
        list->now = list->previous = (struct listing){0};
    }
    const struct listing old = list->now;
    list->now = (struct listing){list->previous.items, 0, list->previous.capacity};
    list->previous = old;
    struct schema_cursor cursor = schema_seek_object(schema, DATABASE, ACCOUNT_PREFIX);
    struct listed object = {0};
    uint32_t at = 0;
    while (schema_next_object(schema, DATABASE, &cursor, &object.name, &object.bytes) &&
           slice_has_prefix(object.name, ACCOUNT_PREFIX)) {
        int order = 1;
        while (at < old.count && (order = slice_compare(old.items[at].name, object.name)) < 0) at++;
        list_add(list, object, order == 0 ? &old.items[at++] : NULL);
    }
    list_link(list);
    if (old.count == 0) list->built_bytes = list->arena.used_bytes;
    list->version = schema_version(schema);
}

/* ---- reading the list ---- */

const struct account *account_list_at(const struct account_list *list, uint32_t place) {
    return place < list->now.count ? list->now.items[place].account : NULL;
}

const struct account *account_list_find(const struct account_list *list, struct slice user,
                                        struct slice host) {
    const struct account *account;
    for (uint32_t place = 0; (account = next_of_user(list, user, &place)) != NULL;)
        if (slice_equal_nocase(account->host, host)) break;
    return account;
}

const struct account *account_list_find_active(const struct account_list *list, struct slice user,
                                               struct slice host) {
    const struct account *account = account_list_find(list, user, host);
    return account != NULL && account->is_locked != ACCOUNT_SUSPENDED ? account : NULL;
}

const struct account *account_list_match(const struct account_list *list, struct slice user,
                                         struct slice host) {
    const struct slice users[] = {user, SLICE_EMPTY};
    const struct account *first = NULL, *account;
    for (size_t i = 0; i < ARRAY_COUNT(users); i++)
        for (uint32_t place = 0; (account = next_of_user(list, users[i], &place)) != NULL;)
            if ((first == NULL || is_before(account, first)) &&
                (slice_equal_nocase(account->host, host) ||
                 collation_like(COLLATION_ASCII_GENERAL_CI, host, account->host, '\\')))
                first = account;
    return first;
}

bool account_list_has_password(const struct account_list *list) { return list->has_password; }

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
