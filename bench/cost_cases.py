"""The cases of bench/costs, under the page of docs/ that describes their feature. A new feature adds its case here.

A case may read the table source.items, whose ids run from 1 to at least its size. Its answers must not depend on the server.
"""
from cost_steps import (SIZE, Case, Peer, Step, commands, dump, executions, in_sessions, library_batches, load_csv, logins, pipelined, remove_backups,
                        repeat, requests, rows_of, scan_keys, tessera, unchecked, write_csv)
from cost_target import DATABASE, PASSWORD, USER

FIXTURE: list[Step] = [
    f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}'", f"GRANT ALL ON *.* TO {USER}", "SET GLOBAL local_infile = ON", "CREATE DATABASE source",
    "CREATE TABLE source.digits (d INT PRIMARY KEY)", "INSERT INTO source.digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)",
    "CREATE TABLE source.items (id INT PRIMARY KEY, owner INT NOT NULL, kind INT NOT NULL, price DECIMAL(12, 2), made DATETIME, note VARCHAR(100), "
    "KEY (owner), KEY (kind, made))",
    "INSERT INTO source.items SELECT i, 1 + CRC32(i) % ({n} DIV 10), i % 50, CRC32(-i) % 100000 / 100, "
    "TIMESTAMP '2020-01-01 00:00:00' + INTERVAL i * 17 MINUTE, CONCAT_WS(' ', 'item', LEFT(MD5(i % 997), 6), 'größe', LEFT(MD5(i), 10)) "
    "FROM (SELECT 1 + a.d + 10 * b.d + 100 * c.d + 1000 * d.d + 10000 * e.d AS i "
    "FROM source.digits a, source.digits b, source.digits c, source.digits d, source.digits e) series WHERE i <= {n}",
    "ANALYZE TABLE source.items"]

ITEMS = "FROM source.items WHERE id <= {n}"
COLUMNS = "id INT PRIMARY KEY, owner INT, kind INT, note VARCHAR(100)"
FILL = f"INSERT INTO t (id, owner, kind, note) SELECT id, owner, kind, note {ITEMS}"
ROW = "{i}, {k}, {i} % 50, 'note {i}'"
TOTAL = "SELECT COUNT(*), SUM(owner) FROM t"


def empty(more: str = "", options: str = "") -> list[Step]:
    return [f"CREATE TABLE t ({', '.join(filter(None, [COLUMNS, more]))}) {options}"]


def filled(more: str = "", options: str = "") -> list[Step]:
    return [*empty(more, options), FILL]


def checksums(*expressions: str, source: str = ITEMS) -> list[Step]:
    return [f"SELECT {', '.join(f'SUM(CRC32({expression}))' for expression in expressions)} {source}"]


def key_of(number: int) -> dict[str, object]:
    return {"filters": [{"column": "id", "value": 1 + number % 100}]}


def batch_of(path: str, number: int, **more: object) -> dict[str, object]:
    return {"operations": [{"method": "POST", "relative-url": f"{DATABASE}/t/{path}", "body": {**key_of(number + j), **more}} for j in range(50)]}


HUNDRED_ROWS: list[Step] = [*empty(), FILL.format(n=100)]
AUDIT = "CREATE TABLE audit (id BIGINT AUTO_INCREMENT PRIMARY KEY, item INT, note VARCHAR(100))"
LOOP = "CREATE PROCEDURE p (n INT) BEGIN DECLARE i, total BIGINT DEFAULT 0; REPEAT SET i = i + 1; %s; UNTIL i >= n END REPEAT; SELECT total; END"
FAMILY: list[Step] = ["CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent SELECT DISTINCT kind FROM source.items",
                      *empty("FOREIGN KEY (kind) REFERENCES parent (id) ON DELETE CASCADE")]
