/* recorder.c: the thread that writes the history.
 *
 *     survey --> rates.c, journal.c --> waiting recording --> running recording --> history_store.c
 *                                                                  ^
 *                               each SQL daemon's workload log ----'
 *
 *   (RECORDER-1) Each host's console records the whole cluster, so the history outlives a host. It
 *       runs no SQL, and asks a SQL daemon only if that daemon's status has announced news.
 *   (RECORDER-2) A daemon's cursor is stored in the transaction that stores its entries, so a crash
 *       of either side counts no statement twice (WORKLOAD-LOG-2).
 *   (RECORDER-3) A slow disk delays no page. The surveys meanwhile gather in one recording, and are
 *       dropped once that is full.
 */
#include "tool/console/recorder.h"

#include <stdlib.h>

#include "server/process/directory_key.h"
#include "server/process/secret.h"
#include "tool/console/exchange.h"
#include "tool/console/journal.h"
#include "tool/link/status_request.h"
#include "wire/admin_command.h"

#define WAITING_BYTES_MAX (16 * MIB)
#define RETRY_US          UINT64_C(10000000)
#define THIN_EVERY_US     UINT64_C(300000000)
/* All consoles ask each daemon, so its intervals must grow with their number. */
#define INTERVAL_PER_HOST_US UINT64_C(3000000)

enum { PAGES_MAX = 64 }; /* from one daemon in one recording */

struct recording {
    struct worker_job job;
    struct history_recorder *recorder;
    struct heap heap;
    struct arena arena;
    struct json_builder samples, events, daemons;
    struct deployment deployment;
    uint64_t interval_us;
};

/* ---- on the recorder's thread ---- */

/* Returns false if the host is encrypted, and the console cannot get its key. */
static bool file_locate(const struct deployment *deployment, struct history_file *file_out) {
    char directory[DEPLOYMENT_PATH_BYTES_MAX];
    struct master_keys masters;
    const char *source = deployment_master_key(deployment);
    deployment_path(deployment, &DEPLOYMENT_CONSOLE, "history.sqlite", file_out->path);
    if (source == NULL || file_out->has_key) return true;
    if (!directory_key_read_masters(source, &masters)) return false;
    deployment_path(deployment, &DEPLOYMENT_CONSOLE, "", directory);
    file_out->has_key = directory_key_obtain(directory, &masters, file_out->key);
    master_keys_wipe(&masters);
    return file_out->has_key;
}

/* Returns whether the history is open. */
static bool writer_prepare(struct history_writer *writer, struct recording *recording) {
    struct history_store *history = &writer->history;
    struct history_file file = history->file;
    if (history->database != NULL && file_exists(file.path)) return true;
    history_store_close(history);
    if (clock_monotonic_us() < writer->retry_us) return false;
    if (file_locate(&recording->deployment, &file))
        history_store_open_writer(history, &file, &recording->arena);
    else
        history->error = "the console cannot read its key, and its log says why";
    return true;
}

/* Stores one page of a daemon's workload log (RECORDER-2). Returns whether it has another. */
static bool workload_copy_page(struct recording *recording, struct history_store *history,
                               const struct json *daemon, const struct status_target *target) {
    struct arena *arena = &recording->arena;
    const struct json_builder stored = history_store_query(history, "get_cursor", daemon, arena);
    const uint64_t cursor = history_store_number(&stored, 0);
    uint8_t payload[sizeof(uint64_t)];
    const struct json *page = NULL;
    store_le64(payload, recording->interval_us);
    const struct message query = {.header.kind = MESSAGE_ADMIN,
                                  .admin = {.command = ADMIN_READ_WORKLOAD,
                                            .number = cursor,
                                            .payload = slice_of(payload, sizeof payload)}};
    const bool has_news =
        json_get_flag(daemon, "is_open") || json_get_number(daemon, "last_serial") != cursor;
    if (history->error != NULL || !has_news ||
        request_json(target, &query, arena, &page) != STATUS_OK || json_get(page, "cursor") == NULL)
        return false;
    struct json_builder place = json_build_object(arena);
    json_add(&place, "name", json_get(daemon, "name"));
    json_add(&place, "cursor", json_get(page, "cursor"));
    history_store_run(history, "begin", NULL);
    history_store_run(history, "add_statements", json_get(page, "statements"));
    history_store_run(history, "add_events", json_get(page, "events"));
    history_store_run(history, "set_cursor", &place.value);
    history_store_run(history, "commit", NULL);
    return json_get_flag(page, "has_more");
}

static void workloads_copy(struct recording *recording, struct history_store *history) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], folder[PATH_MAX];
    deployment_path(&recording->deployment, NULL, "secret", path);
    const struct slice secret = file_exists(path) ? secret_read(path) : SLICE_EMPTY;
    const char *certificates = secret_certificates(path, folder);
    for (uint32_t i = 0; i < recording->daemons.value.count; i++) {
        const struct json *daemon = &recording->daemons.value.items[i];
        const struct status_target target = {json_get_text(daemon, "address", &recording->arena),
                                             (uint16_t)json_get_number(daemon, "node"), secret,
                                             certificates, 1};
        bool has_more = target.address[0] != '\0';
        for (uint32_t page = 0; has_more && page < PAGES_MAX; page++) {
            const struct arena_mark mark = arena_mark(&recording->arena);
            has_more = workload_copy_page(recording, history, daemon, &target);
            arena_release(&recording->arena, &mark);
        }
    }
    if (secret.size > 0) secret_free(secret);
}

