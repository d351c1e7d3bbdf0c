/* peer_keys.c: judges the certificates of peers, saves the host records, and renews certificates.
 * The invariants are in peer_keys.h.
 *
 * The file of records:   | u8 format | u64 revision | u16 count | host record ... |
 */
#include "server/driver/peer_keys.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/format_level.h"
#include "io/file.h"
#include "io/pinned_keys.h"
#include "io/tls.h"
#include "io/worker.h"
#include "server/driver/peer_auth.h"

#define RELOAD_US      (3600 * UINT64_C(1000000))
#define RETRY_US       (60 * UINT64_C(1000000))
#define JOB_POLL_US    100000
#define FILE_BYTES_MAX ((size_t)HOSTS_MAX * 1024)

enum { COUNT_OFFSET = 9, LOCK_TIMEOUT_MS = 10000 };

static_assert(HOST_FINGERPRINT_BYTES == CERTIFICATE_FINGERPRINT_BYTES, "they are the same digest");

/* The host records of one configuration. */
struct admitted {
    struct slice bytes; /* The contents of the file, from malloc. The records point into them. */
    uint64_t revision;
    uint32_t count;
    struct host_record hosts[HOSTS_MAX];
};

struct keys_job {
    struct worker_job job;
    const char *directory;
    struct admitted *unsaved; /* A copy of the records that have to be saved, or NULL. */
    enum status save_status, renew_status;
    struct tls_context *context;
    bool is_renewed;
    uint32_t reload_count; /* The reloads that had been requested when the job began. */
    uint64_t wait_us;      /* The time until the next job. */
};

struct peer_keys {
    char *directory;
    struct tls_context *context; /* Without certificates, it is NULL until the first TCP link. */
    struct admitted *admitted;   /* NULL until a record has been seen (PEER-KEYS-3). */
    bool is_unsaved;
    struct worker *worker; /* NULL in the tool, and without certificates. */
    struct keys_job job;
    bool is_job_running;
    uint32_t reload_count, reloaded_count; /* The requested reloads, and the completed ones. */
    uint64_t job_at_us;
};

static void admitted_free(struct admitted *admitted) {
    if (admitted != NULL) free((void *)(uintptr_t)admitted->bytes.data);
    free(admitted);
}

/* Takes ownership of `bytes`. Returns NULL if they are not valid. */
static struct admitted *admitted_decode(struct slice bytes) {
    struct admitted *admitted = calloc(1, sizeof *admitted);
    if (admitted == NULL) die_no_memory("the host records");
    struct reader reader = reader_of(bytes);
    bool is_known = reader_u8(&reader) == FORMAT_LEVEL;
    admitted->bytes = bytes;
    admitted->revision = reader_u64(&reader);
    admitted->count = reader_u16(&reader);
    for (uint32_t i = 0; i < MIN(admitted->count, (uint32_t)HOSTS_MAX); i++)
        host_read(&reader, &admitted->hosts[i]);
    if (is_known && !reader.failed && admitted->count <= HOSTS_MAX) return admitted;
    admitted_free(admitted);
    return NULL;
}

static struct admitted *admitted_make(uint64_t revision, const struct host_record *hosts,
                                      uint32_t count) {
    size_t size = COUNT_OFFSET + sizeof(uint16_t);
    for (uint32_t i = 0; i < count; i++) size += host_encoded_size(&hosts[i]);
    uint8_t *bytes = malloc(size);
    if (bytes == NULL) die_no_memory("the host records");
    struct writer writer = writer_of(bytes, size);
    writer_u8(&writer, FORMAT_LEVEL);
    writer_u64(&writer, revision);
    writer_u16(&writer, (uint16_t)count);
    for (uint32_t i = 0; i < count; i++) host_write(&writer, &hosts[i]);
    return admitted_decode(writer_written(&writer));
}

static bool admitted_have_same_hosts(const struct admitted *a, const struct admitted *b) {
    return slice_equal(slice_part(a->bytes, COUNT_OFFSET, a->bytes.size),
                       slice_part(b->bytes, COUNT_OFFSET, b->bytes.size));
}

