"""Tests that Redis connections that write one key or one shard share commits, and still succeed and fail separately.

No test depends on timing. A SQL transaction holds a key's lock until its queue has the wanted members, and the SQL
daemon is paused while the commands for the queue of a shard arrive.
"""
import concurrent.futures
import contextlib

import pymysql
import pytest

from live import Cluster, free_port, kill_and_wait, output_of, paused, wait_until
from queries import run
from resp import Client

QUEUED = "Waiting for group commit"
COUNT = "return redis.call('INCR',KEYS[1])"
KEYS = [f"key{i}" for i in range(12)]


class Scene:
    """Connections to one SQL daemon. `root` watches, and `holder` holds locks."""

    def __init__(self, cluster, stack):
        self.cluster, self.stack = cluster, stack
        self.root, self.holder = (
            stack.enter_context(pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True))
            for _ in range(2))
        self.redis = self.connect()

    def connect(self, *login):
        client = self.stack.enter_context(Client(self.cluster.redis))
        assert not login or client("AUTH", *login) == "OK"
        client.id = client("CLIENT", "ID")
        return client

    def sql(self, *statements):
        return [list(run(self.root, each)) for each in statements][-1]

    def lock(self):
        run(self.holder, "BEGIN")
        run(self.holder, "SELECT 1 FROM redis.keyspace WHERE db = 0 AND name = 'k' FOR UPDATE")

    def unlock(self):
        run(self.holder, "ROLLBACK")

    def state(self, client):
        return self.sql(f"SELECT state FROM information_schema.processlist WHERE id = {client.id}")[0][0]

    def start(self, commands, state=QUEUED, login=()):
        """Sends a command or a list of them on a new connection, and returns it when it has this state."""
        client = self.connect(*login)
        client.send([commands] if isinstance(commands, str) else commands)
        assert wait_until(lambda: self.state(client) == state)
        return client

    def lead(self, commands, login=()):
        return self.start(commands, "Waiting for row lock", login)

    def at_once(self, commands, clients=None):
        """Makes the commands arrive in one turn of the SQL daemon, each on its own connection. Returns the connections."""
        clients = clients or [self.connect() for _ in commands]
        with paused([self.cluster.pid("sql1")]):
            for client, each in zip(clients, commands):
                client.send([each] if isinstance(each, str) else each)
        return clients

    def stop_purge(self):
        """The purge of expired rows commits every second. read_only stops it, and root may still write."""
        self.sql("SET GLOBAL read_only = ON")
        self.stack.callback(self.sql, "SET GLOBAL read_only = OFF")

    def commits(self):
        return int(self.sql("SHOW GLOBAL STATUS LIKE 'Handler_commit'")[0][1])


@contextlib.contextmanager
def redis_cluster():
    port = free_port()
    with Cluster("--storage", "2", "--sql", "1", "--shards", "2", "--memory", "1G", "--redis-port", str(port)) as running:
        running.redis = port
        yield running


@pytest.fixture(scope="module")
def cluster():
    with redis_cluster() as running:
        yield running


@pytest.fixture
def own_scene():
    with redis_cluster() as own, contextlib.ExitStack() as stack:
        yield Scene(own, stack)


@pytest.fixture
def scene(cluster):
    with contextlib.ExitStack() as stack:
        opened = Scene(cluster, stack)
        assert opened.redis("SET", "k", 0) == "OK"
        opened.redis("DEL", *KEYS)
        yield opened


@contextlib.contextmanager
def stalled_commit(scene):
    """Gives three clients whose INCRs have run in one transaction, and a function that lets it go on to its commit."""
    scene.sql("CREATE TRIGGER redis.stall BEFORE UPDATE ON redis.keyspace FOR EACH ROW DO GET_LOCK('gate', 100), RELEASE_LOCK('gate')",
              "DO GET_LOCK('gate', 100)")
    try:
        scene.lock()
        clients = [scene.lead("INCR k"), scene.start("INCR k"), scene.start("INCR k")]
        scene.unlock()
        assert wait_until(lambda: scene.state(clients[0]) == "User lock")
        yield clients, lambda: scene.sql("DO RELEASE_LOCK('gate')")
    finally:
        scene.sql("DO RELEASE_LOCK('gate')", "DROP TRIGGER redis.stall")