# Each document has 50 members of about 80 bytes.
DOCUMENTS: list[Step] = ["CREATE TABLE t (id INT PRIMARY KEY, j JSON)",
                         "SET @j = (SELECT JSON_OBJECTAGG(CONCAT('m', id), JSON_OBJECT('note', note, 'ids', JSON_ARRAY(id, owner, kind))) "
                         "FROM source.items WHERE id <= 50)", f"INSERT INTO t SELECT id, JSON_INSERT(@j, '$.id', id) {ITEMS}"]
LONG_VALUES: list[Step] = ["CREATE TABLE t (id INT PRIMARY KEY, hits INT, body LONGBLOB)",
                           repeat(SIZE, "INSERT INTO t VALUES ({i}, 0, REPEAT(MD5({i}), 8000))")]
SHOPS: list[Step] = ["CREATE TABLE t (id INT PRIMARY KEY, place POINT NOT NULL /*!80000 SRID 0 */, SPATIAL KEY (place))",
                     f"INSERT INTO t SELECT id, POINT(id % 100, id DIV 100) {ITEMS}", unchecked("ANALYZE TABLE t")]
MANY_TABLES = repeat(SIZE, "CREATE TABLE t{i} (id INT PRIMARY KEY, name VARCHAR(20), KEY (name))")
KEYS = pipelined("SET key:{i} value{i}")
# A restore point is taken each second.
POINT_IN_TIME: list[Step] = ["DO SLEEP(2.5)", "SET @before = NOW(6)"]
COLD: list[Step] = ["CREATE TABLE t (id INT PRIMARY KEY, owner INT, body VARBINARY(1000), KEY (owner))",
                    f"INSERT INTO t SELECT id, owner, RANDOM_BYTES(1000) {ITEMS}"]

