"""Statements for which MySQL reads a few rows must not read whole tables here. Their answers are MySQL 8.4's.

The work is counted on one shard, where reading a table costs a request for each 1,000 rows. The answers are also checked on
eight shards, and under SERIALIZABLE, where a loose index scan reads the whole index."""
import concurrent.futures
import re

import pymysql
import pytest

from live import Cluster, wait_until

REQUESTS_MAX = 16
BYTES_MAX = 30000

# 10,000 users, 20,000 posts and labels, 40,000 replies, and 40,000 quotes of five symbols.
SCHEMA = """
CREATE TABLE n (i INT PRIMARY KEY);
INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM s WHERE i<199) SELECT i FROM s;
CREATE TABLE usr (id INT PRIMARY KEY, name VARCHAR(20), email VARCHAR(40), active TINYINT NOT NULL, country VARCHAR(2),
    UNIQUE KEY(email), KEY(name), KEY(active), KEY(country));
CREATE TABLE post (id INT PRIMARY KEY, usr INT, title VARCHAR(20), made DATETIME, state ENUM('new','open','done') NOT NULL,
    KEY(usr), KEY(made), KEY(state));
CREATE TABLE reply (id INT PRIMARY KEY, post INT, usr INT, score INT, KEY(post), KEY(usr));
CREATE TABLE label (post INT, name VARCHAR(9), PRIMARY KEY(post,name), KEY(name));
CREATE TABLE quote (id INT PRIMARY KEY, symbol VARCHAR(9), venue INT, at TIMESTAMP, price INT, KEY sa(symbol, at), KEY
    si(symbol,id), KEY vsp(venue,symbol,price));
CREATE TABLE sym (symbol VARCHAR(9) PRIMARY KEY);
INSERT INTO usr SELECT x, CONCAT('n', x*7%10000), CONCAT(x,'@x'), x%1000=0, CONCAT('c',x%7) FROM (SELECT a.i*200+b.i x FROM n
    a, n b WHERE a.i<50) d;
INSERT INTO post SELECT x, x%10000, 'title', '2020-01-01'+INTERVAL x*7%20000 HOUR, 1+x%3 FROM (SELECT a.i*200+b.i x FROM n a,
    n b WHERE a.i<100) d;
INSERT INTO reply SELECT x, x DIV 2, x*3%10000, x%10 FROM (SELECT a.i*200+b.i x FROM n a, n b) d;
INSERT INTO label SELECT id, CONCAT('t', id%2000) FROM post;
INSERT INTO quote SELECT x, CONCAT('s',x%5), x%2, '2020-01-01'+INTERVAL x MINUTE, x*13%1000 FROM (SELECT a.i*200+b.i x FROM n
    a, n b) d;
INSERT INTO sym SELECT DISTINCT symbol FROM quote;
CREATE FUNCTION f(x INT) RETURNS INT READS SQL DATA RETURN x*2;
CREATE VIEW vf AS SELECT id, usr, f(id) l FROM post;
CREATE VIEW ve AS SELECT id, usr FROM post p WHERE EXISTS (SELECT 1 FROM reply r WHERE r.post=p.id);
CREATE VIEW vo AS SELECT id, usr, made FROM post ORDER BY made DESC;
CREATE VIEW vj AS SELECT p.id, p.made, u.name, CONCAT(u.name,p.title) t FROM post p JOIN usr u ON u.id=p.usr;
CREATE VIEW vjj AS SELECT * FROM vj WHERE LENGTH(t) > 0;
CREATE VIEW vpair AS SELECT id, title, made FROM post WHERE usr > 0 UNION ALL SELECT id, title, made FROM post WHERE usr < 9;
CREATE VIEW vc AS SELECT id, CONCAT(name,'!') nm, id/3 q FROM usr;
CREATE VIEW vu AS SELECT id FROM post WHERE usr > 0 UNION SELECT id FROM reply WHERE score > 0;
CREATE VIEW vk AS SELECT p.id, p.usr, p.title FROM post p JOIN usr u ON u.id=p.usr;
CREATE VIEW vs AS SELECT id, usr, title FROM post WHERE usr IN (SELECT id FROM usr WHERE country <> 'c6');
CREATE VIEW vg AS SELECT post, SUM(score) total FROM reply GROUP BY post;
CREATE FUNCTION same(x INT) RETURNS INT DETERMINISTIC RETURN x;
CREATE PROCEDURE page(start INT) SELECT score FROM reply WHERE post > start ORDER BY post LIMIT 5;
ANALYZE TABLE usr, post, reply, label, quote, sym;
"""

