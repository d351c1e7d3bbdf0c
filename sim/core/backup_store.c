/* backup_store.c: the simulated backup store (backup_store.h). */
#include "sim/core/backup_store.h"

#include "base/grow.h"
#include "tool/backup/archive/store.h"

struct stored_object {
    const char *name;
    struct slice bytes;
};
struct memory_upload {
    struct upload upload;
    const char *name;
    struct buffer bytes;
};
struct memory_download {
    struct download download;
    struct slice rest;
};

static struct backup_store *store_of(const struct archive *archive) {
    return ((struct backup_store_client *)archive->context)->store;
}

static enum store_fate request_send(struct archive *archive) {
    struct backup_store_client *client = archive->context;
    return client->on_request == NULL ? STORE_SERVES : client->on_request(client);
}

static enum status status_of(struct archive *archive, enum store_fate fate) {
    return fate == STORE_SERVES ? STATUS_OK : archive_fail(archive, STATUS_UNAVAILABLE, "no reply");
}

static struct stored_object *object_find(const struct backup_store *store, const char *name) {
    for (uint32_t i = 0; i < store->count; i++)
        if (strcmp(store->objects[i].name, name) == 0) return &store->objects[i];
    return NULL;
}

static void object_remove(struct backup_store *store, const char *name) {
    struct stored_object *object = object_find(store, name);
    if (object != NULL) *object = store->objects[--store->count];
    store->change_count++;
}

static enum status upload_open(struct archive *archive, const char *name, struct upload **out) {
    struct arena *arena = store_of(archive)->arena;
    struct memory_upload *own = arena_new(arena, struct memory_upload);
    *own =
        (struct memory_upload){{archive}, arena_text(arena, slice_of_text(name)), buffer_of(arena)};
    *out = &own->upload;
    return STATUS_OK;
}

static enum status upload_write(struct upload *upload, struct slice bytes) {
    buffer_append(&CONTAINER_OF(upload, struct memory_upload, upload)->bytes, bytes);
    return STATUS_OK;
}

static enum status upload_commit(struct upload *upload) {
    const struct memory_upload *own = CONTAINER_OF(upload, struct memory_upload, upload);
    struct backup_store *store = store_of(upload->archive);
    const enum store_fate fate = request_send(upload->archive);
    if (fate != STORE_LOSES_REQUEST) {
        object_remove(store, own->name);
        store->objects = array_grow(store->arena, store->objects, store->count, &store->capacity,
                                    sizeof *store->objects);
        store->objects[store->count++] =
            (struct stored_object){own->name, buffer_slice(&own->bytes)};
    }
    return status_of(upload->archive, fate);
}

static void upload_close(struct upload *upload) { (void)upload; }

static enum status download_open(struct archive *archive, const char *name, struct download **out) {
    const enum status status = status_of(archive, request_send(archive));
    if (status != STATUS_OK) return status;
    const struct stored_object *object = object_find(store_of(archive), name);
    if (object == NULL) return archive_fail(archive, STATUS_NOT_FOUND, "%s is missing", name);
    struct memory_download *own = arena_new(store_of(archive)->arena, struct memory_download);
    *own = (struct memory_download){{archive}, object->bytes};
    *out = &own->download;
    return STATUS_OK;
}

static enum status download_read(struct download *download, uint8_t *out, size_t size,
                                 size_t *size_out) {
    struct slice *rest = &CONTAINER_OF(download, struct memory_download, download)->rest;
    *size_out = MIN(size, rest->size);
    if (*size_out > 0) memcpy(out, rest->data, *size_out);
    *rest = slice_part(*rest, *size_out, rest->size);
    return STATUS_OK;
}

static void download_close(struct download *download) { (void)download; }

static bool listing_has(const struct archive_listing *listing, struct slice name) {
    for (uint32_t i = 0; i < listing->count; i++)
        if (slice_equal(slice_of_text(listing->entries[i].name), name)) return true;
    return false;
}

static enum status folder_list(struct archive *archive, const char *folder,
                               struct listing_builder *out) {
    enum status status = status_of(archive, request_send(archive));
    const struct backup_store *store = store_of(archive);
    const size_t size = strlen(folder);
    for (uint32_t i = 0; i < store->count && status == STATUS_OK; i++) {
        const char *name = store->objects[i].name;
        if (strncmp(name, folder, size) != 0 || name[size] != '/') continue;
        const struct slice part = slice_of(name + size + 1, strcspn(name + size + 1, "/"));
        const struct archive_entry entry = {.is_folder = part.data[part.size] == '/'};
        if (!entry.is_folder || !listing_has(&out->listing, part))
            status = archive_list_add(archive, out, part, entry);
    }
    return status;
}

static enum status name_remove(struct archive *archive, const char *name) {
    const enum store_fate fate = request_send(archive);
    if (fate != STORE_LOSES_REQUEST) object_remove(store_of(archive), name);
    return status_of(archive, fate);
}

struct archive *backup_store_connect(struct backup_store_client *client) {
    static const struct store_methods methods = {.upload_open = upload_open,
                                                 .upload_write = upload_write,
                                                 .upload_commit = upload_commit,
                                                 .upload_close = upload_close,
                                                 .download_open = download_open,
                                                 .download_read = download_read,
                                                 .download_close = download_close,
                                                 .list = folder_list,
                                                 .remove = name_remove,
                                                 .remove_leftovers = name_remove};
    struct archive *archive;
    const enum status status =
        archive_open(&(struct archive_options){.location = "store"}, &archive);
    CHECK(status == STATUS_OK);
    archive->methods = &methods;
    archive->context = client;
    return archive;
}
