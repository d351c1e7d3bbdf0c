/* pushed_join.c: the codec, the verifier and the nested loops of joins that run in a shard.
 *
 * An outer row is joined in three passes, so that it is collected completely or not at all
 * (PUSHED-JOIN-1):
 *
 *   1. Find its joined rows, and keep the inner values of each.
 *   2. Compute the outputs of each joined row and discard them. This shows that none fails, and
 *      that the work budget suffices to do it again.
 *   3. Collect the joined rows, with no limit on the work.
 *
 * A single joined row needs no second pass, because program_collect is atomic for one row.
 */
#include "row/program/pushed_join.h"

#include "base/planted.h"
#include "row/program/broadcast_table.h"
#include "row/program/private.h"

/* Bounds the memory for one outer row, and the groups that it can add to a reply. */
#define JOINED_ROW_COUNT_MAX 1024

/* ---- encoding ---- */

static void append_u16(struct buffer *out, uint16_t number) {
    uint8_t bytes[2];
    store_le16(bytes, number);
    buffer_append(out, slice_of(bytes, sizeof bytes));
}

static void index_encode(const struct pushed_join_index *index, struct buffer *out) {
    buffer_append_le32(out, index->table_id);
    buffer_append_le32(out, index->schema_version);
    append_u16(out, index->index_id);
    buffer_append_byte(out, index->expiry.kind);
    append_u16(out, index->expiry.column);
    buffer_append_le64(out, (uint64_t)index->expiry.threshold);
}

static void index_decode(struct reader *reader, struct pushed_join_index *index) {
    index->table_id = reader_u32(reader);
    index->schema_version = reader_u32(reader);
    index->index_id = reader_u16(reader);
    index->expiry.kind = reader_u8(reader);
    index->expiry.column = reader_u16(reader);
    index->expiry.threshold = (int64_t)reader_u64(reader);
}

void pushed_join_encode(const struct pushed_join *join, struct buffer *out) {
    CHECK(join->key_count <= PUSHED_JOIN_KEY_COUNT_MAX);
    CHECK(join->column_count <= PUSHED_JOIN_COLUMN_COUNT_MAX);
    buffer_append_byte(out, (uint8_t)join->kind);
    buffer_append_byte(out, (uint8_t)join->key_count);
    append_u16(out, (uint16_t)join->column_count);
    for (uint32_t i = 0; i < join->key_count; i++) {
        append_u16(out, join->keys[i]);
        append_u16(out, join->collations[i]);
    }
    for (uint32_t i = 0; i < join->column_count; i++) {
        append_u16(out, join->columns[i].column);
        append_u16(out, join->columns[i].param);
    }
    buffer_append_sized32(out, join->condition);
    buffer_append_sized32(out, join->filter);
    buffer_append_sized32(out, join->hash_table);
    if (join->hash_table.size == 0) index_encode(&join->index, out);
}

static bool join_decode(struct reader *reader, struct arena *arena, struct pushed_join *join) {
    const uint8_t kind = reader_u8(reader);
    *join = (struct pushed_join){.key_count = reader_u8(reader)};
    join->column_count = reader_u16(reader);
    if (kind > PUSHED_JOIN_ANTI || join->key_count == 0 ||
        join->key_count > PUSHED_JOIN_KEY_COUNT_MAX ||
        join->column_count > PUSHED_JOIN_COLUMN_COUNT_MAX)
        return false;
    join->kind = (enum pushed_join_kind)kind;
    for (uint32_t i = 0; i < join->key_count; i++) {
        join->keys[i] = reader_u16(reader);
        join->collations[i] = reader_u16(reader);
    }
    struct pushed_join_column *columns =
        arena_array(arena, struct pushed_join_column, join->column_count + 1);
    for (uint32_t i = 0; i < join->column_count; i++) {
        columns[i].column = reader_u16(reader);
        columns[i].param = reader_u16(reader);
    }
    join->columns = columns;
    join->condition = reader_slice32(reader);
    join->filter = reader_slice32(reader);
    join->hash_table = reader_slice32(reader);
    if (join->hash_table.size == 0) index_decode(reader, &join->index);
    return !reader->failed && join->hash_table.size <= BROADCAST_BYTES_MAX;
}

