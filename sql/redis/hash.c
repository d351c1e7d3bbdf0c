/* hash.c: a hash in memory, and its packed form in the keyspace.
 *
 *     packed:  | varint size | name | varint size | value | ..     the fields in order of insertion
 *
 * Clients usually ask for fields in the order in which they wrote them, so a search begins after
 * the field that the last one has found. A large hash gets an index once it is searched repeatedly.
 */
#include "base/grow.h"
#include "sql/redis/private.h"

#define UNINDEXED_FIELDS_MAX   64
#define UNINDEXED_SEARCHES_MAX 4

/* ---- searching ---- */

/* The index stores a place plus 1, because the fields move when they grow. */
static void index_add(struct redis_hash *hash, uint32_t place) {
    slice_map_put(hash->index, hash->fields[place].name, (void *)((uintptr_t)place + 1));
}

static void index_open(struct redis_group *group, struct redis_hash *hash) {
    hash->index = arena_new(group->arena, struct slice_map);
    slice_map_open(hash->index, &group->source, random_u64(&group->session->random));
    for (uint32_t i = 0; i < hash->count; i++) {
        index_add(hash, i);
        waiter_count(group->waiter, REDIS_ITEM_WORK + hash->fields[i].name.size);
    }
}

/* Finds a field, even if it has been deleted. */
static struct redis_field *search(struct redis_group *group, struct redis_hash *hash,
                                  struct slice name) {
    /* One command may search a million times, so a KILL makes the remaining searches free. */
    if (waiter_must_stop(group->waiter) && !redis_goes_on(group)) return NULL;
    if (hash->count > UNINDEXED_FIELDS_MAX && hash->index == NULL && !hash->ignores_case &&
        hash->search_count++ >= UNINDEXED_SEARCHES_MAX)
        index_open(group, hash);
    if (hash->index != NULL) {
        const uintptr_t place = (uintptr_t)slice_map_find(hash->index, name);
        waiter_count(group->waiter, REDIS_ITEM_WORK + name.size);
        return place == 0 ? NULL : &hash->fields[place - 1];
    }
    waiter_count(group->waiter, hash->count * (1 + name.size / 16) + name.size);
    for (uint32_t left = hash->count; left > 0; left--) {
        if (hash->next >= hash->count) hash->next = 0;
        struct redis_field *field = &hash->fields[hash->next++];
        if (slice_equal(field->name, name) ||
            (hash->ignores_case && slice_equal_nocase(field->name, name)))
            return field;
    }
    return NULL;
}

struct redis_field *redis_hash_find(struct redis_group *group, struct redis_hash *hash,
                                    struct slice name) {
    struct redis_field *field = search(group, hash, name);
    return field != NULL && field->is_present ? field : NULL;
}

/* ---- changing ---- */

static struct redis_field *append(struct redis_group *group, struct redis_hash *hash,
                                  struct slice name) {
    hash->fields =
        array_grow(group->arena, hash->fields, hash->count, &hash->capacity, sizeof *hash->fields);
    hash->fields[hash->count] = (struct redis_field){.name = name};
    if (hash->index != NULL) index_add(hash, hash->count);
    return &hash->fields[hash->count++];
}

bool redis_hash_add_absent(struct redis_group *group, struct redis_hash *hash, struct slice name) {
    if (search(group, hash, name) != NULL) return false;
    append(group, hash, arena_copy(group->arena, name));
    return true;
}

static size_t packed_size(const struct redis_field *field) {
    if (!field->is_present) return 0;
    return varint_size(field->name.size) + field->name.size + varint_size(field->value.size) +
           field->value.size;
}

bool redis_hash_put(struct redis_group *group, struct redis_entry *entry, struct slice name,
                    struct slice value) {
    struct redis_hash *hash = entry->hash;
    struct redis_field *field = search(group, hash, name);
    if (field == NULL) field = append(group, hash, name);
    const bool is_new = !field->is_present;
    if (hash->split != NULL) hash->split->bytes -= MIN(packed_size(field), hash->split->bytes);
    field->value = value;
    field->is_present = field->is_changed = true;
    if (hash->split != NULL) hash->split->bytes += packed_size(field);
    hash->present_count += is_new;
    hash->is_changed = entry->is_dirty = true;
    entry->type = REDIS_HASH_TYPE;
    return is_new;
}

