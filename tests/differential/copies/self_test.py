#!/usr/bin/python3
"""Tests the harness: it damages a copy in each respect that is compared, and expects that very failure.

The last line is "N passed, M failed".
"""
import pathlib

import run  # This comes first, because it sets the path of the other modules.
import batch
import live
import routes
import scene

TABLE = "CREATE TABLE t (a INT, b INT); INSERT INTO t VALUES (1, 1)"
EVENT = "CREATE EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DO 1"
IN_TOKYO = "SET time_zone = '+09:00'; INSERT INTO t (at) VALUES (FROM_UNIXTIME(86400))"
REWRITE = "DELETE FROM t; INSERT INTO t (at) VALUES (FROM_UNIXTIME(86400))"
# A type, and two values that a careless comparison takes for equal.
VALUES = (
    ("FLOAT", "1.0000001", "1.0000002"), ("DOUBLE", "0", "-0e0"), ("BIGINT UNSIGNED", "~0", "~1"), ("DECIMAL(40, 30)", "1", f"1.{1:030}"),
    ("VARCHAR(9)", "'a'", "'A'"), ("VARCHAR(9)", "'a'", "'a '"), ("VARCHAR(9)", "NULL", "'NULL'"), ("CHAR(1) CHARSET cp932", "X'ED40'", "X'FA5C'"),
    ("BLOB", "X'FE'", "X'FF'"), ("TEXT", "RPAD('', 9000, 'a')", "LPAD('b', 9000, 'a')"), ("ENUM('')", "1", "0"), ("BIT(8)", "254", "255"),
    ("TIME(6)", "0", "0.000001"), ("JSON", "JSON_ARRAY(1.5)", "'[1.5]'"), ("POINT", "POINT(0, 0)", "POINT(0, 1e-300)"),
)
# The aspect that must differ, the statements of the source, and those that damage the copy.
DAMAGES = (
    *(("rows", f"CREATE TABLE t (a {type_}); INSERT INTO t VALUES ({right})", f"DELETE FROM t; INSERT IGNORE INTO t VALUES ({wrong})")
      for type_, right, wrong in VALUES),
    ("rows", TABLE, "INSERT INTO t VALUES (1, 1)"),
    ("rows", f"{TABLE}; ALTER TABLE t ALTER b SET INVISIBLE", "UPDATE t SET b = 2"),
    ("rows", f"CREATE TABLE t (at TIMESTAMP, h INT AS (HOUR(at)) STORED); {IN_TOKYO}", REWRITE),
    ("virtual column v", f"{TABLE}; ALTER TABLE t ADD v INT AS (a)", "ALTER TABLE t MODIFY v INT AS (-a)"),
    ("lookups in k", f"CREATE TABLE t (at TIMESTAMP, KEY k ((HOUR(at)))); {IN_TOKYO}", REWRITE),
    ("lookups in k", f"{TABLE}; CREATE INDEX k ON t (b)", "UPDATE t SET b = NULL"),
    ("lookups in k", "CREATE TABLE t (a INT, j JSON, KEY k ((CAST(j AS SIGNED ARRAY)))); INSERT INTO t VALUES (1, '[1]')", "UPDATE t SET a = 2"),
    ("lookups in k", "CREATE TABLE t (a TEXT, FULLTEXT k (a)); INSERT INTO t VALUES ('about')",
     "DROP INDEX k ON t; SET innodb_ft_enable_stopword = 0; CREATE FULLTEXT INDEX k ON t (a)"),
    ("counter", "CREATE TABLE t (id SERIAL) AUTO_INCREMENT = 9", "TRUNCATE t"),
    ("database", TABLE, "ALTER DATABASE CHARSET latin1"),
    ("table", TABLE, "DROP TABLE t"),
    ("table", TABLE, "CREATE TABLE u (a INT)"),
    ("columns", TABLE, "ALTER TABLE t MODIFY a BIGINT"),
    ("defaults", f"{TABLE}; ALTER TABLE t ADD f FLOAT DEFAULT 1.0000001", "ALTER TABLE t ALTER f SET DEFAULT 1"),
    ("indexes", TABLE, "CREATE INDEX k ON t (a)"),
    ("constraints", TABLE, "ALTER TABLE t ADD CHECK (a > 0)"),
    ("definition", "CREATE TABLE t (a INT CHECK (a > 0))", "DROP TABLE t; CREATE TABLE t (a INT CHECK (a > 1))"),
    ("key columns", "CREATE TABLE t (a INT UNIQUE, b INT)", "ALTER TABLE t ADD FOREIGN KEY (b) REFERENCES t (a)"),
    ("foreign keys", "CREATE TABLE t (a INT UNIQUE, b INT)", "ALTER TABLE t ADD FOREIGN KEY (b) REFERENCES t (a)"),
    ("partitions", TABLE, "ALTER TABLE t PARTITION BY HASH (a)"),
    ("partition p0", f"{TABLE}; ALTER TABLE t PARTITION BY HASH (a) PARTITIONS 2", "ALTER TABLE t PARTITION BY HASH (a + 1) PARTITIONS 2"),
    ("view", "CREATE VIEW v AS SELECT 1", "ALTER SQL SECURITY INVOKER VIEW v AS SELECT 1"),
    ("rows of the view", f"{TABLE}; CREATE VIEW v AS SELECT a FROM t", "DELETE FROM t"),
    ("triggers", TABLE, "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW DO 1"),
    ("routine", "CREATE PROCEDURE p() DO 1", "ALTER PROCEDURE p SQL SECURITY INVOKER"),
    ("parameters", "CREATE PROCEDURE p(a INT) DO 1", "DROP PROCEDURE p; CREATE PROCEDURE p(a DATE) DO 1"),
    ("event", EVENT, "ALTER EVENT e DO DO 2"),
    ("event status", EVENT, "ALTER EVENT e DISABLE"),
    ("account", "CREATE USER {db}", "SET PASSWORD FOR {db} = 'a'"),
    ("grants", "CREATE USER {db}", "GRANT SELECT ON bystander.* TO {db}"),
    ("default roles", "CREATE USER {db}, {db}_r; GRANT {db}_r TO {db}", "SET DEFAULT ROLE ALL TO {db}"),
    ("answer to SELECT a FROM t", f"{TABLE}; ? SELECT a FROM t", "DELETE FROM t"),
)


