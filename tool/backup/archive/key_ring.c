/* key_ring.c: the keys of a backup store that is encrypted under a master key.
 *
 * Each master key yields one key of the store, and new objects get that of the current master key.
 * The object `keys-ID` is sealed with the key ID, and holds all earlier keys. So the newest master
 * key alone reads the whole store, while a retired one reads nothing that was written after it.
 */
#include <stdio.h>

#include "io/master_key.h"
#include "tool/backup/archive/store.h"

uint32_t key_ring_id(const uint8_t *key) {
    uint8_t digest[DIGEST_SHA256_BYTES];
    digest_hmac_sha256(slice_of(key, ARCHIVE_KEY_BYTES), SLICE_LITERAL("key id"), digest);
    return load_le32(digest);
}

const uint8_t *key_ring_find(const struct archive *archive, uint32_t id) {
    for (uint32_t i = 0; i < archive->key_count; i++)
        if (key_ring_id(archive->keys[i]) == id) return archive->keys[i];
    return NULL;
}

static enum status ring_add(struct archive *archive, const uint8_t *key) {
    for (uint32_t i = 0; i < archive->key_count; i++)
        if (memcmp(archive->keys[i], key, ARCHIVE_KEY_BYTES) == 0) return STATUS_OK;
    if (archive->key_count == ARCHIVE_KEYS_MAX)
        return archive_fail(archive, STATUS_TOO_LARGE,
                            "the store has had %d master keys. Use a new one for new backups.",
                            ARCHIVE_KEYS_MAX);
    memcpy(archive->keys[archive->key_count++], key, ARCHIVE_KEY_BYTES);
    return STATUS_OK;
}

enum status key_ring_read_source(struct archive *archive) {
    struct master_keys masters;
    static_assert(sizeof masters.keys <= sizeof archive->keys, "the keys of a source fit");
    if (!master_keys_read(archive->master_key, "tessera backups", &masters))
        return archive_fail(archive, STATUS_DENIED, "%s", masters.error);
    memcpy(archive->keys, masters.keys, sizeof masters.keys);
    archive->key_count = masters.count;
    master_keys_wipe(&masters);
    return STATUS_OK;
}

struct ring_name {
    char text[sizeof KEY_RING_PREFIX + 8];
};

static struct ring_name name_of(const uint8_t *key) {
    struct ring_name name;
    snprintf(name.text, sizeof name.text, KEY_RING_PREFIX "%08x", key_ring_id(key));
    return name;
}

static enum status ring_load(struct archive *archive, struct ring_name name) {
    struct archive_reader *reader;
    enum status status = archive_reader_open(archive, name.text, &reader);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    struct slice keys = SLICE_EMPTY;
    status = archive_read(reader, &keys); /* All keys fit into one block. */
    for (size_t i = 0; status == STATUS_OK && i < keys.size / ARCHIVE_KEY_BYTES; i++)
        status = ring_add(archive, keys.data + i * ARCHIVE_KEY_BYTES);
    archive_reader_close(reader);
    return status;
}

enum status key_ring_refresh(struct archive *archive) {
    enum status status = key_ring_read_source(archive);
    for (uint32_t i = 0, count = archive->key_count; status == STATUS_OK && i < count; i++) {
        const struct ring_name name = name_of(archive->keys[i]);
        status = ring_load(archive, name);
        /* The caller would take the object that it reads for damaged, although that is intact. */
        if (status == STATUS_CORRUPT || status == STATUS_UNSUPPORTED)
            return archive_fail(archive, STATUS_DENIED,
                                "cannot read the earlier keys in %s/%s. Restore that object. Or "
                                "delete it, and add the earlier master keys as further lines.",
                                archive->location, name.text);
    }
    return status;
}

enum status archive_save_keys(struct archive *archive) {
    if (archive->master_key == NULL || archive->key_count == 1) return STATUS_OK;
    enum status status = key_ring_refresh(archive);
    if (status != STATUS_OK) return status;
    const struct ring_name name = name_of(archive->keys[0]);
    return archive_put(archive, name.text,
                       slice_of(archive->keys, archive->key_count * sizeof archive->keys[0]));
}
