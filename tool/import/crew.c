/* crew.c: the threads of `tessera import`, which copy tables and compare their checksums.
 *
 * Each thread has a connection to both servers. MySQL cannot share a snapshot between connections,
 * so all threads begin theirs while FLUSH TABLES WITH READ LOCK holds back commits, as in mydumper.
 * A table with an integer key is divided into ranges of it, called chunks, and the threads take one
 * chunk after the other.
 *
 *   (CREW-1) The first and the last chunk of a table have no outer bound, so a comparison also
 *       finds rows that only the target has.
 *   (CREW-2) A thread holds at most one batch and one row in memory.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/grow.h"
#include "base/limits.h"
#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "io/parallel.h"
#include "row/mysql_error.h"
#include "tool/import/import.h"
#include "tool/link/progress_link.h"

#define CHUNK_ROWS       50000
#define TABLE_CHUNKS_MAX 4096
#define BATCH_BYTES      (512 * KIB)
#define PROGRESS_MS      2000
/* While FLUSH TABLES WITH READ LOCK waits for a long query, it holds back the application. */
enum { LOCK_WAIT_S = 2, LOCK_ATTEMPTS_MAX = 5, INSERT_ATTEMPTS_MAX = 20 };

struct chunk {
    uint32_t table;
    const char *condition;
};

struct worker {
    struct heap heap;
    struct arena arena; /* It is reset after each chunk. */
    struct import_link source, target;
    struct crew *crew;
    struct parallel *parallel;
};

struct crew {
    struct importer *import;
    struct worker *workers;
    struct chunk *chunks;
    uint32_t chunk_count, chunk_capacity;
    bool (*work)(struct worker *worker, const struct chunk *chunk);
    const char *verb;              /* The progress line prints this word for the work. */
    struct progress_link progress; /* Only the main thread uses it. */
    /* The mutex of the threads guards the rest. */
    uint32_t chunks_taken, chunks_done;
    uint32_t *chunks_left; /* for each table */
    bool *is_different;    /* for each table */
    uint64_t row_count;
    bool has_failed;
};

struct crew *crew_open(struct importer *import) {
    struct crew *crew = arena_new(import->arena, struct crew);
    crew->import = import;
    crew->workers = arena_array(import->arena, struct worker, import->thread_count);
    bool is_open = true;
    for (uint32_t i = 0; i < import->thread_count; i++) {
        struct worker *worker = &crew->workers[i];
        heap_open(&worker->heap);
        arena_open(&worker->arena, &worker->heap.source, 0);
        worker->crew = crew;
        worker->source = (struct import_link){.side = SIDE_SOURCE, .arena = &worker->arena};
        worker->target = (struct import_link){.side = SIDE_TARGET, .arena = &worker->arena};
        /* Text is copied in its column's character set, because a conversion may lose some. */
        is_open = is_open && import_link_open(&worker->source, &import->source_servers, 0) &&
                  import_run(&worker->source, "SET character_set_results = binary") &&
                  import_link_open(&worker->target, &import->target_servers, i);
    }
    if (!is_open) crew_close(crew);
    return is_open ? crew : NULL;
}

void crew_close(struct crew *crew) {
    for (uint32_t i = 0; i < crew->import->thread_count; i++) {
        struct worker *worker = &crew->workers[i];
        sql_link_close(&worker->source.link);
        sql_link_close(&worker->target.link);
        arena_close(&worker->arena);
        heap_close(&worker->heap);
    }
}

/* ---- snapshots ---- */

#define BEGIN_SNAPSHOT "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"

static bool source_lock(struct import_link *source) {
    static const char lock[] = "FLUSH TABLES WITH READ LOCK";
    if (!import_run(source, "SET lock_wait_timeout = %d", LOCK_WAIT_S)) return false;
    for (uint32_t attempt = 1; sql_link_run(&source->link, SLICE_LITERAL(lock)) != STATUS_OK;
         attempt++)
        if (source->link.error_number != ER_LOCK_WAIT_TIMEOUT || attempt == LOCK_ATTEMPTS_MAX)
            return import_link_report(source, lock);
    return true;
}