def scene_of(name, statements):
    return scene.parse_scene(f"{name}\n" + statements.replace("; ", "\n"), pathlib.Path("self"))


def play_damaged(route, damages):
    """Plays the scenes, which are the keys of `damages`, and damages their first copy. Returns the text of each scene's failures."""
    class Damaged(route):
        setup = ()  # A standby stays writable.

        def compare_server(self, target, moment, *more):
            for each, statements in damages.items() if moment.index == 0 else ():
                target.run(f"USE {each.database}", *statements.format(db=each.database).split("; "))
            super().compare_server(target, moment, *more)

    verdicts, texts = batch.Verdicts(), {}
    batch.play_on("tessera", [scene.bystander(), *damages], [Damaged], batch.Options(()), verdicts)
    for (each, _), failures in verdicts.failures().items():
        texts[each] = texts.get(each, "") + "\n".join(failures)
    return texts


def check_comparison(cases):
    scenes = [scene_of(f"n{at:02}", statements) for at, (_, statements, _) in enumerate(DAMAGES)]
    failures = play_damaged(routes.Restore, {scene_of("intact", TABLE): "DO 0", **{each: entry[2] for each, entry in zip(scenes, DAMAGES)}})
    for each, (aspect, _, damage) in zip(scenes, DAMAGES):
        text = failures.pop(each, "")
        cases.fact(f"`{damage}` changes the {aspect}, only in the damaged copy", f", {aspect}:" in text and "after act 2" not in text, text)
    cases.fact("an intact scene passes", not failures, list(failures.values()))


def check_attribution(cases):
    stopping, later = (scene_of(name, f"{TABLE}; --; UPDATE t SET a = 2") for name in ("stopping", "later"))
    refused, enabled = scene_of("refused", "DROP TABLE missing"), scene_of("enabled", EVENT)
    failures = play_damaged(routes.Standby, {stopping: "DELETE FROM t", later: "DO 0", refused: "DO 0", enabled: "ALTER EVENT e ENABLE"})
    for each, expected in ((stopping, "the channel stops"), (refused, "1051"), (enabled, "event status")):
        cases.fact(f"{each.name} is reported", expected in failures.pop(each, ""))
    cases.fact("a stopped channel hides no later scene", later not in failures, failures.get(later))
    cases.fact("the damage shows as errant transactions", "that its source lacks" in "".join(failures.values()))


def check_excuses(cases):
    verdicts, warned, controlled = batch.Verdicts(), scene_of("warned", ""), scene_of("controlled", "")
    verdicts.warned[warned] = "a statement"
    verdicts.fail(controlled, "control", "a difference")
    for each, expected in ((warned, ["to-mysql"]), (controlled, run.GROUPS["mysql"])):
        cases.fact(f"{each.name} is excused only on {expected}", [name for name in run.GROUPS["all"] if verdicts.excuse(each, name)] == expected)


if __name__ == "__main__":
    run.prepare_process()
    results = live.Cases()
    for check in (check_comparison, check_attribution, check_excuses):
        check(results)
    results.end()
