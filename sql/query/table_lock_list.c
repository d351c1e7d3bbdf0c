/* table_lock_list.c: a SQL daemon's index of the table locks in the newest dictionary.
 *
 *     database name --> the lock objects with a lock in that database --> binary search by table
 *
 * One account can hold millions of locks on its own tables, which must not slow the others down.
 *
 *   (TABLE-LOCK-LIST-1) A search looks only at the sessions that have a lock in its database.
 *   (TABLE-LOCK-LIST-2) A lock object is decoded once. A new dictionary version only compares its
 *       bytes, and links it again.
 */
#include "sql/query/table_lock_private.h"

#include "base/slice_map.h"
#include "sql/catalog/catalog.h"

#define OWNER_BYTES 12 /* An object begins with its owner (table_lock_object.c). */

/* The decoded locks of one session. The struct, its arrays and its bytes are one allocation. */
struct lock_object {
    size_t size;
    struct slice bytes;
    uint32_t version; /* The last dictionary version in which the object was found. */
    struct table_lock_owner owner;
    uint8_t stage, has_lapsed;
    /* A copy has replaced the table. Writers wait until the owner releases the lock, which it does
     * when all SQL daemons know the copy. One that still read the old table would miss their
     * rows. */
    bool is_replaced;
    uint64_t changed_table_id;
    uint32_t changed_version, ticket;
    struct table_access *items; /* A result of table_accesses_sort. */
    uint32_t count, database_count;
    uint32_t *database_starts;        /* The index of the first item of each database. */
    const struct table_access *write; /* One of the items that lock for writing, or NULL. */
};

struct lock_link {
    const struct lock_link *next;
    const struct lock_object *object;
    const struct table_access *access; /* The lock for which the object is in this chain. */
};

struct table_lock_list {
    struct chunk_source *source;
    uint32_t version;         /* The dictionary version that the index describes, or 0. */
    struct slice_map objects; /* Maps the first OWNER_BYTES to a struct lock_object. */
    struct arena link_arena;
    struct slice_map by_database; /* Maps a database name to the first struct lock_link. */
    /* The objects with the global read lock, and those with a lock for writing. */
    const struct lock_link *global, *writers;
};

struct table_lock_list *table_lock_list_open(struct arena *arena, struct chunk_source *source,
                                             uint64_t seed) {
    struct table_lock_list *list = arena_new(arena, struct table_lock_list);
    list->source = source;
    slice_map_open(&list->objects, source, seed);
    slice_map_open(&list->by_database, source, seed);
    arena_open(&list->link_arena, source, 0);
    return list;
}

/* Frees the objects that were not found in the dictionary version `version`. */
static void objects_sweep(struct table_lock_list *list, uint32_t version) {
    struct slice key;
    uint32_t cursor = 0;
    for (struct lock_object *object; (object = slice_map_next(&list->objects, &cursor, &key));) {
        if (object->version == version) continue;
        slice_map_remove(&list->objects, key);
        list->source->give(list->source, object, object->size);
    }
}

void table_lock_list_close(struct table_lock_list *list) {
    slice_map_close(&list->by_database);
    objects_sweep(list, 0);
    slice_map_close(&list->objects);
    arena_close(&list->link_arena);
}

/* ---- decoding ---- */

static struct reader head_read(struct slice bytes, struct lock_object *object) {
    struct reader reader = reader_of(bytes);
    object->owner.incarnation = reader_u32(&reader);
    object->owner.session_id = reader_u64(&reader);
    object->stage = reader_u8(&reader);
    if (object->stage == LOCK_SEALED_UNTIL_CHANGE) {
        object->changed_table_id = reader_u64(&reader);
        object->changed_version = reader_u32(&reader);
    }
    if (object->stage == LOCK_RESERVED) object->ticket = reader_u32(&reader);
    return reader;
}

static bool access_read(struct reader *reader, struct table_access *access_out) {
    if (reader_left(reader) == 0) return false;
    access_out->mode = (enum table_lock_mode)reader_u8(reader);
    access_out->database = reader_slice(reader);
    access_out->table = reader_slice(reader);
    return !reader->failed;
}

