/* etcd_store.c: the configuration store in etcd. A read is one range request, which etcd serves
 * linearizably, and a change is one transaction. A pair's revision is etcd's mod_revision.
 *
 *     PREFIXpairs/KEY    a pair of the store
 *     PREFIXwriter       a random token of the last change
 *
 *   (ETCD-STORE-1) A change is sent more than once only if it expects an existing key to have a
 *       certain revision. It also writes that key, and revisions never return, so at most one copy
 *       succeeds, however late the others arrive.
 *   (ETCD-STORE-2) A copy whose comparison fails reads the token. If it finds its own, another copy
 *       has succeeded. Otherwise the change is refused, unless another copy may have been executed
 *       and overwritten since. The outcome is then unknown.
 *   (ETCD-STORE-3) An error of etcd leaves the outcome unknown too. For example, the transaction
 *       that exceeds etcd's quota returns an error although it was applied.
 *   (ETCD-STORE-4) etcd keeps every old value until it is told to compact, and does not do so by
 *       default. The store thus compacts the history up to the revision that it had
 *       ETCD_COMPACTION_CHANGES changes ago.
 */
#include "server/etcd/etcd_store.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/codec/base64.h"
#include "io/config_store.h"
#include "io/entropy.h"
#include "io/log.h"
#include "io/timer.h"

struct etcd_store {
    struct config_store interface;
    struct etcd_gateway *gateway;
    struct loop *loop;
    struct arena store_arena; /* It also holds this struct. */
    struct slice pairs_prefix, writer_key;
    struct list jobs;
    uint64_t change_count, compaction_revision;
};

struct etcd_job {
    struct list_link link;
    struct etcd_store *store;
    struct config_job *job;
    uint64_t token[2];
    struct timer refusal; /* It ends a change that is too large to be sent. */
};

/* ---- Base64, in which the gateway takes and returns keys and values ---- */

static void json_add_bytes(struct json_builder *json, const char *key, struct slice bytes) {
    struct buffer digits = buffer_of(json->arena);
    base64_append(bytes, &digits);
    json_add(json, key, &(struct json){.kind = JSON_STRING, .text = buffer_slice(&digits)});
}

/* Returns an empty slice if the value is not Base64. */
static struct slice json_as_bytes(struct arena *arena, const struct json *value) {
    struct slice bytes;
    if (value == NULL || value->kind != JSON_STRING) return SLICE_EMPTY;
    return base64_decode(value->text, arena, &bytes) ? bytes : SLICE_EMPTY;
}

/* ---- jobs ---- */

static struct buffer key_of(const struct etcd_store *store, struct arena *arena, struct slice key) {
    struct buffer whole = buffer_of(arena);
    buffer_append(&whole, store->pairs_prefix);
    buffer_append(&whole, key);
    return whole;
}

static void job_free(struct etcd_job *job) {
    list_remove(&job->link);
    timer_close(&job->refusal);
    free(job);
}

static void job_finish(struct etcd_job *job, enum status status, const struct config_pair *pairs,
                       uint32_t pair_count) {
    struct config_job *given = job->job;
    job_free(job);
    given->status = status;
    given->done(given, pairs, pair_count);
}

static uint64_t answer_revision(const struct etcd_answer *answer) {
    return etcd_number(json_get(json_get(answer->json, "header"), "revision"));
}

/* ---- reads ---- */

static bool pair_parse(const struct etcd_store *store, const struct json *json, struct arena *arena,
                       struct config_pair *pair_out) {
    struct slice key = json_as_bytes(arena, json_get(json, "key"));
    size_t skipped = store->pairs_prefix.size;
    if (key.size < skipped || !slice_equal(slice_part(key, 0, skipped), store->pairs_prefix))
        return false;
    *pair_out = (struct config_pair){slice_part(key, skipped, key.size - skipped),
                                     json_as_bytes(arena, json_get(json, "value")),
                                     etcd_number(json_get(json, "mod_revision"))};
    return pair_out->value.size > 0 && pair_out->revision != 0;
}

static void read_on_answer(void *context, const struct etcd_answer *answer) {
    struct etcd_job *job = context;
    const struct json *list = json_get(answer->json, "kvs");
    uint32_t count = json_array_length(list);
    struct config_pair *pairs = arena_array(answer->arena, struct config_pair, count + 1);
    job->job->revision = answer_revision(answer);
    bool is_valid = job->job->revision != 0;
    for (uint32_t i = 0; i < count && is_valid; i++)
        is_valid = pair_parse(job->store, &list->items[i], answer->arena, &pairs[i]);
    job_finish(job, is_valid ? STATUS_OK : STATUS_UNAVAILABLE, pairs, is_valid ? count : 0);
}