/* Reads the file. *admitted_out is NULL if there is none. */
static enum status admitted_read(const char *directory, struct admitted **admitted_out) {
    char path[PATH_MAX];
    struct slice bytes;
    *admitted_out = NULL;
    snprintf(path, sizeof path, "%s/" PEER_KEYS_FILE, directory);
    enum status status = file_read_owned(path, FILE_BYTES_MAX, &bytes);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    *admitted_out = admitted_decode(bytes);
    return *admitted_out == NULL ? STATUS_CORRUPT : STATUS_OK;
}

static bool anchors_exist(const char *directory) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" PEER_KEYS_ANCHORS_FILE, directory);
    return file_exists(path);
}

static enum status anchors_save(const char *directory, const struct admitted *admitted) {
    char path[PATH_MAX];
    struct slice keys[HOSTS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < admitted->count; i++) {
        const struct host_record *host = &admitted->hosts[i];
        if (!host->is_removed && host->nodes.sql_count > 0)
            keys[count++] = slice_of(host->public_key, sizeof host->public_key);
    }
    snprintf(path, sizeof path, "%s/" PEER_KEYS_ANCHORS_FILE, directory);
    return pinned_keys_write_anchors(directory, keys, count, path);
}

/* Writes the files, unless another daemon of this host has written the same or newer records. */
static enum status admitted_save(const char *directory, const struct admitted *admitted) {
    char path[PATH_MAX];
    struct admitted *saved = NULL;
    int lock_fd = -1;
    snprintf(path, sizeof path, "%s/" CERTIFICATE_LOCK_FILE, directory);
    enum status status = file_lock_wait(path, LOCK_TIMEOUT_MS, &lock_fd);
    if (status != STATUS_OK) return status;
    snprintf(path, sizeof path, "%s/" PEER_KEYS_FILE, directory);
    bool is_newer =
        admitted_read(directory, &saved) != STATUS_OK || saved == NULL ||
        (saved->revision < admitted->revision && !admitted_have_same_hosts(saved, admitted));
    /* The anchors come first, because only the records tell whether both files are current. */
    if (is_newer || !anchors_exist(directory))
        status = anchors_save(directory, is_newer ? admitted : saved);
    if (is_newer && status == STATUS_OK) status = file_write(path, admitted->bytes);
    admitted_free(saved);
    file_unlock(lock_fd);
    return status;
}

/* ---- the work on files (PEER-KEYS-4) ---- */

static uint64_t renewal_wait_us(const char *directory) {
    struct certificate_facts facts;
    if (certificate_inspect(directory, CERTIFICATE_HOST_FILE, &facts) != STATUS_OK) return RETRY_US;
    int64_t wait_s = facts.renew_at_s - (int64_t)(clock_wall_us() / 1000000);
    return MIN((uint64_t)MAX(wait_s, INT64_C(1)) * 1000000, RELOAD_US);
}

static void keys_job_run(struct worker_job *worker_job) {
    struct keys_job *job = CONTAINER_OF(worker_job, struct keys_job, job);
    if (job->unsaved != NULL) job->save_status = admitted_save(job->directory, job->unsaved);
    job->renew_status = certificate_renew(job->directory, &job->is_renewed);
    enum status status = tls_context_open_for_links(job->directory, &job->context);
    if (job->renew_status == STATUS_OK) job->renew_status = status;
    bool has_failed = job->save_status != STATUS_OK || job->renew_status != STATUS_OK;
    job->wait_us = has_failed ? RETRY_US : renewal_wait_us(job->directory);
}

