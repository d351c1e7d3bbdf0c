"""Tests that no Lua script harms a SQL daemon or its other clients. `./runtests --all` also runs this file under ASan.

The published attacks on Redis have their CVE numbers. SECURITY.md says how each of them is closed.
"""
import contextlib
import pathlib
import re
import socket

import pymysql
import pytest

from live import ROOT, Cluster, cpu_seconds, free_port, resident_kb, wait_until
from queries import run
from resp import Client, Error


class Server:
    def __init__(self, cluster, port, root):
        self.port, self.root, self.pid = port, root, cluster.pid(cluster.nodes()[0])

    @contextlib.contextmanager
    def tenant(self):
        with Client(self.port) as client:
            assert client("AUTH", "tenant", "pw") == "OK"
            yield client

    def eval(self, script, *arguments):
        with self.tenant() as client:
            return client("EVAL", script, 0, *arguments)


@pytest.fixture(scope="module")
def started():
    port = free_port()
    with Cluster("--embedded", "--memory", "4G", "--redis-port", str(port)) as cluster, Client(port) as bystander:
        cluster.mysql("CREATE USER tenant IDENTIFIED BY 'pw'; GRANT ALL ON redis.* TO tenant")
        assert bystander("SET", "a" * 100, 1) == "OK"
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as root:
            running = Server(cluster, port, root)
            running.bystander = bystander
            yield running


@pytest.fixture
def server(started):
    """The bystander's connection would not survive a restart of the daemon."""
    yield started
    assert started.bystander("EVAL", "return redis.call('GET', 'written')", 0) is None


# The length of this table is 2^29.
LONG = "local t = {" + ", ".join(f"[{2 ** i}] = 1" for i in range(30)) + "} "
# Lua 5.1 hashes only every third byte of these strings, so they all collide.
COLLIDING = """local function twin(i) return ('%s..%s..%s..'):format(string.char(65 + i % 26), string.char(65 + i / 26 % 26),
    string.char(65 + i / 676 % 26)) .. ('x'):rep(57) end
    local twins = {} for i = 1, 1500 do twins[i] = twin(i) end """

ENDLESS = {
    "loop": "while true do end",
    "tail calls": "local function f() return f() end f()",
    "pcall": "while true do pcall(function() while true do end end) end",
    "error handler": "local function spin() while true do end end while true do xpcall(spin, spin) end",
    "commands under pcall": "while true do redis.pcall('GET', 'x') for i = 1, 1e5 do end end",
    "compiler": "local source = 'return a' .. (' or a'):rep(1e5) while true do loadstring(source) end",
    "backtracking": "return ('a'):rep(60):find(('a*'):rep(30) .. 'b')",
    "lazy backtracking": "return ('a'):rep(60):gsub(('.-'):rep(30) .. 'b', '')",
    "gmatch": "for _ in ('a'):rep(60):gmatch(('a?'):rep(60) .. ('a'):rep(60) .. 'b') do end",
    "balance": "return ('('):rep(4e6):match('%b()')",
    "long set": "return ('a'):rep(1e6):find('[' .. ('b'):rep(1e6) .. ']')",
    "long template": "return ('a'):rep(1e6):gsub('(b?)', ('%1'):rep(1e6))",
    "long comparisons": "local s = ('\\0'):rep(1e6) while s <= s do end",
    "long numerals": "local s = ('0'):rep(4e6) while s + 0 do end",
    "collections": "local t = {} for i = 1, 1e5 do t[i] = {} end while true do collectgarbage() end",
    "insert": "table.insert({}, -2^31, 1)",
    "remove": LONG + "table.remove(t, 1)",
    "sort": LONG + "table.sort(t, rawequal)",
    "foreachi": LONG + "table.foreachi(t, math.randomseed)",
    "decoding twins": COLLIDING + """local text = '{' .. ('"' .. twins[1] .. '":1,'):rep(1e5) .. '"a":1}'
        while true do cjson.decode(text) end""",
    "encoding holes": """local holes, t = {}, {} for i = 1, 2^17 do holes[i] = 1 end for i = 1, 2^17 do holes[i] = nil end
        for i = 1, 4e5 do t[i] = holes end cjson.encode(t)""",
}