CASES: dict[str, list[Case]] = {
    "developing/connecting.md": [
        Case("connect/tls", 10, [], [logins(ssl={"check_hostname": False})], Peer.MYSQL),
        Case("connect/plain", 30, [], [logins()]),
        Case("text/by-key", 200, [], [repeat(SIZE, "SELECT * FROM source.items WHERE id = {k}")]),
        Case("text/large-result", 5000, [], [f"SELECT * {ITEMS} ORDER BY id"])],
    "developing/prepared-statements.md": [
        Case("binary/by-key", 200, [], [executions(SIZE, "SELECT id, note FROM source.items WHERE id = ?")]),
        Case("binary/large-result", 5000, [], [executions(1, f"SELECT id, owner, note {ITEMS} ORDER BY id")])],
    "concepts/transactions.md": [
        Case("write/rows", 3000, empty("KEY (owner)"), [rows_of("INSERT INTO t", ROW), TOTAL]),
        Case("write/upsert", 3000, filled("UNIQUE (note)"), [rows_of("INSERT INTO t", ROW, "ON DUPLICATE KEY UPDATE owner = owner + 1"), TOTAL]),
        Case("write/update-all", 5000, filled("KEY (owner)"), ["UPDATE t SET owner = owner + 1", TOTAL]),
        Case("write/commits", 100, filled(), [in_sessions(8, "UPDATE t SET owner = owner + 1 WHERE id = {k}"), TOTAL]),
        Case("write/savepoints", 100, filled(), ["BEGIN", repeat(SIZE, "SAVEPOINT s", "DELETE FROM t WHERE id = {k}", "ROLLBACK TO s"), "COMMIT"]),
        Case("write/xa", 30, empty(), [in_sessions(4, "XA START 'x{i}'", f"INSERT INTO t VALUES ({ROW})", "XA END 'x{i}'", "XA PREPARE 'x{i}'",
                                                   "XA COMMIT 'x{i}'"), TOTAL])],
    "reference/mysql-locking.md": [
        Case("lock/named", 100, [], [repeat(SIZE, "SELECT GET_LOCK('job', 5)", "SELECT IS_FREE_LOCK('job')", "SELECT RELEASE_LOCK('job')")]),
        Case("lock/table", 50, HUNDRED_ROWS, [repeat(SIZE, "LOCK TABLES t READ", "SELECT owner FROM t WHERE id = 7", "UNLOCK TABLES")]),
        Case("lock/range", 5000, filled(), ["BEGIN", f"{TOTAL} FOR UPDATE", "COMMIT"])],
    "developing/slow-statements.md": [
        Case("plan/exists", 10000, filled("KEY (kind)"),
             [repeat(50, "SELECT d, EXISTS (SELECT 1 FROM t WHERE kind = d) FROM source.digits ORDER BY d")], is_flat=True),
        Case("plan/distinct-page", 10000, filled("KEY (owner)"), [repeat(50, "SELECT DISTINCT owner FROM t ORDER BY owner LIMIT 10")], is_flat=True),
        Case("plan/join-on-or", 5000, [*filled("KEY (owner)"), unchecked("ANALYZE TABLE t")],
             [repeat(20, "SELECT COUNT(*) FROM t a JOIN t b ON b.id = a.owner OR b.owner = a.id WHERE a.id BETWEEN {i} AND {i} + 20")],
             is_flat=True),
        Case("plan/join-group", 10000, [], ["SELECT b.kind, SUM(a.price) FROM source.items a JOIN source.items b ON b.id = a.owner "
                                            "WHERE a.id <= {n} GROUP BY 1 ORDER BY 1"]),
        Case("plan/window", 5000, [], [f"SELECT SUM(x) FROM (SELECT SUM(price) OVER (PARTITION BY kind ORDER BY id) AS x {ITEMS}) sums"]),
        Case("plan/recursive", 100, [],
             ["WITH RECURSIVE c AS (SELECT 1 AS id UNION ALL SELECT t.id FROM c JOIN source.items t ON t.id = c.id + 1 WHERE c.id < {n} DIV 2) "
              "SELECT COUNT(*) FROM c"])],
    "reference/mysql-compatibility.md": [
        Case("function/text", 10000, [], checksums("UPPER(note)", "REPLACE(note, ' ', '')", "note REGEXP '[0-9]a'", "SHA1(note)")),
        Case("function/numbers", 10000, [], checksums("ROUND(price * 1.19, 2)", "price DIV 7", "FLOOR(SQRT(owner))")),
        Case("json/members", 300, DOCUMENTS, checksums(*(f"JSON_UNQUOTE(JSON_EXTRACT(j, '$.m{m}.note'))" for m in (3, 25, 48)), source="FROM t")),
        Case("json/filter", 300, DOCUMENTS, ["SELECT COUNT(*) FROM t WHERE JSON_CONTAINS(j, '7', '$.m7.ids') AND JSON_LENGTH(j, '$.m9') = 2"]),
        Case("json/update", 100, DOCUMENTS, ["UPDATE t SET j = JSON_REMOVE(JSON_SET(j, '$.m20.seen', id), '$.m21')"]),
        Case("json/overlaps", 5000, [], [f"SELECT JSON_OVERLAPS(JSON_ARRAYAGG(id), JSON_ARRAYAGG(-id)) {ITEMS}"], Peer.MYSQL),
        Case("long/length", 10, LONG_VALUES, [repeat(10, "SELECT id, body IS NULL, LENGTH(body), SUBSTRING(body, 5, 20) FROM t ORDER BY id")]),
        Case("long/read", 10, LONG_VALUES, [repeat(SIZE, *["SELECT body FROM t WHERE id = {k}"] * 3)]),
        Case("long/update-beside", 10, LONG_VALUES, [repeat(SIZE, "UPDATE t SET hits = hits + 1 WHERE id = {k}")]),
        Case("trigger/check", 2000, [*empty(), "CREATE TRIGGER c BEFORE INSERT ON t FOR EACH ROW IF NEW.owner < 0 THEN SIGNAL SQLSTATE '45000'; "
                                               "ELSE SET NEW.note = TRIM(NEW.note); END IF"], [rows_of("INSERT INTO t", ROW), TOTAL]),
        Case("trigger/audit-insert", 1000,
             [*empty(), AUDIT, "CREATE TRIGGER a AFTER INSERT ON t FOR EACH ROW INSERT INTO audit (item, note) VALUES (NEW.id, NEW.note)"],
             [rows_of("INSERT INTO t", ROW), "SELECT SUM(item) FROM audit"]),
        Case("trigger/audit-delete", 1000,
             [*filled(), AUDIT, "CREATE TRIGGER a BEFORE DELETE ON t FOR EACH ROW INSERT INTO audit (item, note) VALUES (OLD.id, OLD.note)"],
             ["DELETE FROM t", "SELECT SUM(item) FROM audit"]),
        Case("routine/arithmetic", 5000, [LOOP % "SET total = total + i % 7"], ["CALL p({n})"]),
        Case("routine/reads", 500, [LOOP % "SET total = total + (SELECT kind FROM source.items WHERE id = i)"], ["CALL p({n})"]),
        Case("routine/function", 5000, ["CREATE FUNCTION gross (net DECIMAL(12, 2)) RETURNS DECIMAL(12, 2) DETERMINISTIC RETURN net * 2"],
             checksums("gross(price)")),
        Case("foreign-key/insert", 3000, FAMILY, [FILL]),
        Case("foreign-key/cascade", 3000, [*FAMILY, FILL], ["DELETE FROM parent", TOTAL]),
        Case("view/filter", 200, ["CREATE VIEW v AS SELECT id, price * 2 AS twice FROM source.items"],
             [repeat(SIZE, "SELECT twice FROM v WHERE id = {k}")]),
        Case("generated/index", 3000, empty("half INT AS (owner DIV 2), KEY (half)"), [FILL, "SELECT COUNT(*) FROM t WHERE half = 3"]),
        Case("full-text/search", 2000, filled("FULLTEXT (note)"),
             [repeat(30, "SELECT COUNT(*) FROM t WHERE MATCH (note) AGAINST ('+c4ca42 +item' IN BOOLEAN MODE)")]),
        Case("partition/prune", 5000, filled(options="PARTITION BY HASH (id) PARTITIONS 8"), [repeat(20, f"{TOTAL} PARTITION (p3)")]),
        Case("temporary/fill", 5000, [], [f"CREATE TEMPORARY TABLE t ({COLUMNS})", FILL, TOTAL])],
    "reference/spatial.md": [
        Case("spatial/window", 2000, SHOPS,
             [repeat(50, "SELECT COUNT(*) FROM t WHERE MBRWithin(place, ST_GeomFromText('LINESTRING(2.5 2.5, 9.5 9.5)'))")], is_flat=True),
        Case("spatial/polygon", 2000, SHOPS,
             [repeat(50, "SELECT COUNT(*) FROM t WHERE ST_Intersects(ST_GeomFromText('POLYGON((0.5 0.5, 9.7 0.5, 0.5 9.7, 0.5 0.5))'), place)")],
             is_flat=True)],
    "developing/time-zones.md": [
        Case("time/convert", 10000, [], checksums("CONVERT_TZ(made, '+00:00', '-08:00')", "DATE_FORMAT(made, '%j %H')", "LAST_DAY(made)"))],
    "developing/schema-changes.md": [
        Case("schema/add-column", 5000, filled(), [repeat(10, "ALTER TABLE t ADD c{i} INT")], is_flat=True),
        Case("schema/add-index", 5000, filled(), ["CREATE INDEX by_note ON t (note)"]),
        Case("schema/rebuild", 5000, filled(), ["ALTER TABLE t MODIFY owner BIGINT", TOTAL]),
        Case("schema/create", 50, [MANY_TABLES], [repeat(10, f"CREATE TABLE t ({COLUMNS})", "DROP TABLE t")], is_flat=True)],
    "developing/frameworks.md": [
        Case("catalog/one-table", 50, [MANY_TABLES], [repeat(30, *(
            f"SELECT COUNT(*) FROM information_schema.{view} WHERE table_schema = '{DATABASE}' AND table_name = 't{{k}}'"
            for view in ("columns", "statistics", "key_column_usage", "table_constraints")))], is_flat=True)],
    "operating/accounts.md": [
        Case("accounts/grant", 50, [repeat(SIZE, "CREATE USER IF NOT EXISTS user{i}")],
             [repeat(20, "GRANT SELECT ON source.* TO user{k}", "REVOKE SELECT ON source.* FROM user{k}")], is_flat=True)],
    "reference/monitoring-tables.md": [
        Case("monitoring/poll", 10, [], [unchecked(repeat(SIZE, "SHOW GLOBAL STATUS", "SHOW PROCESSLIST"))])],
    "developing/loading-files.md": [
        Case("file/load-data", 5000, [*empty("KEY (owner)"), write_csv], [load_csv, TOTAL]),
        Case("file/import", 5000, [*empty("KEY (owner)"), write_csv],
             [tessera("import", "@rows.csv", "--database", DATABASE, "--table", "t", "--no-header")], Peer.NONE)],
    "operating/backup.md": [
        Case("backup/dump", 10000, filled(), [dump]),
        Case("backup/write", 10000, [*filled(), remove_backups], [tessera("backup", "@backups")], Peer.NONE)],
    "operating/restore.md": [
        Case("backup/restore", 10000, [*filled(), remove_backups, tessera("backup", "@backups")],
             [tessera("restore", "@backups", "--table", f"{DATABASE}.t", "--as", f"{DATABASE}.restored")], Peer.NONE)],
    "operating/undo.md": [
        Case("undo/read-the-past", 5000, [*filled(), *POINT_IN_TIME, "UPDATE t SET owner = 0"],
             [f"{TOTAL} AS OF TIMESTAMP @before"], Peer.NONE),
        Case("undo/transaction", 2000,
             [*filled("KEY (owner)"), *POINT_IN_TIME, "DELETE FROM t", "SET @id = (SELECT MAX(id) FROM tessera.recent_changes)"],
             [lambda target, _: target.sql("FLASHBACK TRANSACTION %s", target.sql("SELECT @id")[0])], Peer.NONE),
        Case("undo/drop", 5000, [*filled(), *POINT_IN_TIME, "DROP TABLE t"], ["FLASHBACK TABLE t"], Peer.NONE)],
    "developing/clones.md": [
        Case("clone/table", 5000, filled("KEY (owner)"), ["CREATE TABLE copy CLONE t"], Peer.NONE)],
    "developing/test-databases.md": [
        Case("clone/database", 5, [MANY_TABLES], [f"CREATE DATABASE copy CLONE {DATABASE}", "DROP DATABASE copy"], Peer.NONE)],
    "developing/expiry.md": [
        Case("expiry/write-and-read", 5000, empty("seen TIMESTAMP NULL DEFAULT NOW()", "COMMENT 'NDB_TABLE=TTL=3600@seen'"),
             [FILL, TOTAL], Peer.NONE)],
    "developing/last-rows.md": [
        Case("last-rows/insert", 2000, ["CREATE TABLE t (kind INT, ring_idx BIGINT DEFAULT 0, owner INT, PRIMARY KEY (kind, ring_idx)) "
                                        "COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK=5'"],
             [rows_of("INSERT INTO t (kind, owner)", "{i} % 50, {k}")], Peer.NONE)],
    "developing/shard-keys.md": [
        Case("shard-key/one-owner", 5000,
             ["CREATE TABLE t (id INT, owner INT, kind INT, note VARCHAR(100), PRIMARY KEY (owner, id)) SHARD_KEY = (owner)", FILL],
             [repeat(200, f"{TOTAL} WHERE owner = {{k}}")], Peer.NONE, is_flat=True)],
    "developing/vectors.md": [
        Case("vector/nearest", 5000, ["CREATE TABLE t (id INT PRIMARY KEY, v VECTOR(32))",
                                      f"INSERT INTO t SELECT id, TO_VECTOR(CONCAT('[', REPEAT(CONCAT(kind, ','), 31), owner, ']')) {ITEMS}",
                                      "SET @v = (SELECT v FROM t WHERE id = 1)"],
             [repeat(20, "SELECT id FROM t ORDER BY DISTANCE(v, @v, 'EUCLIDEAN') LIMIT 10")], Peer.NONE)],
    "interfaces/feature-serving.md": [
        Case("features/lookup", 20, [],
             [repeat(SIZE, f"SELECT id, price FROM source.items WHERE id IN ({', '.join(f'{{k}} + {j}' for j in range(50))}) ORDER BY id")])],
    "interfaces/redis.md": [
        Case("redis/single", 200, [], [commands(SIZE, "SET key:{i} value", "GET key:{i}", "INCR counter")], Peer.REDIS),
        Case("redis/pipeline", 2000, [], [pipelined("SET key:{i} value", "GET key:{k}")], Peer.REDIS),
        Case("redis/hash", 1000, [], [pipelined("HSET hash field{i} {k}"), commands(10, "HLEN hash", "HGET hash field{k}")], Peer.REDIS),
        Case("redis/append", 1000, [], [pipelined(f"APPEND log {'x' * 100}")], Peer.REDIS),
        Case("redis/scan", 3000, [KEYS], [scan_keys("*7")], Peer.REDIS),
        Case("redis/poll", 3000, [KEYS], [commands(50, "DBSIZE"), unchecked(commands(50, "INFO keyspace", "RANDOMKEY"))], Peer.REDIS, is_flat=True)],
    "interfaces/redis-scripts.md": [
        Case("redis/script", 200, [], [commands(SIZE, "EVAL return_redis.call('INCRBY',KEYS[1],2) 1 counter:{k}")], Peer.REDIS)],
    "interfaces/rest.md": [
        Case("rest/read", 100, HUNDRED_ROWS, [requests(f"{DATABASE}/t/pk-read", key_of)], Peer.NONE),
        Case("rest/batch", 20, HUNDRED_ROWS, [requests("batch", lambda i: batch_of("pk-read", i))], Peer.NONE),
        Case("rest/batch-write", 10, HUNDRED_ROWS,
             [requests("batchwrite", lambda i: batch_of("pk-write", i, writeColumns=[{"column": "owner", "value": i}]))], Peer.NONE),
        Case("rest/scan", 20, HUNDRED_ROWS, [requests(f"{DATABASE}/t/scan", lambda _: {"limit": 100})], Peer.NONE)],
    "interfaces/libtessera.md": [
        Case("library/read", 20, HUNDRED_ROWS,
             [library_batches(lambda batch, table, _: batch.read(table, *([j] for j in range(1, 101))))], Peer.NONE),
        Case("library/write", 50, HUNDRED_ROWS, [library_batches(lambda batch, table, i: batch.upsert(table, [i], i, i, "note"))], Peer.NONE)],
    "operating/change-data-capture.md": [
        Case("binlog/commits", 100, empty(), [in_sessions(8, f"INSERT INTO t VALUES ({ROW})")], layout="binlog"),
        Case("binlog/bulk", 5000, filled(), ["UPDATE t SET owner = owner + 1"], layout="binlog")],
    "operating/sizing.md": [
        Case("cold/by-key", 10000, COLD, [repeat(500, "SELECT LENGTH(body) FROM t WHERE id = {k}")], layout="cold"),
        Case("cold/index-range", 10000, COLD,
             [repeat(50, "SELECT SUM(LENGTH(body)) FROM t WHERE owner BETWEEN {i} * 20 AND {i} * 20 + 5")], layout="cold"),
        Case("cold/scan", 10000, COLD, ["SELECT SUM(LENGTH(body)) FROM t"], layout="cold")],
}
