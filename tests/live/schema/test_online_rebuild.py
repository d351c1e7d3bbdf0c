"""Tests what clients may do while an ALTER TABLE rebuilds their table online (V10).

An open transaction holds each ALTER back between its backfill and its cut-over. The writes of a test thus meet a new table
that has all rows, and only their own mirroring can keep it correct.
"""
import contextlib
import threading

import pymysql
import pytest

from live import Cluster, wait_until

ER_NO_SUCH_TABLE = 1146
ROWS = 4000
COLUMNS = "id INT NOT NULL, code INT NOT NULL, n INT, note VARCHAR(20)"


@pytest.fixture(scope="module")
def ports():
    with Cluster("--storage", "4", "--shards", "4", "--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE test")
        yield cluster.sql_ports()


class Client:
    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", autocommit=True,
                                          local_infile=True, read_timeout=300, max_allowed_packet=2**27)

    def __call__(self, *statements):
        """Runs the statements, none of which may warn, and returns the rows of the last one."""
        rows = ()
        with self.connection.cursor() as cursor:
            for sql in statements:
                cursor.execute(sql)
                rows = cursor.fetchall()
                assert sql.startswith(("SET", "DROP")) or not self.connection.show_warnings()
        return rows


@pytest.fixture
def connect(ports):
    """Opens clients of the SQL daemon that does not run the ALTER, or of the one that does."""
    clients = []
    yield lambda daemon=1: clients.append(Client(ports[daemon])) or clients[-1]
    for client in clients:
        client.connection.close()


class Alter(threading.Thread):
    """Runs an ALTER TABLE t, and keeps the number and the text of its error."""

    def __init__(self, client, change):
        super().__init__(daemon=True)
        self.client, self.change, self.error = client, change, None
        self.start()

    def run(self):
        try:
            self.client(f"ALTER TABLE t {self.change}")
        except pymysql.err.MySQLError as error:
            self.error = error.args

    def state(self, client):
        return client(f"SELECT state FROM information_schema.processlist WHERE id = {self.client.connection.thread_id()}")[0][0] or ""


def make_table(client, elements):
    client("DROP TABLE IF EXISTS t, model, renamed")
    for name in ("t", "model"):
        client(f"CREATE TABLE {name} ({COLUMNS}{elements})",
               f"INSERT INTO {name} (id, code, n, note) VALUES " + ",".join(f"({i}, {i}, {i % 100}, 'n{i}')" for i in range(1, ROWS + 1)))


@contextlib.contextmanager
def rebuilding(connect, change, elements=", PRIMARY KEY (id)", settings=()):
    """Creates the equal tables `t` and `model`, and keeps the ALTER of `t` before its cut-over during the block."""
    holder, changer = connect(), connect(0)
    changer(*settings)
    for _ in range(20):  # The holder can come too late, if the machine pauses it for the whole backfill.
        make_table(holder, elements)
        alter = Alter(changer, change)
        while alter.is_alive() and not alter.state(holder).startswith("copy to tmp table"):
            pass
        try:
            holder("BEGIN", "SELECT 1 FROM t LIMIT 1")
        except pymysql.err.ProgrammingError as error:  # A late holder also misses a table that the ALTER has renamed.
            assert error.args[0] == ER_NO_SUCH_TABLE and "RENAME TO" in change
        assert wait_until(lambda: not alter.is_alive() or alter.state(holder) == "Waiting for table metadata lock", 120)
        if alter.is_alive():
            break
        holder("COMMIT")
        assert alter.error is None
    else:
        pytest.fail("the ALTER never waited for the open transaction")
    try:
        yield alter
    finally:
        holder("COMMIT")
        alter.join(300)
    assert not alter.is_alive()


def on_both(client, *statements):
    for name in ("t", "model"):
        client(*(sql.format(t=name) for sql in statements))


def assert_like_model(client, change, settings=()):
    """Compares `t` with the model, which a blocking copy alters after all writes."""
    client(*settings, f"ALTER TABLE model ALGORITHM = COPY{' ' if change.startswith('PARTITION') else ', '}{change}")
    assert sorted(client("SELECT * FROM t"), key=str) == sorted(client("SELECT * FROM model"), key=str)
    assert client("CHECK TABLE t")[0][3] == "OK"


