/* script_cache.c: the cache of the Lua scripts of Redis clients, which all SQL daemons share.
 *
 * The connections of one client's pool reach different SQL daemons, and the client expects each of
 * them to know a script that it has loaded through another. A daemon that lacks a script therefore
 * asks its peers. Clients send a script again after NOSCRIPT, so any entry may be lost.
 *
 *   (SCRIPT-CACHE-1) The key of a script includes its account, so no account can run, detect,
 *       replace or flush the scripts of another.
 *   (SCRIPT-CACHE-2) An account that exceeds its share loses its own least recently used scripts.
 *       A full cache takes them from the account that has the most bytes.
 */
#include "sql/catalog/script_cache.h"

#include "cluster/rpc/sql_peer.h"
#include "sql/catalog/sql_peer.h"

#define ACCOUNT_BYTES_MAX (4 * MIB)
#define CACHE_BYTES_MAX   (32 * MIB)
/* An entry counts as this much besides its text, which bounds the number of entries. */
#define ENTRY_BYTES 1024
/* SCRIPT KILL spares younger scripts, because an account's healthy clients also run some. */
#define KILLED_AFTER_US 1000000

/* A request to the other daemons: | u8 request | key |. Only FETCH uses the key's SHA-1. */
enum request { FETCH, FLUSH, KILL };

/* | u64 account id | SHA-1 | */
struct script_key {
    uint8_t bytes[8 + DIGEST_SHA1_BYTES];
};

struct owner {
    uint64_t account_id;
    struct list_link link;
    struct list scripts; /* The least recently used script is first. It is never empty. */
    size_t bytes;
};

struct script {
    struct script_key key;
    struct owner *owner;
    struct list_link link;
    size_t size;
    uint8_t text[];
};

struct script_cache {
    struct chunk_source *source;
    struct slice_map scripts;
    struct map owners_by_id;
    struct list owners, running;
    size_t bytes;
};

static struct script_key key_of(const struct session *session, const struct script_name *name) {
    struct script_key key = {0};
    store_le64(key.bytes, session->client.account_id); /* SCRIPT-CACHE-1 */
    if (name != NULL) memcpy(key.bytes + 8, name->sha1, sizeof name->sha1);
    return key;
}

static struct slice key_slice(const struct script_key *key) { return slice_of(key, sizeof *key); }

/* ---- this daemon ---- */

static void evict_oldest(struct script_cache *cache, struct owner *owner) {
    struct script *script = CONTAINER_OF(list_pop_first(&owner->scripts), struct script, link);
    slice_map_remove(&cache->scripts, key_slice(&script->key));
    owner->bytes -= ENTRY_BYTES + script->size;
    cache->bytes -= ENTRY_BYTES + script->size;
    cache->source->give(cache->source, script, sizeof *script + script->size);
    if (!list_is_empty(&owner->scripts)) return;
    map_remove(&cache->owners_by_id, owner->account_id);
    list_remove(&owner->link);
    cache->source->give(cache->source, owner, sizeof *owner);
}

static struct owner *largest_owner(const struct script_cache *cache) {
    struct owner *largest = NULL;
    LIST_EACH(link, &cache->owners) {
        struct owner *owner = CONTAINER_OF(link, struct owner, link);
        if (largest == NULL || owner->bytes > largest->bytes) largest = owner;
    }
    return largest;
}

static struct owner *owner_for(struct script_cache *cache, uint64_t account_id) {
    struct owner *owner = map_find(&cache->owners_by_id, account_id);
    if (owner != NULL) return owner;
    owner = cache->source->take(cache->source, sizeof *owner);
    *owner = (struct owner){.account_id = account_id};
    list_open(&owner->scripts);
    list_push_last(&cache->owners, &owner->link);
    map_put(&cache->owners_by_id, account_id, owner);
    return owner;
}

static bool find_here(struct script_cache *cache, struct slice key, struct slice *text_out) {
    struct script *script = slice_map_find(&cache->scripts, key);
    if (script == NULL) return false;
    list_remove(&script->link);
    list_push_last(&script->owner->scripts, &script->link);
    *text_out = slice_of(script->text, script->size);
    return true;
}

static void flush_here(struct script_cache *cache, uint64_t account_id) {
    for (struct owner *owner; (owner = map_find(&cache->owners_by_id, account_id)) != NULL;)
        evict_oldest(cache, owner);
}

static bool kill_here(const struct sql_server *server, uint64_t account_id) {
    bool has_killed = false;
    LIST_EACH(link, &server->scripts->running) {
        struct running_script *script = CONTAINER_OF(link, struct running_script, link);
        if (script->session->client.account_id != account_id ||
            server->wall_us < script->started_wall_us + KILLED_AFTER_US)
            continue;
        script->is_killed = has_killed = true;
        waiter_cancel(script->session->waiter, CANCEL_QUERY);
    }
    return has_killed;
}

