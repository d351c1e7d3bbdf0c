"""Represents generated SQL as trees, so that a failing statement can be shrunk by removing
subtrees.

A node has a kind, a template for each SQL dialect with {0}, {1}, ... for its children, and the
children. The kind is bool, int, text, a column type, or "part" for an optional clause.
"""
import time

MYSQL, SQLITE = 0, 1
SIMPLEST = {"bool": ("TRUE", "FALSE"), "int": ("1", "0"), "text": ("'a'",), "part": ("",)}
REDUCE_SECONDS = 20


class Node:
    __slots__ = ("kind", "texts", "children")

    def __init__(self, kind, text, *children, sqlite=None):
        self.kind, self.texts, self.children = kind, (text, text if sqlite is None else sqlite), children

    def text(self, dialect=MYSQL):
        return self.texts[dialect].format(*(child.text(dialect) for child in self.children))

    def size(self):
        return 1 + sum(child.size() for child in self.children)

    def with_child(self, at, child):
        return Node(
            self.kind,
            self.texts[MYSQL],
            *self.children[:at],
            child,
            *self.children[at + 1 :],
            sqlite=self.texts[SQLITE]
        )

    def smaller(self):
        """Yields the trees that lack one subtree, with the largest reductions first."""
        for text in SIMPLEST.get(self.kind, ()):
            if self.text() != text:
                yield Node(self.kind, text)
        for child in self.children:
            if child.kind == self.kind:
                yield child
        for at, child in enumerate(self.children):
            for less in child.smaller():
                yield self.with_child(at, less)


def reduced(node, fails):
    """Returns the smallest tree found that still fails."""
    until, found = time.monotonic() + REDUCE_SECONDS, True
    while found and time.monotonic() < until:
        found = False
        for less in node.smaller():
            if less.size() + len(less.text()) / 1000 < node.size() + len(node.text()) / 1000 and fails(less):
                node, found = less, True
                break
            if time.monotonic() > until:
                break
    return node


def fewer_rows(tables, fails):
    """Removes rows from the tables, which are lists of rows, for as long as the case still fails."""
    until = time.monotonic() + REDUCE_SECONDS
    for at, rows in enumerate(tables):
        size = max(1, len(rows) // 2)
        while size > 0:
            start = 0
            while start < len(tables[at]) and time.monotonic() < until:
                fewer = [*tables[:at], tables[at][:start] + tables[at][start + size :], *tables[at + 1 :]]
                if fails(fewer):
                    tables = fewer
                else:
                    start += size
            size //= 2
    return tables
