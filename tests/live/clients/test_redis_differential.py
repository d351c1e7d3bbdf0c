"""Sends the same random pipelines to Tessera and to Debian's Redis 7.0, and compares all replies.

The words come from small sets with many edge cases, and are sometimes dropped or replaced, so that errors are compared
too. `pytest --seconds 60 --seed N` runs it for longer.
"""
import random
import subprocess
import time

import pytest

from live import Cluster, free_port, wait_until
from resp import Client, Error

# No key expires during the test, unless it does so at once.
WORDS = {
    "key": ["a", "b", "c", "ab", "A", "", b"\0\xff \r\n", "a "],
    "field": ["f", "g", "F", "", b"\0", *map(str, range(3))],
    "value": ["", "x", "0", "7", "-3", "007", " 1", "1.5", "1e3", "9223372036854775807", "-9223372036854775808",
              b"\0\x80", "y" * 300],
    "long": ["z" * 17000],  # It makes a hash split.
    "int": [0, 1, -1, 2, -2, 5, -9, 40, "x", "", "+1", "9223372036854775807", "-9223372036854775808"],
    "float": ["0.1", "-0.2", "3", "1e2", "0x10", "inf", "nan", "1e5000", "x", " 1"],
    "offset": [0, 1, 3, 20, -1, "x"],
    "span": [10**8, 2 * 10**8, 0, -5, "x"],
    "second": [4 * 10**9, 5 * 10**9, 1, 0, -1, "9223372036854775807"],
    "ms": [4 * 10**12, 4 * 10**12 + 567, 1, 0, -1],
    "when": ["nx", "XX"],
    "order": ["NX", "xx", "GT", "lt", "ever"],
    "db": [0, 1, 1, 16, "x"],
    "pattern": ["*", "a*", "?", "[a-b]", "[^a]*", "*b", "\\a", "[b-a]?", "a**", "[a", "[]", "[\\]a]"],
}
COMMANDS = """GET key;MGET key key key;SET key value;SET key value when;SET key value when GET;SET key value KEEPTTL
SET key value PXAT ms;SET key value EXAT second GET;SET key value when when;SETNX key value;GETSET key value;GETDEL key
GETEX key PERSIST;GETEX key PXAT ms;GETEX key;MSET key value key value;MSETNX key value key value;APPEND key value
STRLEN key;GETRANGE key int int;SUBSTR key int int;SETRANGE key offset value;INCR key;DECR key;INCRBY key int
DECRBY key int;INCRBYFLOAT key float;HSET key field value;HSET key field value field value;HMSET key field value
HSET key field long;HSET key field value field long
HSETNX key field value;HGET key field;HMGET key field field field;HGETALL key;HKEYS key;HVALS key;HLEN key
HEXISTS key field;HSTRLEN key field;HDEL key field field;HINCRBY key field int;HINCRBYFLOAT key field float
HSCAN key 0 MATCH pattern COUNT 1000;HRANDFIELD key 99;DEL key key;UNLINK key;EXISTS key key;TOUCH key;TYPE key
RENAME key key;RENAMENX key key;COPY key key;COPY key key DB db REPLACE;MOVE key db;SELECT db;EXPIREAT key second
PEXPIREAT key ms order;EXPIREAT key second order order;EXPIRETIME key;PEXPIRETIME key;PERSIST key;KEYS pattern;DBSIZE
SCAN 0 MATCH pattern COUNT 1000;SCAN 0 TYPE hash COUNT 1000;PING;ECHO value;MULTI;EXEC;EXEC;EXEC;UNWATCH"""
COMMANDS = [each.split() for each in COMMANDS.replace("\n", ";").split(";")]
# These set times that depend on the clock, so the next command replaces them.
RELATIVE = [each.split() for each in ("SETEX key span value", "PSETEX key span value", "EXPIRE key span", "PEXPIRE key span")]
RARE = [["FLUSHDB"], ["FLUSHALL"], ["DISCARD"], ["NOSUCH", "key"]]
UNORDERED = {"HKEYS", "HVALS", "KEYS", "HRANDFIELD"}