def test_queued_writes_share_one_commit_and_get_their_own_replies(scene):
    scene.stop_purge()
    scene.lock()
    counters = [scene.lead("INCR k")] + [scene.start("INCR k") for _ in range(19)]
    wrong, limiter = scene.start("HSET k f v"), scene.start(["MULTI", "INCR k", "EXPIRE k 1000", "EXEC"])
    pipeline = scene.start(["APPEND k x", "GET k", "GETSET k last"])
    before = scene.commits()
    scene.unlock()
    assert [each.read() for each in counters] == list(range(1, 21))
    assert wrong.read().startswith("WRONGTYPE")
    assert [limiter.read() for _ in range(4)] == ["OK", "QUEUED", "QUEUED", [21, 1]]
    assert [pipeline.read() for _ in range(3)] == [3, b"21x", b"21x"]
    assert scene.commits() - before == 1
    assert scene.sql("SELECT value FROM redis.keyspace WHERE name = 'k'") == [(b"last",)]


def test_each_increment_of_a_hot_counter_counts_once(scene):
    clients = [scene.connect() for _ in range(16)]
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        seen = list(pool.map(lambda client: [client("INCR", "k") for _ in range(50)], clients))
    assert sorted(sum(seen, [])) == list(range(1, 801))


def test_watch_notices_a_shared_commit(scene):
    scene.lock()
    up, down = scene.lead("INCR k"), scene.start("DECR k")
    watcher = scene.lead(["WATCH k", "MULTI", "INCR k", "EXEC"])
    scene.unlock()
    assert (up.read(), down.read(), [watcher.read() for _ in range(4)][-1]) == (1, 0, None)


def test_a_follower_has_its_own_privileges_and_quota(scene):
    scene.sql("CREATE USER ann IDENTIFIED BY 'pw' WITH MAX_QUERIES_PER_HOUR 2", "CREATE USER bob IDENTIFIED BY 'pw'",
              "GRANT ALL ON redis.* TO ann, bob")
    scene.lock()
    served = [scene.lead("INCR k", ("ann", "pw")), scene.start("INCR k", login=("ann", "pw"))]
    assert "1226" in scene.connect("ann", "pw")("INCR", "k")
    earlier = scene.lead("GETEX k", ("bob", "pw"))
    scene.sql("REVOKE ALL ON redis.* FROM bob")
    assert scene.connect("bob", "pw")("GETEX", "k").startswith("NOPERM")
    scene.unlock()
    assert ([each.read() for each in served], earlier.read()) == ([1, 2], b"2")


def test_kill_ends_only_its_own_command(scene):
    scene.lock()
    leader, killed, closed, survivor = scene.lead("INCR k"), *(scene.start("INCR k") for _ in range(3))
    scene.sql(f"KILL QUERY {killed.id}", f"KILL {closed.id}")
    assert "1317" in killed.read()
    with pytest.raises(ConnectionError):
        assert "1317" in closed.read() and closed.read()
    scene.sql(f"KILL QUERY {leader.id}")
    assert "1317" in leader.read()
    scene.unlock()
    assert (survivor.read(), scene.redis("GET", "k")) == (1, b"1")


def test_a_follower_that_has_run_learns_the_outcome_despite_kill(scene):
    with stalled_commit(scene) as (clients, go_on):
        scene.sql(f"KILL QUERY {clients[1].id}")
        go_on()
        assert [each.read() for each in clients] == [1, 2, 3]


def test_followers_outlive_a_leader_that_is_killed_before_its_commit(scene):
    with stalled_commit(scene) as (clients, go_on):
        scene.sql(f"KILL QUERY {clients[0].id}")
        assert "1317" in clients[0].read()
        go_on()
        assert sorted(each.read() for each in clients[1:]) == [1, 2]


def test_a_follower_times_out(scene):
    scene.lock()
    leader = scene.lead("INCR k")
    scene.sql("SET GLOBAL innodb_lock_wait_timeout = 1")
    impatient = scene.connect()
    scene.sql("SET GLOBAL innodb_lock_wait_timeout = DEFAULT")
    assert "1205" in impatient("INCR", "k")
    scene.unlock()
    assert (leader.read(), scene.redis("GET", "k")) == (1, b"1")


def test_a_refused_write_fails_no_other(scene):
    scene.sql("ALTER TABLE redis.keyspace ADD CONSTRAINT short CHECK (LENGTH(value) < 9)")
    scene.lock()
    clients = [scene.lead("INCR k"), scene.start("INCR k"), scene.start("APPEND k 1234567890")]
    scene.unlock()
    replies = [each.read() for each in clients]
    scene.sql("ALTER TABLE redis.keyspace DROP CHECK short")
    assert sorted(replies[:2]) == [1, 2] and "3819" in replies[2]


