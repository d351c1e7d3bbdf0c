/* etcd_members.c: derives the members of the cluster's own etcd, and stores them in a text file.
 *
 *     REVISION IS_IN_USE
 *     HOST_NUMBER PORT ADDRESS       one line for each controller, or "0 0 -" if there is none
 */
#include "server/etcd/etcd_members.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "io/file.h"
#include "io/pinned_keys.h"

enum { FILE_BYTES_MAX = 32 + ETCD_MEMBER_COUNT * (HOST_NAME_BYTES_MAX + 32) };
static_assert(ETCD_MEMBER_COUNT * ETCD_URL_BYTES_MAX <= ETCD_URLS_BYTES_MAX, "all URLs fit");

bool etcd_members_are_same(const struct etcd_members *a, const struct etcd_members *b) {
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) {
        const struct etcd_member *one = &a->members[i], *other = &b->members[i];
        if (one->host_number != other->host_number || one->port != other->port ||
            strcmp(one->address, other->address) != 0)
            return false;
    }
    return true;
}

bool etcd_members_learn(struct etcd_members *members,
                        const struct cluster_configuration *configuration) {
    struct etcd_members next = {.revision = configuration->revision,
                                .is_in_use =
                                    members->is_in_use || configuration->is_placement_shared};
    if (configuration->revision < members->revision) return false;
    for (uint32_t i = 0; i < configuration->host_count; i++) {
        const struct host_record *host = &configuration->hosts[i];
        uint16_t controller = host->nodes.controller;
        if (host->is_removed || controller == 0 || controller > ETCD_MEMBER_COUNT) continue;
        struct etcd_member *member = &next.members[controller - 1];
        member->host_number = host->serial;
        member->port = host->port;
        snprintf(member->address, sizeof member->address, "%.*s", (int)host->address.size,
                 (const char *)host->address.data);
    }
    bool is_same = next.is_in_use == members->is_in_use && etcd_members_are_same(&next, members);
    if (!is_same) *members = next;
    return !is_same;
}

bool etcd_members_are_needed(const struct etcd_members *members) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) count += members->members[i].host_number != 0;
    return count == ETCD_MEMBER_COUNT || (members->is_in_use && count > 0);
}

void etcd_member_url(const struct etcd_member *member, enum host_port_offset offset,
                     char url_out[ETCD_URL_BYTES_MAX]) {
    char endpoint[HOST_ENDPOINT_BYTES];
    host_endpoint(slice_of_text(member->address), (uint32_t)member->port + offset, endpoint);
    snprintf(url_out, ETCD_URL_BYTES_MAX, "https://%s", endpoint);
}

void etcd_members_urls(const struct etcd_members *members, uint16_t first,
                       char urls_out[ETCD_URLS_BYTES_MAX]) {
    char url[ETCD_URL_BYTES_MAX];
    size_t size = 0;
    urls_out[0] = '\0';
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) {
        const struct etcd_member *member = &members->members[(first - 1 + i) % ETCD_MEMBER_COUNT];
        if (member->host_number == 0) continue;
        etcd_member_url(member, HOST_PORT_ETCD_CLIENT, url);
        if (!http_url_is_valid(url)) continue;
        size += (size_t)snprintf(urls_out + size, ETCD_URLS_BYTES_MAX - size, "%s%s",
                                 size == 0 ? "" : ",", url);
    }
}

struct etcd_keys etcd_members_keys(const struct cluster_configuration *configuration) {
    struct etcd_keys keys = {0};
    for (uint32_t i = 0; i < configuration->host_count && keys.count < ETCD_MEMBER_COUNT; i++) {
        const struct host_record *host = &configuration->hosts[i];
        if (!host->is_removed && host->nodes.controller != 0)
            memcpy(keys.keys[keys.count++], host->public_key, sizeof host->public_key);
    }
    return keys;
}

enum status etcd_members_pin(const char *directory, const char *certificates,
                             const struct etcd_keys *keys) {
    struct slice slices[ETCD_MEMBER_COUNT] = {0};
    for (uint32_t i = 0; i < keys->count; i++)
        slices[i] = slice_of(keys->keys[i], HOST_PUBLIC_KEY_BYTES);
    return pinned_keys_write(certificates, slices, keys->count, directory);
}

struct http_credentials etcd_members_credentials(const char *directory, const char *certificates,
                                                 struct arena *arena) {
    return (struct http_credentials){
        arena_printf(arena, "%s/" PINNED_AUTHORITIES_FILE, directory),
        arena_printf(arena, "%s/" PINNED_CERTIFICATE_FILE, directory),
        arena_printf(arena, "%s/" CERTIFICATE_HOST_KEY_FILE, certificates)};
}

/* ---- the file ---- */

static struct slice word_next(char **rest_io) {
    const char *word = strsep(rest_io, " \n");
    return slice_of_text(word == NULL ? "" : word);
}

static bool number_next(char **rest_io, uint64_t greatest, uint64_t *number_out) {
    return text_parse_u64(word_next(rest_io), number_out) == STATUS_OK && *number_out <= greatest;
}

static bool members_parse(char *rest, struct etcd_members *members_out) {
    uint64_t is_in_use = 0, host_number = 0, port = 0;
    if (!number_next(&rest, UINT64_MAX, &members_out->revision) ||
        !number_next(&rest, 1, &is_in_use))
        return false;
    members_out->is_in_use = is_in_use != 0;
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) {
        struct etcd_member *member = &members_out->members[i];
        if (!number_next(&rest, UINT32_MAX, &host_number) || !number_next(&rest, UINT16_MAX, &port))
            return false;
        struct slice address = word_next(&rest);
        if (host_number == 0) continue;
        if (!host_name_is_valid(address)) return false;
        *member =
            (struct etcd_member){.host_number = (uint32_t)host_number, .port = (uint16_t)port};
        memcpy(member->address, address.data, address.size);
    }
    return true;
}

enum status etcd_members_read(const char *directory, struct etcd_members *members_out) {
    char path[PATH_MAX];
    struct slice text;
    *members_out = (struct etcd_members){0};
    snprintf(path, sizeof path, "%s/" ETCD_MEMBERS_FILE, directory);
    if (!file_exists(path)) return STATUS_OK;
    enum status status = file_read_owned(path, FILE_BYTES_MAX, &text);
    if (status != STATUS_OK) return status;
    char *copy = (char *)(uintptr_t)text.data;
    bool is_valid = members_parse(copy, members_out);
    free(copy);
    if (!is_valid) *members_out = (struct etcd_members){0};
    return is_valid ? STATUS_OK : STATUS_CORRUPT;
}

enum status etcd_members_write(const char *directory, const struct etcd_members *members) {
    char path[PATH_MAX], text[FILE_BYTES_MAX];
    size_t size = (size_t)snprintf(text, sizeof text, "%" PRIu64 " %d\n", members->revision,
                                   members->is_in_use);
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) {
        const struct etcd_member *member = &members->members[i];
        size += (size_t)snprintf(text + size, sizeof text - size, "%u %u %s\n", member->host_number,
                                 member->port, member->host_number == 0 ? "-" : member->address);
    }
    snprintf(path, sizeof path, "%s/" ETCD_MEMBERS_FILE, directory);
    return file_write(path, slice_of(text, size));
}