bool crew_snapshot_source(struct crew *crew, struct import_position *position_out) {
    struct import_link *source = &crew->import->source;
    if (!source_lock(source)) return false;
    bool is_begun = channel_source_position(crew->import, position_out);
    for (uint32_t i = 0; i < crew->import->thread_count && is_begun; i++)
        is_begun = import_run(&crew->workers[i].source, BEGIN_SNAPSHOT);
    return import_run(source, "UNLOCK TABLES") &&
           import_run(source, "SET lock_wait_timeout = DEFAULT") && is_begun;
}

bool crew_snapshot_target(struct crew *crew) {
    for (uint32_t i = 0; i < crew->import->thread_count; i++)
        if (!import_run(&crew->workers[i].target, BEGIN_SNAPSHOT)) return false;
    return true;
}

/* ---- chunks ---- */

static void crew_add_chunk(struct crew *crew, uint32_t table, const char *condition) {
    crew->chunks = array_grow(crew->import->arena, crew->chunks, crew->chunk_count,
                              &crew->chunk_capacity, sizeof *crew->chunks);
    crew->chunks[crew->chunk_count++] = (struct chunk){table, condition};
    crew->chunks_left[table]++;
}

/* A key is a signed or an unsigned 64-bit number. The arithmetic is modulo 2^64 for both. */
static uint64_t key_parse(const char *text) {
    return text[0] == '-' ? (uint64_t)strtoll(text, NULL, 10) : strtoull(text, NULL, 10);
}

static bool crew_divide(struct crew *crew, uint32_t index) {
    struct arena *arena = crew->import->arena;
    const struct import_table *table = &crew->import->catalog.tables[index];
    uint64_t count = MIN(table->estimated_rows / CHUNK_ROWS + 1, (uint64_t)TABLE_CHUNKS_MAX);
    struct import_rows ends = {.column_count = 2};
    if (table->key != NULL && count > 1 &&
        !import_query(&crew->workers[0].source, &ends, "SELECT MIN(%s) + 0, MAX(%s) + 0 FROM %s",
                      table->key, table->key, table->title))
        return false;
    const uint64_t first = ends.count > 0 ? key_parse(ends.cells[0]) : 0;
    const uint64_t step = ends.count > 0 ? (key_parse(ends.cells[1]) - first) / count : 0;
    const char *lower = "TRUE"; /* CREW-1 */
    for (uint64_t i = 1; step > 0 && i < count; i++) {
        const uint64_t key = first + i * step;
        const char *bound = ends.cells[0][0] == '-'
                                ? arena_printf(arena, "%lld", (long long)key)
                                : arena_printf(arena, "%llu", (unsigned long long)key);
        crew_add_chunk(crew, index,
                       arena_printf(arena, "%s AND %s < %s", lower, table->key, bound));
        lower = arena_printf(arena, "%s >= %s", table->key, bound);
    }
    crew_add_chunk(crew, index, lower);
    return true;
}

static const struct import_table *table_of(const struct worker *worker, const struct chunk *chunk) {
    return &worker->crew->import->catalog.tables[chunk->table];
}

/* Counts finished rows, and returns whether the work goes on. */
static bool worker_count_rows(struct worker *worker, uint64_t count) {
    parallel_lock(worker->parallel);
    worker->crew->row_count += count;
    const bool goes_on = !worker->crew->has_failed;
    parallel_unlock(worker->parallel);
    return goes_on;
}