enum status pushed_joins_decode(struct slice bytes, struct arena *arena, struct pushed_joins *out) {
    struct reader reader = reader_of(bytes);
    out->count = 0;
    do {
        if (out->count == PUSHED_JOIN_COUNT_MAX) return STATUS_CORRUPT;
        if (!join_decode(&reader, arena, &out->items[out->count++])) return STATUS_CORRUPT;
    } while (reader_left(&reader) > 0);
    return STATUS_OK;
}

/* ---- starting a run ---- */

/* The state of one join for the current row of its outer side. */
enum loop_state {
    LOOP_UNMATCHED, /* It is reading candidates, and none has matched yet. */
    LOOP_MATCHED,
    LOOP_DONE,
};

struct join_loop {
    const struct pushed_join *join;
    struct program_run *condition, *filter; /* `filter` may be NULL. */
    enum loop_state state;
    bool has_candidates; /* It is false if a key is NULL. */
    /* For a broadcast join, the hash of the keys and the rest of their bucket. */
    uint32_t hash;
    struct reader bucket;
};

struct pushed_join_run {
    struct program_run *collecting; /* It also has the work budget and the scratch arena. */
    struct pushed_join_reader *reader;
    struct join_loop loops[PUSHED_JOIN_COUNT_MAX];
    uint32_t loop_count;
    struct value *params; /* The request's parameters, with the current inner values. */
    /* The parameters that hold the columns of a joined row. */
    uint16_t joined_params[PUSHED_JOIN_COLUMN_COUNT_MAX];
    uint32_t joined_param_count;
    struct slice row; /* The outer row. */
    /* The result of the first pass, with joined_param_count values for each joined row. */
    struct buffer joined;
    uint32_t joined_count;
};

static enum status filter_start(struct pushed_join_run *run, struct slice bytes,
                                struct arena *arena, struct program_run **out) {
    const struct program *collecting = run->collecting->program;
    struct program *program;
    enum status status = program_open(bytes, collecting->input, arena, &program);
    if (status == STATUS_OK)
        status = program_start(program, run->params, collecting->param_count, arena, out);
    return status == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
}

static bool key_is_legal(const struct program *program, program_operand key) {
    const uint32_t index = key & 0x3fff;
    if ((key & 0xc000) == OPERAND_PARAM) return index < program->param_count;
    return (key & 0xc000) == OPERAND_COLUMN && index < program->input->column_count;
}

static enum status loop_start(struct pushed_join_run *run, uint32_t place, struct arena *arena) {
    struct join_loop *loop = &run->loops[place];
    const struct pushed_join *join = loop->join;
    const struct program *program = run->collecting->program;
    for (uint32_t i = 0; i < join->key_count; i++)
        if (!key_is_legal(program, join->keys[i])) return STATUS_CORRUPT;
    if (run->joined_param_count + join->column_count > PUSHED_JOIN_COLUMN_COUNT_MAX)
        return STATUS_CORRUPT;
    for (uint32_t i = 0; i < join->column_count; i++) {
        const struct pushed_join_column *column = &join->columns[i];
        const bool exists =
            join->hash_table.size > 0 || column->column < run->reader->layouts[place]->column_count;
        if (!exists || column->param >= program->param_count) return STATUS_CORRUPT;
        run->joined_params[run->joined_param_count++] = column->param;
    }
    enum status status = filter_start(run, join->condition, arena, &loop->condition);
    if (status != STATUS_OK || join->filter.size == 0) return status;
    return filter_start(run, join->filter, arena, &loop->filter);
}

