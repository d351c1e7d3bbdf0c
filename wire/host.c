/* host.c: the ports of a host, lookups in a list of hosts, and the encoding of a host record.
 *
 *   | number u16 | flags u8 | port u16 | controller u16 | first storage u16 | storage count u16 |
 *   | first SQL u16 | SQL count u16 | key fingerprint (32 bytes) | public key, if flagged |
 *   | name | address | serial u32, if flagged | zone, if flagged |
 *   | if flagged: unused storage u16, unused SQL u16, u8 count of (first u16, count u16) |
 */
#include "wire/host.h"

#include <stdio.h>

#include "base/limits.h"

enum {
    FLAG_WITNESS = 1,
    FLAG_REMOVED = 2,
    FLAG_PUBLIC_KEY = 4,
    FLAG_SERIAL = 8,
    FLAG_ZONE = 16,
    FLAG_SCALED = 32
};

/* ---- node numbers and ports ---- */

static bool run_has(struct host_run run, uint16_t node) {
    return node >= run.first && node - run.first < run.count;
}

static uint32_t run_count_of(const struct host_nodes *nodes) { return 2u + nodes->added_count; }

/* Returns a run of the host. The runs are in the order of their ports. */
static struct host_run run_at(const struct host_nodes *nodes, uint32_t index) {
    if (index == 0) return (struct host_run){nodes->storage_first, nodes->storage_count};
    if (index == 1) return (struct host_run){nodes->sql_first, nodes->sql_count};
    return nodes->added[index - 2];
}

static enum node_role role_of(uint16_t node) {
    if (node_is_stream(node)) return ROLE_STREAM;
    return node_is_storage(node) ? ROLE_STORAGE : ROLE_SQL;
}

bool host_nodes_have(const struct host_nodes *nodes, uint16_t node) {
    for (uint32_t i = 0; i < run_count_of(nodes); i++)
        if (run_has(run_at(nodes, i), node)) return true;
    return node != 0 && node == nodes->controller;
}

bool host_nodes_use(const struct host_nodes *nodes, uint16_t node) {
    for (uint32_t i = host_nodes_count(nodes, role_of(node)); i-- > 0;)
        if (host_nodes_at(nodes, role_of(node), i) == node) return true;
    return node != 0 && node == nodes->controller;
}

static uint32_t number_count_of(const struct host_nodes *nodes, enum node_role role) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < run_count_of(nodes); i++)
        if (role_of(run_at(nodes, i).first) == role) count += run_at(nodes, i).count;
    return count;
}

uint32_t host_nodes_count(const struct host_nodes *nodes, enum node_role role) {
    if (role == ROLE_STREAM) return number_count_of(nodes, role);
    return number_count_of(nodes, role) -
           (role == ROLE_STORAGE ? nodes->storage_unused : nodes->sql_unused);
}

uint16_t host_nodes_at(const struct host_nodes *nodes, enum node_role role, uint32_t index) {
    for (uint32_t i = 0; i < run_count_of(nodes); i++) {
        const struct host_run run = run_at(nodes, i);
        if (role_of(run.first) != role) continue;
        if (index < run.count) return (uint16_t)(run.first + index);
        index -= run.count;
    }
    return 0;
}

bool host_nodes_add(struct host_nodes *nodes, struct host_run run) {
    struct host_run *last = nodes->added_count == 0 ? NULL : &nodes->added[nodes->added_count - 1];
    if (last != NULL && last->first + last->count == run.first &&
        role_of(last->first) == role_of(run.first))
        last->count += run.count;
    else if (nodes->added_count < HOST_ADDED_RUNS_MAX)
        nodes->added[nodes->added_count++] = run;
    else
        return false;
    return true;
}

uint16_t host_port_offset(const struct host_nodes *nodes, uint16_t node) {
    CHECK(host_nodes_have(nodes, node));
    if (node == nodes->controller) return HOST_PORT_CONTROLLER;
    uint32_t offset = HOST_PORT_NODES, i = 0;
    for (; !run_has(run_at(nodes, i), node); i++) offset += run_at(nodes, i).count;
    return (uint16_t)(offset + node - run_at(nodes, i).first);
}

uint32_t host_port_count(const struct host_nodes *nodes) {
    return HOST_PORT_NODES + number_count_of(nodes, ROLE_STORAGE) +
           number_count_of(nodes, ROLE_SQL) + number_count_of(nodes, ROLE_STREAM);
}

static bool run_is_within(struct host_run run, uint32_t least, uint32_t count_max) {
    return run.count == 0 || (run.first >= least && run.first + run.count <= least + count_max);
}