STATEMENTS = {
    "views are merged": (
        ("SELECT * FROM vf WHERE id=7", "7,7,14"),
        ("SELECT * FROM vf ORDER BY id LIMIT 2", "0,0,0 1,1,2"),
        ("SELECT u.name, v.l FROM usr u JOIN vf v ON v.usr=u.id WHERE u.id=5", "n35,10 n35,20010"),
        ("SELECT u.name, v.l FROM usr u LEFT JOIN vf v ON v.usr=u.id WHERE u.id=5", "n35,10 n35,20010"),
        ("SELECT * FROM ve ORDER BY id LIMIT 3", "0,0 1,1 2,2"),
        ("SELECT * FROM vo LIMIT 3",
         "2857,2857,2022-04-13T07:00:00 5714,5714,2022-04-13T06:00:00 8571,8571,2022-04-13T05:00:00"),
        ("SELECT * FROM vc ORDER BY id LIMIT 3", "0,n0!,0.0000 1,n7!,0.3333 2,n14!,0.6667"),
        ("SELECT p.id, v.nm FROM post p LEFT JOIN vc v ON v.id=p.usr WHERE p.id=5", "5,n35!"),
        ("SELECT p.id, v.name FROM reply p LEFT JOIN vj v ON v.id=p.post WHERE p.id=5", "5,n14"),
        ("SELECT r.id, u.name FROM reply r LEFT JOIN (post p JOIN usr u ON u.id=p.usr) ON p.id=r.post WHERE r.id=5", "5,n14"),
        ("SELECT r.id, u.name FROM reply r LEFT JOIN (post p JOIN usr u ON u.id=p.usr) ON p.id=r.post ORDER BY r.id LIMIT 3",
         "0,n0 1,n0 2,n7"),
        ("SELECT v.l FROM vf v JOIN usr u ON u.id=v.usr ORDER BY v.id LIMIT 2", "0 2"),
        ("SELECT p.id, r.id FROM (SELECT id FROM post ORDER BY made DESC LIMIT 3) p LEFT JOIN reply r ON r.post=p.id",
         "2857,5714 2857,5715 5714,11428 5714,11429 8571,17142 8571,17143"),
    ),
    "the selective side of EXISTS and IN drives the join": (
        ("SELECT COUNT(*) FROM usr o WHERE EXISTS (SELECT 1 FROM post p WHERE p.usr=o.id AND EXISTS (SELECT 1 FROM label l "
         "WHERE l.post=p.id AND l.name='t77'))",
         "5"),
        ("SELECT COUNT(*) FROM usr o WHERE EXISTS (SELECT 1 FROM post p WHERE p.usr=o.id AND p.id IN (SELECT post FROM label "
         "l WHERE l.name='t77'))",
         "5"),
        ("SELECT COUNT(*) FROM usr o WHERE id IN (SELECT usr FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE "
         "l.post=p.id AND l.name='t77'))",
         "5"),
        ("SELECT id FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE l.post=p.id AND l.name='t77')",
         "10077 12077 14077 16077 18077 2077 4077 6077 77 8077"),
        ("SELECT id FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE l.post=p.id AND l.name='t77' LIMIT 1)",
         "10077 12077 14077 16077 18077 2077 4077 6077 77 8077"),
        ("SELECT id FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE l.post=p.id AND l.name='t77') ORDER BY id DESC "
         "LIMIT 5",
         "18077 16077 14077 12077 10077"),
        ("SELECT id FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE l.post=p.id AND l.name='t77') IS TRUE",
         "10077 12077 14077 16077 18077 2077 4077 6077 77 8077"),
        ("SELECT id FROM usr o WHERE EXISTS (SELECT 1 FROM post p WHERE p.usr=o.id AND EXISTS (SELECT 1 FROM reply r WHERE "
         "r.post=p.id AND EXISTS(SELECT 1 FROM usr w WHERE w.id=r.usr AND w.email='7@x')))",
         "3334 8334"),
        ("SELECT id FROM usr u WHERE id IN (SELECT p.usr FROM post p WHERE p.usr=u.id AND p.id=5)", "5"),
        ("SELECT id FROM usr u WHERE EXISTS (SELECT 1 FROM post p WHERE EXISTS (SELECT 1 FROM label l WHERE l.post=p.id AND "
         "l.name='t77' AND p.usr=u.id))",
         "2077 4077 6077 77 8077"),
    ),
    "few rows probe a large subquery": (
        ("SELECT id FROM post WHERE id=5 AND id IN (SELECT post FROM reply)", "5"),
        ("SELECT id FROM post WHERE usr=5 AND id IN (SELECT post FROM reply WHERE score>0)", "10005 5"),
        ("SELECT id FROM post WHERE usr=5 AND id NOT IN (SELECT post FROM label)", ""),
        ("SELECT id FROM post WHERE usr=5 AND id NOT IN (SELECT post FROM reply)", ""),
        ("SELECT id FROM post WHERE id IN (SELECT post FROM reply) ORDER BY id LIMIT 3", "0 1 2"),
        ("SELECT id, id IN (SELECT post FROM reply) FROM post WHERE id=5", "5,1"),
        ("SELECT EXISTS(SELECT 1 FROM post p JOIN reply r ON r.post=p.id)", "1"),
        ("SELECT symbol FROM sym s WHERE symbol IN (SELECT symbol FROM quote)", "s0 s1 s2 s3 s4"),
        ("SELECT id FROM usr u WHERE email='5@x' AND id IN (SELECT usr FROM post WHERE id IN (SELECT post FROM reply WHERE "
         "score<9))",
         "5"),
        ("SELECT id FROM usr u WHERE email='5@x' AND id IN (SELECT p.usr FROM post p JOIN reply r ON r.post=p.id)", "5"),
        ("SELECT id FROM usr u WHERE id IN (SELECT p.usr FROM post p JOIN reply r ON r.post=p.id) ORDER BY id LIMIT 3",
         "0 1 2"),
    ),
    "LIMIT reads only the first rows": (
        ("SELECT DISTINCT p.id, p.title FROM post p LEFT JOIN reply r ON r.post=p.id ORDER BY p.id DESC LIMIT 2",
         "19999,title 19998,title"),
        ("SELECT DISTINCT p.id, p.title FROM post p JOIN reply r ON r.post=p.id ORDER BY p.id LIMIT 2 OFFSET 20",
         "20,title 21,title"),
        ("SELECT DISTINCT p.id, p.made FROM post p LEFT JOIN reply r ON r.post=p.id ORDER BY p.made DESC LIMIT 2",
         "2857,2022-04-13T07:00:00 5714,2022-04-13T06:00:00"),
        ("SELECT DISTINCT d.pid FROM (SELECT p.id pid, r.id rid FROM post p LEFT JOIN reply r ON r.post=p.id) d ORDER BY pid "
         "LIMIT 2",
         "0 1"),
        ("SELECT p.id, COUNT(r.id) FROM post p LEFT JOIN reply r ON r.post=p.id GROUP BY p.id ORDER BY p.id LIMIT 2",
         "0,2 1,2"),
        ("SELECT p.id, p.title, COUNT(r.id) FROM post p LEFT JOIN reply r ON r.post=p.id GROUP BY p.id ORDER BY p.id DESC "
         "LIMIT 2",
         "19999,title,2 19998,title,2"),
        ("SELECT p.id, COUNT(r.id) FROM post p LEFT JOIN reply r ON r.post=p.id GROUP BY p.id LIMIT 2", "0,2 1,2"),
        ("SELECT p.id, COUNT(r.id) c FROM post p JOIN reply r ON r.post=p.id GROUP BY p.id HAVING c>1 ORDER BY p.id LIMIT 2",
         "0,2 1,2"),
        ("SELECT post, COUNT(*) FROM reply GROUP BY post ORDER BY post LIMIT 3", "0,2 1,2 2,2"),
        ("SELECT post, SUM(score) FROM reply GROUP BY post LIMIT 3", "0,1 1,5 2,9"),
        ("SELECT id FROM post WHERE id>100 ORDER BY made DESC LIMIT 3", "2857 5714 8571"),
        ("SELECT id FROM post WHERE state='open' ORDER BY made DESC LIMIT 3", "2857 11428 19999"),
        ("SELECT id FROM quote WHERE symbol='s1' ORDER BY at DESC LIMIT 1", "39996"),
        ("SELECT id FROM quote WHERE symbol='s1' ORDER BY symbol, at DESC LIMIT 1", "39996"),
        ("SELECT id FROM quote WHERE symbol='s1' AND venue=1 ORDER BY at DESC LIMIT 1", "39991"),
        ("SELECT p.id FROM post p JOIN usr u ON u.id=p.usr WHERE p.id=5 OR EXISTS (SELECT 1 FROM reply r WHERE r.post=p.id) "
         "ORDER BY p.id DESC LIMIT 3",
         "19999 19998 19997"),
        ("SELECT p.id FROM post p JOIN usr u ON u.id=p.usr WHERE (SELECT COUNT(*) FROM reply r WHERE r.post=p.id)>1 ORDER BY "
         "p.id DESC LIMIT 3",
         "19999 19998 19997"),
        ("SELECT p.id FROM post p WHERE (SELECT MAX(score) FROM reply r WHERE r.post=p.id)>1 ORDER BY p.id DESC LIMIT 3",
         "19999 19998 19997"),
        ("SELECT DISTINCT p.id FROM post p JOIN reply r ON r.post=p.id WHERE EXISTS (SELECT 1 FROM usr u WHERE u.id=p.usr) "
         "ORDER BY p.id LIMIT 3",
         "0 1 2"),
        ("SELECT u.id, COUNT(DISTINCT p.id), COUNT(DISTINCT r.id) FROM usr u LEFT JOIN post p ON p.usr=u.id LEFT JOIN reply r"
         " ON r.usr=u.id GROUP BY u.id ORDER BY u.id LIMIT 10",
         "0,2,4 1,2,4 2,2,4 3,2,4 4,2,4 5,2,4 6,2,4 7,2,4 8,2,4 9,2,4"),
        ("SELECT r.post, COUNT(*) FROM post p JOIN reply r ON r.post=p.id GROUP BY r.post ORDER BY r.post LIMIT 3",
         "0,2 1,2 2,2"),
        ("SELECT DISTINCT p.id, COUNT(*) FROM post p JOIN reply r ON r.post=p.id GROUP BY p.id ORDER BY p.id LIMIT 3",
         "0,2 1,2 2,2"),
    ),
    "a fenced view drives a join under LIMIT": (
        ("SELECT v.id FROM vk v JOIN usr u ON u.id=v.usr+1 ORDER BY v.id LIMIT 3", "0 1 2"),
        ("SELECT v.id FROM vk v JOIN usr u ON u.id=v.usr+1 ORDER BY v.id DESC LIMIT 2 OFFSET 1", "19997 19996"),
        ("SELECT v.id FROM vk v JOIN usr u ON u.id=v.usr-40 ORDER BY v.id LIMIT 3", "40 41 42"),
        ("SELECT v.id FROM vs v JOIN usr u ON u.id=v.usr-5 ORDER BY v.id LIMIT 3", "5 7 8"),
    ),
    "loose index scans": (
        ("SELECT symbol, MAX(id) FROM quote GROUP BY symbol ORDER BY symbol", "s0,39995 s1,39996 s2,39997 s3,39998 s4,39999"),
        ("SELECT symbol, MIN(at), MAX(at) FROM quote GROUP BY symbol",
         "s0,2020-01-01T00:00:00,2020-01-28T18:35:00 s1,2020-01-01T00:01:00,2020-01-28T18:36:00 "
         "s2,2020-01-01T00:02:00,2020-01-28T18:37:00 s3,2020-01-01T00:03:00,2020-01-28T18:38:00 "
         "s4,2020-01-01T00:04:00,2020-01-28T18:39:00"),
        ("SELECT symbol, MAX(at) FROM quote WHERE at<'2020-01-20' GROUP BY symbol",
         "s0,2020-01-19T23:55:00 s1,2020-01-19T23:56:00 s2,2020-01-19T23:57:00 s3,2020-01-19T23:58:00 s4,2020-01-19T23:59:00"),
        ("SELECT symbol, MAX(at) FROM quote WHERE symbol IN ('s1','s2') GROUP BY symbol",
         "s1,2020-01-28T18:36:00 s2,2020-01-28T18:37:00"),
        ("SELECT symbol, MAX(price) FROM quote WHERE venue=1 GROUP BY symbol", "s0,995 s1,993 s2,991 s3,999 s4,997"),
        ("SELECT venue, MAX(price) FROM quote WHERE symbol='s1' GROUP BY venue", "0,998 1,993"),
        ("SELECT venue, symbol, MIN(price) FROM quote GROUP BY venue, symbol",
         "0,s0,0 0,s1,8 0,s2,6 0,s3,4 0,s4,2 1,s0,5 1,s1,3 1,s2,1 1,s3,9 1,s4,7"),
        ("SELECT DISTINCT symbol FROM quote", "s0 s1 s2 s3 s4"),
        ("SELECT DISTINCT state FROM post", "done new open"),
        ("SELECT DISTINCT symbol, venue FROM quote", "s0,0 s0,1 s1,0 s1,1 s2,0 s2,1 s3,0 s3,1 s4,0 s4,1"),
        ("SELECT country, MAX(id) FROM usr GROUP BY country", "c0,9996 c1,9997 c2,9998 c3,9999 c4,9993 c5,9994 c6,9995"),
        ("SELECT COUNT(DISTINCT symbol) FROM quote", "5"),
        ("SELECT MAX(at), MIN(at) FROM quote WHERE symbol='s1'", "2020-01-28T18:36:00,2020-01-01T00:01:00"),
        ("SELECT MAX(at), MAX(id) FROM quote WHERE symbol='s1'", "2020-01-28T18:36:00,39996"),
        ("SELECT q.id FROM quote q JOIN (SELECT symbol, MAX(at) m FROM quote GROUP BY symbol) g ON g.symbol=q.symbol AND "
         "g.m=q.at",
         "39995 39996 39997 39998 39999"),
        ("SELECT s.symbol, (SELECT price FROM quote q WHERE q.symbol=s.symbol ORDER BY id DESC LIMIT 1) FROM sym s",
         "s0,935 s1,948 s2,961 s3,974 s4,987"),
        ("SELECT DISTINCT s.symbol FROM sym s JOIN quote q ON q.symbol=s.symbol", "s0 s1 s2 s3 s4"),
        ("SELECT MAX(id) FROM post WHERE state='open'", "19999"),
        ("SELECT DISTINCT state FROM post WHERE state<>'new'", "done open"),
    ),
    "a negation is a range": (
        ("SELECT id FROM post WHERE id NOT BETWEEN 3 AND 19995", "0 1 19996 19997 19998 19999 2"),
        ("SELECT COUNT(*) FROM quote WHERE id <> 3 AND id < 9", "8"),
        ("SELECT COUNT(*) FROM post WHERE usr NOT BETWEEN 1 AND 9998", "4"),
    ),
}