def draw_commands(draw):
    shape = draw.choice(draw.choices([COMMANDS, RELATIVE, RARE], [100, 5, 1])[0])
    words = [draw.choice(WORDS.get(word, [word])) for word in shape]
    if shape in RELATIVE:
        return [words, ["PERSIST", words[1]]]
    if shape[0] == "SET" and {"EXAT", "PXAT"} & set(shape):
        return [words, ["EXISTS", words[1]]]  # DBSIZE in Redis counts an expired key until a command names it.
    if len(words) > 1 and draw.random() < 0.03:
        words[-1:] = draw.choice([[], ["junk"], [words[-1], "junk"]])
    return [words]


def pairs(items):
    return items if isinstance(items, dict) else dict(zip(items[::2], items[1::2]))


def normal(command, reply):
    """Removes the orders that Redis does not define, and keeps the type of each reply."""
    if reply and not isinstance(reply, str):
        if command[0] in UNORDERED and isinstance(reply, list):
            return sorted(reply)
        if command[0] == "HGETALL":
            return type(reply), pairs(reply)
        if command[0] in ("SCAN", "HSCAN"):
            return reply[0], sorted(reply[1]) if command[0] == "SCAN" else pairs(reply[1])
    return type(reply), reply


class Side:
    """One server. It follows MULTI, to know the command of each element of the reply to EXEC."""

    def __init__(self, client):
        self.client, self.queue = client, []

    def run(self, commands):
        replies = []
        for command, reply in zip(commands, self.client.pipeline(commands)):
            if reply == "QUEUED":
                self.queue.append(command)
            elif command[0] in ("EXEC", "DISCARD") and (not isinstance(reply, Error) or reply.startswith("EXECABORT")):
                queue, self.queue = self.queue, []
                if isinstance(reply, list):
                    replies.append([(each[0], normal(*each)) for each in zip(queue, reply, strict=True)])
                    continue
            replies.append(normal(command, reply))
        return replies


@pytest.fixture(scope="module")
def ports(tmp_path_factory):
    ours, theirs = free_port(), free_port()
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(theirs), "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, cwd=tmp_path_factory.mktemp("redis")) as redis:
        try:
            with Cluster("--shards", "4", "--memory", "512M", "--redis-port", str(ours)):
                wait_until(lambda: subprocess.run(["redis-cli", "-p", str(theirs), "ping"], capture_output=True).returncode == 0)
                yield ours, theirs
        finally:
            redis.terminate()


@pytest.mark.parametrize("protocol", [2, 3])
def test_random_pipelines_get_the_replies_of_redis(ports, protocol, request):
    draw = random.Random(request.config.getoption("--seed") * 4 + protocol)
    end = time.monotonic() + (request.config.getoption("--seconds") or 0) / 2
    with Client(ports[0]) as ours, Client(ports[1]) as theirs:
        for client in ours, theirs:
            client.pipeline([f"HELLO {protocol}", "FLUSHALL"])
        sides, count = (Side(ours), Side(theirs)), 0
        while count < 4000 or time.monotonic() < end:
            commands = [each for _ in range(draw.choice([1, 3, 10, 60])) for each in draw_commands(draw)]
            found, expected = (side.run(commands) for side in sides)
            for at, command in enumerate(commands):
                assert found[at] == expected[at], f"{command} after {commands[:at]}"
            count += len(commands)
    print(f"{count} commands")


# ---- scripts ----

