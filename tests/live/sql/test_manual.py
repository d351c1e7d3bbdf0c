"""Tries the statements, functions, types, variables and system tables of MySQL's manual (manual.txt),
and compares the results with docs/reference/mysql-compatibility.md.

Each item must work, unless that page lists it as refused. Then it must return the error that the
page states. The page may list nothing that manual.txt lacks.
"""
import collections
import fnmatch
import os
import re

import pymysql
import pytest

from live import ROOT

USES = {
    "statement": ("{}",),
    "function": ("SELECT {} FROM t",),
    "type": ("CREATE TEMPORARY TABLE typed (c {})", "DROP TABLE typed"),
    "variable": ("SELECT @@{}",),
    "status": ("SHOW GLOBAL STATUS LIKE '{}'",),
    "table": ("SELECT * FROM {} LIMIT 0",),
}


def text_of(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def listed():
    items, kind = collections.defaultdict(list), None
    for line in text_of("tests/live/sql/manual.txt").replace("\n    ", " ").splitlines():
        if line.startswith("["):
            kind = line.strip("[]")
        elif line and not line.startswith("#"):
            items[kind] += [line] if kind == "statement" else line.split("; ")
    return items


def refusals(document, kind):
    """{pattern: answer}"""
    rows = re.findall(rf"^\| {kind} \| (.*?) \| (\d+|no row) \|", document, re.M)
    return {pattern: answer for patterns, answer in rows for pattern in re.findall("`(.*?)`", patterns)}


def names(pattern, item):
    """A pattern is an item's first words."""
    return fnmatch.fnmatchcase(item + " ", pattern + "[ (]*")


def answer_of(cursor, kind, item):
    name, *columns = item.split() if kind == "table" else [item]
    try:
        counts = [cursor.execute(use.format(name)) for use in USES[kind]]
    except pymysql.err.MySQLError as error:
        return str(error.args[0])
    if kind == "table" and (found := [column[0] for column in cursor.description]) != columns:
        return f"the columns {' '.join(found)}"
    return "no row" if kind == "status" and counts == [0] else "works"


@pytest.fixture(scope="module")
def document():
    return text_of("docs/reference/mysql-compatibility.md")


@pytest.fixture
def cursor(cluster):
    """A session in an empty database."""
    cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, read_timeout=60).cursor()
    for sql in ("DROP DATABASE IF EXISTS walk", "CREATE DATABASE walk", "USE walk"):
        cursor.execute(sql)
    return cursor


def walk(cursor, kind, items, refused):
    wrong = [f"{pattern}: not in the list" for pattern in refused if not any(names(pattern, item) for item in items)]
    for item in items:
        said = next((answer for pattern, answer in refused.items() if names(pattern, item)), "works")
        got = answer_of(cursor, kind, item)
        if got != said:
            wrong.append(f"{item}: {got}, not {said}")
    assert items and not wrong, "\n".join(wrong)


@pytest.mark.parametrize("kind", USES)
def test_items_work_or_are_documented_as_refused(cursor, document, kind):
    if kind == "function":
        cursor.execute("CREATE TABLE t (id INT PRIMARY KEY, a INT, j JSON, s TEXT, FULLTEXT (s))")
        cursor.execute("INSERT INTO t VALUES (1, 1, '[1]', 'one')")
    walk(cursor, kind, listed()[kind], refusals(document, kind))