static void keys_job_done(struct worker_job *worker_job) {
    struct keys_job *job = CONTAINER_OF(worker_job, struct keys_job, job);
    struct peer_keys *keys = CONTAINER_OF(job, struct peer_keys, job);
    if (job->is_renewed) log_info("renewed the certificates in %s", job->directory);
    if (job->renew_status != STATUS_OK && keys->context != NULL)
        log_warning("cannot renew or reload the certificates in %s: %s", job->directory,
                    certificate_status_text(job->renew_status));
    if (job->save_status != STATUS_OK)
        log_warning("cannot save the list of admitted hosts in %s: %s", job->directory,
                    file_status_text(job->save_status));
    if (job->context != NULL) {
        if (keys->context != NULL) tls_context_close(keys->context);
        keys->context = job->context;
        keys->reloaded_count = job->reload_count;
    }
    /* Records that have arrived during the job are saved at once. */
    const bool is_due = keys->is_unsaved || job->reload_count != keys->reload_count;
    keys->job_at_us = is_due ? 0 : clock_monotonic_us() + job->wait_us;
    keys->is_unsaved |= job->save_status != STATUS_OK;
    keys->is_job_running = false;
    admitted_free(job->unsaved);
}

static void keys_job_prepare(struct peer_keys *keys) {
    const struct admitted *admitted = keys->admitted;
    keys->job = (struct keys_job){.job = {.run = keys_job_run, .done = keys_job_done},
                                  .directory = keys->directory,
                                  .reload_count = keys->reload_count};
    if (keys->is_unsaved)
        keys->job.unsaved = admitted_make(admitted->revision, admitted->hosts, admitted->count);
    keys->is_unsaved = false;
    keys->is_job_running = true;
}

void peer_keys_reload(struct peer_keys *keys) {
    keys->reload_count += keys->worker != NULL;
    keys->job_at_us = 0;
}

bool peer_keys_is_reloading(const struct peer_keys *keys) {
    return keys->reloaded_count != keys->reload_count;
}

uint64_t peer_keys_maintain(struct peer_keys *keys, uint64_t now_us) {
    if (keys->worker == NULL) return UINT64_MAX;
    if (!keys->is_job_running && keys->job_at_us <= now_us) {
        keys_job_prepare(keys);
        worker_submit(keys->worker, &keys->job.job);
    }
    return keys->is_job_running ? now_us + JOB_POLL_US : keys->job_at_us;
}

/* ---- the interface ---- */

static enum status peer_keys_load(struct peer_keys *keys, struct loop *loop) {
    enum status status = admitted_read(keys->directory, &keys->admitted);
    if (status != STATUS_OK) return status;
    if (loop == NULL) return tls_context_open_for_links(keys->directory, &keys->context);
    keys->is_unsaved = keys->admitted != NULL && !anchors_exist(keys->directory);
    /* The first job runs at once, because the certificate may have expired while the host was
     * off. */
    keys_job_prepare(keys);
    keys_job_run(&keys->job.job);
    keys_job_done(&keys->job.job);
    if (keys->context == NULL) return keys->job.renew_status;
    keys->worker = worker_open(loop);
    return STATUS_OK;
}

enum status peer_keys_open(const char *directory, struct loop *loop, struct peer_keys **keys_out) {
    if (directory != NULL && strlen(directory) > PATH_MAX / 2) return STATUS_INVALID;
    struct peer_keys *keys = calloc(1, sizeof *keys);
    if (keys == NULL) die_no_memory("the keys of hosts");
    if (directory != NULL) {
        keys->directory = strdup(directory);
        if (keys->directory == NULL) die_no_memory("the keys of hosts");
        enum status status = peer_keys_load(keys, loop);
        if (status != STATUS_OK) {
            peer_keys_close(keys);
            return status;
        }
    }
    *keys_out = keys;
    return STATUS_OK;
}

void peer_keys_close(struct peer_keys *keys) {
    if (keys->worker != NULL) worker_close(keys->worker);
    if (keys->context != NULL) tls_context_close(keys->context);
    admitted_free(keys->admitted);
    free(keys->directory);
    free(keys);
}

bool peer_keys_has_certificates(const struct peer_keys *keys) { return keys->directory != NULL; }

struct tls_context *peer_keys_context(struct peer_keys *keys) {
    if (keys->context == NULL && tls_context_open_for_links(NULL, &keys->context) != STATUS_OK)
        die("cannot generate a certificate. Check OpenSSL's installation and openssl.cnf.");
    return keys->context;
}

