"""Decides which statements of MariaDB's test suite mariadb_suite.py excludes, because they do not apply to MySQL.

mariadb_suite.known lists the causes for exclusion. An entry starts with a line `name: reason`, and each indented line
below it is a pattern. The regular expressions ignore case.

    file GLOB...        The test files with these names are skipped.
    sql REGEX           The statement matches.
    answer REGEX        One of the first lines of MariaDB's answer or error message matches.
    both REGEX ~ REGEX  The statement matches the first expression, and the answer matches the second.
    error NUMBER...     Tessera fails with one of these errors, while MariaDB accepts the statement.

A cause whose name starts with "open" is a known difference between Tessera and MySQL. It excludes nothing, and only
labels the wrong answers in the report.

An excluded statement can leave a different state behind, such as other rows in a table, a missing function or
another character set. Later statements that use such an object are excluded for the same cause, until the object is
dropped or created again.
"""
import fnmatch
import os
import re

NAME = r"`?(?:\w+`?\s*\.\s*`?)?([\w$]+)"
MAKES = re.compile(r"\s*create\s+(?:or\s+replace\s+)?(?:(?:temporary|aggregate|unique|fulltext|spatial)\s+|algorithm\s*=\s*\w+\s+|definer\s*=\s*\S+\s+"
                   r"|sql\s+security\s+\w+\s+)*(?:table|view|function|procedure|trigger|database|schema|event|user|role)\s+(?:if\s+not\s+exists\s+)?" + NAME
                   + r"|\s*(?:prepare)\s+(\w+)", re.I)
ENDS = re.compile(r"\s*drop\s+(?:temporary\s+)?(?:table|view|function|procedure|trigger|database|schema|event|user|role)s?\s+(?:if\s+exists\s+)?(.*)", re.I | re.S)
CHANGES = re.compile(r"\s*(?:alter\s+(?:ignore\s+)?(?:table|view|database|schema)|insert\s+(?:\w+\s+)*?into|insert(?:\s+(?:ignore|delayed|low_priority|high_priority))*"
                     r"|replace(?:\s+into)?|update(?:\s+ignore|\s+low_priority)*|delete\s+(?:\w+\s+)*?from|truncate(?:\s+table)?|rename\s+table"
                     r"|load\s+data.*?into\s+table|create\s+(?:\w+\s+)?index\s+\S+\s+on)\s+" + NAME, re.I | re.S)
# Matches statements that define code. A difference in that code shows only when a later statement runs it.
PROGRAM = re.compile(r"\s*(prepare\b|create\b[^(]*?\b(view|function|procedure|trigger|event)\b)", re.I)
VARIABLES = re.compile(r"(@\w+)\s*:?=|into\s+(@\w+)", re.I)
NAMES = re.compile(r"\s*set\s+(names|character\s+set|sql_mode|(?:@@)?(?:session\.|local\.)?(?:collation_connection|character_set_\w+|sql_mode))\b", re.I)
WORDS = re.compile(r"@?[\w$]+")
LINES, CHARACTERS = 12, 4000  # Patterns see this many lines of an answer and characters of a statement.


class Cause:
    def __init__(self, name, reason):
        self.name, self.reason = name, reason
        self.files, self.sql, self.answers, self.both, self.errors = [], [], [], [], set()

    def add(self, pattern):
        kind, _, text = pattern.partition(" ")
        if kind == "file":
            self.files += text.split()
        elif kind == "error":
            self.errors |= {int(number) for number in text.split()}
        elif kind == "both":
            self.both.append([re.compile(part.strip(), re.I | re.S) for part in text.split(" ~ ")])
        else:
            {"sql": self.sql, "answer": self.answers}[kind].append(re.compile(text.strip(), re.I | re.S))

    def is_about(self, sql, expected, error=None):
        lines = expected[:LINES]
        return error in self.errors and not any(line.startswith("ERROR") for line in lines[:1]) or \
            any(pattern.search(sql) for pattern in self.sql) or \
            any(pattern.search(line) for line in lines for pattern in self.answers) or \
            any(first.search(sql) and any(second.search(line) for line in lines) for first, second in self.both)


def causes():
    found = []
    with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "mariadb_suite.known"), encoding="ascii") as file:
        for line in file:
            if line.startswith("#") or not line.strip():
                continue
            if line.startswith(" "):
                found[-1].add(line.strip())
            else:
                found.append(Cause(*re.match(r"(.*?): (.*)", line).groups()))
    return found


def is_apart(cause):
    return cause is not None and not cause.startswith("open")


def file_cause(all_of_them, name):
    """Returns the name of the cause for which the test file is skipped, or None."""
    return next((cause.name for cause in all_of_them if any(fnmatch.fnmatch(name, pattern) for pattern in cause.files)), None)


class Apart:
    """Follows the statements of one test file in order. `left` maps each object that an excluded statement may have
    left in a different state to the cause of that exclusion."""

    def __init__(self, all_of_them):
        self.causes, self.left = all_of_them, {}

    def why(self, step, expected, is_right):
        """Returns the name of the cause that applies to the statement, or None, and records the statement's
        effects."""
        text = re.sub(r"/\*[^!M].*?\*/|^\s*set\s+statement\s.*?\sfor\s", " ", step.sql[:CHARACTERS], flags=re.I | re.S)
        cause = next((cause.name for cause in self.causes if cause.is_about(text, expected, step.error)), None)
        follows = None if cause else self.of_words(text)
        self.note(text, cause or follows, is_right and not follows and not PROGRAM.match(text) and not NAMES.match(text))
        return cause or follows

    def of_words(self, text):
        """Returns the cause that the statement inherits from an object that it uses, or None. Creating an object
        does not count as using it."""
        if "names" in self.left and not NAMES.match(text):
            return self.left["names"]
        words = {word.lower() for word in WORDS.findall(text)}.difference(self.made(text)) if self.left else ()
        return next((cause for name, cause in self.left.items() if name in words), None)

    def note(self, text, cause, is_right):
        ends = ENDS.match(text)
        if ends:
            for name in WORDS.findall(ends.group(1)):
                self.left.pop(name.lower(), None)
        elif not cause:
            for name in self.made(text):
                self.left.pop(name, None)
        elif not is_right:
            self.left.update(dict.fromkeys(self.made(text) + self.changed(text), cause))

    @staticmethod
    def made(text):
        made = MAKES.match(text)
        names = [name.lower() for name in made.groups() if name] if made else []
        names += [name.lower() for pair in VARIABLES.findall(text) for name in pair if name]
        return names + (["names"] if NAMES.match(text) else [])

    @staticmethod
    def changed(text):
        changed = CHANGES.match(text)
        return [changed.group(1).lower()] if changed else []