static struct lock_object *object_decode(struct chunk_source *source, struct slice bytes) {
    struct lock_object head = {0};
    struct table_access access;
    struct reader reader = head_read(bytes, &head);
    while (access_read(&reader, &access)) head.count++;
    head.size = sizeof head + head.count * (sizeof access + sizeof(uint32_t)) + bytes.size;
    struct lock_object *object = source->take(source, head.size);
    *object = head;
    object->items = (struct table_access *)(object + 1);
    object->database_starts = (uint32_t *)(object->items + head.count);
    object->bytes =
        slice_of(memcpy(object->database_starts + head.count, bytes.data, bytes.size), bytes.size);
    reader = head_read(object->bytes, object);
    for (uint32_t i = 0; access_read(&reader, &access); i++) object->items[i] = access;
    for (uint32_t i = 0; i < object->count; i++) {
        if (object->items[i].mode == TABLE_LOCK_WRITE) object->write = &object->items[i];
        if (i == 0 || !slice_equal(object->items[i - 1].database, object->items[i].database))
            object->database_starts[object->database_count++] = i;
    }
    return object;
}

/* ---- following the dictionary (TABLE-LOCK-LIST-2) ---- */

static struct lock_object *object_find_or_add(struct table_lock_list *list, struct slice bytes) {
    struct lock_object *old = slice_map_find(&list->objects, slice_part(bytes, 0, OWNER_BYTES));
    if (old != NULL && slice_equal(old->bytes, bytes)) return old;
    struct lock_object *object = object_decode(list->source, bytes);
    slice_map_put(&list->objects, slice_part(object->bytes, 0, OWNER_BYTES), object);
    if (old != NULL) list->source->give(list->source, old, old->size);
    return object;
}

static struct lock_link *link_make(struct table_lock_list *list, const struct lock_object *object,
                                   const struct table_access *access,
                                   const struct lock_link *next) {
    struct lock_link *link = arena_new(&list->link_arena, struct lock_link);
    *link = (struct lock_link){next, object, access};
    return link;
}

static void object_link(struct table_lock_list *list, const struct lock_object *object) {
    if (object->write != NULL)
        list->writers = link_make(list, object, object->write, list->writers);
    for (uint32_t i = 0; i < object->database_count; i++) {
        const struct table_access *first = &object->items[object->database_starts[i]];
        if (first->mode == TABLE_LOCK_ALL_READ) {
            list->global = link_make(list, object, first, list->global);
        } else {
            struct lock_link *link = link_make(list, object, first, NULL);
            link->next = slice_map_put(&list->by_database, first->database, link);
        }
    }
}

static void list_follow(struct table_lock_list *list, const struct schema *schema) {
    const struct slice prefix = SLICE_LITERAL(TABLE_LOCK_PREFIX);
    struct schema_cursor cursor = schema_seek_object(schema, SYSTEM_DATABASE, prefix);
    struct slice name, bytes;
    slice_map_close(&list->by_database);
    if (list->link_arena.used_bytes > 0) arena_reset(&list->link_arena);
    list->version = schema_version(schema);
    list->global = list->writers = NULL;
    while (schema_next_object(schema, SYSTEM_DATABASE, &cursor, &name, &bytes) &&
           slice_equal(slice_part(name, 0, MIN(prefix.size, name.size)), prefix)) {
        if (bytes.size < OWNER_BYTES) continue;
        struct lock_object *object = object_find_or_add(list, bytes);
        object->version = list->version;
        if (object->stage == LOCK_SEALED_UNTIL_CHANGE) {
            const struct table *table = schema_table_by_id(schema, object->changed_table_id);
            object->is_replaced = table == NULL;
            object->has_lapsed =
                table == NULL || table->definition->schema_version != object->changed_version;
        }
        object_link(list, object);
    }
    objects_sweep(list, list->version);
}

static const struct table_lock_list *list_of(struct session *session) {
    struct table_lock_list *list = session->server->table_locks;
    const struct schema *schema = schema_current(session_cluster(session));
    if (schema != NULL && list->version != schema_version(schema)) list_follow(list, schema);
    return list;
}