WRITES = (
    "INSERT INTO {t} (id, code, n, note) VALUES (5001, 5001, 1, 'new'), (5002, 5002, NULL, NULL)",
    "UPDATE {t} SET n = n + 1 WHERE id = 1",
    "UPDATE {t} SET note = CONCAT(note, ' more') WHERE id <= 2500",
    "UPDATE {t} SET id = id + 6000, code = code + 6000 WHERE id BETWEEN 10 AND 20",
    "UPDATE {t} SET code = 61 - code WHERE id IN (30, 31)",
    "DELETE FROM {t} WHERE id % 7 = 0",
    "REPLACE INTO {t} (id, code, n, note) VALUES (2, 7002, 2, 'replaced'), (7, 7, 7, 'back')",
    "INSERT INTO {t} (id, code, n) VALUES (3, 7003, 0), (7004, 7004, 0), (7004, 7005, 0) AS new ON DUPLICATE KEY UPDATE code = new.code",
    "BEGIN", "DELETE FROM {t} WHERE id = 4", "SAVEPOINT s", "UPDATE {t} SET code = 7006 WHERE id = 5", "ROLLBACK TO s", "COMMIT",
    "BEGIN", "UPDATE {t} SET code = 7007 WHERE id = 6", "ROLLBACK",
)
CHANGES = (
    "MODIFY n BIGINT, MODIFY note VARCHAR(30) CHARACTER SET latin1",
    "DROP PRIMARY KEY, ADD PRIMARY KEY (code)",
    "DROP PRIMARY KEY",
    "DROP COLUMN id",
    "ADD COLUMN twice INT AS (n * 2) STORED, ADD COLUMN label VARCHAR(40) DEFAULT (CONCAT(note, '!')), ADD UNIQUE (code)",
    "ADD COLUMN shard INT AS (code % 7) STORED NOT NULL, DROP PRIMARY KEY, ADD PRIMARY KEY (shard, id), ADD FULLTEXT (note)",
    "PARTITION BY HASH (id) PARTITIONS 5",
)


@pytest.mark.parametrize("change", CHANGES)
def test_every_kind_of_write_reaches_the_new_table(connect, change):
    client = connect()
    with rebuilding(connect, change) as alter:
        on_both(client, *WRITES)
    assert alter.error is None
    assert_like_model(client, change)


def test_a_table_with_hidden_row_ids_gets_a_primary_key(connect):
    client = connect()
    with rebuilding(connect, "ADD PRIMARY KEY (code)", ", UNIQUE (id)") as alter:
        on_both(client, *WRITES)
    assert alter.error is None
    assert_like_model(client, "ADD PRIMARY KEY (code)")


def test_load_data_triggers_and_cascades_are_mirrored(connect, tmp_path):
    client, file = connect(), tmp_path / "rows"
    file.write_text("5001\t5001\t3\tloaded\n5002\t5002\t4\tloaded\n")
    client("SET GLOBAL local_infile = 1", "CREATE TABLE parent (n INT PRIMARY KEY)", "INSERT INTO parent VALUES " + ",".join(f"({n})" for n in range(100)),
           "CREATE TRIGGER follow AFTER INSERT ON parent FOR EACH ROW BEGIN "
           "UPDATE t SET note = 'fired' WHERE id = 9; UPDATE model SET note = 'fired' WHERE id = 9; END")
    key = ", PRIMARY KEY (id), FOREIGN KEY (n) REFERENCES parent (n) ON DELETE CASCADE ON UPDATE CASCADE"
    with rebuilding(connect, "MODIFY code BIGINT", key) as alter:
        on_both(client, f"LOAD DATA LOCAL INFILE '{file}' INTO TABLE {{t}}")
        client("DELETE FROM parent WHERE n = 3", "UPDATE parent SET n = 104 WHERE n = 4", "INSERT INTO parent VALUES (200)")
    assert alter.error is None
    assert_like_model(client, "MODIFY code BIGINT")
    client("DELETE FROM parent")
    assert client("SELECT COUNT(*) FROM t") == ((0,),)
    client("DROP TABLE t, model, parent")


