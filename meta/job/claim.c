/* claim.c: decides which DDL requests may run beside the schema change jobs in progress.
 *
 * This is conservative two-phase locking (Bernstein, Hadzilacos and Goodman, "Concurrency Control
 * and Recovery in Database Systems", section 3.4). A request claims (locks) all names that it
 * depends on before it starts, and a job keeps its claims until it ends. Jobs therefore never wait
 * for each other once they have started. Claims are derived from the job, so they need not be
 * stored.
 *
 *     request                  exclusive                        shared
 *     any job                  its tables, their constraints    their parents, the databases of all
 *                                                               these, and the whole dictionary
 *     DROP and RENAME TABLE    old and new names, constraints   the parents
 *     CREATE and DROP TRIGGER                                   its table
 *     CREATE and ALTER VIEW    its name
 *     DROP DATABASE            the database
 *     a table lock             a locked database or dictionary  the locked tables
 *
 *   (CLAIM-1) A job writes back definitions that it read when it began. That is safe because no
 *       other request changes them meanwhile. Renaming a parent or its columns rewrites the
 *       children, so the job of a child claims its parents.
 *   (CLAIM-2) A SQL daemon checks a new definition against its parents and against the constraint
 *       names of other tables. If one of these names has changed since the dictionary version of
 *       that check, the request is refused with OLD_SCHEMA and the daemon checks again.
 *   (CLAIM-3) A claim is a hash of the name. A collision only causes a needless wait or check. The
 *       hash has a random seed, so that no account can choose a name that blocks another's table.
 *       The registration nonce would not do, because the binlog's UUID reveals it.
 *   (CLAIM-4) The versions of names share the slots of a small table, which one statement with many
 *       constraints can fill. So a name counts as changed only if its database has changed too.
 *       Otherwise one account could make the DDL of all others check again without end.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "base/hash.h"
#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "row/table/object_name.h"

/* database_versions is cleared when it holds this many dropped databases. */
#define DROPPED_DATABASES_MAX 4096

enum claim_space { OF_DICTIONARY, OF_DATABASE, OF_TABLE, OF_CHECK, OF_FOREIGN_KEY };

/* A set of claims (locks on names) under construction. */
struct claimant {
    const struct meta_dictionary *dictionary;
    uint64_t seed;
    struct arena *arena;
    struct claims claims;
    uint32_t capacity;
};

static struct claimant claimant_of(const struct controller *controller, struct arena *arena) {
    return (struct claimant){.dictionary = &controller->state.dictionary,
                             .seed = controller->options.seed,
                             .arena = arena};
}

/* A name to lock. `name` is empty for a database, and both are for the whole dictionary. */
struct claimed {
    enum claim_space space;
    struct slice database, name;
};

static void claim_push(struct claimant *claimant, struct claim one) {
    struct claims *claims = &claimant->claims;
    claims->items = array_grow(claimant->arena, claims->items, claims->count, &claimant->capacity,
                               sizeof *claims->items);
    claims->items[claims->count++] = one;
}

static void claim(struct claimant *claimant, struct claimed claimed, uint8_t flags) {
    uint64_t database = hash_bytes_seeded(claimed.database, claimant->seed);
    uint64_t key = hash_bytes_seeded(claimed.name, hash_pair(database, claimed.space));
    claim_push(claimant, (struct claim){key, database, flags});
}

static int claim_order(const void *a, const void *b) {
    uint64_t first = ((const struct claim *)a)->key, second = ((const struct claim *)b)->key;
    return (first > second) - (first < second);
}

/* Sorts the name locks, and merges those on the same name. */
static struct claims claimant_finish(struct claimant *claimant) {
    struct claims claims = claimant->claims;
    uint32_t count = 0;
    if (claims.count > 0) qsort(claims.items, claims.count, sizeof *claims.items, claim_order);
    for (uint32_t i = 0; i < claims.count; i++) {
        if (count > 0 && claims.items[count - 1].key == claims.items[i].key)
            claims.items[count - 1].flags |= claims.items[i].flags;
        else
            claims.items[count++] = claims.items[i];
    }
    claims.count = count;
    return claims;
}

/* ---- the names to lock for a table ---- */

/* Constraint names are compared without regard to the case of ASCII letters. */
static void claim_constraint(struct claimant *claimant, enum claim_space space,
                             struct slice database, struct slice name) {
    uint8_t *lower = arena_alloc(claimant->arena, name.size + 1);
    for (size_t i = 0; i < name.size; i++) {
        bool is_upper = name.data[i] >= 'A' && name.data[i] <= 'Z';
        lower[i] = is_upper ? (uint8_t)(name.data[i] + 32) : name.data[i];
    }
    claim(claimant, (struct claimed){space, database, slice_of(lower, name.size)},
          CLAIM_EXCLUSIVE | CLAIM_CHECKED);
}

