/* file.c: atomic replacement of small files, and lock files.
 *
 *     write path.new -> fdatasync -> rename to path -> sync the directory
 */
#include "io/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/limits.h"
#include "io/distrust.h"
#include "io/ownership.h"

enum { LOCK_LOOK_MS = 5 };

const char *file_status_text(enum status status) {
    switch ((int)status) {
    case STATUS_NOT_FOUND: return "no such file or directory. Check the path.";
    case STATUS_DENIED:
        return "permission denied. Check the owner and the permissions of the path.";
    case STATUS_FULL: return "the disk is full. Free space on it.";
    case STATUS_BUSY: return "another process holds the lock. Wait for it, or stop it.";
    case STATUS_TOO_LARGE: return "the file or its path is too long. Check the path.";
    case STATUS_INVALID:
        return "the path is too long, or a file of the wrong type is in the way. Check the path.";
    }
    return "the file is damaged or unreadable. Check the file and its disk.";
}

static enum status file_status(int error) {
    switch (error) {
    case ENOENT: return STATUS_NOT_FOUND;
    case EACCES:
    case EPERM:
    case EROFS: return STATUS_DENIED;
    case ENOSPC:
    case EDQUOT: return STATUS_FULL;
    case EEXIST:
    case ENOTDIR:
    case EISDIR:
    case ENAMETOOLONG: return STATUS_INVALID;
    }
    return STATUS_CORRUPT;
}

enum status directory_make(const char *path) {
    if (path[0] == '\0') return STATUS_INVALID;
    int fd = ownership_open_directory(path, DIRECTORY_MAY_BE_CREATED);
    if (fd < 0) return file_status(errno);
    close(fd);
    return STATUS_OK;
}

/* The shape is fixed by nftw(3). */
static int entry_remove(const char *path, const struct stat *about, int type, struct FTW *place) {
    (void)about;
    (void)type;
    (void)place;
    return remove(path);
}

bool directory_remove(const char *path) {
    enum { DESCRIPTORS_MAX = 8 };
    return nftw(path, entry_remove, DESCRIPTORS_MAX, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT;
}

void directory_sync(const char *path) {
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0) die_unsynced(path, "cannot sync the directory %s", path);
    close(fd);
}

static enum status file_read_open(int fd, size_t bytes_max, struct slice *bytes_out) {
    struct stat stat_buffer;
    if (fstat(fd, &stat_buffer) != 0) return STATUS_CORRUPT;
    if ((uint64_t)stat_buffer.st_size > bytes_max) return STATUS_TOO_LARGE;
    size_t size = (size_t)stat_buffer.st_size, at = 0;
    uint8_t *bytes = malloc(size + 1);
    if (bytes == NULL) die_no_memory("the contents of a file");
    while (at < size) {
        ssize_t got = read(fd, bytes + at, size - at);
        if (got <= 0) break;
        at += (size_t)got;
    }
    bytes[at] = '\0';
    *bytes_out = slice_of(bytes, at);
    return STATUS_OK;
}

/* Reads a whole file and closes it. `fd` may be the -1 of a failed open, with errno still set. */
static enum status file_read_and_close(int fd, size_t bytes_max, struct slice *bytes_out) {
    if (fd < 0) return file_status(errno);
    enum status status = file_read_open(fd, bytes_max, bytes_out);
    close(fd);
    return status;
}

enum status file_read(const char *path, size_t bytes_max, struct slice *bytes_out) {
    return file_read_and_close(open(path, O_RDONLY | O_CLOEXEC), bytes_max, bytes_out);
}

enum status file_read_owned(const char *path, size_t bytes_max, struct slice *bytes_out) {
    return file_read_and_close(ownership_open(path, O_RDONLY), bytes_max, bytes_out);
}

/* Creates, writes and syncs a file. A leftover from a crash is removed and not reused, so that the
 * new file is certainly private. */
static enum status file_write_synced(const char *path, struct slice bytes) {
    (void)unlink(path);
    int fd = ownership_open(path, O_WRONLY | O_CREAT | O_EXCL);
    if (fd < 0) return file_status(errno);
    size_t at = 0;
    while (at < bytes.size) {
        ssize_t written = write(fd, bytes.data + at, bytes.size - at);
        if (written < 0 && errno != EINTR) break;
        if (written > 0) at += (size_t)written;
    }
    enum status status = at == bytes.size && fdatasync(fd) == 0 ? STATUS_OK : file_status(errno);
    close(fd);
    return status;
}

