/* directory_store.c: a backup store whose objects are the files below a directory.
 *
 *     write .upload-RANDOM -> fdatasync -> rename to the name -> sync the directory
 *
 * No object's name begins with a dot, so a listing never shows an unfinished upload. The directory
 * may be a network file system that other hosts write too. Its errors therefore end in a status,
 * where the functions of io/file.h would end the process.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "io/background.h"
#include "io/entropy.h"
#include "io/file.h"
#include "tool/backup/archive/store.h"

#define UPLOAD_PREFIX ".upload-"

struct file_upload {
    struct upload upload;
    int fd;
    uint64_t size;
    bool is_remote; /* It is known after the first piece. */
    char path[PATH_MAX], directory[PATH_MAX];
    char beside[PATH_MAX + 32]; /* The file that is being written, or empty. */
};
struct file_download {
    struct download download;
    int fd;
    char path[PATH_MAX];
};

static enum status status_of_errno(int error) {
    switch (error) {
    case ENOENT: return STATUS_NOT_FOUND;
    case EACCES:
    case EPERM:
    case EROFS: return STATUS_DENIED;
    case ENOSPC:
    case EFBIG:
    case EDQUOT: return STATUS_FULL;
    case ENOTDIR:
    case EISDIR:
    case ELOOP:
    case ENAMETOOLONG: return STATUS_INVALID;
    }
    return STATUS_UNAVAILABLE;
}

static enum status fail(struct archive *archive, const char *verb, const char *path) {
    int error = errno;
    char text[128];
    return archive_fail(archive, status_of_errno(error), "cannot %s %s: %s.", verb, path,
                        strerror_r(error, text, sizeof text));
}

static enum status path_of(struct archive *archive, const char *name, char path_out[PATH_MAX]) {
    if (snprintf(path_out, PATH_MAX, "%s/%s", archive->location, name) < PATH_MAX) return STATUS_OK;
    return archive_fail(archive, STATUS_INVALID, "the path of the backup directory is too long.");
}

/* Makes the names in a directory durable. Some network file systems have no such operation. */
static enum status names_sync(struct archive *archive, const char *directory) {
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return fail(archive, "open", directory);
    enum status status =
        fsync(fd) == 0 || errno == EINVAL ? STATUS_OK : fail(archive, "sync", directory);
    close(fd);
    return status;
}

/* Creates the missing directories on the way to the file `path`, durably. */
static enum status parents_make(struct archive *archive, char *path) {
    char above[PATH_MAX + 4];
    enum status status = STATUS_OK;
    for (char *slash = strchr(path + 1, '/'); slash != NULL && status == STATUS_OK;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        snprintf(above, sizeof above, "%s/..", path);
        if (mkdir(path, 0700) == 0)
            status = names_sync(archive, above);
        else if (errno != EEXIST)
            status = fail(archive, "create", path);
        *slash = '/';
    }
    return status;
}

/* ---- writing ---- */

static void upload_close(struct upload *upload) {
    struct file_upload *file = CONTAINER_OF(upload, struct file_upload, upload);
    if (file->fd >= 0) close(file->fd);
    if (file->beside[0] != '\0') (void)unlink(file->beside);
    free(file);
}