@pytest.mark.parametrize("change, elements, write, number, text", (
    ("MODIFY n TINYINT", ", PRIMARY KEY (id)", "UPDATE {t} SET n = 1000 WHERE id = 7", 1264, "column 'n' at row 7"),
    ("MODIFY n INT NOT NULL", ", PRIMARY KEY (id)", "INSERT INTO {t} VALUES (5001, 5001, NULL, '')", 1138, "NULL"),
    ("MODIFY n BIGINT, ADD CHECK (n >= 0)", ", PRIMARY KEY (id)", "UPDATE {t} SET n = -1 WHERE id = 7", 3819, "'t_chk_1'"),
    ("MODIFY n BIGINT, ADD UNIQUE (code)", ", PRIMARY KEY (id)", "UPDATE {t} SET code = 8 WHERE id = 7", 1062, "'8' for key 't.code'"),
    ("DROP PRIMARY KEY, ADD PRIMARY KEY (code)", ", PRIMARY KEY (id)", "UPDATE {t} SET code = 8 WHERE id = 7", 1062, "'8' for key 't.PRIMARY'"),
    ("ADD PRIMARY KEY (id)", "", "INSERT INTO {t} VALUES (7, 7, 7, 'n7')", 1062, "'7' for key 't.PRIMARY'"),
    ("PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (5000))", ", PRIMARY KEY (id)", "INSERT INTO {t} VALUES (5001, 0, 0, '')", 1526, "5001"),
))
def test_a_write_that_does_not_fit_succeeds_and_the_alter_fails(connect, change, elements, write, number, text):
    client = connect()
    with rebuilding(connect, change, elements) as alter:
        on_both(client, write)
    assert alter.error is not None and alter.error[0] == number and text in alter.error[1]
    assert client("SHOW CREATE TABLE t")[0][1].replace("`t`", "`model`") == client("SHOW CREATE TABLE model")[0][1]
    assert_like_model(client, "COMMENT ''")


@pytest.mark.parametrize("writes, number", (
    (("INSERT INTO {t} VALUES (5001, 0, 99, '')", "DELETE FROM {t} WHERE n = 3", "DELETE FROM owner WHERE n = 3"), None),
    (("REPLACE INTO owner VALUES (4)", "UPDATE {t} SET n = 200 WHERE id = 1", "REPLACE INTO owner VALUES (200)"), None),
    (("DELETE FROM owner WHERE n = 3",), 1452),
    (("UPDATE owner SET n = 300 WHERE n = 3",), 1452),
    (("UPDATE {t} SET n = 200 WHERE id = 1", "UPDATE {t} SET note = '' WHERE id = 1"), 1452),
))
def test_a_new_foreign_key_refuses_no_write_but_admits_no_orphan(connect, writes, number):
    client, change = connect(), "MODIFY n BIGINT, ADD FOREIGN KEY (n) REFERENCES owner (n)"
    client("DROP TABLE IF EXISTS t, model, owner", "CREATE TABLE owner (n BIGINT PRIMARY KEY)",
           "INSERT INTO owner VALUES " + ",".join(f"({n})" for n in range(100)))
    with rebuilding(connect, change) as alter:
        on_both(client, *writes)
    assert (alter.error and alter.error[0]) == number
    assert number is None or "`test`.`t`, CONSTRAINT `t_ibfk_1`" in alter.error[1]
    assert_like_model(client, "COMMENT ''" if number else change)


def test_a_rename_in_the_same_statement_takes_effect_with_the_switch(connect):
    client = connect()
    with rebuilding(connect, "MODIFY n BIGINT, RENAME TO renamed") as alter:
        on_both(client, *WRITES)
    assert alter.error is None
    client("RENAME TABLE renamed TO t")
    assert_like_model(client, "MODIFY n BIGINT")


def test_a_long_primary_key_is_dropped(connect):
    client = connect()
    with rebuilding(connect, "DROP PRIMARY KEY", ", PRIMARY KEY (note, id)") as alter:
        on_both(client, "UPDATE {t} SET note = 'moved' WHERE id < 9", "UPDATE {t} SET n = 0 WHERE id < 99", "DELETE FROM {t} WHERE n = 3")
    assert alter.error is None
    assert_like_model(client, "DROP PRIMARY KEY")