SCRIPTS = r"""return {1, 2.9, -2.9, 'a', true, false, {ok = 'fine'}, {err = 'MY fault'}, {}, {{1}}, nil, 5}
return {2^53, 2^63, -2^63, 0/0, {double = 1.5}, {big_number = '12'}, {map = {a = 1}}, {set = {a = true}}, _G, type}
redis.setresp(3) return {true, false, redis.call('GET', 'none') == nil, {verbatim_string = {format = 'txt', string = 'a'}}}
redis.call('HSET', 'h', 'f', 1) local old = redis.call('HGETALL', 'h') redis.setresp(3) return {old, redis.call('HGETALL', 'h')}
return {KEYS, ARGV, redis.call('MSET', 'a', 0.1, 'b', 2^53), redis.call('MGET', 'a', 'b', 'none'), redis.pcall('INCR', 'a')}
redis.call('INCR', 'h')
error('boom')
error({err = 'MY fault'})
return nosuch
x = 1
return 1 +
return {pcall(redis.call, 'GET')}
return {redis.pcall(), redis.pcall('GET', {}), redis.pcall('MULTI'), select(2, pcall(error, {err = 'x'}))}
return {redis.error_reply('MY fault'), redis.error_reply('-MY fault'), redis.error_reply('one'), redis.status_reply('a'), redis.status_reply()}
return {redis.sha1hex('abc'), redis.replicate_commands(), redis.REDIS_VERSION_NUM >= 0x070000, redis.LOG_WARNING}
return {cjson.encode({1, 'a/\0', {b = cjson.null}, {}, 0.1, {[3] = 1}}), cjson.decode('{"a":[1,"\\u00e9"]}').a, pcall(cjson.decode, '{')}
return {bit.tohex(255, -4), bit.tohex(255, 20), bit.band(6, 3), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.lshift(1, 31)}
local t = {3, 1, 2} table.sort(t) table.insert(t, 2, 9) table.insert(t, 7) return {table.remove(t, 1), table.remove(t), table.concat(t, ',', 2), t}
local t = {'b', 'a'} table.sort(t, function(a, b) return a > b end) return {t, table.maxn({[7] = 1}), table.remove({}) == nil, table.foreachi(t, tostring)}
return {('ab'):rep(3), ('ab'):rep(-1), ('%5.2f|%q'):format(1, 'a'), string.char(65, 66), loadstring('return 1 + 1')(), unpack({1, 2, 3}, 2)}
return {math.max(1, '3'), math.floor(2.5), math.random(4, 4), select('#', unpack({}, 1, 3)), xpcall(error, function() return 5 end)}"""
SCRIPTS = [*SCRIPTS.split("\n"), "#!lua flags=no-writes\nreturn redis.call('DEL', 'a')", "#!js\nreturn 1"]


@pytest.mark.parametrize("protocol", [2, 3])
def test_scripts_get_the_replies_of_redis(ports, protocol):
    with Client(ports[0]) as ours, Client(ports[1]) as theirs:
        for client in ours, theirs:
            client.pipeline([f"HELLO {protocol}", "FLUSHALL"])
        for script in SCRIPTS:
            assert ours("EVAL", script, 1, "key", "argument") == theirs("EVAL", script, 1, "key", "argument"), script


PATTERN_PARTS = [*"aab1 .()^$*+-?%[]", "(", ")", "()", "(.-)", "(a*)", "%a", "%D", "%s", "%z", "%.", "%1", "%2", "%b()", "%baa", "%f[%w]",
                 "%f[%z]", "[ab]", "[^a]", "[a-c]", "[%d-]", "[]a]", "[^]]", "[a%]]", "\0"]
MATCH_ALL = """local subject, pattern, template, place = unpack(ARGV)
    local function try(...) return cjson.encode({pcall(...)}) end
    local function each() local all = {} for a, b in subject:gmatch(pattern) do all[#all + 1] = {a, b} end return all end
    return {try(string.find, subject, pattern, place), try(string.find, subject, pattern, place, true), try(each),
            try(string.match, subject, pattern, place), try(string.gsub, subject, pattern, template),
            try(string.gsub, subject, pattern, {a = 1, b = false}, place), try(string.gsub, subject, pattern, type)}"""


def test_random_patterns_match_as_in_lua(ports, request):
    draw = random.Random(request.config.getoption("--seed"))

    def text(parts, most):
        return "".join(draw.choices(parts, k=draw.randint(0, most)))

    with Client(ports[0]) as ours, Client(ports[1]) as theirs:
        for _ in range(max(request.config.getoption("--seconds") or 0, 4)):
            commands = [("EVAL_RO", MATCH_ALL, 0, text("aaabb1 ()]-\0", 8), text(PATTERN_PARTS, 5), text(["x", "%", "%0", "%1", "%2"], 2),
                         draw.randint(-4, 6)) for _ in range(500)]
            for command, found, expected in zip(commands, ours.pipeline(commands), theirs.pipeline(commands)):
                assert found == expected and isinstance(found, list), command[3:]