enum status pushed_join_start(const struct pushed_joins *joins, struct program_run *collecting,
                              struct pushed_join_reader *reader, struct arena *arena,
                              struct pushed_join_run **out) {
    const uint32_t param_count = collecting->program->param_count;
    if (!program_is_collected(collecting->program)) return STATUS_CORRUPT;
    struct pushed_join_run *run = arena_new(arena, struct pushed_join_run);
    run->collecting = collecting;
    run->reader = reader;
    run->loop_count = joins->count;
    run->joined = buffer_of(arena);
    run->params = arena_array(arena, struct value, param_count + 1);
    for (uint32_t i = 0; i < param_count; i++) run->params[i] = collecting->params[i];
    for (uint32_t i = 0; i < joins->count; i++) {
        run->loops[i].join = &joins->items[i];
        const enum status status = loop_start(run, i, arena);
        if (status != STATUS_OK) return status;
    }
    *out = run;
    return STATUS_OK;
}

bool pushed_join_uses_value(const struct pushed_join_run *run, uint32_t column) {
    for (const struct join_loop *loop = run->loops; loop < run->loops + run->loop_count; loop++) {
        for (uint32_t i = 0; i < loop->join->key_count; i++)
            if (loop->join->keys[i] == operand_column(column)) return true;
        if (program_uses_value(loop->condition->program, SECTION_FILTER, column) ||
            (loop->filter != NULL &&
             program_uses_value(loop->filter->program, SECTION_FILTER, column)))
            return true;
    }
    return false;
}

/* ---- the first pass ---- */

static enum status filter_accepts(struct pushed_join_run *run, struct program_run *filter,
                                  bool *accepts_out) {
    struct program_run *collecting = run->collecting;
    filter->scratch = collecting->scratch;
    filter->work_budget = collecting->work_budget;
    const enum status status = program_accepts(filter, run->row, accepts_out);
    collecting->work_budget.spent = filter->work_budget.spent;
    return status == STATUS_OK ? STATUS_OK : STATUS_BUSY; /* PUSHED-JOIN-3 */
}

static enum status loop_begin(struct pushed_join_run *run, uint32_t place) {
    struct join_loop *loop = &run->loops[place];
    struct program_run *collecting = run->collecting;
    struct value keys[PUSHED_JOIN_KEY_COUNT_MAX];
    uint64_t work = 0;
    loop->state = LOOP_UNMATCHED;
    loop->has_candidates = false;
    for (uint32_t i = 0; i < loop->join->key_count; i++) {
        keys[i] = *program_operand_value(collecting, loop->join->keys[i], &keys[i]);
        if (value_is_null(&keys[i])) return STATUS_OK;
        work += WORK_PER_ITEM + program_value_work(&keys[i]);
    }
    if (program_spend(collecting, work) != STATUS_OK) return STATUS_BUSY;
    loop->has_candidates = true;
    if (loop->join->hash_table.size == 0) return run->reader->seek(run->reader, place, keys);
    loop->hash = broadcast_hash(keys, loop->join->collations, loop->join->key_count);
    loop->bucket = broadcast_bucket(loop->join->hash_table, loop->hash);
    return STATUS_OK;
}

/* These two store the columns of the join's next candidate in their parameters. */
static enum status loop_read_bucket(struct pushed_join_run *run, struct join_loop *loop) {
    const struct pushed_join *join = loop->join;
    struct slice values;
    uint32_t hash;
    do {
        if (!broadcast_next(&loop->bucket, &hash, &values))
            return loop->bucket.failed ? STATUS_CORRUPT : STATUS_END;
        if (program_spend(run->collecting, WORK_PER_ITEM) != STATUS_OK) return STATUS_BUSY;
    } while (hash != loop->hash);
    struct reader reader = reader_of(values);
    for (uint32_t i = 0; i < join->column_count; i++)
        run->params[join->columns[i].param] = value_decode(&reader, run->collecting->scratch);
    if (reader.failed) return STATUS_CORRUPT;
    return program_spend(run->collecting, WORK_PER_ITEM * join->column_count);
}