static bool run_is_valid(struct host_run run, enum node_role role) {
    if (role == ROLE_SQL) return run_is_within(run, NODE_SQL_FIRST, SQL_NODES_MAX);
    if (role == ROLE_STREAM) return run_is_within(run, NODE_STREAM_FIRST, NODE_STREAM_COUNT);
    return run_is_within(run, NODE_STORAGE_FIRST, NODE_STORAGE_LOW_COUNT) ||
           run_is_within(run, NODE_STORAGE_HIGH_FIRST, NODE_STORAGE_HIGH_COUNT);
}

static bool nodes_are_valid(const struct host_nodes *nodes) {
    for (uint32_t i = 0; i < nodes->added_count; i++)
        if (!run_is_valid(nodes->added[i], role_of(nodes->added[i].first))) return false;
    const uint32_t storage_count = number_count_of(nodes, ROLE_STORAGE);
    const uint32_t sql_count = number_count_of(nodes, ROLE_SQL);
    return nodes->controller <= HOST_CONTROLLERS_MAX &&
           run_is_valid(run_at(nodes, 0), ROLE_STORAGE) &&
           run_is_valid(run_at(nodes, 1), ROLE_SQL) && storage_count <= HOST_STORAGE_NODES_MAX &&
           sql_count <= SQL_NODES_MAX && nodes->storage_unused <= storage_count &&
           nodes->sql_unused <= sql_count;
}

void host_runs_format(const struct host_nodes *nodes, char text_out[HOST_RUNS_BYTES]) {
    size_t size = 0;
    for (uint32_t i = 0; i < run_count_of(nodes); i++)
        size += (size_t)snprintf(text_out + size, HOST_RUNS_BYTES - size, "%s%u+%u",
                                 i == 0 ? "" : ",", run_at(nodes, i).first, run_at(nodes, i).count);
}

/* Reads a number of at most four digits, and then skips `separator` unless the text ends. */
static bool number_parse(const char **text_io, char separator, uint16_t *number_out) {
    const size_t size = strspn(*text_io, "0123456789");
    const char next = (*text_io)[size];
    *number_out = 0;
    for (size_t i = 0; i < size; i++)
        *number_out = (uint16_t)(*number_out * 10 + (*text_io)[i] - '0');
    *text_io += size + (next == separator);
    return size >= 1 && size <= 4 && (next == separator || next == '\0');
}

bool host_runs_parse(const char *text, struct host_nodes *nodes_io) {
    struct host_run runs[2 + HOST_ADDED_RUNS_MAX];
    uint32_t count = 0;
    for (; *text != '\0'; count++)
        if (count == ARRAY_COUNT(runs) || !number_parse(&text, '+', &runs[count].first) ||
            !number_parse(&text, ',', &runs[count].count))
            return false;
    if (count < 2) return count == 0;
    struct host_nodes nodes = {.controller = nodes_io->controller,
                               .storage_first = runs[0].first,
                               .storage_count = runs[0].count,
                               .sql_first = runs[1].first,
                               .sql_count = runs[1].count,
                               .added_count = (uint16_t)(count - 2)};
    memcpy(nodes.added, runs + 2, nodes.added_count * sizeof *runs);
    /* A list that is too short makes these wrap around, and they are then invalid. */
    nodes.storage_unused = (uint16_t)(number_count_of(&nodes, ROLE_STORAGE) -
                                      host_nodes_count(nodes_io, ROLE_STORAGE));
    nodes.sql_unused =
        (uint16_t)(number_count_of(&nodes, ROLE_SQL) - host_nodes_count(nodes_io, ROLE_SQL));
    if (!nodes_are_valid(&nodes)) return false;
    *nodes_io = nodes;
    return true;
}

/* ---- names and addresses ---- */

void host_endpoint(struct slice address, uint32_t port, char endpoint_out[HOST_ENDPOINT_BYTES]) {
    bool is_ipv6 = address.size > 0 && memchr(address.data, ':', address.size) != NULL;
    snprintf(endpoint_out, HOST_ENDPOINT_BYTES, is_ipv6 ? "[%.*s]:%u" : "%.*s:%u",
             (int)MIN(address.size, (size_t)HOST_NAME_BYTES_MAX),
             address.size > 0 ? (const char *)address.data : "", (unsigned)(uint16_t)port);
}

void host_node_endpoint(const struct host_record *host, uint16_t node,
                        char endpoint_out[HOST_ENDPOINT_BYTES]) {
    host_endpoint(host->address, (uint32_t)host->port + host_port_offset(&host->nodes, node),
                  endpoint_out);
}