static void read_start(struct etcd_job *job, struct arena *arena) {
    struct json_builder body = json_build_object(arena);
    struct buffer key = key_of(job->store, arena, job->job->prefix);
    json_add_bytes(&body, "key", buffer_slice(&key));
    /* The range ends at the first key without the prefix. The slash of "pairs/" ends this loop. */
    while (key.data[key.size - 1] == UINT8_MAX) key.size--;
    key.data[key.size - 1]++;
    json_add_bytes(&body, "range_end", buffer_slice(&key));
    const struct etcd_call call = {"/v3/kv/range", json_build_text(&body), true, read_on_answer,
                                   job};
    etcd_gateway_call(job->store->gateway, &call);
}

/* ---- changes ---- */

/* Counts a change, and compacts the history if that is due (ETCD-STORE-4). */
static void store_count_change(struct etcd_store *store, uint64_t revision, struct arena *arena) {
    if (store->change_count++ % ETCD_COMPACTION_CHANGES != 0) return;
    const char *body =
        arena_printf(arena, "{\"revision\": \"%" PRIu64 "\"}", store->compaction_revision);
    if (store->compaction_revision != 0)
        etcd_gateway_call(store->gateway, &(struct etcd_call){.path = "/v3/kv/compaction",
                                                              .body = slice_of_text(body)});
    store->compaction_revision = revision;
}

static const struct json *first_of(const struct json *list) {
    return json_array_length(list) > 0 ? &list->items[0] : NULL;
}

/* Derives the outcome of a change from its answer (ETCD-STORE-2, ETCD-STORE-3). */
static enum status change_outcome(const struct etcd_job *job, const struct etcd_answer *answer,
                                  uint64_t *revision_out) {
    *revision_out = answer_revision(answer);
    if (answer->json == NULL)
        return answer->is_in_doubt ? STATUS_UNKNOWN_OUTCOME : STATUS_UNAVAILABLE;
    if (*revision_out == 0) return STATUS_UNKNOWN_OUTCOME;
    if (json_get_flag(answer->json, "succeeded")) return STATUS_OK;
    const struct json *response = first_of(json_get(answer->json, "responses"));
    const struct json *writer = first_of(json_get(json_get(response, "response_range"), "kvs"));
    if (!slice_equal(json_as_bytes(answer->arena, json_get(writer, "value")),
                     slice_of(job->token, sizeof job->token)))
        return answer->is_in_doubt ? STATUS_UNKNOWN_OUTCOME : STATUS_INVALID;
    *revision_out = etcd_number(json_get(writer, "mod_revision"));
    return STATUS_OK;
}

static void change_on_answer(void *context, const struct etcd_answer *answer) {
    struct etcd_job *job = context;
    enum status status = change_outcome(job, answer, &job->job->revision);
    if (status == STATUS_OK) store_count_change(job->store, job->job->revision, answer->arena);
    job_finish(job, status, NULL, 0);
}

/* Appends an operation such as "request_put" to a list. An empty value is left out. */
static void operation_add(struct json_builder *list, const char *kind, struct slice key,
                          struct slice value) {
    struct json_builder request = json_build_object(list->arena);
    struct json_builder operation = json_build_object(list->arena);
    json_add_bytes(&request, "key", key);
    if (value.size > 0) json_add_bytes(&request, "value", value);
    json_add(&operation, kind, &request.value);
    json_add(list, NULL, &operation.value);
}

/* An absent key has the mod_revision 0, as in the interface. */
static void comparison_add(struct json_builder *list, struct slice key, uint64_t revision) {
    struct json_builder comparison = json_build_object(list->arena);
    json_add_bytes(&comparison, "key", key);
    json_add_text(&comparison, "target", "MOD");
    json_add_text(&comparison, "result", "EQUAL");
    json_add_text(&comparison, "mod_revision", arena_printf(list->arena, "%" PRIu64, revision));
    json_add(list, NULL, &comparison.value);
}