def test_a_duplicate_that_is_gone_again_does_not_fail_the_alter(connect):
    client, change = connect(), "DROP PRIMARY KEY, ADD PRIMARY KEY (code)"
    with rebuilding(connect, change) as alter:
        on_both(client, "INSERT INTO {t} VALUES (5001, 8, 0, '')", "DELETE FROM {t} WHERE id = 5001",
                "UPDATE {t} SET code = code + 1 WHERE id > 100")
    assert alter.error is None
    assert_like_model(client, change)


def test_writers_whose_rows_collide_in_the_new_key_do_not_wait_for_each_other(connect):
    first, second, change = connect(), connect(0), "DROP PRIMARY KEY, ADD PRIMARY KEY (code)"
    with rebuilding(connect, change) as alter:
        second("SET innodb_lock_wait_timeout = 1")
        on_both(first, "INSERT INTO {t} VALUES (5001, 8, 0, '')")
        # The first writer locks the image of row 8, which the second then cannot delete.
        first("BEGIN", "DELETE FROM t WHERE id = 5001")
        on_both(second, "UPDATE {t} SET code = 5002 WHERE id = 8")
        first("ROLLBACK")
    assert alter.error is None
    assert_like_model(first, change)


def test_images_use_the_settings_and_the_time_of_the_alter(connect):
    client, settings = connect(), ("SET time_zone = '+05:30', timestamp = 1700000000, div_precision_increment = 2",)
    change = "MODIFY at DATETIME, ADD third DOUBLE AS (n / 3) STORED, ADD made DATETIME DEFAULT NOW(), MODIFY n TINYINT"
    with rebuilding(connect, change, ", at TIMESTAMP NULL, PRIMARY KEY (id)", settings) as alter:
        client("SET time_zone = '-08:00', sql_mode = '', div_precision_increment = 8")
        on_both(client, "UPDATE {t} SET at = '2024-01-01 00:00:00' WHERE id < 9")
    assert alter.error is None
    assert client("SELECT CAST(at AS CHAR) FROM t WHERE id = 1") == (("2024-01-01 13:30:00",),)
    assert_like_model(connect(), change, settings)


def test_images_keep_the_generated_values_of_their_writers(connect):
    client = connect()
    columns = ", at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED, PRIMARY KEY (id)"
    with rebuilding(connect, "MODIFY n BIGINT", columns, ("SET time_zone = '+05:00'",)) as alter:
        client("SET time_zone = '-08:00'", "UPDATE t SET at = '2024-01-01 03:00:00' WHERE id < 9")
    assert alter.error is None
    assert client("SELECT DISTINCT hour FROM t WHERE id < 9") == ((3,),)


def test_the_counter_continues_after_the_writers_values(connect):
    client = connect()
    with rebuilding(connect, "MODIFY n BIGINT", ", serial INT AUTO_INCREMENT PRIMARY KEY") as alter:
        client("INSERT INTO t VALUES (0, 0, 0, '', 9000)", "DELETE FROM t WHERE serial = 9000")
    assert alter.error is None
    assert client("INSERT INTO t (id, code) VALUES (0, 0)", "SELECT LAST_INSERT_ID()") == ((9001,),)


def test_rows_with_long_values_are_mirrored_and_backfilled(connect):
    client, change = connect(), "DROP PRIMARY KEY, ADD PRIMARY KEY (code), ADD UNIQUE (id)"
    with rebuilding(connect, change, ", body LONGBLOB, PRIMARY KEY (id)") as alter:
        client("UPDATE t SET body = REPEAT('ab', 17000000) WHERE id IN (1, 2)", "UPDATE t SET code = 0 WHERE id = 1",
               "DELETE FROM t WHERE id = 2")
    assert alter.error is None
    client("ALTER TABLE t MODIFY n BIGINT, LOCK = NONE")
    assert client("SELECT id, code, body = REPEAT('ab', 17000000) FROM t WHERE id < 3") == ((1, 0, 1),)
    assert client("SELECT COUNT(*) FROM t") == ((ROWS - 1,),)