def cursor_of(cluster):
    cluster.mysql(f"CREATE DATABASE d; USE d; {SCHEMA}")
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()


@pytest.fixture(scope="module")
def one_shard(cluster):
    cursor = cursor_of(cluster)
    cursor.execute("SET tessera_switch = 'long_reads=off'")  # One long read could hide the scan of a whole table.
    return cursor


@pytest.fixture(scope="module")
def eight_shards():
    with Cluster("--storage", "2", "--shards", "4", "--replicas", "1") as cluster:
        yield cursor_of(cluster)


def answer(cursor, statement):
    cursor.execute(statement)
    rows = [",".join("NULL" if value is None else str(value).replace(" ", "T") for value in row) for row in cursor.fetchall()]
    return " ".join(rows if re.search(r"ORDER BY [^)]*$", statement) else sorted(rows))


def answers_are_right(cursor, statements):
    for statement, expected in statements:
        got = answer(cursor, statement)
        assert got == expected, f"{statement}\ngives {got[:300]}\nnot   {expected}"


def work_is_little(cursor, statement):
    cursor.execute(f"EXPLAIN ANALYZE {statement}")
    plan = cursor.fetchall()[0][0]
    requests, size = map(int, re.search(r"requests=(\d+) bytes=(\d+)", plan).groups())
    assert requests <= REQUESTS_MAX and size <= BYTES_MAX, f"{statement}\n{plan}"