def test_large_replies_are_not_copied(scene):
    large = b"x" * (2 << 20)
    scene.redis("SET", "k", large)
    scene.lock()
    clients = [scene.lead("GETEX k"), scene.start("GETEX k"), scene.start("GETEX k")]
    scene.unlock()
    assert all(each.read() == large for each in clients)


def test_a_nearest_read_sees_the_write_of_a_follower(scene):
    scene.sql("SET GLOBAL tessera_read = nearest")
    scene.stack.callback(scene.sql, "SET GLOBAL tessera_read = DEFAULT")
    for count in range(2, 22, 2):
        scene.lock()
        leader, follower = scene.lead(["MGET k a b c", "INCR k"]), scene.start(["INCR k", "MGET k a b c"])
        scene.unlock()
        assert [leader.read(), leader.read(), follower.read(), follower.read()[0]][1:] == [count - 1, count, b"%d" % count]


# ---- scripts ----


def test_scripts_of_one_key_share_a_commit(scene):
    name = scene.redis("SCRIPT", "LOAD", COUNT).decode()
    scene.stop_purge()
    scene.lock()
    clients = [scene.lead(f"EVALSHA {name} 1 k"), scene.start([("EVAL", COUNT, 1, "k")]), scene.start("INCR k")]
    failing = scene.start([("EVAL", "redis.call('INCR',KEYS[1]) error('its own')", 1, "k")])
    last = scene.start(f"EVALSHA {name} 1 k")
    before = scene.commits()
    scene.unlock()
    assert [each.read() for each in clients] == [1, 2, 3] and "its own" in failing.read() and last.read() == 5
    assert scene.commits() - before == 1


@pytest.mark.parametrize("start", ["redis.call('INCR','key0')", "redis.call('SELECT',1) redis.call('INCR',KEYS[1])"])
def test_a_script_waits_alone_for_a_key_that_it_has_not_declared(scene, start):
    other = Scene(scene.cluster, scene.stack)
    run(other.holder, "BEGIN")
    run(other.holder, "SELECT 1 FROM redis.keyspace WHERE (db, name) IN ((0, 'key0'), (1, 'k')) FOR UPDATE")
    scene.lock()
    leader, script = scene.lead("INCR k"), scene.start([("EVAL", start + " return 7", 1, "k")])
    scene.unlock()
    # The script may get the lock of k before the leader does, and then keeps it while it waits.
    assert wait_until(lambda: scene.state(script) == "Waiting for row lock")
    scene.sql(f"KILL QUERY {script.id}")
    assert "1317" in script.read() and leader.read() == 1


def test_an_endless_script_does_not_run_in_the_session_of_another(scene):
    scene.lock()
    leader, script = scene.lead("INCR k"), scene.start([("EVAL", "redis.call('INCR',KEYS[1]) while 1 do end", 1, "k")])
    scene.unlock()
    assert wait_until(lambda: scene.state(script) != QUEUED)
    scene.sql(f"KILL QUERY {script.id}")
    assert "1317" in script.read() and leader.read() == 1


# ---- the queues of shards ----


def incrs():
    return [f"INCR {key}" for key in KEYS]


@pytest.mark.parametrize("form, reply, value", [
    (("INCRBY", "{}", 5), 5, b"5"), (("SET", "{}", "v"), "OK", b"v"), (("EVAL", COUNT, 1, "{}"), 1, b"1")])
def test_the_writes_of_a_turn_share_a_commit_in_each_shard(scene, form, reply, value):
    scene.stop_purge()
    before = scene.commits()
    clients = scene.at_once([[[key if word == "{}" else word for word in form]] for key in KEYS])
    assert [each.read() for each in clients] == [reply] * len(KEYS)
    assert scene.commits() - before == 2
    assert scene.redis("MGET", *KEYS) == [value] * len(KEYS)


def test_each_writer_of_a_turn_gets_its_own_replies_in_order(scene):
    scene.redis("HSET", KEYS[0], "f", "v")
    clients = scene.at_once([[f"INCRBY {key} {i}", f"INCR {key}", f"GET {key}"] for i, key in enumerate(KEYS)])
    assert all(clients[0].read().startswith("WRONGTYPE") for _ in range(3))
    assert [[each.read() for _ in range(3)] for each in clients[1:]] == [[i, i + 1, b"%d" % (i + 1)] for i in range(1, 12)]


def test_multi_joins_a_turn_and_watch_notices_it(scene):
    clients = [scene.connect() for _ in KEYS]
    assert scene.redis("WATCH", KEYS[5]) == "OK"
    for client, key in zip(clients, KEYS):
        client.pipeline(["MULTI", f"INCR {key}", f"EXPIRE {key} 1000"])
    scene.stop_purge()
    before = scene.commits()
    assert [each.read() for each in scene.at_once(["EXEC"] * len(KEYS), clients)] == [[1, 1]] * len(KEYS)
    assert scene.commits() - before == 2
    assert scene.redis.pipeline(["MULTI", "INCR k", "EXEC"])[-1] is None