enum status file_write(const char *path, struct slice bytes) {
    char beside[PATH_MAX], directory[PATH_MAX];
    if ((size_t)snprintf(beside, sizeof beside, "%s.new", path) >= sizeof beside)
        return STATUS_INVALID;
    if (!ownership_check_entry(path)) return STATUS_DENIED;
    enum status status = file_write_synced(beside, bytes);
    if (status != STATUS_OK) {
        (void)unlink(beside);
        return status;
    }
    if (rename(beside, path) != 0) return file_status(errno);
    snprintf(directory, sizeof directory, "%s", path);
    directory_sync(dirname(directory));
    return STATUS_OK;
}

bool file_exists(const char *path) { return access(path, F_OK) == 0; }

bool file_disk_is_full(const char *path) {
    struct statvfs disk;
    return statvfs(path, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < MIB;
}

struct disk_identity disk_identity_of(const char *path) {
    struct disk_identity identity = {0};
    struct statvfs disk;
    struct stat file;
    if (statvfs(path, &disk) == 0) identity.total_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
    char boot_id[36]; /* A UUID as text. */
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return identity;
    ssize_t size = read(fd, boot_id, sizeof boot_id);
    close(fd);
    if (size == sizeof boot_id && stat(path, &file) == 0)
        identity.id = hash_bytes_seeded(slice_of(boot_id, sizeof boot_id), file.st_dev);
    return identity;
}

/* A lock file has two locked bytes. The first excludes other processes, and the second is locked
 * once the holder's pid is in the file. They are open file description locks (F_OFD_SETLK), so
 * closing another descriptor of the file does not release them. */
enum lock_byte { LOCK_TAKEN, LOCK_NUMBERED };

static bool lock_byte_take(int fd, enum lock_byte byte) {
    struct flock lock = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};
    return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

static bool lock_byte_is_taken(int fd, enum lock_byte byte) {
    struct flock lock = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};
    return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* Returns the number of a process's PID namespace, or 0 if it cannot be read. `process` is a name
 * in /proc. */
static uint64_t pid_namespace_of(const char *process) {
    char path[sizeof "/proc//ns/pid" + NAME_MAX];
    struct stat file;
    snprintf(path, sizeof path, "/proc/%s/ns/pid", process);
    return stat(path, &file) == 0 ? file.st_ino : 0;
}

/* A process's ids in the PID namespace of /proc and in its own. They are 0 if they are unknown. */
struct nested_pid {
    int outermost, innermost;
    uint32_t level_count;
};

static struct nested_pid nested_pid_of(const char *process) {
    char path[sizeof "/proc//status" + NAME_MAX], line[512];
    struct nested_pid pid = {0};
    snprintf(path, sizeof path, "/proc/%s/status", process);
    FILE *file = fopen(path, "re");
    if (file == NULL) return pid;
    while (pid.level_count == 0 && fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, "NSpid:", strlen("NSpid:")) != 0) continue;
        char *at = line + strlen("NSpid:");
        for (long id; (id = strtol(at, &at, 10)) > 0; pid.innermost = (int)id)
            if (pid.level_count++ == 0) pid.outermost = (int)id;
    }
    fclose(file);
    return pid;
}

/* Returns the id that a process of another PID namespace has in this one, or PID_HIDDEN. */
static int pid_translate(int pid, uint64_t namespace) {
    int found = PID_HIDDEN;
    /* With more levels, /proc belongs to an outer namespace, whose ids are not valid here. */
    DIR *processes = nested_pid_of("self").level_count == 1 ? opendir("/proc") : NULL;
    if (processes == NULL) return found;
    for (struct dirent *entry; found == PID_HIDDEN && (entry = readdir(processes)) != NULL;) {
        if (pid_namespace_of(entry->d_name) != namespace) continue;
        const struct nested_pid candidate = nested_pid_of(entry->d_name);
        if (candidate.innermost == pid) found = candidate.outermost;
    }
    closedir(processes);
    return found;
}

enum { LOCK_TEXT_BYTES = FILE_STATUS_BYTES_MAX + 48 };

/* Writes three lines: the pid, the status line, and the PID namespace in which the pid is valid.
 * The file is truncated only afterwards, so that a reader always finds a pid. */