static enum status loop_read_index(struct pushed_join_run *run, uint32_t place) {
    const struct pushed_join *join = run->loops[place].join;
    const struct row_layout *layout = run->reader->layouts[place];
    struct slice row;
    const enum status status = run->reader->next(run->reader, place, &row);
    if (status != STATUS_OK) return status;
    const struct row_parts parts = row_open(layout, row.data);
    for (uint32_t i = 0; i < join->column_count; i++)
        row_read(layout, &parts, join->columns[i].column, run->collecting->scratch,
                 &run->params[join->columns[i].param]);
    return program_spend(run->collecting,
                         WORK_PER_ITEM * (1 + join->column_count) + work_of_copy(row.size));
}

static enum status loop_find_match(struct pushed_join_run *run, uint32_t place) {
    struct join_loop *loop = &run->loops[place];
    enum status status = loop->has_candidates ? STATUS_OK : STATUS_END;
    for (bool matches = false; status == STATUS_OK && !matches;) {
        status = loop->join->hash_table.size > 0 ? loop_read_bucket(run, loop)
                                                 : loop_read_index(run, place);
        if (status == STATUS_OK) status = filter_accepts(run, loop->condition, &matches);
    }
    return status;
}

/* Moves on to the join's next result, before its filter. Returns END after the last one. */
static enum status loop_advance(struct pushed_join_run *run, uint32_t place) {
    struct join_loop *loop = &run->loops[place];
    const struct pushed_join *join = loop->join;
    if (loop->state == LOOP_DONE) return STATUS_END;
    const enum status status = loop_find_match(run, place);
    if (status == STATUS_OK) {
        const bool is_enough = join->kind == PUSHED_JOIN_SEMI || join->kind == PUSHED_JOIN_ANTI;
        loop->state = is_enough ? LOOP_DONE : LOOP_MATCHED;
        return join->kind == PUSHED_JOIN_ANTI ? STATUS_END : STATUS_OK;
    }
    const bool returns_unmatched = join->kind == PUSHED_JOIN_LEFT || join->kind == PUSHED_JOIN_ANTI;
    if (status != STATUS_END || loop->state == LOOP_MATCHED || !returns_unmatched) return status;
    loop->state = LOOP_DONE;
    for (uint32_t i = 0; i < join->column_count; i++)
        run->params[join->columns[i].param] = value_null();
    return STATUS_OK;
}

static enum status loop_next(struct pushed_join_run *run, uint32_t place) {
    struct program_run *filter = run->loops[place].filter;
    enum status status = STATUS_OK;
    for (bool passes = false; status == STATUS_OK && !passes;) {
        status = loop_advance(run, place);
        passes = filter == NULL;
        if (status == STATUS_OK && !passes) status = filter_accepts(run, filter, &passes);
    }
    return status;
}

static enum status joined_add(struct pushed_join_run *run) {
    if (run->joined_count == JOINED_ROW_COUNT_MAX) return STATUS_BUSY;
    run->joined_count++;
    buffer_reserve(&run->joined, run->joined_param_count * sizeof(struct value));
    for (uint32_t i = 0; i < run->joined_param_count; i++) {
        memcpy(run->joined.data + run->joined.size, &run->params[run->joined_params[i]],
               sizeof(struct value));
        run->joined.size += sizeof(struct value);
    }
    return STATUS_OK;
}

static void joined_load(struct pushed_join_run *run, uint32_t number) {
    const size_t first = (size_t)number * run->joined_param_count;
    for (uint32_t i = 0; i < run->joined_param_count; i++)
        memcpy(&run->params[run->joined_params[i]],
               run->joined.data + (first + i) * sizeof(struct value), sizeof(struct value));
}