static void worker_run(struct parallel *parallel, void *context, uint32_t index) {
    struct crew *crew = context;
    struct worker *worker = &crew->workers[index];
    worker->parallel = parallel;
    parallel_lock(parallel);
    while (!crew->has_failed && crew->chunks_taken < crew->chunk_count) {
        const struct chunk *chunk = &crew->chunks[crew->chunks_taken++];
        parallel_unlock(parallel);
        const bool is_done = crew->work(worker, chunk);
        arena_reset(&worker->arena);
        parallel_lock(parallel);
        crew->chunks_done += is_done;
        crew->has_failed = crew->has_failed || !is_done;
    }
    parallel_unlock(parallel);
}

static void crew_print(const struct crew *crew) {
    printf("  %s %llu rows, %u of %u chunks\n", crew->verb, (unsigned long long)crew->row_count,
           crew->chunks_done, crew->chunk_count);
}

static void crew_on_tick(struct parallel *parallel, void *context) {
    struct crew *crew = context;
    parallel_lock(parallel);
    crew_print(crew);
    const uint32_t done_count = crew->chunks_done;
    parallel_unlock(parallel);
    if (progress_link_report(&crew->progress, done_count, crew->chunk_count, crew->import->arena))
        return;
    parallel_lock(parallel);
    crew->has_failed = true;
    parallel_unlock(parallel);
}

/* Runs crew->work on the chunks of all tables that are not marked as copied. */
static bool crew_run(struct crew *crew, const char *step) {
    const struct importer *import = crew->import;
    crew->chunks_left = arena_array(import->arena, uint32_t, import->catalog.table_count);
    crew->is_different = arena_array(import->arena, bool, import->catalog.table_count);
    for (uint32_t i = 0; i < import->catalog.table_count; i++)
        if (!import->catalog.tables[i].is_copied && !crew_divide(crew, i)) return false;
    crew->progress = (struct progress_link){.servers = &import->target_servers,
                                            .kind = "import",
                                            .target = import->source_servers.addresses[0].name,
                                            .step = step,
                                            .unit = "chunks",
                                            .began_us = clock_monotonic_us()};
    parallel_run(&(struct parallel_work){.thread_count = import->thread_count,
                                         .run = worker_run,
                                         .tick = crew_on_tick,
                                         .tick_ms = PROGRESS_MS,
                                         .context = crew});
    progress_link_close(&crew->progress);
    crew_print(crew);
    return !crew->has_failed;
}

/* ---- copying ---- */

/* Sends an INSERT. It repeats one that has certainly not committed, as after a fail-over. */
static bool batch_send(struct worker *worker, struct slice batch,
                       const struct import_table *table) {
    struct sql_link *link = &worker->target.link;
    for (uint32_t attempt = 1; sql_link_run(link, batch) != STATUS_OK; attempt++)
        if (link->error_number != ER_LOCK_DEADLOCK || attempt == INSERT_ATTEMPTS_MAX)
            return import_link_report(&worker->target,
                                      arena_printf(&worker->arena, "INSERT INTO %s", table->title));
    return true;
}

static void batch_add_row(struct buffer *batch, const struct import_table *table,
                          const struct slice *fields) {
    buffer_append_byte(batch, '(');
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (i > 0) buffer_append_byte(batch, ',');
        if (fields[i].data == NULL) {
            buffer_append(batch, SLICE_LITERAL("NULL"));
        } else if (table->columns[i].form == FORM_NUMBER) {
            buffer_append(batch, fields[i]);
        } else {
            if (table->columns[i].form == FORM_BYTES)
                buffer_append(batch, SLICE_LITERAL("_binary"));
            import_put_string(batch, fields[i]);
        }
    }
    buffer_append_byte(batch, ')');
}