static enum status upload_create(struct file_upload *file, const char *name) {
    struct archive *archive = file->upload.archive;
    enum status status = path_of(archive, name, file->path);
    if (status != STATUS_OK) return status;
    memcpy(file->directory, file->path, PATH_MAX);
    *strrchr(file->directory, '/') = '\0';
    if (!file_exists(file->directory)) status = parents_make(archive, file->path);
    if (status != STATUS_OK) return status;
    snprintf(file->beside, sizeof file->beside, "%s/" UPLOAD_PREFIX "%016" PRIx64, file->directory,
             entropy_u64());
    file->fd = open(file->beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return file->fd >= 0 ? STATUS_OK : fail(archive, "create", file->path);
}

static enum status upload_open(struct archive *archive, const char *name, struct upload **out) {
    struct file_upload *file = archive_allocate(sizeof *file);
    file->upload.archive = archive;
    file->fd = -1;
    enum status status = upload_create(file, name);
    if (status == STATUS_OK)
        *out = &file->upload;
    else
        upload_close(&file->upload);
    return status;
}

/* A remote file shares no disk with a redo log, and each piece would cost a round trip. */
static bool file_is_remote(int fd) {
    struct statfs system;
    if (fstatfs(fd, &system) != 0) return false;
    const uint32_t type = (uint32_t)system.f_type;
    return type == NFS_SUPER_MAGIC || type == SMB2_SUPER_MAGIC || type == CEPH_SUPER_MAGIC ||
           type == FUSE_SUPER_MAGIC;
}

static enum status upload_write(struct upload *upload, struct slice bytes) {
    struct file_upload *file = CONTAINER_OF(upload, struct file_upload, upload);
    const size_t piece_bytes = background_piece_bytes();
    while (bytes.size > 0) {
        ssize_t written =
            write(file->fd, bytes.data, MIN(bytes.size, piece_bytes - file->size % piece_bytes));
        if (written < 0 && errno != EINTR) return fail(upload->archive, "write", file->path);
        if (written <= 0) continue;
        bytes = slice_part(bytes, (size_t)written, bytes.size);
        file->size += (size_t)written;
        if (file->size % piece_bytes != 0 || file->is_remote) continue;
        file->is_remote = file_is_remote(file->fd);
        if (!background_write_back(file->fd, 0)) return fail(upload->archive, "write", file->path);
    }
    return STATUS_OK;
}

static enum status upload_commit(struct upload *upload) {
    struct file_upload *file = CONTAINER_OF(upload, struct file_upload, upload);
    if (fdatasync(file->fd) != 0 || rename(file->beside, file->path) != 0)
        return fail(upload->archive, "write", file->path);
    file->beside[0] = '\0';
    return names_sync(upload->archive, file->directory);
}

/* ---- reading ---- */

static enum status download_open(struct archive *archive, const char *name, struct download **out) {
    struct file_download *file = archive_allocate(sizeof *file);
    file->download.archive = archive;
    enum status status = path_of(archive, name, file->path);
    /* O_NONBLOCK keeps a FIFO from blocking the call. It does not affect a regular file. */
    if (status == STATUS_OK) file->fd = open(file->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (status == STATUS_OK && file->fd < 0) status = fail(archive, "read", file->path);
    if (status == STATUS_OK)
        *out = &file->download;
    else
        free(file);
    return status;
}

static enum status download_read(struct download *download, uint8_t *out, size_t size,
                                 size_t *size_out) {
    const struct file_download *file = CONTAINER_OF(download, struct file_download, download);
    for (*size_out = 0; *size_out < size;) {
        ssize_t got = read(file->fd, out + *size_out, size - *size_out);
        if (got == 0) break;
        if (got < 0 && errno != EINTR) return fail(download->archive, "read", file->path);
        if (got > 0) *size_out += (size_t)got;
    }
    return STATUS_OK;
}

static void download_close(struct download *download) {
    struct file_download *file = CONTAINER_OF(download, struct file_download, download);
    close(file->fd);
    free(file);
}

/* ---- listing and removing ---- */

/* Symbolic links are left out, so that archive_remove_folder never leaves the store. */
static enum status list_entries(struct archive *archive, DIR *directory, const char *path,
                                struct listing_builder *out) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        struct stat file;
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (entry == NULL) return errno == 0 ? STATUS_OK : fail(archive, "list", path);
        if (fstatat(dirfd(directory), entry->d_name, &file, AT_SYMLINK_NOFOLLOW) != 0) {
            if (errno != ENOENT) return fail(archive, "list", path);
        } else if (S_ISDIR(file.st_mode) || S_ISREG(file.st_mode)) {
            const struct archive_entry found = {
                .stored_size = S_ISREG(file.st_mode) ? (uint64_t)file.st_size : 0,
                .is_folder = S_ISDIR(file.st_mode)};
            status = archive_list_add(archive, out, slice_of_text(entry->d_name), found);
        }
    }
    return status;
}

static enum status list(struct archive *archive, const char *folder, struct listing_builder *out) {
    char path[PATH_MAX];
    enum status status = path_of(archive, folder, path);
    if (status != STATUS_OK) return status;
    DIR *directory = opendir(path);
    if (directory == NULL) return errno == ENOENT ? STATUS_OK : fail(archive, "list", path);
    status = list_entries(archive, directory, path, out);
    closedir(directory);
    return status;
}

/* The removal is synced, so that a removed manifest cannot return without its backup's files. */
static enum status remove_file(struct archive *archive, const char *name) {
    char path[PATH_MAX];
    enum status status = path_of(archive, name, path);
    if (status != STATUS_OK) return status;
    if (unlink(path) != 0) return errno == ENOENT ? STATUS_OK : fail(archive, "remove", path);
    *strrchr(path, '/') = '\0';
    return names_sync(archive, path);
}

static enum status remove_leftovers(struct archive *archive, const char *folder) {
    char path[PATH_MAX];
    enum status status = path_of(archive, folder, path);
    if (status != STATUS_OK) return status;
    DIR *directory = opendir(path);
    if (directory == NULL) return errno == ENOENT ? STATUS_OK : fail(archive, "list", path);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (strncmp(entry->d_name, UPLOAD_PREFIX, strlen(UPLOAD_PREFIX)) == 0)
            (void)unlinkat(dirfd(directory), entry->d_name, 0);
    closedir(directory);
    /* A folder stays if it has files that are not the store's. */
    bool is_done = rmdir(path) == 0 || errno == ENOENT || errno == ENOTEMPTY;
    return is_done ? STATUS_OK : fail(archive, "remove", path);
}

const struct store_methods directory_store_methods = {
    upload_open,   upload_write,   upload_commit, upload_close, download_open,
    download_read, download_close, list,          remove_file,  remove_leftovers,
};