/* Locks the tables that a definition's foreign keys reference, and its constraint names. */
static void claim_constraints(struct claimant *claimant, struct slice database,
                              struct slice bytes) {
    struct table_definition table;
    /* A malformed definition needs no locks, because its request is refused. */
    if (table_read_constraints(bytes, claimant->arena, &table) != STATUS_OK) return;
    for (uint32_t i = 0; i < table.check_count; i++)
        claim_constraint(claimant, OF_CHECK, database, table.checks[i].name);
    for (uint32_t i = 0; i < table.foreign_key_count; i++) {
        const struct foreign_key_definition *key = &table.foreign_keys[i];
        claim_constraint(claimant, OF_FOREIGN_KEY, database, key->name);
        claim(claimant, (struct claimed){OF_TABLE, key->database, key->table}, CLAIM_CHECKED);
        claim(claimant, (struct claimed){OF_DATABASE, key->database, SLICE_EMPTY}, CLAIM_CHECKED);
    }
}

/* Locks a table's name and constraint names, and takes shared locks on its database and parents. */
static void claim_table(struct claimant *claimant, struct slice database, struct slice name) {
    const struct meta_table *table = dictionary_table(claimant->dictionary, database, name);
    claim(claimant, (struct claimed){OF_TABLE, database, name}, CLAIM_EXCLUSIVE);
    claim(claimant, (struct claimed){OF_DATABASE, database, SLICE_EMPTY}, 0);
    claim(claimant, (struct claimed){OF_DICTIONARY, SLICE_EMPTY, SLICE_EMPTY}, 0);
    if (table != NULL) claim_constraints(claimant, database, table->definition_bytes);
}

static void claim_definition(struct claimant *claimant, struct slice bytes) {
    struct table_head head;
    if (bytes.size == 0 || table_read_head(bytes, &head) != STATUS_OK) return;
    claim_table(claimant, head.database, head.name);
    claim_constraints(claimant, head.database, bytes);
}

static void claim_renames(struct claimant *claimant, struct slice renames) {
    struct reader reader = reader_of(renames);
    struct pack_rename rename;
    while (unpack_rename(&reader, &rename)) {
        const struct meta_table *table =
            dictionary_table(claimant->dictionary, rename.database, rename.name);
        claim_table(claimant, rename.database, rename.name);
        claim_table(claimant, rename.new_database, rename.new_name);
        if (table != NULL)
            claim_constraints(claimant, rename.new_database, table->definition_bytes);
    }
}

struct claims claims_of_job(const struct controller *controller, const struct schema_job *job,
                            struct arena *arena) {
    struct claimant claimant = claimant_of(controller, arena);
    claim_definition(&claimant, job->current);
    claim_definition(&claimant, job->target);
    claim_definition(&claimant, job->partitioned);
    claim_renames(&claimant, job->rename);
    return claimant_finish(&claimant);
}

/* ---- the names to lock for a DDL request ---- */

static void claim_partitioned(struct claimant *claimant, struct slice request) {
    struct reader reader = reader_of(request);
    const struct meta_table *table = map_find(&claimant->dictionary->tables, reader_u32(&reader));
    if (table != NULL) claim_table(claimant, table->database, table->name);
}

/* Locks the names in a table lock request, so that it is not granted during a schema change. */
static void claim_locked(struct claimant *claimant, struct slice names) {
    struct reader reader = reader_of(names);
    while (!reader.failed && reader_left(&reader) > 0) {
        struct slice database = reader_slice(&reader);
        struct slice name = reader_slice(&reader);
        enum claim_space space = database.size > 0 ? OF_DATABASE : OF_DICTIONARY;
        if (name.size > 0)
            claim(claimant, (struct claimed){OF_TABLE, database, name}, 0);
        else
            claim(claimant, (struct claimed){space, database, name}, CLAIM_EXCLUSIVE | CLAIM_WIDE);
    }
}

static void claim_request(struct claimant *claimant, const struct ddl *ddl) {
    struct slice view;
    switch ((enum ddl_kind)ddl->ddl_kind) {
    case DDL_CREATE_TABLE:
    case DDL_ALTER_TABLE:
    case DDL_REBUILD_TABLE:
        claim_table(claimant, ddl->database, ddl->name);
        claim_constraints(claimant, ddl->database, ddl->definition);
        claim_renames(claimant, ddl->rename);
        return;
    case DDL_REVIVE_TABLE:
        claim_table(claimant, ddl->database, ddl->name);
        claim_constraints(claimant, ddl->database, ddl_definition_of(ddl));
        return;
    case DDL_EXCHANGE_PARTITION:
        claim_table(claimant, ddl->database, ddl->name);
        claim_partitioned(claimant, ddl->definition);
        return;
    case DDL_TRUNCATE_TABLE:
    case DDL_DROP_TABLE: claim_table(claimant, ddl->database, ddl->name); return;
    case DDL_RENAME_TABLE: claim_renames(claimant, ddl->definition); return;
    case DDL_DROP_DATABASE:
        claim(claimant, (struct claimed){OF_DATABASE, ddl->database, SLICE_EMPTY},
              CLAIM_EXCLUSIVE | CLAIM_WIDE);
        return;
    case DDL_ADD_OBJECT:
    case DDL_PUT_OBJECT:
        if (object_is_view(ddl->name, &view))
            claim(claimant, (struct claimed){OF_TABLE, ddl->database, view}, CLAIM_EXCLUSIVE);
        return;
    case DDL_REQUIRE_TABLE:
        claim(claimant, (struct claimed){OF_TABLE, ddl->database, ddl->name}, 0);
        return;
    case DDL_LIST:
    case DDL_CREATE_DATABASE:
    case DDL_DROP_OBJECT:
    case DDL_FILLED:
    case DDL_UNFILLABLE: return;
    }
}

