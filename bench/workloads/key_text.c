/* key_text.c: carries batches of keys as SQL text.
 *
 * A read is one SELECT for each table, with = for one key and IN for several. The statements travel
 * together as one multi-statement query. A write is one INSERT ... ON DUPLICATE KEY UPDATE.
 */
#include "base/text.h"
#include "bench/workloads/key_batch.h"
#include "bench/workloads/statement.h"

static void put_number(struct buffer *out, int64_t number) {
    buffer_reserve(out, TEXT_I64_BYTES_MAX);
    out->size += text_format_i64((char *)out->data + out->size, number);
}

static void put_key(struct buffer *out, const struct keyed_table *table, uint32_t key) {
    uint32_t parts[2];
    for (uint32_t i = 0, count = key_split(table, key, parts); i < count; i++) {
        if (i > 0) buffer_append_byte(out, ',');
        put_number(out, parts[i]);
    }
}

static void put_columns(struct buffer *out, const struct keyed_table *table) {
    buffer_append_text(out, table->is_composite ? "tenant,id" : "id");
    for (uint32_t i = 0; i < table->column_count; i++) {
        buffer_append_byte(out, ',');
        buffer_append_text(out, table->columns[i].name);
    }
}

static void put_select(struct buffer *out, const struct keyed_table *table,
                       const struct key_request *request) {
    buffer_append_text(out, "SELECT ");
    put_columns(out, table);
    buffer_printf(out, " FROM %s WHERE ", table->name);
    if (request->key_count == 1) {
        uint32_t parts[2];
        if (key_split(table, request->keys[0], parts) == 2)
            buffer_printf(out, "tenant = %u AND id = %u", parts[0], parts[1]);
        else
            buffer_printf(out, "id = %u", parts[0]);
        return;
    }
    buffer_append_text(out, table->is_composite ? "(tenant,id) IN ((" : "id IN (");
    for (uint32_t i = 0; i < request->key_count; i++) {
        if (i > 0) buffer_append_text(out, table->is_composite ? "),(" : ",");
        put_key(out, table, request->keys[i]);
    }
    buffer_append_text(out, table->is_composite ? "))" : ")");
}

static void put_cell(struct buffer *out, enum key_type type, const union key_cell *cell) {
    switch (type) {
    case KEY_INTEGER: put_number(out, cell->integer); return;
    /* Only a literal with an exponent is a DOUBLE. */
    case KEY_REAL: buffer_printf(out, "%.16e", cell->real); return;
    case KEY_TEXT: buffer_printf(out, "'%.*s'", (int)cell->text.size, cell->text.data); return;
    }
    UNREACHABLE();
}

static void put_upsert(struct buffer *out, const struct key_set *set,
                       const struct key_request *request) {
    const struct keyed_table *table = &set->tables[request->first_table];
    buffer_printf(out, "INSERT INTO %s VALUES ", table->name);
    for (uint32_t i = 0; i < request->key_count; i++) {
        struct key_row row;
        key_row_make(set, request->first_table, request->keys[i], request->version, &row);
        buffer_append_text(out, i == 0 ? "(" : ",(");
        put_key(out, table, request->keys[i]);
        for (uint32_t k = 0; k < table->column_count; k++) {
            buffer_append_byte(out, ',');
            put_cell(out, table->columns[k].type, &row.cells[k]);
        }
        buffer_append_byte(out, ')');
    }
    for (uint32_t k = 0; k < table->column_count; k++)
        buffer_printf(out, "%s %s = VALUES(%s)", k == 0 ? " ON DUPLICATE KEY UPDATE" : ",",
                      table->columns[k].name, table->columns[k].name);
}

static void text_connect(struct client *client) { (void)bench_sql_connect(client); }

static void text_send(struct client *client, const struct key_request *request) {
    const struct key_set *set = client->bench->state;
    struct buffer text = buffer_of(&client->arena);
    if (request->is_write) put_upsert(&text, set, request);
    for (uint32_t i = 0; !request->is_write && i < request->table_count; i++) {
        if (i > 0) buffer_append_byte(&text, ';');
        put_select(&text, &set->tables[request->first_table + i], request);
    }
    bench_send(client, buffer_slice(&text));
}

/* Returns the key's index in the request, or key_count if it was not requested. */
static uint32_t request_find(const struct key_request *request, int64_t key) {
    uint32_t low = 0, high = request->key_count;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (request->keys[middle] == key) return middle;
        if (request->keys[middle] < key)
            low = middle + 1;
        else
            high = middle;
    }
    return request->key_count;
}

static union key_cell cell_of(const struct reply *reply, uint32_t row, uint32_t column,
                              enum key_type type) {
    switch (type) {
    case KEY_INTEGER: return (union key_cell){.integer = reply_number(reply, row, column)};
    case KEY_REAL: return (union key_cell){.real = reply_real(reply, row, column)};
    case KEY_TEXT: return (union key_cell){.text = reply_bytes(reply, row, column)};
    }
    UNREACHABLE();
}

static void rows_verify(struct client *client, const struct key_request *request, uint32_t index,
                        const struct reply *reply) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    const uint32_t first_cell = table->is_composite ? 2 : 1;
    bool *is_seen = arena_array(&client->arena, bool, request->key_count);
    for (uint32_t row = 0; row < reply->row_count; row++) {
        int64_t key = reply_number(reply, row, 0);
        if (table->is_composite) key = key * KEY_TENANT_SIZE + reply_number(reply, row, 1);
        const uint32_t place = request_find(request, key);
        if (place == request->key_count || is_seen[place]) {
            client_fail(client, CLIENT_WRONG, "key %ld of %s came once more than it was requested",
                        key, table->name);
            return;
        }
        is_seen[place] = true;
        union key_cell cells[KEY_COLUMNS_MAX];
        for (uint32_t k = 0; k < table->column_count; k++)
            cells[k] = cell_of(reply, row, first_cell + k, table->columns[k].type);
        key_row_verify(client, request, index, place, cells);
    }
    for (uint32_t place = 0; place < request->key_count; place++)
        if (!is_seen[place]) key_row_verify(client, request, index, place, NULL);
}

static void text_receive(struct client *client, const struct key_request *request) {
    for (uint32_t i = 0; i < request->table_count; i++) {
        const struct reply reply = bench_receive(client);
        if (!request->is_write) rows_verify(client, request, request->first_table + i, &reply);
    }
}

const struct key_transport key_text_transport = {
    .connect = text_connect, .send = text_send, .receive = text_receive};
