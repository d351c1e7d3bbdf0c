/* key_redis.c: carries batches of keys as pipelines of the Redis protocol.
 *
 * A number is stored as its eight bytes, and a text as it is. There are two layouts:
 *
 *     API_REDIS       DATABASE:TABLE:KEY   a string with all values of one row
 *     API_REDIS_HASH  DATABASE:KEY         a hash with a field for each column of each table
 *
 * The second is that of the feature store Feast. Like Feast, the transport names a field by a hash
 * of four bytes, and sends one HMGET for each key and table.
 */
#include "base/hash.h"
#include "base/text.h"
#include "bench/workloads/key_batch.h"
#include "bench/workloads/redis_link.h"

enum { NUMBER_BYTES = 8, FIELD_NAME_BYTES = 4 };

/* ---- names and values ---- */

static struct slice key_name(struct client *client, const struct keyed_table *table, uint32_t key) {
    struct buffer name = buffer_of(&client->arena);
    buffer_append_text(&name, client->bench->database);
    buffer_append_byte(&name, ':');
    if (client->bench->api == API_REDIS) {
        buffer_append_text(&name, table->name);
        buffer_append_byte(&name, ':');
    }
    buffer_reserve(&name, TEXT_U64_BYTES_MAX);
    name.size += text_format_u64((char *)name.data + name.size, key);
    return buffer_slice(&name);
}

static struct slice field_name(struct client *client, uint32_t table, uint32_t column) {
    const uint64_t hash = hash_pair(table, column);
    return arena_copy(&client->arena, slice_of(&hash, FIELD_NAME_BYTES));
}

static size_t cell_size(const struct keyed_column *column) {
    return column->type == KEY_TEXT ? column->text_size : NUMBER_BYTES;
}

static struct slice cell_bytes(const struct keyed_column *column, const union key_cell *cell) {
    return column->type == KEY_TEXT ? cell->text : slice_of(cell, NUMBER_BYTES);
}

/* Returns false if the bytes have the wrong size. */
static bool cell_parse(const struct keyed_column *column, struct slice bytes,
                       union key_cell *cell_out) {
    if (bytes.size != cell_size(column)) return false;
    if (column->type == KEY_TEXT)
        cell_out->text = bytes;
    else
        memcpy(cell_out, bytes.data, NUMBER_BYTES);
    return true;
}

static struct slice bytes_of(const redisReply *reply) {
    return reply->type == REDIS_REPLY_STRING ? slice_of(reply->str, reply->len) : SLICE_EMPTY;
}

/* ---- strings ---- */

static struct slice string_make(struct client *client, const struct key_request *request,
                                uint32_t key) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[request->first_table];
    struct buffer value = buffer_of(&client->arena);
    struct key_row row;
    key_row_make(set, request->first_table, key, request->version, &row);
    for (uint32_t i = 0; i < table->column_count; i++)
        buffer_append(&value, cell_bytes(&table->columns[i], &row.cells[i]));
    return buffer_slice(&value);
}

static void strings_send(struct client *client, const struct key_request *request, uint32_t table) {
    const struct key_set *set = client->bench->state;
    struct slice *words = arena_array(&client->arena, struct slice, 1 + 2 * request->key_count);
    /* The names of the commands for one key lack the M. */
    words[0] = slice_of_text(&(request->is_write ? "MSET" : "MGET")[!set->uses_multi_key_commands]);
    for (uint32_t i = 0, count = 1; i < request->key_count; i++) {
        words[count++] = key_name(client, &set->tables[table], request->keys[i]);
        if (request->is_write) words[count++] = string_make(client, request, request->keys[i]);
        if (set->uses_multi_key_commands && i + 1 < request->key_count) continue;
        redis_link_append(client, words, count);
        count = 1;
    }
}