/* etcd refuses a transaction that writes a key twice, so only the last write is sent. */
static bool pair_is_overwritten(const struct config_job *job, uint32_t index) {
    for (uint32_t i = index + 1; i < job->pair_count; i++)
        if (slice_equal(job->pairs[i].key, job->pairs[index].key)) return true;
    return false;
}

static void change_start(struct etcd_job *job, struct arena *arena) {
    struct etcd_store *store = job->store;
    struct json_builder compare = json_build_array(arena), success = json_build_array(arena);
    struct json_builder failure = json_build_array(arena), body = json_build_object(arena);
    struct etcd_call call = {.path = "/v3/kv/txn", .done = change_on_answer, .context = job};
    for (uint32_t i = 0; i < job->job->pair_count; i++) {
        const struct config_pair *pair = &job->job->pairs[i];
        struct buffer key = key_of(store, arena, pair->key);
        if (pair->revision != UINT64_MAX)
            comparison_add(&compare, buffer_slice(&key), pair->revision);
        call.may_repeat |= pair->revision != UINT64_MAX && pair->revision != 0; /* ETCD-STORE-1 */
        if (!pair_is_overwritten(job->job, i))
            operation_add(&success, pair->value.size > 0 ? "request_put" : "request_delete_range",
                          buffer_slice(&key), pair->value);
    }
    job->token[0] = entropy_u64();
    job->token[1] = entropy_u64();
    operation_add(&success, "request_put", store->writer_key,
                  slice_of(job->token, sizeof job->token));
    operation_add(&failure, "request_range", store->writer_key, SLICE_EMPTY);
    json_add(&body, "compare", &compare.value);
    json_add(&body, "success", &success.value);
    json_add(&body, "failure", &failure.value);
    call.body = json_build_text(&body);
    etcd_gateway_call(store->gateway, &call);
}

static bool change_fits(const struct config_job *job) {
    size_t size = 0;
    for (uint32_t i = 0; i < job->pair_count; i++)
        size += job->pairs[i].key.size + job->pairs[i].value.size;
    return job->pair_count <= ETCD_CHANGE_PAIRS_MAX && size <= ETCD_CHANGE_BYTES_MAX;
}

static void change_on_refusal(struct timer *timer) {
    log_error("a change of the placement is too large for etcd");
    job_finish(CONTAINER_OF(timer, struct etcd_job, refusal), STATUS_TOO_LARGE, NULL, 0);
}

/* ---- the interface ---- */

static void store_submit(struct config_store *interface, struct config_job *given) {
    const uint64_t refusal_us = 100000; /* A caller that retries at once must not spin. */
    struct etcd_store *store = CONTAINER_OF(interface, struct etcd_store, interface);
    struct etcd_job *job = calloc(1, sizeof *job);
    struct arena arena;
    if (job == NULL) die_no_memory("a request to etcd");
    job->store = store;
    job->job = given;
    list_push_last(&store->jobs, &job->link);
    timer_open(&job->refusal, store->loop, change_on_refusal);
    arena_open(&arena, store->store_arena.source, 0);
    if (given->kind == CONFIG_READ)
        read_start(job, &arena);
    else if (change_fits(given))
        change_start(job, &arena);
    else
        timer_arm(&job->refusal, refusal_us);
    arena_close(&arena);
}

static void store_close(struct config_store *interface) {
    struct etcd_store *store = CONTAINER_OF(interface, struct etcd_store, interface);
    etcd_gateway_close(store->gateway);
    LIST_EACH(link, &store->jobs) job_free(CONTAINER_OF(link, struct etcd_job, link));
    struct arena arena = store->store_arena;
    arena_close(&arena);
}

struct config_store *etcd_store_open(const struct etcd_store_options *options) {
    struct arena arena;
    arena_open(&arena, options->gateway.source, 0);
    struct etcd_store *store = arena_new(&arena, struct etcd_store);
    store->interface = (struct config_store){store_submit, store_close};
    store->gateway = etcd_gateway_open(&options->gateway);
    store->loop = options->gateway.loop;
    store->pairs_prefix = slice_of_text(arena_printf(&arena, "%spairs/", options->prefix));
    store->writer_key = slice_of_text(arena_printf(&arena, "%swriter", options->prefix));
    store->store_arena = arena;
    list_open(&store->jobs);
    return &store->interface;
}

struct etcd_gateway *etcd_store_gateway(struct config_store *store) {
    return CONTAINER_OF(store, struct etcd_store, interface)->gateway;
}