@pytest.mark.parametrize("script", ENDLESS.values(), ids=ENDLESS)
def test_an_endless_script_yields_and_can_be_killed(server, script):
    with server.tenant() as client:
        number, before = client("CLIENT", "ID"), cpu_seconds(server.pid)
        client.send([("EVAL", "redis.call('SET', 'written', 1) " + script, 0)])
        assert wait_until(lambda: cpu_seconds(server.pid) > before + 0.06)
        before = cpu_seconds(server.pid)
        assert server.bystander("PING") == "PONG"
        run(server.root, f"KILL QUERY {number}")
        assert "1317" in client.read()
        assert cpu_seconds(server.pid) < before + 2
        assert client("PING") == "PONG"


def test_a_script_ends_when_its_connection_is_killed(server):
    def is_running():
        return bool(run(server.root, "SELECT 1 FROM information_schema.processlist WHERE info = 'eval'"))

    with server.tenant() as client:
        number = client("CLIENT", "ID")
        client.send([("EVAL", "redis.call('SET', 'written', 1) while true do end", 0)])
        assert wait_until(is_running)
        run(server.root, f"KILL {number}")
        assert wait_until(lambda: not is_running())


def test_only_a_long_script_ends_when_its_client_has_gone(server):
    with server.tenant() as client:
        client.send(["MULTI", ("EVAL", "for i = 1, 1e6 do end return 1", 0), "EXEC",
                     ("EVAL", "redis.call('SET', 'written', 1) while true do end", 0), "SET written 2"])
        client.socket.shutdown(socket.SHUT_WR)
        assert [client.read() for _ in range(3)] == ["OK", "QUEUED", [1]]
        assert "closed the connection" in client.read()
        with pytest.raises(ConnectionError):
            client.read()


GREEDY = {
    "rep": "return ('x'):rep(2^40)",
    "doubling": "local s = 'x' while true do s = s .. s end",
    "array": "local t = {} for i = 1, 1e9 do t[i] = i end",
    "many strings": "local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e5 + i) end",
    "under pcall": "while true do pcall(string.rep, 'x', 2^30) end",
    "error handler": "xpcall(error, function() return ('x'):rep(2^30) end)",
    "CVE-2022-24834": "return cjson.encode(('\\0'):rep(8e6))",
    "shared tables": "local t = {('x'):rep(1000)} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
    "sparse array": "cjson.encode_sparse_array(false, 0) return cjson.encode({[2^31 - 1] = 1})",
    "decoding": "return cjson.decode('[' .. ('1,'):rep(4e6) .. '1]')",
    "reply": "local t = {('x'):rep(4e6)} for i = 1, 60 do t = {t, t} end return t",
    "commands": "local s = ('x'):rep(4e6) for i = 1, 1e9 do redis.pcall('SET', 'written' .. i, s) end",
}


@pytest.mark.parametrize("script", GREEDY.values(), ids=GREEDY)
def test_a_greedy_script_fails_without_an_effect(server, script):
    assert "needs more memory" in server.eval("redis.call('SET', 'written', 1) " + script)


def test_a_script_is_within_the_memory_limit_of_its_connection(server):
    run(server.root, "SET GLOBAL connection_memory_limit = 4000000")
    try:
        assert server.eval("return #('x'):rep(1e5)") == 100000
        assert "needs more memory" in server.eval("return #('x'):rep(5e6)")
        assert "needs more memory" in server.eval("local t while true do t = {t} end")
        # The result alone would fit, but not together with the buffer in which CJSON builds it.
        encode = "local t = {('x'):rep(1e4)} for i = 1, ARGV[1] do t = {t, t} end for i = 1, ARGV[2] do cjson.encode(t) end"
        assert "needs more memory" in server.eval(encode, 8, 1)
        assert server.eval(encode, 4, 50) is None
    finally:
        run(server.root, "SET GLOBAL connection_memory_limit = DEFAULT")