struct script_cache *script_cache_open(struct sql_server *server) {
    struct script_cache *cache = arena_new(&server->arena, struct script_cache);
    cache->source = server->source;
    slice_map_open(&cache->scripts, server->source, server->options.seed);
    map_open(&cache->owners_by_id, server->source);
    list_open(&cache->owners);
    list_open(&cache->running);
    return cache;
}

void script_cache_close(struct script_cache *cache) {
    while (!list_is_empty(&cache->owners))
        evict_oldest(cache, CONTAINER_OF(list_first(&cache->owners), struct owner, link));
    slice_map_close(&cache->scripts);
    map_close(&cache->owners_by_id);
}

bool script_cache_find(struct session *session, const struct script_name *name,
                       struct slice *text_out) {
    const struct script_key key = key_of(session, name);
    return find_here(session->server->scripts, key_slice(&key), text_out);
}

void script_cache_put(struct session *session, const struct script_name *name, struct slice text) {
    struct script_cache *cache = session->server->scripts;
    const size_t bytes = ENTRY_BYTES + text.size;
    struct slice known;
    if (script_cache_find(session, name, &known)) return;
    /* SCRIPT-CACHE-2 */
    struct owner *owner = map_find(&cache->owners_by_id, session->client.account_id);
    while (owner != NULL && owner->bytes + bytes > ACCOUNT_BYTES_MAX) evict_oldest(cache, owner);
    while (cache->bytes + bytes > CACHE_BYTES_MAX) evict_oldest(cache, largest_owner(cache));
    owner = owner_for(cache, session->client.account_id);
    struct script *script = cache->source->take(cache->source, sizeof *script + text.size);
    *script = (struct script){.key = key_of(session, name), .owner = owner, .size = text.size};
    if (text.size > 0) memcpy(script->text, text.data, text.size);
    list_push_last(&owner->scripts, &script->link);
    slice_map_put(&cache->scripts, key_slice(&script->key), script);
    owner->bytes += bytes;
    cache->bytes += bytes;
}
static_assert(2 * (SCRIPT_TEXT_BYTES_MAX + ENTRY_BYTES) <= ACCOUNT_BYTES_MAX,
              "an account that makes room keeps a script, and so its struct owner");

void script_cache_list_running(struct session *session, struct running_script *script) {
    *script =
        (struct running_script){.session = session, .started_wall_us = session->server->wall_us};
    list_push_last(&session->server->scripts->running, &script->link);
}

/* ---- all daemons ---- */

/* (fiber) Returns whether some other daemon has answered with OK. The script that it has sent for
 * a FETCH enters the cache. */
static bool ask_peers(struct session *session, enum request request,
                      const struct script_name *name) {
    const struct script_key key = key_of(session, name);
    uint8_t question[1 + sizeof key] = {(uint8_t)request};
    memcpy(question + 1, &key, sizeof key);
    const struct peer_query_spec spec = {.topic = SQL_PEER_SCRIPTS,
                                         .text = slice_of(question, sizeof question),
                                         .timeout_ms = SQL_PEER_TIMEOUT_MS};
    struct arena *arena = session->frame->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct peer_query_answers answers;
    const enum status status =
        cluster_query_peers(session_cluster(session), session->waiter, &spec, arena, &answers);
    bool is_done = false;
    for (uint32_t i = 0; status == STATUS_OK && i < answers.count && !is_done; i++) {
        const struct peer_query_answer *answer = &answers.items[i];
        is_done = answer->status == STATUS_OK && answer->text.size <= SCRIPT_TEXT_BYTES_MAX;
        if (is_done && request == FETCH) script_cache_put(session, name, answer->text);
    }
    arena_release(arena, &mark);
    return is_done;
}

bool script_cache_fetch(struct session *session, const struct script_name *name,
                        struct slice *text_out) {
    if (script_cache_find(session, name, text_out)) return true;
    ask_peers(session, FETCH, name);
    return script_cache_find(session, name, text_out);
}

void script_cache_flush(struct session *session) {
    flush_here(session->server->scripts, session->client.account_id);
    ask_peers(session, FLUSH, NULL);
}

bool script_cache_kill(struct session *session) {
    const bool has_killed = kill_here(session->server, session->client.account_id);
    return ask_peers(session, KILL, NULL) || has_killed;
}

enum status script_cache_answer(struct sql_server *server, struct reader *question,
                                struct buffer *out) {
    const enum request request = reader_u8(question);
    const struct slice key = reader_take(question, sizeof(struct script_key));
    struct slice text;
    if (question->failed) return STATUS_CORRUPT;
    switch (request) {
    case FETCH:
        if (!find_here(server->scripts, key, &text)) return STATUS_NOT_FOUND;
        buffer_append(out, text);
        return STATUS_OK;
    case FLUSH: flush_here(server->scripts, load_le64(key.data)); return STATUS_OK;
    case KILL: return kill_here(server, load_le64(key.data)) ? STATUS_OK : STATUS_NOT_FOUND;
    }
    return STATUS_UNSUPPORTED;
}
