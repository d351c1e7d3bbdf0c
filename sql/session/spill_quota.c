/* spill_quota.c: the server's spill files, charged to the quota of one session.
 *
 * A file is charged until it is closed, so a sorted result counts for as long as its client has not
 * read it. The total follows the free space of the disk, which is why each write asks for it again.
 */
#include "sql/session/session.h"

struct charged_file {
    struct spill_file *file;
    uint64_t bytes;
};

static struct session *session_of(struct spill_files *files) {
    return CONTAINER_OF(files, struct session, memory.charged_files);
}

static struct charged_file *charged_of(struct spill_file *file) {
    return (struct charged_file *)(void *)file;
}

static bool fits(struct session *session, enum quota_resource resource, uint64_t amount) {
    const enum quota_verdict verdict = quota_check(&session->quota, resource, amount);
    if (verdict != QUOTA_FITS) memory_note_quota(session, resource, verdict);
    return verdict == QUOTA_FITS;
}

static enum status charged_open(struct spill_files *own, struct spill_file **file_out) {
    struct session *session = session_of(own);
    struct spill_files *files = session->server->options.spill_files;
    struct chunk_source *source = session_source(session);
    struct spill_file *file;
    if (!fits(session, QUOTA_SPILL_FILES, 1)) return STATUS_FULL;
    enum status status = files->open(files, &file);
    if (status != STATUS_OK) return status;
    quota_charge(&session->quota, QUOTA_SPILL_FILES, 1);
    struct charged_file *charged = source->take(source, sizeof *charged);
    *charged = (struct charged_file){.file = file};
    *file_out = (struct spill_file *)(void *)charged;
    return STATUS_OK;
}

static enum status charged_write(struct spill_files *own, struct spill_file *file,
                                 const struct spill_piece *pieces, uint32_t count) {
    struct session *session = session_of(own);
    struct spill_files *files = session->server->options.spill_files;
    struct charged_file *charged = charged_of(file);
    const uint64_t more = spill_size_after(charged->bytes, pieces, count) - charged->bytes;
    if (more == 0) return files->write(files, charged->file, pieces, count);
    if (files->capacity != NULL)
        quota_set_total(session->server, QUOTA_SPILL_BYTES, files->capacity(files));
    if (!fits(session, QUOTA_SPILL_BYTES, more)) return STATUS_FULL;
    quota_charge(&session->quota, QUOTA_SPILL_BYTES, more);
    charged->bytes += more;
    return files->write(files, charged->file, pieces, count);
}

static enum status charged_read(struct spill_files *own, struct spill_file *file, uint64_t offset,
                                uint8_t *to, size_t size) {
    struct spill_files *files = session_of(own)->server->options.spill_files;
    return files->read(files, charged_of(file)->file, offset, to, size);
}

static void charged_close(struct spill_files *own, struct spill_file *file) {
    struct session *session = session_of(own);
    struct spill_files *files = session->server->options.spill_files;
    struct chunk_source *source = session_source(session);
    struct charged_file *charged = charged_of(file);
    files->close(files, charged->file);
    quota_give(&session->quota, QUOTA_SPILL_BYTES, charged->bytes);
    quota_give(&session->quota, QUOTA_SPILL_FILES, 1);
    source->give(source, charged, sizeof *charged);
}

void spill_quota_open(struct session *session) {
    session->memory.charged_files = (struct spill_files){
        .open = charged_open, .write = charged_write, .read = charged_read, .close = charged_close};
    bool has_files = session->server->options.spill_files != NULL;
    session->memory.spill_files = has_files ? &session->memory.charged_files : NULL;
}