@pytest.mark.parametrize("blocked, others, reply", [
    ("INCR k", "INCR {}", 1), ("SET k 1", "SET {} 1", "OK"), ("SET k 1 PXAT 1", "SET {} 1", "OK"), ("DEL k", "INCR {}", 1)])
@pytest.mark.parametrize("place", [0, len(KEYS)])
def test_only_the_writer_of_a_locked_row_waits(scene, blocked, others, reply, place):
    commands = [others.format(key) for key in KEYS]
    commands.insert(place, blocked)
    scene.lock()
    clients = scene.at_once(commands)
    waiting = clients.pop(place)
    assert [each.read() for each in clients] == [reply] * len(KEYS)
    assert wait_until(lambda: scene.state(waiting) == "Waiting for row lock")
    scene.unlock()
    assert waiting.read() == reply


@pytest.mark.parametrize("form, reply", [("INCR {}", 1), ("SET {} 1", "OK")])
def test_only_an_insert_into_a_locked_range_waits(scene, form, reply):
    run(scene.holder, "BEGIN")
    run(scene.holder, "SELECT 1 FROM redis.keyspace FORCE INDEX (PRIMARY) WHERE db = 0 AND name BETWEEN 'x' AND 'z' FOR UPDATE")
    *clients, waiting = scene.at_once([form.format(key) for key in KEYS + ["y"]])
    assert [each.read() for each in clients] == [reply] * len(KEYS)
    assert wait_until(lambda: scene.state(waiting) == "Waiting for row lock")
    scene.unlock()
    assert (waiting.read(), scene.redis("DEL", "y")) == (reply, 1)


def test_each_writer_of_a_turn_waits_for_a_table_lock_itself(scene):
    run(scene.holder, "LOCK TABLES redis.keyspace WRITE")
    *clients, killed = scene.at_once([f"SET {key} 1" for key in KEYS])
    assert wait_until(lambda: {scene.state(each) for each in clients + [killed]} == {"Waiting for table metadata lock"})
    scene.sql(f"KILL QUERY {killed.id}")
    assert "1317" in killed.read()
    run(scene.holder, "UNLOCK TABLES")
    assert [each.read() for each in clients] == ["OK"] * 11 and scene.redis("EXISTS", *KEYS) == 11


def test_a_refused_write_fails_no_other_of_its_turn(scene):
    scene.sql("ALTER TABLE redis.keyspace ADD CONSTRAINT short CHECK (LENGTH(value) < 9)")
    scene.stack.callback(scene.sql, "ALTER TABLE redis.keyspace DROP CHECK short")
    *clients, refused = scene.at_once(incrs() + ["APPEND k 1234567890"])
    assert [each.read() for each in clients] == [1] * len(KEYS) and "3819" in refused.read()


def test_a_script_that_waits_or_never_ends_holds_up_no_other_key(scene):
    scene.lock()
    scripts = [[("EVAL", "while 1 do end", 1, "a")], [("EVAL", "return redis.call('INCR','k')", 1, "b")]]
    endless, *clients, waiting = scene.at_once(scripts[:1] + incrs() + scripts[1:])
    assert [each.read() for each in clients] == [1] * len(KEYS)
    scene.sql(f"KILL QUERY {endless.id}")
    scene.unlock()
    assert "1317" in endless.read() and waiting.read() == 1


def test_the_writers_of_a_turn_keep_their_accounts_and_databases(scene):
    scene.sql("CREATE USER cat IDENTIFIED BY 'pw' WITH MAX_QUERIES_PER_HOUR 3", "CREATE USER dan IDENTIFIED BY 'pw'",
              "GRANT ALL ON redis.* TO cat", "GRANT SELECT ON redis.* TO dan")
    clients = [scene.connect(*login) for login in [(), ("cat", "pw"), ("dan", "pw")] for _ in range(6)]
    assert [each("SELECT", 2) for each in clients[3:6]] == ["OK"] * 3
    keys = KEYS + [f"denied{i}" for i in range(6)]
    replies = [each.read() for each in scene.at_once([f"INCR {key}" for key in keys], clients)]
    assert replies[:6] == [1] * 6 and all(each.startswith("NOPERM") for each in replies[12:])
    assert replies[6:12].count(1) == 3 and sum("1226" in str(each) for each in replies[6:12]) == 3
    assert scene.redis("MGET", *keys) == [b"1" if reply == 1 and not 3 <= i < 6 else None for i, reply in enumerate(replies)]
    assert clients[3]("DEL", *keys) == 3