bool redis_hash_remove(struct redis_group *group, struct redis_entry *entry, struct slice name) {
    struct redis_hash *hash = entry->hash;
    struct redis_field *field = redis_hash_find(group, hash, name);
    if (field == NULL) return false;
    if (hash->split != NULL) hash->split->bytes -= MIN(packed_size(field), hash->split->bytes);
    field->is_present = false;
    field->is_changed = hash->is_changed = entry->is_dirty = true;
    hash->present_count -= hash->present_count > 0; /* SQL may have falsified a header. */
    return true;
}

/* ---- the packed form ---- */

/* Returns NULL if the bytes are not a packed hash, or the attempt has failed for lack of memory. */
static struct redis_hash *unpack(struct redis_group *group, struct slice packed) {
    struct reader reader = reader_of(packed);
    uint32_t count = 0;
    for (; reader_left(&reader) > 0; count++) {
        (void)reader_slice(&reader);
        (void)reader_slice(&reader);
        waiter_count(group->waiter, 8);
    }
    if (reader.failed) return NULL;
    if (count > UNINDEXED_FIELDS_MAX && !redis_has_room(group, count * sizeof(struct redis_field)))
        return NULL;
    struct redis_field *fields = arena_alloc(group->arena, count * sizeof *fields);
    reader = reader_of(packed);
    for (uint32_t i = 0; i < count; i++) {
        const struct slice name = reader_slice(&reader);
        fields[i] = (struct redis_field){name, reader_slice(&reader), .is_present = true};
        waiter_count(group->waiter, sizeof *fields);
    }
    struct redis_hash *hash = arena_alloc(group->arena, sizeof *hash);
    *hash = (struct redis_hash){
        .fields = fields, .count = count, .capacity = count, .present_count = count};
    return hash;
}

struct redis_hash *redis_hash_of(struct redis_group *group, struct redis_entry *entry) {
    if (redis_refuses_type(group, entry, REDIS_HASH_TYPE)) return NULL;
    if (entry->hash == NULL) entry->hash = unpack(group, entry->value);
    if (entry->hash == NULL)
        redis_reply_error(group, "ERR SQL has written a value to " REDIS_KEYSPACE
                                 " that is not a valid hash; delete the key");
    return entry->hash;
}

static uint8_t *put_sized(struct redis_group *group, uint8_t *at, struct slice bytes) {
    at = varint_write(at, bytes.size);
    if (bytes.size > 0) memcpy(at, bytes.data, bytes.size);
    waiter_count(group->waiter, 8 + bytes.size);
    return at + bytes.size;
}

uint64_t redis_hash_bytes(struct redis_group *group, const struct redis_hash *hash) {
    if (hash->split != NULL) return hash->split->bytes;
    uint64_t size = 0;
    waiter_count(group->waiter, hash->count);
    for (uint32_t i = 0; i < hash->count; i++) size += packed_size(&hash->fields[i]);
    return size;
}

void redis_hash_pack(struct redis_group *group, struct redis_entry *entry) {
    struct redis_hash *hash = entry->hash;
    if (entry->type != REDIS_HASH_TYPE || hash == NULL || !hash->is_changed || hash->split != NULL)
        return;
    const struct redis_field *const end = hash->fields + hash->count;
    const size_t size = redis_hash_bytes(group, hash);
    if (!redis_has_room(group, size)) return;
    uint8_t *at = arena_alloc(group->arena, size);
    entry->value = slice_of(at, size);
    for (const struct redis_field *field = hash->fields; field < end; field++)
        if (field->is_present)
            at = put_sized(group, put_sized(group, at, field->name), field->value);
    hash->is_changed = false;
}