struct claims claims_of_request(const struct controller *controller, const struct ddl *ddl,
                                struct arena *arena) {
    struct claimant claimant = claimant_of(controller, arena);
    struct ddl_parts parts = ddl_parts_of(ddl);
    struct ddl part;
    while (ddl_parts_next(&parts, &part)) claim_request(&claimant, &part);
    claim_renames(&claimant, ddl->rename);
    claim_locked(&claimant, ddl->locked_names);
    return claimant_finish(&claimant);
}

/* ---- conflicts ---- */

/* Searches the longer list for each lock of the shorter, so that one huge DDL slows no others. */
const struct claim *claims_conflict(const struct claims *wanted, const struct claims *held) {
    const struct claims *shorter = wanted->count <= held->count ? wanted : held;
    const struct claims *longer = shorter == wanted ? held : wanted;
    for (uint32_t i = 0; i < shorter->count; i++) {
        const struct claim *one = &shorter->items[i];
        const struct claim *other =
            bsearch(one, longer->items, longer->count, sizeof *longer->items, claim_order);
        if (other != NULL && ((one->flags | other->flags) & CLAIM_EXCLUSIVE) != 0)
            return shorter == wanted ? one : other;
    }
    return NULL;
}

void claims_add_wide(struct claims *to, const struct claims *from, struct arena *arena) {
    struct claimant claimant = {.arena = arena, .claims = *to, .capacity = to->count};
    for (uint32_t i = 0; i < from->count; i++) {
        struct claims one = {&from->items[i], 1};
        if ((one.items->flags & CLAIM_WIDE) != 0 && claims_conflict(&one, to) == NULL)
            claim_push(&claimant, *one.items);
    }
    if (claimant.claims.count > to->count) *to = claimant_finish(&claimant);
}

/* ---- detecting names that changed after a SQL daemon validated its request ---- */

static void database_note_change(struct ddl_state *ddl_state, uint64_t database, uint32_t version) {
    uint32_t *known = map_find(&ddl_state->database_versions, database);
    if (known == NULL) {
        known = arena_new(&ddl_state->versions_arena, uint32_t);
        map_put(&ddl_state->database_versions, database, known);
    }
    *known = version;
}

void claims_note_change(struct controller *controller, const struct claims *claims,
                        uint32_t version) {
    struct ddl_state *ddl_state = controller->ddl_state;
    /* Bound the map's size by clearing it when many of its databases have been dropped. */
    if (ddl_state->database_versions.count >
        controller->state.dictionary.databases.count + DROPPED_DATABASES_MAX)
        claims_forget_changes(ddl_state, version);
    for (uint32_t i = 0; i < claims->count; i++) {
        const struct claim *one = &claims->items[i];
        if ((one->flags & CLAIM_EXCLUSIVE) == 0) continue;
        ddl_state->name_versions[one->key % NAME_VERSION_COUNT] = version;
        database_note_change(ddl_state, one->database, version);
    }
}

void claims_forget_changes(struct ddl_state *ddl_state, uint32_t version) {
    for (uint32_t i = 0; i < NAME_VERSION_COUNT; i++) ddl_state->name_versions[i] = version;
    map_close(&ddl_state->database_versions);
    arena_reset(&ddl_state->versions_arena);
    ddl_state->forgotten_version = version;
}

bool claims_have_changed(const struct ddl_state *ddl_state, const struct claims *claims,
                         uint32_t since_version) {
    for (uint32_t i = 0; i < claims->count; i++) {
        const struct claim *one = &claims->items[i];
        if ((one->flags & CLAIM_CHECKED) == 0 ||
            ddl_state->name_versions[one->key % NAME_VERSION_COUNT] <= since_version)
            continue;
        const uint32_t *known = map_find(&ddl_state->database_versions, one->database);
        if ((known != NULL ? *known : ddl_state->forgotten_version) > since_version) return true;
    }
    return false;
}