/* Sends the rows of the source's open result in batches (CREW-2). `batch` begins the INSERT. */
static bool rows_copy(struct worker *worker, const struct import_table *table,
                      struct buffer *batch) {
    struct slice *fields = arena_array(&worker->arena, struct slice, table->column_count);
    const size_t head_size = batch->size;
    uint64_t row_count = 0;
    for (;;) {
        const enum status status = sql_link_next(&worker->source.link, fields, table->column_count);
        if (status != STATUS_OK && status != STATUS_END)
            return import_link_report(
                &worker->source, arena_printf(&worker->arena, "SELECT .. FROM %s", table->title));
        if (status == STATUS_OK) {
            if (row_count++ > 0) buffer_append_byte(batch, ',');
            batch_add_row(batch, table, fields);
            if (batch->size < BATCH_BYTES) continue;
        }
        if (row_count > 0 && !(batch_send(worker, buffer_slice(batch), table) &&
                               worker_count_rows(worker, row_count)))
            return false;
        if (status == STATUS_END) return true;
        batch->size = head_size;
        row_count = 0;
    }
}

static bool chunk_copy(struct worker *worker, const struct chunk *chunk) {
    const struct import_table *table = table_of(worker, chunk);
    struct buffer select = buffer_of(&worker->arena), batch = buffer_of(&worker->arena);
    buffer_printf(&select, "SELECT ");
    buffer_printf(&batch, "INSERT INTO %s (", table->title);
    for (uint32_t i = 0; i < table->column_count; i++) {
        buffer_printf(&select, "%s, ", table->columns[i].expression);
        buffer_printf(&batch, "%s%s", i > 0 ? "," : "", table->columns[i].name);
    }
    buffer_printf(&select, "0 FROM %s WHERE %s", table->title, chunk->condition);
    buffer_printf(&batch, ") VALUES ");
    if (sql_link_query(&worker->source.link, buffer_slice(&select)) != STATUS_OK)
        return import_link_report(&worker->source,
                                  arena_printf(&worker->arena, "SELECT .. FROM %s", table->title));
    if (!rows_copy(worker, table, &batch)) return false;
    parallel_lock(worker->parallel);
    const bool is_last = --worker->crew->chunks_left[chunk->table] == 0;
    parallel_unlock(worker->parallel);
    return !is_last || progress_add_table(&worker->target, table);
}

bool crew_copy(struct crew *crew) {
    crew->work = chunk_copy;
    crew->verb = "copied";
    return crew_run(crew, "copying");
}

/* ---- comparing ---- */

/* Both servers compute a sum of row hashes, so that no row travels and their order does not matter.
 */
static bool chunk_compare(struct worker *worker, const struct chunk *chunk) {
    const struct import_table *table = table_of(worker, chunk);
    struct buffer text = buffer_of(&worker->arena);
    buffer_printf(&text, "SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', ''");
    for (uint32_t i = 0; i < table->column_count; i++)
        buffer_printf(&text, ", IFNULL(CRC32(%s), -1)", table->columns[i].expression);
    buffer_printf(&text, "))) FROM %s WHERE %s", table->title, chunk->condition);
    const char *query = arena_text(&worker->arena, buffer_slice(&text));
    struct import_rows source = {.column_count = 2}, target = {.column_count = 2};
    if (!import_query(&worker->source, &source, "%s", query) ||
        !import_query(&worker->target, &target, "%s", query) || source.count == 0 ||
        target.count == 0)
        return false;
    if (strcmp(source.cells[0], target.cells[0]) != 0 ||
        strcmp(source.cells[1], target.cells[1]) != 0) {
        parallel_lock(worker->parallel);
        if (!worker->crew->is_different[chunk->table])
            log_error("%s differs WHERE %s: MySQL has %s rows there, and Tessera %s", table->title,
                      chunk->condition, source.cells[0], target.cells[0]);
        worker->crew->is_different[chunk->table] = true;
        parallel_unlock(worker->parallel);
    }
    return worker_count_rows(worker, strtoull(source.cells[0], NULL, 10));
}

bool crew_compare(struct crew *crew) {
    crew->work = chunk_compare;
    crew->verb = "compared";
    bool is_equal = crew_run(crew, "comparing");
    for (uint32_t i = 0; is_equal && i < crew->import->catalog.table_count; i++)
        is_equal = !crew->is_different[i];
    return is_equal;
}
