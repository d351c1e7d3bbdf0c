/* host.c: the ports of a host, lookups in a list of hosts, and the encoding of a host record.
 *
 *   | number u16 | flags u8 | port u16 | controller u16 | first storage u16 | storage count u16 |
 *   | first SQL u16 | SQL count u16 | key fingerprint (32 bytes) | public key, if flagged |
 *   | name | address | serial u32, if flagged | zone, if flagged |
 */
#include "wire/host.h"

#include <stdio.h>

#include "base/limits.h"

enum { FLAG_WITNESS = 1, FLAG_REMOVED = 2, FLAG_PUBLIC_KEY = 4, FLAG_SERIAL = 8, FLAG_ZONE = 16 };

static bool range_has(uint16_t first, uint16_t count, uint16_t node) {
    return node >= first && node - first < count;
}

bool host_nodes_have(const struct host_nodes *nodes, uint16_t node) {
    return (node != 0 && node == nodes->controller) ||
           range_has(nodes->storage_first, nodes->storage_count, node) ||
           range_has(nodes->sql_first, nodes->sql_count, node);
}

uint16_t host_port_offset(const struct host_nodes *nodes, uint16_t node) {
    CHECK(host_nodes_have(nodes, node));
    if (node == nodes->controller) return HOST_PORT_CONTROLLER;
    if (node_is_storage(node)) return (uint16_t)(HOST_PORT_NODES + node - nodes->storage_first);
    return (uint16_t)(HOST_PORT_NODES + nodes->storage_count + node - nodes->sql_first);
}

uint32_t host_port_count(const struct host_nodes *nodes) {
    return (uint32_t)HOST_PORT_NODES + nodes->storage_count + nodes->sql_count;
}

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

size_t host_encoded_size(const struct host_record *host) {
    return 2 + 1 + 6 * 2 + HOST_FINGERPRINT_BYTES + public_key_size(host) +
           varint_size(host->name.size) + host->name.size + varint_size(host->address.size) +
           host->address.size + (has_serial(host) ? sizeof host->serial : 0) +
           (host->zone.size > 0 ? varint_size(host->zone.size) + host->zone.size : 0);
}

void host_write(struct writer *writer, const struct host_record *host) {
    writer_u16(writer, host->number);
    writer_u8(
        writer,
        (uint8_t)((host->is_witness ? FLAG_WITNESS : 0) | (host->is_removed ? FLAG_REMOVED : 0) |
                  (public_key_size(host) > 0 ? FLAG_PUBLIC_KEY : 0) |
                  (has_serial(host) ? FLAG_SERIAL : 0) | (host->zone.size > 0 ? FLAG_ZONE : 0)));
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
}

struct slice host_encode(const struct host_record *host, struct arena *arena) {
    size_t size = host_encoded_size(host);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    host_write(&writer, host);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

static bool range_is_within(uint32_t first, uint32_t count, uint32_t least, uint32_t count_max) {
    return count == 0 || (first >= least && first + count <= least + count_max);
}

static bool storage_range_is_valid(uint32_t first, uint32_t count) {
    return count <= HOST_STORAGE_NODES_MAX &&
           (range_is_within(first, count, NODE_STORAGE_FIRST, NODE_STORAGE_LOW_COUNT) ||
            range_is_within(first, count, NODE_STORAGE_HIGH_FIRST, NODE_STORAGE_HIGH_COUNT));
}

static bool host_is_valid(const struct host_record *host) {
    const struct host_nodes *nodes = &host->nodes;
    return host_name_is_valid(host->name) && host_name_is_valid(host->address) &&
           host->number <= HOSTS_MAX && nodes->controller <= HOST_CONTROLLERS_MAX &&
           storage_range_is_valid(nodes->storage_first, nodes->storage_count) &&
           range_is_within(nodes->sql_first, nodes->sql_count, NODE_SQL_FIRST, SQL_NODES_MAX) &&
           host->port != 0 && host->port + host_port_count(nodes) - 1 <= UINT16_MAX;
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
    if (flags > (FLAG_WITNESS | FLAG_REMOVED | FLAG_PUBLIC_KEY | FLAG_SERIAL | FLAG_ZONE) ||
        key.size != public_key_size(host_out) || !host_is_valid(host_out))
        reader_fail(reader);
}