@pytest.mark.parametrize("group", STATEMENTS)
def test_few_rows_are_read(one_shard, group):
    answers_are_right(one_shard, STATEMENTS[group])
    for statement, _ in STATEMENTS[group]:
        work_is_little(one_shard, statement)


def rows_examined(cursor, statement):
    total = ("SELECT SUM(sum_rows_examined) FROM performance_schema.events_statements_summary_by_digest "
             "WHERE query_sample_text NOT LIKE '%performance_schema%'")
    before = int(answer(cursor, total))
    for step in ("BEGIN", statement, "ROLLBACK"):
        cursor.execute(step)
    return int(answer(cursor, total)) - before


# {post} is near the start of reply's index for the first page, and {last} near its end. {price} counts from 0 to 999.
PAGES = (
    "SELECT score FROM reply WHERE post > {post} ORDER BY post LIMIT 5",
    "SELECT score FROM reply WHERE post < {last} ORDER BY post DESC LIMIT 5",
    "SELECT score FROM reply WHERE post BETWEEN {post} AND 99999 ORDER BY post LIMIT 5",
    "SELECT score FROM reply WHERE (post, id) > ({post}, 0) ORDER BY post, id LIMIT 5",
    "SELECT score FROM reply WHERE post < 99999 AND (post > {post} OR post = {post} AND id > 0) ORDER BY post, id LIMIT 5",
    "SELECT name FROM label WHERE (post, name) > ({post}, '') ORDER BY post, name LIMIT 5",
    "SELECT at FROM quote WHERE symbol = 's1' AND (id > {post} OR id < 0) ORDER BY id LIMIT 5",
    "SELECT at FROM quote WHERE venue = 0 AND (symbol, price) > ('s0', {price}) ORDER BY symbol, price LIMIT 5",
    "SELECT at FROM quote WHERE symbol >= 's0' AND (symbol > 's0' OR id > {post}) ORDER BY symbol, id LIMIT 5",
    "SELECT u.name FROM reply r JOIN usr u ON u.id = r.usr WHERE r.post > {post} ORDER BY r.post LIMIT 5",
    "SELECT post, SUM(score) FROM reply WHERE post > {post} GROUP BY post ORDER BY post LIMIT 5",
    "SELECT t FROM vj WHERE id > {post} AND LENGTH(t) > 0 ORDER BY id LIMIT 5",
    "SELECT t FROM vjj WHERE id > {post} AND id + 1 > 0 ORDER BY id LIMIT 5",
    "UPDATE reply SET score = 0 WHERE post > {post} ORDER BY post LIMIT 5",
    "DELETE FROM reply WHERE (post, id) > ({post}, 0) ORDER BY post, id LIMIT 5",
    "CALL page({post})",
    "SELECT name FROM usr WHERE country = 'c1' AND id > {post} ORDER BY id LIMIT 5",
    "SELECT name FROM usr WHERE country = 'c1' AND id < {last} ORDER BY id DESC LIMIT 5",
    "SELECT name FROM usr WHERE (country, id) > ('c1', {post}) ORDER BY country, id LIMIT 5",
)