def test_an_older_snapshot_can_still_write_and_lock(connect):
    client = connect()
    make_table(client, ", PRIMARY KEY (id)")
    client("BEGIN", "SELECT COUNT(*) FROM model")
    connect(0)("ALTER TABLE t MODIFY n BIGINT, LOCK = NONE")
    assert client("UPDATE t SET n = 77 WHERE id = 1", "SELECT n FROM t WHERE id = 1 FOR UPDATE") == ((77,),)
    client("COMMIT")


def test_a_killed_alter_leaves_the_table_and_its_open_writers_alone(connect):
    client, writer = connect(), connect()
    with rebuilding(connect, "MODIFY n BIGINT") as alter:
        writer("BEGIN")
        on_both(writer, "UPDATE {t} SET n = 77 WHERE id = 1")
        client(f"KILL QUERY {alter.client.connection.thread_id()}")
        alter.join(300)
        on_both(writer, "UPDATE {t} SET n = 78 WHERE id = 2")
        writer("COMMIT")
    assert alter.error[0] == 1317
    assert "bigint" not in client("SHOW CREATE TABLE t")[0][1]
    assert_like_model(client, "COMMENT ''")


def test_a_unique_index_waits_for_a_locked_row_without_locking_its_neighbours(connect):
    holder, other = connect(), connect()
    progress = "SELECT WORK_COMPLETED FROM performance_schema.events_stages_current WHERE WORK_ESTIMATED IS NOT NULL"

    count = 8 * ROWS

    def stops_at_last_row():
        """Locks the last row during the backfill. That comes too late if the backfill is faster than this client."""
        make_table(holder, ", PRIMARY KEY (id)")
        holder(*(f"INSERT INTO t (id, code) SELECT id + {first}, code + {first} FROM model" for first in range(ROWS, count, ROWS)))
        alter = Alter(connect(0), "ADD UNIQUE KEY (code)")
        while alter.is_alive() and other(progress) in ((), ((0,),)):
            pass
        holder("BEGIN", f"SELECT id FROM t WHERE id = {count} FOR UPDATE")
        wait_until(lambda: other(progress) == ((2 * count - 1,),) or not alter.is_alive() or
                   alter.state(other) == "Waiting for table metadata lock")
        is_stopped = other(progress) == ((2 * count - 1,),)
        if is_stopped:
            assert other("SELECT done, total, percent, per_second > 0 FROM tessera.operations") == ((2 * count - 1, 2 * count, 99, 1),)
            other(f"SELECT id FROM t WHERE id BETWEEN {count - 1000} AND {count - 1} FOR UPDATE NOWAIT")
        holder("COMMIT")
        alter.join(300)
        assert alter.error is None
        return is_stopped

    assert any(stops_at_last_row() for _ in range(5))


@pytest.mark.parametrize("change", ["ADD UNIQUE u (note)", "ADD UNIQUE u (note), MODIFY n BIGINT"])
def test_a_duplicate_is_reported_after_many_chunks_without_one(connect, change):
    """By then the backfill inserts without looking first (BACKFILL-4)."""
    client = connect()
    make_table(client, ", PRIMARY KEY (id)")
    client(f"UPDATE t SET note = 'N1' WHERE id = {ROWS}")
    with pytest.raises(pymysql.err.IntegrityError, match="Duplicate entry 'N1' for key 't.u'"):
        client(f"ALTER TABLE t {change}")
    client(f"UPDATE t SET note = NULL WHERE id = {ROWS}", f"ALTER TABLE t {change}")
    assert client("CHECK TABLE t")[0][3] == "OK"


@pytest.mark.parametrize("change", ["ADD UNIQUE u (note)", "ADD UNIQUE u (note), MODIFY n BIGINT"])
def test_a_writer_ahead_of_the_backfill_causes_no_duplicate(connect, change):
    """The last chunk inserts without looking, and meets the writer's entry (BACKFILL-4)."""
    client = connect()
    make_table(client, ", PRIMARY KEY (id)")
    alter = Alter(connect(0), change)
    while alter.is_alive():
        client(f"UPDATE t SET n = n + 1, note = CONCAT('w', n) WHERE id = {ROWS}")
    assert alter.error is None
    assert client("CHECK TABLE t")[0][3] == "OK"