bool table_locks_exist(struct session *session) { return list_of(session)->objects.count > 0; }

/* ---- the locks of other sessions (TABLE-LOCK-LIST-1) ---- */

struct table_lock_search table_lock_search(struct session *session,
                                           const struct table_access *access) {
    const struct table_lock_list *list = list_of(session);
    struct table_lock_search search = {.access = *access,
                                       .schema = schema_current(session_cluster(session))};
    if (access->mode == TABLE_LOCK_ALL_READ) {
        search.certain = list->writers;
        return search;
    }
    search.in_database = slice_map_find(&list->by_database, access->database);
    if (access->mode == TABLE_LOCK_WRITE) search.certain = list->global;
    return search;
}

/* Returns the next object of the search, with its conflicting access or NULL in *access_out. */
static const struct lock_object *search_step(struct table_lock_search *search,
                                             const struct table_access **access_out) {
    const struct lock_link *link = search->in_database;
    if (link != NULL) {
        const struct table_access *found =
            table_accesses_find(link->object->items, link->object->count, &search->access);
        *access_out =
            found != NULL && table_accesses_conflict(found, &search->access) ? found : NULL;
        search->in_database = link->next;
        return link->object;
    }
    link = search->certain;
    if (link == NULL) return NULL;
    *access_out = link->access;
    search->certain = link->next;
    return link->object;
}

static bool is_frozen(const struct schema *schema, const struct table_access *access) {
    const struct table *table =
        schema == NULL ? NULL : schema_table(schema, access->database, access->table);
    return table != NULL && (table->definition->options & TABLE_FROZEN) != 0;
}

static bool owners_are_equal(struct table_lock_owner a, struct table_lock_owner b) {
    return a.incarnation == b.incarnation && a.session_id == b.session_id;
}

bool table_lock_next(const struct session *session, struct table_lock_search *search,
                     struct table_lock *lock_out) {
    const struct table_lock_owner own = {session->table_locks->incarnation, session->id};
    const struct table_access *access;
    for (const struct lock_object *object; (object = search_step(search, &access)) != NULL;) {
        if (access == NULL || owners_are_equal(object->owner, own)) continue;
        *lock_out = (struct table_lock){
            .owner = object->owner,
            .access = *access,
            .stage = (enum lock_stage)object->stage,
            .ticket = object->ticket,
            .has_lapsed = object->has_lapsed,
            .is_copying =
                object->has_lapsed && (object->is_replaced || is_frozen(search->schema, access))};
        return true;
    }
    return false;
}

bool table_lock_remains(struct session *session, const struct table_lock *like,
                        const struct table_access *wanted) {
    struct table_lock_search search = table_lock_search(session, wanted);
    for (struct table_lock lock; table_lock_next(session, &search, &lock);)
        if (owners_are_equal(lock.owner, like->owner))
            return lock.stage == like->stage && lock.ticket == like->ticket &&
                   lock.has_lapsed == like->has_lapsed && lock.is_copying == like->is_copying;
    return false;
}

/* ---- the session's own locks ---- */

static const struct lock_object *own_object(struct session *session) {
    uint8_t key[OWNER_BYTES];
    store_le32(key, session->table_locks->incarnation);
    store_le64(key + sizeof(uint32_t), session->id);
    return slice_map_find(&list_of(session)->objects, slice_of(key, sizeof key));
}

struct metadata_objects table_lock_own_list(struct session *session) {
    const struct lock_object *object = own_object(session);
    if (object == NULL) return (struct metadata_objects){0};
    return (struct metadata_objects){.items = object->items, .count = object->count};
}

uint8_t table_lock_own_mode(struct session *session, const struct table_access *access) {
    const struct lock_object *object = own_object(session);
    if (object == NULL || object->has_lapsed || object->stage == LOCK_RESERVED) return 0;
    const struct table_access *found = table_accesses_find(object->items, object->count, access);
    return found == NULL || found->mode == TABLE_LOCK_ALL_READ ? 0 : (uint8_t)found->mode;
}
