/* command_table.c: the table of all commands, the errors for the others, and COMMAND. */
#include "sql/redis/private.h"

#define NAME_BYTES_MAX 24

/* The table is sorted by name. */
static const struct redis_definition definitions[] = {
    {"append", redis_append, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"auth",
     redis_auth,
     -2,
     REDIS_LOCAL,
     {0},
     REDIS_NO_ROWS,
     REDIS_BEFORE_LOGIN | REDIS_NOT_IN_MULTI},
    {"client", redis_client, -2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"command", redis_command, -1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"config", redis_config, -2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"copy", redis_copy, -3, REDIS_WRITES, {1, 2, 1}, REDIS_NO_ROWS, 0},
    {"dbsize", redis_dbsize, 1, REDIS_SCANS, {0}, REDIS_NO_ROWS, 0},
    {"decr", redis_decr, 2, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"decrby", redis_decrby, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"del", redis_del, -2, REDIS_WRITES, {1, -1, 1}, REDIS_NO_COLUMNS, 0},
    {"discard", redis_discard, 1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, REDIS_NEVER_QUEUED},
    {"echo", redis_echo, 2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"eval", redis_eval, -3, REDIS_WRITES, {0}, REDIS_NO_ROWS, REDIS_RUNS_SCRIPT},
    {"eval_ro", redis_eval, -3, REDIS_READS, {0}, REDIS_NO_ROWS, REDIS_RUNS_SCRIPT},
    {"evalsha", redis_evalsha, -3, REDIS_WRITES, {0}, REDIS_NO_ROWS, REDIS_RUNS_SCRIPT},
    {"evalsha_ro", redis_evalsha, -3, REDIS_READS, {0}, REDIS_NO_ROWS, REDIS_RUNS_SCRIPT},
    {"exec", redis_exec, 1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, REDIS_NEVER_QUEUED},
    {"exists", redis_exists, -2, REDIS_READS, {1, -1, 1}, REDIS_NO_COLUMNS, REDIS_NO_VALUE},
    {"expire", redis_expire, -3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"expireat", redis_expireat, -3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"expiretime", redis_expiretime, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, REDIS_NO_VALUE},
    {"flushall", redis_flushall, -1, REDIS_FLUSHES, {0}, REDIS_NO_ROWS, 0},
    {"flushdb", redis_flushdb, -1, REDIS_FLUSHES, {0}, REDIS_NO_ROWS, 0},
    {"function", redis_function, -2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"get", redis_get, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"getdel", redis_getdel, 2, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"getex", redis_getex, -2, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"getrange", redis_getrange, 4, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"getset", redis_getset, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"hdel", redis_hdel, -3, REDIS_WRITES, {1, 1, 1}, REDIS_LISTED_COLUMNS, 0},
    {"hello",
     redis_hello,
     -1,
     REDIS_LOCAL,
     {0},
     REDIS_NO_ROWS,
     REDIS_BEFORE_LOGIN | REDIS_NOT_IN_MULTI},
    {"hexists", redis_hexists, 3, REDIS_READS, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hget", redis_hget, 3, REDIS_READS, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hgetall", redis_hgetall, 2, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"hincrby", redis_hincrby, 4, REDIS_WRITES, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hincrbyfloat", redis_hincrbyfloat, 4, REDIS_WRITES, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hkeys", redis_hkeys, 2, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"hlen", redis_hlen, 2, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"hmget", redis_hmget, -3, REDIS_READS, {1, 1, 1}, REDIS_LISTED_COLUMNS, 0},
    {"hmset", redis_hmset, -4, REDIS_WRITES, {1, 1, 1}, REDIS_PAIRED_COLUMNS, 0},
    {"hrandfield", redis_hrandfield, -2, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"hscan", redis_hscan, -3, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"hset", redis_hset, -4, REDIS_WRITES, {1, 1, 1}, REDIS_PAIRED_COLUMNS, 0},
    {"hsetnx", redis_hsetnx, 4, REDIS_WRITES, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hstrlen", redis_hstrlen, 3, REDIS_READS, {1, 1, 1}, REDIS_ONE_COLUMN, 0},
    {"hvals", redis_hvals, 2, REDIS_READS, {1, 1, 1}, REDIS_ALL_COLUMNS, 0},
    {"incr", redis_incr, 2, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"incrby", redis_incrby, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"incrbyfloat", redis_incrbyfloat, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"info", redis_info, -1, REDIS_SCANS, {0}, REDIS_NO_ROWS, 0},
    {"keys", redis_keys, 2, REDIS_SCANS, {0}, REDIS_NO_ROWS, 0},
    {"memory", redis_memory, -2, REDIS_READS, {2, 2, 1}, REDIS_NO_ROWS, 0},
    {"mget", redis_mget, -2, REDIS_READS, {1, -1, 1}, REDIS_NO_ROWS, 0},
    {"move", redis_move, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"mset", redis_mset, -3, REDIS_WRITES, {1, -1, 2}, REDIS_NO_ROWS, REDIS_OVERWRITES},
    {"msetnx", redis_msetnx, -3, REDIS_WRITES, {1, -1, 2}, REDIS_NO_ROWS, 0},
    {"multi", redis_multi, 1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, REDIS_NEVER_QUEUED},
    {"persist", redis_persist, 2, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"pexpire", redis_pexpire, -3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"pexpireat", redis_pexpireat, -3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"pexpiretime", redis_pexpiretime, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, REDIS_NO_VALUE},
    {"ping", redis_ping, -1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"psetex", redis_psetex, 4, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, REDIS_OVERWRITES},
    {"pttl", redis_pttl, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, REDIS_NO_VALUE},
    {"quit",
     redis_quit,
     -1,
     REDIS_LOCAL,
     {0},
     REDIS_NO_ROWS,
     REDIS_BEFORE_LOGIN | REDIS_NEVER_QUEUED},
    {"randomkey", redis_randomkey, 1, REDIS_SCANS, {0}, REDIS_NO_ROWS, 0},
    {"rename", redis_rename, 3, REDIS_WRITES, {1, 2, 1}, REDIS_NO_ROWS, 0},
    {"renamenx", redis_renamenx, 3, REDIS_WRITES, {1, 2, 1}, REDIS_NO_ROWS, 0},
    {"reset",
     redis_reset,
     1,
     REDIS_LOCAL,
     {0},
     REDIS_NO_ROWS,
     REDIS_BEFORE_LOGIN | REDIS_NEVER_QUEUED},
    {"scan", redis_scan, -2, REDIS_SCANS, {0}, REDIS_NO_ROWS, 0},
    {"script", redis_script, -2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"select", redis_select, 2, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"set", redis_set, -3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, REDIS_OVERWRITES},
    {"setex", redis_setex, 4, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, REDIS_OVERWRITES},
    {"setnx", redis_msetnx, 3, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"setrange", redis_setrange, 4, REDIS_WRITES, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"strlen", redis_strlen, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"substr", redis_getrange, 4, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, 0},
    {"time", redis_time, 1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"touch", redis_exists, -2, REDIS_READS, {1, -1, 1}, REDIS_NO_COLUMNS, REDIS_NO_VALUE},
    {"ttl", redis_ttl, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_ROWS, REDIS_NO_VALUE},
    {"type", redis_type, 2, REDIS_READS, {1, 1, 1}, REDIS_NO_COLUMNS, REDIS_NO_VALUE},
    {"unlink", redis_del, -2, REDIS_WRITES, {1, -1, 1}, REDIS_NO_COLUMNS, 0},
    {"unwatch", redis_unwatch, 1, REDIS_LOCAL, {0}, REDIS_NO_ROWS, 0},
    {"watch", redis_watch, -2, REDIS_READS, {1, -1, 1}, REDIS_ALL_COLUMNS, REDIS_NEVER_QUEUED},
};

/* The commands of Redis that Tessera does not have. Each name is between two spaces. */
static const struct family {
    const char *what, *names;
} unsupported[] = {
    {"lists; use a SQL table with an ordered key",
     " blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx "
     "lrange lrem lset ltrim rpop rpoplpush rpush rpushx sort sort_ro "},
    {"sets; use a hash or a SQL table",
     " sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember "
     "smove spop srandmember srem sscan sunion sunionstore "},
    {"sorted sets; use a SQL table with an index",
     " bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard "
     "zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex "
     "zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "
     "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore geoadd "
     "geodist geohash geopos georadius georadiusbymember geosearch geosearchstore "},
    {"streams; use a SQL table with an ordered key",
     " xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup "
     "xrevrange xsetid xtrim "},
    {"bitmaps, HyperLogLog or LCS; use SQL",
     " bitcount bitfield bitfield_ro bitop bitpos getbit setbit pfadd pfcount pfmerge lcs "},
    {"the expiry of single fields; use a key for each field, or a SQL table with a TTL",
     " hexpire hexpireat hexpiretime hgetex hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex "
     "httl "},
    {"functions; use EVAL", " fcall fcall_ro "},
    {"publishing and subscribing; follow the binlog to see changes",
     " psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "
     "unsubscribe "},
    {"Redis Cluster or Sentinel; connect as to a single server",
     " asking cluster readonly readwrite sentinel "},
    {"the administration of Redis; use SQL and the `tessera` command",
     " acl bgrewriteaof bgsave debug dump failover lastsave latency migrate module monitor object "
     "psync replconf replicaof restore role save shutdown slaveof slowlog swapdb sync wait "},
};

/* Writes the name in lower case. A word that cannot be a name gives an empty one. */
static void lower_name(struct slice word, char name_out[NAME_BYTES_MAX]) {
    size_t size = word.size < NAME_BYTES_MAX ? word.size : 0;
    for (size_t i = 0; i < size; i++) {
        const uint8_t byte = word.data[i];
        name_out[i] = (char)(byte >= 'A' && byte <= 'Z' ? byte + ('a' - 'A') : byte);
        if (byte <= ' ') size = 0;
    }
    name_out[size] = '\0';
}

static const struct redis_definition *find(struct slice word) {
    char name[NAME_BYTES_MAX];
    lower_name(word, name);
    for (size_t low = 0, high = ARRAY_COUNT(definitions); low < high;) {
        const size_t middle = (low + high) / 2;
        const char *other = definitions[middle].name;
        const int order = name[0] != other[0] ? name[0] - other[0] : strcmp(name, other);
        if (order == 0) return &definitions[middle];
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

/* ---- the stand-ins for commands that do not run ---- */

static void reply_unknown(struct redis_group *group, const struct redis_call *call) {
    struct buffer text = buffer_of(group->arena);
    char name[NAME_BYTES_MAX];
    lower_name(call->words[0], name);
    const char *spaced = arena_printf(group->arena, " %s ", name);
    buffer_printf(&text, "ERR unknown command '%s'", redis_shown(group, call->words[0]));
    size_t at = 0;
    while (at < ARRAY_COUNT(unsupported) && strstr(unsupported[at].names, spaced) == NULL) at++;
    if (at < ARRAY_COUNT(unsupported)) {
        buffer_printf(&text, ": Tessera does not support %s", unsupported[at].what);
    } else {
        buffer_append(&text, SLICE_LITERAL(", with args beginning with: "));
        for (uint32_t i = 1; i < call->word_count && text.size < 200; i++)
            buffer_printf(&text, "'%s' ", redis_shown(group, call->words[i]));
    }
    redis_reply(group, (struct redis_item){.kind = REDIS_ERROR, .text = buffer_slice(&text)});
}

static void reply_malformed(struct redis_group *group, const struct redis_call *call) {
    const struct redis_definition *definition = find(call->words[0]);
    if (definition == NULL)
        reply_unknown(group, call);
    else
        redis_reply_arity(group, definition->name);
}

static void reply_no_login(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    struct redis_host *host = group->client->options.host;
    struct sql_refusal refusal;
    const char *text = "NOAUTH Authentication required.";
    if (host->explain != NULL && host->explain(host, &refusal))
        text = arena_printf(group->arena, "%s %s", text, refusal.text);
    redis_reply_error(group, text);
}

static void reply_queued(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    redis_reply_status(group, "QUEUED");
}

static void reply_not_queued(struct redis_group *group, const struct redis_call *call) {
    if ((find(call->words[0])->flags & REDIS_NOT_IN_MULTI) != 0)
        redis_reply_error(group, "ERR Command not allowed inside a transaction");
    else
        redis_reply_error(group, "ERR the transaction is larger than four times "
                                 "max_allowed_packet; divide it");
}

const struct redis_definition redis_no_login = {.name = "", .run = reply_no_login},
                              redis_queued = {.name = "", .run = reply_queued},
                              redis_not_queued = {.name = "", .run = reply_not_queued};
static const struct redis_definition malformed = {.name = "",
                                                  .run = reply_malformed,
                                                  .flags = REDIS_BEFORE_LOGIN},
                                     http = {.name = "",
                                             .run = redis_refuse_http,
                                             .flags = REDIS_BEFORE_LOGIN | REDIS_NEVER_QUEUED};

struct redis_call redis_resolve(const struct redis_command *command) {
    const struct slice name = command->words[0];
    const struct redis_definition *definition = find(name);
    const int64_t count = command->word_count;
    if (definition == NULL)
        definition =
            slice_is_word(name, "post") || slice_is_word(name, "host:") ? &http : &malformed;
    else if (definition->arity > 0 ? count != definition->arity : count < -definition->arity)
        definition = &malformed;
    return (struct redis_call){
        .definition = definition, .words = command->words, .word_count = command->word_count};
}

bool redis_is_malformed(const struct redis_call *call) { return call->definition == &malformed; }

/* ---- COMMAND ---- */

static void reply_definition(struct redis_group *group, const struct redis_definition *definition) {
    if (definition == NULL) {
        redis_reply_null(group);
        return;
    }
    const enum redis_access access = definition->access;
    redis_reply_count(group, REDIS_ARRAY, 10);
    redis_reply_text(group, definition->name);
    redis_reply_integer(group, definition->arity);
    redis_reply_count(group, REDIS_SET, access != REDIS_LOCAL);
    if (access != REDIS_LOCAL)
        redis_reply_status(group,
                           access == REDIS_READS || access == REDIS_SCANS ? "readonly" : "write");
    redis_reply_integer(group, definition->keys.first);
    redis_reply_integer(group, definition->keys.last);
    redis_reply_integer(group, definition->keys.step);
    /* The ACL categories, tips, key specifications and subcommands are not described. */
    for (uint32_t i = 0; i < 4; i++) redis_reply_count(group, REDIS_SET, 0);
}

void redis_command(struct redis_group *group, const struct redis_call *call) {
    const struct slice question = call->word_count > 1 ? call->words[1] : SLICE_LITERAL("info");
    const bool is_info = slice_is_word(question, "info"), is_alone = call->word_count <= 2;
    if (is_info && !is_alone) {
        redis_reply_count(group, REDIS_ARRAY, call->word_count - 2);
        for (uint32_t i = 2; i < call->word_count && redis_has_room(group, 0); i++) {
            reply_definition(group, find(call->words[i]));
            waiter_count(group->waiter, 10 * REDIS_ITEM_WORK);
        }
    } else if (is_info) {
        redis_reply_count(group, REDIS_ARRAY, ARRAY_COUNT(definitions));
        for (size_t i = 0; i < ARRAY_COUNT(definitions); i++)
            reply_definition(group, &definitions[i]);
    } else if (is_alone && slice_is_word(question, "list")) {
        redis_reply_count(group, REDIS_ARRAY, ARRAY_COUNT(definitions));
        for (size_t i = 0; i < ARRAY_COUNT(definitions); i++)
            redis_reply_text(group, definitions[i].name);
    } else if (is_alone && slice_is_word(question, "count")) {
        redis_reply_integer(group, ARRAY_COUNT(definitions));
    } else {
        redis_reply_unknown_subcommand(group, call, "COUNT, INFO and LIST");
    }
}