bool host_name_is_valid(struct slice text) {
    if (text.size == 0 || text.size > HOST_NAME_BYTES_MAX || text.data[0] == '-') return false;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i], lower = byte | 0x20;
        bool is_plain = (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9');
        if (!is_plain && (byte == 0 || strchr(".:_-", byte) == NULL)) return false;
    }
    return true;
}

bool hosts_share_zone(const struct host_record *a, const struct host_record *b) {
    return a->number == b->number || (a->zone.size > 0 && slice_equal(a->zone, b->zone));
}

void host_copy_texts(struct host_record *host, struct arena *arena) {
    host->name = arena_copy(arena, host->name);
    host->address = arena_copy(arena, host->address);
    host->zone = arena_copy(arena, host->zone);
}

/* ---- lookups ---- */

const struct host_record *host_of_node(const struct host_record *hosts, uint32_t count,
                                       uint16_t node) {
    const struct host_record *newest = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (!host_nodes_have(&hosts[i].nodes, node)) continue;
        if (!hosts[i].is_removed) return &hosts[i];
        if (newest == NULL || hosts[i].serial >= newest->serial) newest = &hosts[i];
    }
    return newest;
}

const struct host_record *host_of_key(const struct host_record *hosts, uint32_t count,
                                      const uint8_t fingerprint[HOST_FINGERPRINT_BYTES]) {
    for (uint32_t i = 0; i < count; i++)
        if (memcmp(hosts[i].key_fingerprint, fingerprint, HOST_FINGERPRINT_BYTES) == 0)
            return &hosts[i];
    return NULL;
}

const struct host_record *host_named(const struct host_record *hosts, uint32_t count,
                                     struct slice name) {
    for (uint32_t i = 0; i < count; i++)
        if (!hosts[i].is_removed && slice_equal(hosts[i].name, name)) return &hosts[i];
    for (uint32_t i = 0; i < count; i++)
        if (!hosts[i].is_removed && slice_equal(hosts[i].address, name)) return &hosts[i];
    return NULL;
}

struct slice host_controllers(const struct host_record *hosts, uint32_t count,
                              char list_out[HOST_CONTROLLERS_BYTES]) {
    char *end = list_out;
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
        const struct host_record *host = host_of_node(hosts, count, node);
        if (node > NODE_META_FIRST) *end++ = ',';
        *end = '\0';
        if (host != NULL && !host->is_removed) host_node_endpoint(host, node, end);
        end += strlen(end);
    }
    return slice_of_text(list_out);
}

struct slice host_controllers_entry(struct slice list, uint16_t node) {
    size_t start = 0;
    uint16_t number = NODE_META_FIRST;
    for (size_t at = 0; at <= list.size; at++) {
        if (at < list.size && list.data[at] != ',') continue;
        /* A comma within the path of a Unix socket is followed by the rest of that path. */
        struct slice rest = slice_part(list, at, list.size);
        const uint8_t *slash = rest.size == 0 ? NULL : memchr(rest.data, '/', rest.size);
        const uint8_t *colon = rest.size == 0 ? NULL : memchr(rest.data, ':', rest.size);
        if (slash != NULL && (colon == NULL || slash < colon)) continue;
        if (number++ == node) return slice_part(list, start, at - start);
        start = at + 1;
    }
    return SLICE_EMPTY;
}

/* ---- the encoding ---- */

/* A key in DER form never begins with a zero. */
static size_t public_key_size(const struct host_record *host) {
    return host->public_key[0] != 0 ? HOST_PUBLIC_KEY_BYTES : 0;
}

static bool has_serial(const struct host_record *host) { return host->serial > host->number; }

static bool is_scaled(const struct host_nodes *nodes) {
    return nodes->storage_unused != 0 || nodes->sql_unused != 0 || nodes->added_count != 0;
}

static void scaling_write(struct writer *writer, const struct host_nodes *nodes) {
    writer_u16(writer, nodes->storage_unused);
    writer_u16(writer, nodes->sql_unused);
    writer_u8(writer, (uint8_t)nodes->added_count);
    for (uint32_t i = 0; i < nodes->added_count; i++) {
        writer_u16(writer, nodes->added[i].first);
        writer_u16(writer, nodes->added[i].count);
    }
}

size_t host_encoded_size(const struct host_record *host) {
    return 2 + 1 + 6 * 2 + HOST_FINGERPRINT_BYTES + public_key_size(host) +
           varint_size(host->name.size) + host->name.size + varint_size(host->address.size) +
           host->address.size + (has_serial(host) ? sizeof host->serial : 0) +
           (host->zone.size > 0 ? varint_size(host->zone.size) + host->zone.size : 0) +
           (is_scaled(&host->nodes) ? 5 + 4 * (size_t)host->nodes.added_count : 0);
}