def test_a_table_is_too_small_for_a_long_rehash(server):
    """These keys would all collide once the table grows to 262,144 nodes."""
    assert server.eval("local t = {} for i = 1, 16384 do t[-i] = 1 end return t[-16384]") == 1
    assert "16384 keys" in server.eval("local t = {} for i = 1, 131073 do t[2^52 + i * 262143] = 1 end")
    assert "16384 keys" in server.eval("return cjson.decode(ARGV[1])", "{" + ",".join(f'"{i}":1' for i in range(20000)) + "}")
    assert "16384 keys" in server.eval("local t = {} for i = 1, 16385 do t[i + 0.5] = 'v' end")
    assert "16384 keys" in server.eval("local a = 1 local t = {" + "a=a," * 20000 + "} return {}")


def test_other_blocks_may_be_as_large_as_a_refused_table(server):
    table_bytes = 40 * 32768
    for size in table_bytes, table_bytes - 25, table_bytes - 40:  # The buffer of `..`, a string, and the buffer of rep.
        for byte in b"\0", b"x":
            for text in "ARGV[1] .. ARGV[2]", "ARGV[2]:rep(#ARGV[1] + 1)", "(ARGV[1] .. 'ab'):sub(2)", "table.concat(ARGV)":
                assert server.eval(f"local s = {text} collectgarbage() return #s", byte * (size - 1), byte) == size
    assert server.eval("local t = {" + "0," * (table_bytes // 16) + "} collectgarbage() return #t") == table_bytes // 16


def test_stopped_conversions_leak_no_memory(server):
    script = "local t = {} for i = 1, 9 do t[i] = ('x'):rep(4e6 + i) end return cjson.decode('[' .. ('{},'):rep(1e6) .. '1]')"
    with open(f"/proc/{server.pid}/maps") as maps:
        if "libasan" in maps.read():
            return  # ASan keeps freed memory.
    sizes = []
    for _ in range(5):
        assert "needs more memory" in server.eval(script.replace("'[' ..", "'[\"' .. t[1] .. '\",' .."))
        sizes.append(resident_kb(server.pid))
    assert sizes[-1] < sizes[1] + 8000


NESTED_CALLS = "local function nest(n) if n == 0 then return %s end return select(2, assert(pcall(nest, n - 1))) end return nest(190)"
REFUSED = {
    "CVE-2015-4335 loadstring": ("return assert(loadstring(string.dump(function() end)))", "bytecode"),
    "CVE-2015-4335 eval": (b"\x1bLua\x51\0\1\4\x08\4\x08\0", "bytecode"),
    "CVE-2018-11218": ("return cmsgpack.pack(unpack({}, 1, 7000))", "global variable 'cmsgpack'"),
    "CVE-2018-11219": ("return struct.unpack('bc0', '\\255')", "global variable 'struct'"),
    "CVE-2022-0543": ("return package.loadlib('liblua5.1.so.0', 'luaopen_io')", "global variable 'package'"),
    "CVE-2024-46981": ("getmetatable(newproxy(true)).__gc = function() end", "global variable 'newproxy'"),
    "CVE-2025-46817": ("return unpack({1}, -2^31, 2^31 - 1)", "too many results"),
    "CVE-2025-46817 from 0": ("return unpack({1}, 0, 2^31 - 1)", "too many results"),
    "CVE-2025-46819": ("return assert(loadstring('return [' .. ('='):rep(1e6) .. '['))", "longer than"),
    "CVE-2025-49844": ("return load(function() collectgarbage() end)", "global variable 'load'"),
    "bare shebang": ("#!", "Unexpected engine"),
    "unfinished shebang": ("#!lua  flags= flags=no-writes,,", "Unexpected flag"),
    "long script": ("--" + "x" * 600000, "longer than"),
    "Lua recursion": ("local function f() return 1 + f() end f()", "stack overflow"),
    "recursion through gsub": ("local function f() ('a'):gsub('.', f) end f()", "stack overflow"),
    "recursion through sort": ("local function f() table.sort({1, 2}, f) end f()", "stack overflow"),
    "recursion through tostring": ("local t = setmetatable({}, {__tostring = tostring}) return tostring(t)", "stack overflow"),
    "recursion in a handler": ("local function f() error(1) end error(select(2, xpcall(f, f)))", "error handling"),
    "deep pattern": ("return ('a'):rep(3e5):find(('a?'):rep(3e5))", "too complex"),
    "deep source": ("return " + "(" * 100000, "too many syntax levels"),
    "deep JSON": (NESTED_CALLS % "cjson.decode(('['):rep(1e6))", "nested"),
    "cyclic JSON": ("local t = {} t[1] = t " + NESTED_CALLS % "cjson.encode(t)", "nesting"),
    "deeper JSON": ("cjson.decode_max_depth(1e9)", "between 1 and 1000"),
    "unguarded JSON": ("return cjson.new()", "nil value"),
    "many numerals": ("local s, t = ('0'):rep(4e6), {} for i = 1, 7000 do t[i] = s end return math.max(unpack(t))", "too long"),
    "an error that is no text": ("error(setmetatable({}, {__index = error, __tostring = error}))", "unknown error"),
    "nested script": ("return redis.call('EVAL', 'return 1', 0)", "not allowed"),
    "login": ("return redis.call('AUTH', 'root', '')", "not allowed"),
    "transaction": ("return redis.call('EXEC')", "not allowed"),
}


@pytest.mark.parametrize("script, text", REFUSED.values(), ids=REFUSED)
def test_an_attack_gets_an_error(server, script, text):
    reply = server.eval(script)
    assert isinstance(reply, Error) and text in reply


HARMLESS = {
    "CVE-2024-31449": ("return bit.tohex(65535, -2147483648)", b"0000FFFF"),
    "CVE-2024-31228": ("return redis.call('KEYS', ('*?'):rep(5e4) .. 'b')", []),
    "CVE-2025-49844": ("""collectgarbage('setpause', 0) collectgarbage('setstepmul', 0)
        for i = 1, 50 do assert(select(2, loadstring('a, b, c = ', '=name' .. i)):find('name' .. i)) end return 1""", 1),
    "empty repetition": ("for i = 1, 100 do (''):rep(2^31 - 1) end return 1", 1),
    "plain search": ("return ('a'):rep(4e6):find(('a'):rep(2e6) .. 'b', 1, true)", None),
    "command on a deep stack": (NESTED_CALLS % "redis.call('EXISTS', 'x')", 0),
    "__gc": ("setmetatable({}, {__gc = function() redis.call('SET', 'written', 1) end}) collectgarbage()", None),
    "metamethods of a reply": ("return setmetatable({}, {__index = function() redis.call('SET', 'written', 1) end})", []),
    "line breaks in a reply": ("return {ok = 'a\\r\\n+b'}", "a  +b"),
}


@pytest.mark.parametrize("script, reply", HARMLESS.values(), ids=HARMLESS)
def test_an_attack_has_an_ordinary_result(server, script, reply):
    assert server.eval(script) == reply


def test_a_cyclic_reply_ends(server):
    reply = server.eval("local t = {} t[1] = t return t")
    while isinstance(reply, list):
        reply, = reply
    assert "stack limit" in reply


def test_nothing_leads_out_of_the_sandbox(server):
    names = "os io debug package require module dofile loadfile load print getfenv setfenv newproxy coroutine".split()
    script = """local _ = {string, table, math, cjson, bit, redis}
        for _, name in ipairs(ARGV) do if pcall(function() return _G[name] end) then return name end end"""
    assert server.eval(script, *names) is None


def test_a_script_leaves_nothing_for_the_next(server):
    """CVE-2022-24735, CVE-2022-24736 and CVE-2025-46818 change the state that the scripts of Redis share."""
    vandal = """string.len('') getmetatable('').__index.upper = error getmetatable('').__index = nil
        rawset(redis, 'call', error) cjson.encode_number_precision(1) collectgarbage('stop') math.randomseed(1)
        rawset(_G, 'left', 1) rawset(_G, 'KEYS', 1) rawset(_G, 'pcall', 1) return tostring(math.random())"""
    victim = """return {('a'):upper(), redis.call('ECHO', 'b'), cjson.encode(123), rawget(_G, 'left') or #KEYS,
        math.random() ~= tonumber(ARGV[1]) and 1}"""
    with server.tenant() as client:
        drawn = client("EVAL", vandal, 0)
        assert not isinstance(drawn, Error)
        for each in client, server.bystander:
            assert each("EVAL", victim, 0, drawn) == [b"A", b"b", b"123", 0, 1]


def test_a_stack_overflow_can_be_caught(server):
    assert server.eval("return {xpcall(string.match, string.match)}") == [None, b"C stack overflow"]
    assert server.eval("local function f() ('a'):gsub('.', f) end pcall(f) return {pcall(error, 'own')}") == [None, b"own"]


# A script cannot list a library, so it tries these names of the Lua, BitOp and CJSON manuals, and those in the sources.
MANUAL_NAMES = """byte dump len lower reverse sub upper getn setn abs acos asin atan atan2 ceil cos cosh deg exp floor fmod frexp
    ldexp log log10 mod modf pow rad sin sinh sqrt tan tanh tobit bnot lshift rshift arshift rol ror bswap
    encode_number_precision encode_invalid_numbers decode_invalid_numbers""".split()
FIND_FUNCTIONS = """local found = {"('ab'):gmatch('.')", '(ipairs({}))'}
    for _, name in ipairs(ARGV) do
        local exists, global = pcall(function() return _G[name] end)
        if exists and type(global) == 'function' then found[#found + 1] = name end
        for _, key in ipairs(exists and type(global) == 'table' and name ~= '_G' and name ~= 'server' and ARGV or {}) do
            if type(global[key]) == 'function' then found[#found + 1] = name .. '.' .. key end
        end
    end
    return found"""
OBJECT = """local function object(f)
        return setmetatable({1, 'a'}, {__index = f, __newindex = f, __call = f, __tostring = f, __concat = f, __add = f,
                                       __unm = f, __eq = f, __lt = f, __le = f})
    end """
# Each body runs for all pairs of the functions f and g. The third function h is a random one.
COMBINATIONS = {
    "arguments": "pcall(f, g) pcall(f, g, h) pcall(f, g, g, h) pcall(f, 'a', g, h) pcall(f, h, f, g)",
    "callbacks": "pcall(f, {3, 'a', h, {}}, g) pcall(f, {g, h, f}, g) pcall(f, 'a1', '(.)()', g) pcall(f, 'ab', '.', object(g))",
    "metamethods": "local o = object(g) pcall(f, o, o, o) pcall(f, o, h) pcall(f, '%s', o) pcall(f, {o, object(g), o})",
    "handlers": "xpcall(f, g)",
    "recursion": """if f == g then
        local function again() return (f(object(again), again, again)) end pcall(again) xpcall(again, again)
        local o = object(f) pcall(function() return o.x end) pcall(function() o.x = o end) pcall(o, o)
        xpcall(function() return o .. o, o + o, -o, o < o end, f) end""",
}


@pytest.mark.parametrize("body", COMBINATIONS.values(), ids=COMBINATIONS)
def test_the_library_bears_its_own_functions_as_arguments(server, body, seed):
    sources = "".join(path.read_text(encoding="utf-8") for path in pathlib.Path(ROOT, "sql/redis/script").glob("*.c"))
    functions = [name.decode() for name in server.eval(FIND_FUNCTIONS, *sorted({*re.findall(r'"(\w+)"', sources), *MANUAL_NAMES}))]
    assert {"xpcall", "string.match", "cjson.encode", "redis.call", "bit.rol"} < set(functions)
    script = OBJECT + f"""local all = {{{", ".join(functions)}}} local f = all[tonumber(ARGV[1])] math.randomseed(ARGV[2])
        for _, g in ipairs(all) do local h = all[math.random(#all)] {body} end return 1"""
    with server.tenant() as client:
        for number, function in enumerate(functions, 1):
            assert client("EVAL_RO", script, 0, number, seed * 1000 + number) == 1, function