/* Runs the nested loops. It ends because every candidate is charged to the work budget. */
static enum status joined_find(struct pushed_join_run *run) {
    uint32_t place = 0;
    run->joined.size = run->joined_count = 0;
    /* The inner values of an earlier outer row may point into freed scratch memory. */
    for (uint32_t i = 0; i < run->joined_param_count; i++)
        run->params[run->joined_params[i]] = value_null();
    run->collecting->row = row_open(run->collecting->program->input, run->row.data);
    enum status status = loop_begin(run, place);
    while (status == STATUS_OK) {
        status = loop_next(run, place);
        if (status == STATUS_END && place == 0) return STATUS_OK;
        if (status == STATUS_END) {
            place--;
            status = STATUS_OK;
        } else if (status == STATUS_OK) {
            status = place + 1 == run->loop_count ? joined_add(run) : loop_begin(run, ++place);
        }
    }
    return status;
}

/* ---- the second and the third pass ---- */

static uint64_t operand_work(struct program_run *collecting, program_operand operand) {
    struct value place;
    if (operand == OPERAND_NONE) return 0;
    return program_value_work(program_operand_value(collecting, operand, &place));
}

/* Computes the outputs of the current joined row, and charges them, but collects nothing. */
static enum status joined_try(struct pushed_join_run *run) {
    struct program_run *collecting = run->collecting;
    const struct program *program = collecting->program;
    const enum status status = program_run_section(collecting, SECTION_OUTPUT, run->row);
    if (status != STATUS_OK) return status;
    uint64_t work = program->output == program->input ? run->row.size : WORK_PER_ITEM;
    for (uint32_t i = 0; i < MAX(program->output_count, program->group_count); i++)
        work += WORK_PER_ITEM + operand_work(collecting, program->outputs[i].operand);
    for (uint32_t i = 0; i < program->aggregate_count; i++)
        work += operand_work(collecting, program->aggregates[i].operand);
    return program_spend(collecting, work);
}

static enum status joined_collect_one(struct pushed_join_run *run) {
    joined_load(run, 0);
    const enum status status = program_collect(run->collecting, run->row);
    if (status == STATUS_OK || status == STATUS_BUSY) return status;
    /* If the outputs have failed, then no aggregate has changed yet. */
    run->collecting->work_budget.limit = 0;
    return joined_try(run) == STATUS_OK ? status : STATUS_BUSY;
}

static enum status joined_collect_all(struct pushed_join_run *run) {
    struct work_budget *work_budget = &run->collecting->work_budget;
    const uint64_t spent_before = work_budget->spent;
    for (uint32_t i = 0; i < run->joined_count; i++) {
        joined_load(run, i);
        if (joined_try(run) != STATUS_OK) return STATUS_BUSY;
    }
    const uint64_t spent_after = 2 * work_budget->spent - spent_before;
    const bool is_too_much = work_budget->limit != 0 && spent_after > work_budget->limit;
    if (is_too_much && !PLANTED(JOIN_HALF_TWICE)) return STATUS_BUSY;
    work_budget->limit = 0;
    for (uint32_t i = 0; i < run->joined_count; i++) {
        if (PLANTED(JOIN_HALF_TWICE) && is_too_much && i == run->joined_count / 2)
            return STATUS_BUSY;
        joined_load(run, i);
        const enum status status = program_collect(run->collecting, run->row);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status pushed_join_collect(struct pushed_join_run *run, struct slice row) {
    struct program_run *collecting = run->collecting;
    const struct value *params = collecting->params;
    const uint64_t limit = collecting->work_budget.limit;
    collecting->params = run->params;
    run->row = row;
    enum status status = joined_find(run);
    if (status == STATUS_OK && run->joined_count > 0)
        status = run->joined_count == 1 ? joined_collect_one(run) : joined_collect_all(run);
    collecting->params = params;
    collecting->work_budget.limit = limit;
    return status;
}
