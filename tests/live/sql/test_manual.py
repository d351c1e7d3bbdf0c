#!/usr/bin/python3
"""Walks the statements, functions, types and variables of MySQL's manual (nets/manual.txt) against docs/reference/mysql-compatibility.md.

Each one is carried out, unless the table "What is refused" names it: then it must answer the error that stands there. That
table names nothing that the list lacks, and each test that the document cites exists."""
import collections
import fnmatch
import os
import re
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import ROOT, Cases, Cluster, expect  # noqa: E402

USES = {
    "statement": ("{}",),
    "function": ("SELECT {} FROM t",),
    "type": ("CREATE TEMPORARY TABLE typed (c {})", "DROP TABLE typed"),
    "variable": ("SELECT @@{}",),
    "status": ("SHOW GLOBAL STATUS LIKE '{}'",),
}


def text_of(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def listed():
    items, kind = collections.defaultdict(list), None
    for line in text_of("tests/live/sql/manual.txt").splitlines():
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
    try:
        counts = [cursor.execute(use.format(item)) for use in USES[kind]]
    except pymysql.err.MySQLError as error:
        return str(error.args[0])
    return "no row" if kind == "status" and counts == [0] else "works"


def walk(cursor, kind, items, refused):
    wrong = [f"{pattern}: not in the list" for pattern in refused if not any(names(pattern, item) for item in items)]
    for item in items:
        said = next((answer for pattern, answer in refused.items() if names(pattern, item)), "works")
        got = answer_of(cursor, kind, item)
        if got != said:
            wrong.append(f"{item}: {got}, not {said}")
    expect(items and not wrong, "\n".join(wrong))


def cited_tests_exist(document):
    missing = [path for path in re.findall(r"\btests/[\w/]+\.\w+", document) if not os.path.exists(os.path.join(ROOT, path))]
    expect(not missing, ", ".join(missing))


def main():
    cases, document, items = Cases(), text_of("docs/reference/mysql-compatibility.md"), listed()
    cases.run("cited tests exist", cited_tests_exist, document)
    with Cluster("--embedded") as cluster:
        cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, read_timeout=20).cursor()
        cursor.execute("CREATE DATABASE walk")
        for kind in USES:
            cases.run(f"{kind}: {len(items[kind])}", walk, cursor, kind, items[kind], refusals(document, kind))
    cases.end()


if __name__ == "__main__":
    main()