struct tls_peer peer_keys_identify(const struct peer_keys *keys, const struct tls *tls,
                                   struct slice secret) {
    struct tls_peer peer = tls_peer_of(tls);
    if (peer.trust == TLS_TRUST_FOREIGN && keys->admitted != NULL && peer_auth_is_rotating(secret))
        peer.trust = TLS_TRUST_SIGNED; /* PEER-KEYS-6 */
    return peer;
}

enum link_failure peer_keys_judge(const struct peer_keys *keys, const struct tls_peer *peer,
                                  uint16_t node) {
    if (keys->directory == NULL) return LINK_FAILURE_NONE;
    switch (peer->trust) {
    case TLS_TRUST_ANONYMOUS:
    case TLS_TRUST_FOREIGN: return LINK_FAILURE_FOREIGN;
    case TLS_TRUST_EXPIRED: return LINK_FAILURE_EXPIRED;
    case TLS_TRUST_SIGNED: break;
    }
    const struct admitted *admitted = keys->admitted;
    if (admitted == NULL) return LINK_FAILURE_NONE; /* PEER-KEYS-3 */
    const struct host_record *host = host_of_key(admitted->hosts, admitted->count, peer->key.bytes);
    if (host == NULL) return LINK_FAILURE_UNKNOWN_KEY;
    if (host->is_removed) return LINK_FAILURE_REMOVED;
    bool has_node = node == PEER_KEYS_ANY_NODE || host_nodes_have(&host->nodes, node);
    return has_node ? LINK_FAILURE_NONE : LINK_FAILURE_OTHER_HOST;
}

static uint32_t serial_highest(const struct host_record *hosts, uint32_t count) {
    uint32_t highest = 0;
    for (uint32_t i = 0; i < count; i++) highest = MAX(highest, hosts[i].serial);
    return highest;
}

/* The records of a join have no revision. They must still outrank those of a controller that runs
 * on an old copy, which lack the hosts that were admitted last. */
static bool admitted_are_newer(const struct admitted *admitted,
                               const struct cluster_configuration *configuration) {
    if (admitted->revision != 0) return admitted->revision > configuration->revision;
    return serial_highest(admitted->hosts, admitted->count) >
           serial_highest(configuration->hosts, configuration->host_count);
}

bool peer_keys_learn(struct peer_keys *keys, const struct cluster_configuration *configuration) {
    struct admitted *old = keys->admitted;
    if (keys->directory == NULL || configuration->host_count == 0) return false;
    if (old != NULL && admitted_are_newer(old, configuration)) return false;
    struct admitted *new =
        admitted_make(configuration->revision, configuration->hosts, configuration->host_count);
    if (new == NULL) return false;
    bool has_changed = old == NULL || !admitted_have_same_hosts(old, new);
    admitted_free(old);
    keys->admitted = new;
    if (!has_changed) return false;
    keys->is_unsaved = true;
    keys->job_at_us = 0;
    return true;
}

enum status peer_keys_save_first(const char *directory, struct slice records) {
    char path[PATH_MAX];
    struct host_record *hosts = calloc(HOSTS_MAX, sizeof *hosts);
    if (hosts == NULL) die_no_memory("the host records");
    struct reader reader = reader_of(records);
    uint32_t count = 0;
    while (count < HOSTS_MAX && !reader.failed && reader_left(&reader) > 0)
        host_read(&reader, &hosts[count++]);
    bool is_valid = count > 0 && !reader.failed && reader_left(&reader) == 0;
    struct admitted *admitted = is_valid ? admitted_make(0, hosts, count) : NULL;
    snprintf(path, sizeof path, "%s/" PEER_KEYS_FILE, directory);
    enum status status = admitted == NULL ? STATUS_CORRUPT : file_write(path, admitted->bytes);
    admitted_free(admitted);
    free(hosts);
    return status;
}

bool peer_keys_are_saved(const char *directory, struct slice records) {
    struct admitted *saved = NULL;
    if (admitted_read(directory, &saved) != STATUS_OK || saved == NULL) return false;
    const bool is_same = slice_equal(
        records, slice_part(saved->bytes, COUNT_OFFSET + sizeof(uint16_t), saved->bytes.size));
    admitted_free(saved);
    return is_same;
}