void host_write(struct writer *writer, const struct host_record *host) {
    writer_u16(writer, host->number);
    writer_u8(
        writer,
        (uint8_t)((host->is_witness ? FLAG_WITNESS : 0) | (host->is_removed ? FLAG_REMOVED : 0) |
                  (public_key_size(host) > 0 ? FLAG_PUBLIC_KEY : 0) |
                  (has_serial(host) ? FLAG_SERIAL : 0) | (host->zone.size > 0 ? FLAG_ZONE : 0) |
                  (is_scaled(&host->nodes) ? FLAG_SCALED : 0)));
    writer_u16(writer, host->port);
    writer_u16(writer, host->nodes.controller);
    writer_u16(writer, host->nodes.storage_first);
    writer_u16(writer, host->nodes.storage_count);
    writer_u16(writer, host->nodes.sql_first);
    writer_u16(writer, host->nodes.sql_count);
    writer_bytes(writer, slice_of(host->key_fingerprint, HOST_FINGERPRINT_BYTES));
    writer_bytes(writer, slice_of(host->public_key, public_key_size(host)));
    writer_slice(writer, host->name);
    writer_slice(writer, host->address);
    if (has_serial(host)) writer_u32(writer, host->serial);
    if (host->zone.size > 0) writer_slice(writer, host->zone);
    if (is_scaled(&host->nodes)) scaling_write(writer, &host->nodes);
}

struct slice host_encode(const struct host_record *host, struct arena *arena) {
    size_t size = host_encoded_size(host);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    host_write(&writer, host);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

static bool host_is_valid(const struct host_record *host) {
    return host_name_is_valid(host->name) && host_name_is_valid(host->address) &&
           host->number <= HOSTS_MAX && nodes_are_valid(&host->nodes) && host->port != 0 &&
           host->port + host_port_count(&host->nodes) - 1 <= UINT16_MAX;
}

static void scaling_read(struct reader *reader, struct host_nodes *nodes) {
    nodes->storage_unused = reader_u16(reader);
    nodes->sql_unused = reader_u16(reader);
    const uint8_t count = reader_u8(reader);
    nodes->added_count = MIN(count, HOST_ADDED_RUNS_MAX);
    for (uint32_t i = 0; i < nodes->added_count; i++) {
        nodes->added[i].first = reader_u16(reader);
        nodes->added[i].count = reader_u16(reader);
    }
    if (count > HOST_ADDED_RUNS_MAX || !is_scaled(nodes)) reader_fail(reader);
}

void host_read(struct reader *reader, struct host_record *host_out) {
    *host_out = (struct host_record){.number = reader_u16(reader)};
    uint8_t flags = reader_u8(reader);
    host_out->is_witness = (flags & FLAG_WITNESS) != 0;
    host_out->is_removed = (flags & FLAG_REMOVED) != 0;
    host_out->port = reader_u16(reader);
    host_out->nodes.controller = reader_u16(reader);
    host_out->nodes.storage_first = reader_u16(reader);
    host_out->nodes.storage_count = reader_u16(reader);
    host_out->nodes.sql_first = reader_u16(reader);
    host_out->nodes.sql_count = reader_u16(reader);
    struct slice key = reader_take(reader, HOST_FINGERPRINT_BYTES);
    if (key.size == HOST_FINGERPRINT_BYTES) memcpy(host_out->key_fingerprint, key.data, key.size);
    key = reader_take(reader, (flags & FLAG_PUBLIC_KEY) != 0 ? HOST_PUBLIC_KEY_BYTES : 0);
    if (key.size == HOST_PUBLIC_KEY_BYTES) memcpy(host_out->public_key, key.data, key.size);
    host_out->name = reader_slice(reader);
    host_out->address = reader_slice(reader);
    host_out->serial = (flags & FLAG_SERIAL) != 0 ? reader_u32(reader) : host_out->number;
    if ((flags & FLAG_ZONE) != 0) {
        host_out->zone = reader_slice(reader);
        if (!host_name_is_valid(host_out->zone)) reader_fail(reader);
    }
    if ((flags & FLAG_SCALED) != 0) scaling_read(reader, &host_out->nodes);
    if (flags >= 2 * FLAG_SCALED || key.size != public_key_size(host_out) ||
        has_serial(host_out) != ((flags & FLAG_SERIAL) != 0) || !host_is_valid(host_out))
        reader_fail(reader);
}