@pytest.mark.parametrize("page", PAGES)
def test_a_later_page_begins_at_its_bound_although_the_first_is_cached(one_shard, page):
    for post in (0, 7000, 15000):
        assert rows_examined(one_shard, page.format(post=post, last=20000 - post, price=post // 20)) < 200


def test_a_prepared_page_begins_at_its_bound(one_shard):
    one_shard.execute("PREPARE page FROM 'SELECT usr FROM reply WHERE post > ? ORDER BY post LIMIT 5'")
    for post in (0, 7000):
        one_shard.execute(f"SET @post = {post}")
        assert rows_examined(one_shard, "EXECUTE page USING @post") < 200


def test_explain_shows_the_cached_plan(one_shard):
    """Both ranges have one size class, so the second statement gets the table scan of the first."""
    statement = "SELECT SUM(score), 'cached' FROM reply WHERE post > {}"
    one_shard.execute(statement.format(0))
    assert rows_examined(one_shard, statement.format(12000)) == 40000
    one_shard.execute("EXPLAIN FORMAT=TREE " + statement.format(12000))
    assert "Table scan" in one_shard.fetchall()[0][0]


@pytest.mark.parametrize("statement", (
    "SELECT * FROM vj WHERE id = '7' AND LENGTH(t) > 0",
    "SELECT * FROM vj WHERE id = same(7)",
    "SELECT * FROM vj WHERE id IN (same(7), 9)",
    "SELECT * FROM vj WHERE id BETWEEN same(7) AND 9",
    "SELECT * FROM ve WHERE id = 7 OR (id = 9 AND usr + 1 > 0)",
    "SELECT v.t FROM reply r JOIN vj v ON v.id BETWEEN r.post AND r.post + 1 WHERE r.id < 4",
    "SELECT * FROM ve WHERE id = 7 AND usr + 1 > 0",
    "SELECT * FROM vpair WHERE id = 7 OR (id = 9 AND LOWER(title) <> '' AND COALESCE(YEAR(made), 0) > 0)",
    "SELECT * FROM vu WHERE id = '7' AND id + 1 > 0",
    "SELECT * FROM vj WHERE id IN (SELECT post FROM reply WHERE id + 0 = id AND id < 4)",
    "SELECT v.t FROM reply r JOIN vj v ON v.id = r.post WHERE r.id < 4 AND LENGTH(v.t) > 0",
    "SELECT v.t FROM reply r JOIN vj v ON v.id = r.post + 1 AND LENGTH(v.t) > 0 WHERE r.id < 4",
    "SELECT v.t FROM reply r LEFT JOIN vj v ON v.id = r.post AND LENGTH(v.t) > 0 WHERE r.id < 4",
    "SELECT r.id FROM reply r WHERE r.id < 4 AND EXISTS (SELECT 1 FROM vj v WHERE v.id = r.post AND LENGTH(v.t) > 0)",
    "UPDATE vj SET made = NULL WHERE id = 7 AND LENGTH(t) > 0",
    "UPDATE vs v JOIN n ON v.id = n.i + 1 SET v.title = '' WHERE n.i < 3",
    "UPDATE n LEFT JOIN vs v ON v.id = n.i + 1 SET v.title = '' WHERE n.i < 3",
    "DELETE v FROM vs v JOIN n ON v.id = n.i + 1 WHERE n.i < 3",
    "SELECT * FROM vg WHERE post = same(7)",
    "SELECT * FROM vu WHERE id IN (same(7), 9)",
))
def test_a_lookup_through_a_security_barrier_stays_a_lookup(one_shard, statement):
    for switch in ("off", "on"):  # The account may read all tables (BARRIER-4).
        one_shard.execute(f"SET tessera_switch = 'barrier_removal={switch}'")
        assert rows_examined(one_shard, statement) < 50, switch


@pytest.mark.parametrize("condition, rows", (
    ("p.id BETWEEN n.i AND n.i + 1", 2),
    ("p.id >= n.i - 2 AND p.id <= 3 + n.i", 6),
    ("p.id BETWEEN n.i + 1000 AND n.i + 1001", 2),
    ("p.id BETWEEN n.i - 1002 AND n.i - 1000", 3),
    ("p.id BETWEEN n.i AND n.i + NULL", 400),
    ("p.usr BETWEEN n.i AND n.i + 4", 10),
    ("p.id BETWEEN n.i AND n.i + 9000", 400),
    ("p.id BETWEEN n.i AND n.i * 2 + 1", 400),
))
def test_the_offsets_of_a_band_join_limit_its_estimate(one_shard, condition, rows):
    one_shard.execute(f"EXPLAIN SELECT p.title FROM n STRAIGHT_JOIN post p ON {condition} WHERE n.i < 3")
    estimate = one_shard.fetchall()[1][[column[0] for column in one_shard.description].index("rows")]
    assert estimate == pytest.approx(rows, rel=0.25)


@pytest.mark.parametrize("statement", (
    "SELECT COUNT(u.name) {} FROM n JOIN post p ON p.id BETWEEN n.i AND n.i + {} JOIN usr u ON u.id = p.usr",
    "SELECT COUNT(p.title) {} FROM n STRAIGHT_JOIN post p ON p.usr BETWEEN n.i AND n.i + {} WHERE p.id < 300",
))
def test_the_plan_of_a_band_join_is_not_reused_for_another_width(one_shard, statement):
    """The two aliases keep the two orders of execution from sharing their plans."""
    narrow_first = {width: rows_examined(one_shard, statement.format("a", width)) for width in (1, 399)}
    wide_first = {width: rows_examined(one_shard, statement.format("b", width)) for width in (399, 1)}
    assert narrow_first == wide_first
    assert narrow_first[1] < 2000


@pytest.mark.parametrize("group", STATEMENTS)
def test_answers_are_right_on_eight_shards(eight_shards, group):
    answers_are_right(eight_shards, STATEMENTS[group])


def test_a_loose_index_scan_is_right_with_locking_reads(eight_shards):
    cursor = eight_shards
    cursor.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    cursor.execute("BEGIN")
    answers_are_right(cursor, STATEMENTS["loose index scans"][:3])
    cursor.execute("COMMIT")


def test_a_loose_index_scan_survives_a_wrong_estimate(eight_shards):
    """The cached plan expects seven countries and meets a thousand, so it stops seeking and reads
    the rest."""
    cursor = eight_shards
    statement = "SELECT COUNT(*), SUM(m) FROM (SELECT country, MAX(id) m FROM usr {} GROUP BY country) d"
    answer(cursor, statement.format(""))
    cursor.execute("BEGIN")
    cursor.execute("UPDATE usr SET country = CONV(id DIV 3, 10, 36) WHERE id < 3000")
    got, expected = answer(cursor, statement.format("")), answer(cursor, statement.format("IGNORE INDEX (country)"))
    cursor.execute("ROLLBACK")
    assert got == expected, f"{got}, not {expected}"


def test_a_repeated_local_time_finds_both_moments(one_shard):
    """When daylight saving time ends, two moments have the same local time. A local time therefore
    cannot serve as the lookup key of a TIMESTAMP."""
    cursor = one_shard
    statement = "SELECT COUNT(*) FROM quote a JOIN quote b ON b.symbol = a.symbol AND b.at = a.at WHERE a.id = 0"
    cursor.execute("BEGIN")
    cursor.execute("SET time_zone = '+00:00'")
    cursor.execute("UPDATE quote SET at = '2020-10-25 00:30:00' + INTERVAL id DIV 5 HOUR WHERE id IN (0, 5)")
    answers_are_right(cursor, [(statement, "1")])
    cursor.execute("SET time_zone = 'Europe/Berlin'")
    answers_are_right(cursor, [(statement, "2")])
    cursor.execute("ROLLBACK")
    cursor.execute("SET time_zone = DEFAULT")


def test_statistics_include_undecided_rows(cluster, one_shard):
    """The rows of a bulk load may still be undecided in the shards when ANALYZE TABLE follows."""
    cursor = one_shard
    cursor.execute("CREATE TABLE loaded (id INT PRIMARY KEY, symbol VARCHAR(9), KEY (symbol, id))")
    cursor.execute("BEGIN")
    cursor.execute("INSERT INTO loaded SELECT id, symbol FROM quote WHERE id < 5000")
    plan = cluster.mysql("USE d; ANALYZE TABLE loaded; EXPLAIN SELECT symbol, MAX(id) FROM loaded GROUP BY symbol")
    cursor.execute("ROLLBACK")
    assert "Using index for group-by" in plan, plan


def test_an_index_merge_returns_a_row_once_although_it_changes_between_the_scans(cluster, one_shard):
    """The reader stops at a named lock after its first scan has returned row 1."""
    writer = one_shard
    reader = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()
    statement = ("SELECT id, score >= 0 FROM reply WHERE (post IN (0, 1) OR usr = 3) AND "
                 "IF(id = 3, GET_LOCK('stopped', 0) + GET_LOCK('resume', 300), 1)")
    assert "Union of ranges" in answer(reader, "EXPLAIN FORMAT=TREE " + statement).replace("T", " ")
    reader.execute("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
    writer.execute("DO GET_LOCK('resume', 0)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        rows = pool.submit(answer, reader, statement)
        wait_until(lambda: answer(writer, "SELECT IS_FREE_LOCK('stopped')") == "0")
        writer.execute("BEGIN")
        writer.execute("UPDATE reply SET score = -1 WHERE id = 1")
        writer.execute("DO RELEASE_LOCK('resume')")
        rows = rows.result()
    writer.execute("ROLLBACK")
    assert rows == "0,1 1,1 10001,1 2,1 20001,1 3,1 30001,1"


def test_an_or_over_two_indexes_keeps_equal_rows_of_a_table_without_a_primary_key(one_shard):
    cursor = one_shard
    cursor.execute("CREATE TABLE keyless (a INT, b INT, KEY (a), KEY (b))")
    cursor.execute("INSERT INTO keyless SELECT post, post FROM reply")
    cursor.execute("ANALYZE TABLE keyless")
    assert answer(cursor, "SELECT a, b FROM keyless WHERE a = 1 OR b = 1") == "1,1 1,1"