static void string_verify(struct client *client, const struct key_request *request, uint32_t index,
                          uint32_t place, const redisReply *reply) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    struct reader reader = reader_of(bytes_of(reply));
    union key_cell cells[KEY_COLUMNS_MAX];
    bool is_whole = true;
    for (uint32_t i = 0; is_whole && i < table->column_count; i++)
        is_whole = cell_parse(&table->columns[i],
                              reader_take(&reader, cell_size(&table->columns[i])), &cells[i]);
    if (reply->type != REDIS_REPLY_NIL)
        client_expect(client, is_whole && reader_left(&reader) == 0,
                      "key %u of %s has a value of the wrong size", request->keys[place],
                      table->name);
    key_row_verify(client, request, index, place, is_whole ? cells : NULL);
}

/* Returns the next reply if it is an array of `count` elements, and otherwise NULL. */
static const redisReply *array_receive(struct client *client, uint32_t count) {
    const redisReply *reply = redis_link_receive(client);
    if (reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == count) return reply;
    client_fail(client, CLIENT_WRONG, "a reply is not an array of %u values", count);
    return NULL;
}

static void strings_receive(struct client *client, const struct key_request *request,
                            uint32_t table) {
    const struct key_set *set = client->bench->state;
    const redisReply *array =
        set->uses_multi_key_commands ? array_receive(client, request->key_count) : NULL;
    for (uint32_t i = 0; client_is_ok(client) && i < request->key_count; i++) {
        const redisReply *reply = array != NULL ? array->element[i] : redis_link_receive(client);
        if (reply != NULL) string_verify(client, request, table, i, reply);
    }
}

/* ---- hashes ---- */

static void hashes_send(struct client *client, const struct key_request *request, uint32_t index) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    const uint32_t step = request->is_write ? 2 : 1;
    struct slice words[2 + 2 * KEY_COLUMNS_MAX];
    words[0] = slice_of_text(request->is_write ? "HSET" : "HMGET");
    for (uint32_t k = 0; k < table->column_count; k++)
        words[2 + step * k] = field_name(client, index, k);
    for (uint32_t i = 0; i < request->key_count; i++) {
        struct key_row row;
        words[1] = key_name(client, table, request->keys[i]);
        if (request->is_write) key_row_make(set, index, request->keys[i], request->version, &row);
        for (uint32_t k = 0; request->is_write && k < table->column_count; k++)
            words[3 + 2 * k] = cell_bytes(&table->columns[k], &row.cells[k]);
        redis_link_append(client, words, 2 + step * table->column_count);
    }
}

static void hashes_receive(struct client *client, const struct key_request *request,
                           uint32_t index) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    for (uint32_t i = 0; i < request->key_count; i++) {
        const redisReply *reply = array_receive(client, table->column_count);
        if (reply == NULL) return;
        union key_cell cells[KEY_COLUMNS_MAX];
        for (uint32_t k = 0; k < table->column_count; k++) {
            if (cell_parse(&table->columns[k], bytes_of(reply->element[k]), &cells[k])) continue;
            client_fail(client, CLIENT_WRONG, "key %u of %s lacks a right %s", request->keys[i],
                        table->name, table->columns[k].name);
            return;
        }
        key_row_verify(client, request, index, i, cells);
    }
}

/* ---- the transport ---- */

static void pipeline_send(struct client *client, const struct key_request *request) {
    redis_link_connect(client);
    for (uint32_t i = 0; i < request->table_count; i++)
        (client->bench->api == API_REDIS ? strings_send : hashes_send)(client, request,
                                                                       request->first_table + i);
    redis_link_flush(client);
}

static void pipeline_receive(struct client *client, const struct key_request *request) {
    const struct key_set *set = client->bench->state;
    const bool has_strings = client->bench->api == API_REDIS;
    if (request->is_write) {
        const uint32_t count = has_strings && set->uses_multi_key_commands ? 1 : request->key_count;
        for (uint32_t i = 0; i < count; i++) redis_link_receive(client);
        return;
    }
    for (uint32_t i = 0; i < request->table_count; i++)
        (has_strings ? strings_receive : hashes_receive)(client, request, request->first_table + i);
}

const struct key_transport key_redis_transport = {.connect = redis_link_connect,
                                                  .disconnect = redis_link_disconnect,
                                                  .send = pipeline_send,
                                                  .receive = pipeline_receive};