static enum status file_lock_write(int fd, const char *status_line) {
    char text[LOCK_TEXT_BYTES];
    int size = snprintf(text, sizeof text, "%d\n%.*s\n%lu\n", (int)getpid(),
                        (int)strcspn(status_line, "\n"), status_line,
                        (unsigned long)pid_namespace_of("self"));
    CHECK(size < (int)sizeof text);
    return pwrite(fd, text, (size_t)size, 0) == size && ftruncate(fd, size) == 0 ? STATUS_OK
                                                                                 : STATUS_FULL;
}

struct lock_holder {
    int pid;
    uint64_t namespace; /* Release 0.9.0 does not write it, and it is 0 then. */
};

static struct lock_holder file_lock_read(int fd, char status_line_out[FILE_STATUS_BYTES_MAX]) {
    char text[LOCK_TEXT_BYTES] = "", *rest = text;
    if (pread(fd, text, sizeof text - 1, 0) <= 0) return (struct lock_holder){0};
    int pid = (int)strtol(strsep(&rest, "\n"), NULL, 10);
    const char *status_line = rest == NULL ? "" : strsep(&rest, "\n");
    snprintf(status_line_out, FILE_STATUS_BYTES_MAX, "%.*s", FILE_STATUS_BYTES_MAX - 1,
             status_line);
    return (struct lock_holder){pid, rest == NULL ? 0 : strtoull(rest, NULL, 10)};
}

enum status file_lock(const char *path, int *fd_out, int *pid_out) {
    int fd = ownership_open(path, O_RDWR | O_CREAT);
    if (fd < 0) return file_status(errno);
    if (!lock_byte_take(fd, LOCK_TAKEN)) {
        char status_line[FILE_STATUS_BYTES_MAX];
        if (pid_out != NULL) *pid_out = file_lock_read(fd, status_line).pid;
        close(fd);
        return STATUS_BUSY;
    }
    enum status status = file_lock_write(fd, "");
    if (status == STATUS_OK && !lock_byte_take(fd, LOCK_NUMBERED)) status = STATUS_FULL;
    if (status == STATUS_OK)
        *fd_out = fd;
    else
        close(fd);
    return status;
}

enum status file_lock_wait(const char *path, uint32_t timeout_ms, int *fd_out) {
    const struct timespec pause = {.tv_nsec = LOCK_LOOK_MS * 1000000};
    enum status status = file_lock(path, fd_out, NULL);
    for (uint32_t at_ms = 0; status == STATUS_BUSY && at_ms < timeout_ms; at_ms += LOCK_LOOK_MS) {
        nanosleep(&pause, NULL);
        status = file_lock(path, fd_out, NULL);
    }
    return status;
}

void file_lock_set_status(int fd, const char *status_line) {
    if (file_lock_write(fd, status_line) != STATUS_OK)
        log_warning("cannot write \"%s\" to a lock file, so `tessera status` may be out of date. "
                    "Free space on the disk.",
                    status_line);
}

void file_unlock(int fd) { close(fd); }

int file_lock_inspect(const char *path, char status_line_out[FILE_STATUS_BYTES_MAX]) {
    status_line_out[0] = '\0';
    int fd = ownership_open(path, O_RDONLY);
    if (fd < 0 && errno == EPERM) die_errno("cannot tell which process holds %s", path);
    if (fd < 0) return 0;
    bool is_held = lock_byte_is_taken(fd, LOCK_NUMBERED);
    const struct lock_holder holder = file_lock_read(fd, status_line_out);
    close(fd);
    if (!is_held) return 0;
    if (holder.namespace == 0 || holder.namespace == pid_namespace_of("self")) return holder.pid;
    return pid_translate(holder.pid, holder.namespace);
}

int file_lock_holder(const char *path) {
    char status_line[FILE_STATUS_BYTES_MAX];
    return file_lock_inspect(path, status_line);
}

uint64_t descriptors_raise(uint64_t wanted) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
    if (limit.rlim_cur >= wanted) return limit.rlim_cur;
    struct rlimit raised = {wanted, MAX(limit.rlim_max, (rlim_t)wanted)};
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) return wanted;
    raised = (struct rlimit){MIN((rlim_t)wanted, limit.rlim_max), limit.rlim_max};
    return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}