static void recording_run(struct worker_job *job) {
    struct recording *recording = CONTAINER_OF(job, struct recording, job);
    struct history_writer *writer = &recording->recorder->writer;
    struct history_store *history = &writer->history;
    if (!writer_prepare(writer, recording)) return;
    if (clock_monotonic_us() >= writer->thin_us) {
        history_store_thin(history, clock_wall_us() / 1000000, &recording->arena);
        writer->thin_us = clock_monotonic_us() + THIN_EVERY_US;
    }
    history_store_run(history, "begin", NULL);
    history_store_run(history, "add_samples", &recording->samples.value);
    history_store_run(history, "add_events", &recording->events.value);
    history_store_run(history, "add_daemons", &recording->daemons.value);
    history_store_run(history, "commit", NULL);
    workloads_copy(recording, history);
    if (history->error == NULL) return;
    history_store_close(history);
    writer->retry_us = clock_monotonic_us() + RETRY_US;
    writer->thin_us = 0; /* A full file may be the cause. */
}

/* ---- on the event loop ---- */

static void recorder_continue(struct history_recorder *recorder) {
    if (recorder->running != NULL || recorder->waiting == NULL) return;
    recorder->running = recorder->waiting;
    recorder->waiting = NULL;
    worker_submit(recorder->worker, &recorder->running->job);
}

static void recording_done(struct worker_job *job) {
    struct recording *recording = CONTAINER_OF(job, struct recording, job);
    struct history_recorder *recorder = recording->recorder;
    const struct history_store *history = &recorder->writer.history;
    if (history->error != NULL && history->error != recorder->problem)
        log_warning("cannot record the history: %s. The console keeps trying.", history->error);
    recorder->problem = history->error;
    recorder->file = history->file;
    arena_close(&recording->arena);
    heap_close(&recording->heap);
    free(recording);
    recorder->running = NULL;
    recorder_continue(recorder);
    LIST_EACH(link, &recorder->readers) exchange_resume(CONTAINER_OF(link, struct exchange, link));
}

static struct recording *recording_open(struct history_recorder *recorder) {
    struct recording *recording = calloc(1, sizeof *recording);
    if (recording == NULL) die_no_memory("the history");
    recording->job = (struct worker_job){.run = recording_run, .done = recording_done};
    recording->recorder = recorder;
    heap_open(&recording->heap);
    arena_open(&recording->arena, &recording->heap.source, 0);
    recording->samples = json_build_array(&recording->arena);
    recording->events = json_build_array(&recording->arena);
    return recording;
}

/* Only a SQL daemon gets an address, because no other has a workload log. */
static void daemon_describe(const struct node_state *node, struct json_builder *daemons) {
    const struct json *workload = json_get(json_get(node->reply, "sql"), "workload");
    struct json_builder json = json_build_object(daemons->arena);
    json_add_text(&json, "name", node->name);
    json_add_number(&json, "started_us", node_number(node, "started_wall_us"));
    json_add_text(&json, "version", json_get_text(node->reply, "version", daemons->arena));
    if (workload != NULL && node->peer_address != NULL) {
        json_add_text(&json, "address", node->peer_address);
        json_add_number(&json, "node", node->node.node);
        json_add_number(&json, "last_serial", json_get_number(workload, "last_serial"));
        json_add_bool(&json, "is_open", json_get_flag(workload, "is_open"));
    }
    json_add(daemons, NULL, &json.value);
}

void recorder_add(struct history_recorder *recorder, const struct console_survey *before,
                  const struct console_survey *survey) {
    const struct status_report *report = survey->report;
    if (recorder->waiting == NULL) recorder->waiting = recording_open(recorder);
    struct recording *recording = recorder->waiting;
    if (recording->arena.used_bytes > WAITING_BYTES_MAX) return; /* RECORDER-3 */
    const uint64_t host_count = MAX(1u, json_array_length(json_get(report->newest, "hosts")));
    recording->deployment = survey->deployment;
    recording->interval_us = recorder->is_last ? 0 : host_count * INTERVAL_PER_HOST_US;
    rates_add(&recorder->rates, report, survey->began_us, survey->wall_us, &recording->samples);
    journal_compare(before, survey, &recording->events);
    /* A recording that has failed has lost its events. */
    journal_copy(recorder->problem == NULL ? before : NULL, survey, &recording->events);
    if (recorder->is_last) journal_note_stop(survey, &recording->events);
    recording->daemons = json_build_array(&recording->arena);
    for (uint32_t i = 0; i < report->count; i++)
        if (node_number(&report->nodes[i], "started_wall_us") != 0)
            daemon_describe(&report->nodes[i], &recording->daemons);
    recorder_continue(recorder);
}

void recorder_open(struct history_recorder *recorder, struct loop *loop) {
    recorder->worker = worker_open(loop);
    list_open(&recorder->readers);
}