def test_a_trigger_runs_in_the_connection_of_its_write(scene):
    scene.sql("CREATE TRIGGER redis.mark BEFORE INSERT ON redis.keyspace FOR EACH ROW SET NEW.value = CONNECTION_ID()")
    scene.stack.callback(scene.sql, "DROP TRIGGER redis.mark")
    clients = scene.at_once(incrs())
    assert [each.read() for each in clients] == [1] * len(KEYS)
    assert scene.redis("MGET", *KEYS) == [b"%d" % each.id for each in clients]


def test_a_long_value_commits_apart_from_the_other_writes_of_its_turn(scene):
    scene.stop_purge()
    assert scene.redis("SET", KEYS[-1], "x" * 2000000) == "OK"
    before = scene.commits()
    clients = scene.at_once([*incrs()[:-1], f"EXPIRE {KEYS[-1]} 1000"])
    assert [each.read() for each in clients] == [1] * len(KEYS)
    assert scene.commits() - before > 2


def test_a_value_above_the_memory_limit_fails_no_other_write_of_its_turn(scene):
    assert scene.redis("SET", KEYS[-1], "x" * 12000000) == "OK"
    scene.sql("CREATE USER small IDENTIFIED BY 'p'", "GRANT ALL ON redis.* TO small", "SET GLOBAL connection_memory_limit = 8000000")
    scene.stack.callback(scene.sql, "SET GLOBAL connection_memory_limit = DEFAULT", "DROP USER small")
    clients = scene.at_once([*incrs()[:-1], f"EXPIRE {KEYS[-1]} 1000"], [scene.connect("small", "p") for _ in KEYS])
    assert [each.read() for each in clients[:-1]] == [1] * (len(KEYS) - 1)
    assert "4082" in clients[-1].read()


@pytest.mark.parametrize("victim", ["leader", "follower"])
@pytest.mark.parametrize("end", ["KILL QUERY", "KILL", "close"])
def test_the_end_of_one_writer_fails_no_other_of_its_turn(scene, victim, end):
    clients = [scene.connect() for _ in KEYS]
    with paused([scene.cluster.pid(name) for name in ("store1", "store2")]):
        scene.at_once(incrs(), clients)
        assert wait_until(lambda: [scene.state(each) for each in clients].count(QUEUED) == len(KEYS) - 2)
        ended = next(each for each in clients if (scene.state(each) == QUEUED) == (victim == "follower"))
        if end == "close":
            ended.__exit__()
        else:
            scene.sql(f"{end} {ended.id}")
    assert [each.read() for each in clients if each is not ended] == [1] * 11
    values = dict(zip(clients, scene.redis("MGET", *KEYS)))
    assert values.pop(ended) is None or end == "close"
    assert list(values.values()) == [b"1"] * 11


@contextlib.contextmanager
def storage_down(cluster):
    """Kills both storage daemons at one moment, and keeps their supervisors from starting them again."""
    stores = [cluster.pid(name) for name in ("store1", "store2")]
    supervisors = [int(output_of(["ps", "-o", "ppid=", "-p", str(pid)])) for pid in stores]
    with paused(supervisors + stores):
        kill_and_wait(stores)
        yield


def count_until_failure(client):
    """Returns the number of acknowledged INCRs, and whether the last one has closed the connection."""
    acknowledged = 0
    try:
        while isinstance(client("INCR", "k"), int):
            acknowledged += 1
    except ConnectionError:
        return acknowledged, True
    return acknowledged, False


@pytest.mark.slow
@pytest.mark.real_timeouts
def test_an_unknown_outcome_closes_every_connection_in_the_commit(own_scene):
    """The crash may come while no shared commit is in flight. The test then tries again."""
    scene = own_scene
    for _ in range(12):
        assert scene.redis("SET", "k", 0) == "OK"
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            futures = [pool.submit(count_until_failure, scene.connect()) for _ in range(20)]
            wait_until(lambda: int(scene.redis("GET", "k")) > 200)
            with storage_down(scene.cluster):
                concurrent.futures.wait(futures, 15)
            wait_until(lambda: isinstance(scene.redis("GETEX", "k"), bytes))
            counted = scene.redis("GETSET", "k", "no number")
        acknowledged, closed = map(sum, zip(*(each.result() for each in futures)))
        assert int(counted) in (acknowledged, acknowledged + closed)
        if closed > 1:
            return
    pytest.fail("no shared commit was in doubt")