@pytest.fixture(scope="module")
def bulk_cluster():
    """With these batches, the test's table counts as large, so its ALTERs begin with a bulk load (V15)."""
    with Cluster("--shards", "2", "--sql", "1", "--batch-rows", "200", "--binlog") as cluster:
        cluster.mysql("CREATE DATABASE test")
        yield cluster


@pytest.fixture
def bulk_port(bulk_cluster):
    return bulk_cluster.sql_ports()[0]


def alter_with_writes(port, change, writes, elements=", PRIMARY KEY (id)", late_writes=()):
    """Makes the writes in a transaction that begins during the load, and that holds the catch-up back. The late ones are mirrored."""
    client, changer = Client(port), Client(port)
    for _ in range(20):  # The writer can come too late.
        make_table(client, elements)
        before = client("SHOW CREATE TABLE t")
        alter = Alter(changer, change)
        while alter.is_alive() and not alter.state(client).startswith(("copy to tmp table", "altering table")):
            pass
        client("BEGIN", "UPDATE t SET n = 0 WHERE id = 3999")
        if client("SHOW CREATE TABLE t") == before:
            break
        client("ROLLBACK")
        alter.join(300)
    else:
        pytest.fail("the ALTER never waited for the writer")
    on_both(client, *writes, "UPDATE {t} SET n = 0 WHERE id = 3999")
    if late_writes:
        alter.join(1)  # No state tells when the new table has become write-only.
        on_both(client, *late_writes)
    client("COMMIT")
    alter.join(300)
    assert not alter.is_alive()
    return client, alter.error


@pytest.mark.parametrize("change, elements", [(change, ", PRIMARY KEY (id)") for change in (*CHANGES, "ADD UNIQUE (code)")] +
                         [("MODIFY n BIGINT", ", body LONGTEXT DEFAULT (IF(id IN (1, 7, 3000), REPEAT('x', 2200000), '')), PRIMARY KEY (id)")])
def test_the_writes_during_a_bulk_load_are_caught_up(bulk_port, change, elements):
    client, error = alter_with_writes(bulk_port, change, WRITES[:WRITES.index("BEGIN")], elements)
    assert error is None
    assert_like_model(client, change)


def test_a_dropped_primary_key_may_return_in_another_partition(bulk_port):
    change = "DROP PRIMARY KEY PARTITION BY HASH (n) PARTITIONS 4"
    client, error = alter_with_writes(bulk_port, f"LOCK = NONE, {change}", ["DELETE FROM {t} WHERE id = 3999"],
                                      late_writes=["INSERT INTO {t} VALUES (3999, 1, 0, NULL)"])
    assert error is None
    assert_like_model(client, change)


@pytest.mark.parametrize("change", ("ADD UNIQUE (code)", "MODIFY n BIGINT, ADD UNIQUE (code)", "DROP PRIMARY KEY, ADD PRIMARY KEY (code)"))
def test_a_duplicate_from_during_or_before_a_bulk_load_is_named(bulk_port, change):
    client, error = alter_with_writes(bulk_port, change, ["UPDATE {t} SET code = 8 WHERE id = 3000"])
    assert error[0] == 1062 and "'8' for key 't." in error[1]
    with pytest.raises(pymysql.err.IntegrityError, match="'8' for key 't."):
        client(f"ALTER TABLE t {change}")


@pytest.mark.parametrize("change", ("ADD UNIQUE (code)", "MODIFY n BIGINT"))
def test_a_large_table_is_not_copied_in_transactions(bulk_cluster, bulk_port, change):
    def commits():
        return sum(node["detail"]["cluster"]["commits"] for node in bulk_cluster.status() if node["role"] == "sql")

    client = Client(bulk_port)
    make_table(client, ", PRIMARY KEY (id)")
    before = commits()
    client(f"ALTER TABLE t {change}")
    assert commits() - before < ROWS // 200
