"""A recursive descent parser for the queries and DML statements that generate.py writes.

An expression becomes an int, None for NULL, a Column, a Call or a Query.
"""
import dataclasses
import functools
import re
from typing import NamedTuple


class NotModelled(Exception):
    """The case uses SQL that the model does not know."""


class Column(NamedTuple):
    table: str  # Empty if the name is not qualified.
    name: str


class Call(NamedTuple):
    operator: str
    arguments: tuple


@dataclasses.dataclass
class Source:
    """A table of a query. The first condition gives the range of the index that is scanned, and the others filter its rows."""
    table: str
    conditions: list


@dataclasses.dataclass
class Query:
    outputs: list = ()
    sources: list = ()  # In the order of the join.
    conditions: list = ()  # Only a query without tables has conditions of its own.
    is_ordered: bool = False
    is_descending: bool = False
    limit: int = None
    lock: str = ""  # UPDATE, SHARE, or empty.
    policy: str = ""  # NOWAIT, SKIP, or empty.


@dataclasses.dataclass
class Statement:
    verb: str
    table: str = ""  # The table that the statement writes.
    queries: list = ()  # An INSERT has one query for each row of VALUES. Other statements have one in all.
    columns: list = ()
    assignment: tuple = None  # (Column, expression)
    is_ignore: bool = False

    @property
    def tables(self):
        return {self.table, *tables_in([*self.queries, self.assignment])} - {""}


def tables_in(node):
    if isinstance(node, Query):
        yield from (source.table for source in node.sources)
        node = [node.outputs, node.conditions, *(source.conditions for source in node.sources)]
    for child in node if isinstance(node, (list, tuple)) else ():
        yield from tables_in(child)


class Parser:
    def __init__(self, sql):
        self.sql = sql
        self.tokens = re.findall(r"[\w.]+|[<>]=|-\d+|\S", re.sub(r"/\*.*?\*/|FORCE INDEX \(\w+\)|FROM DUAL", "", sql))

    def accept(self, *choices):
        return self.tokens.pop(0) if self.tokens and self.tokens[0] in choices else ""

    def take(self, *choices):
        """Returns the next token, which must be one of the choices if any are given."""
        if not self.tokens or choices and self.tokens[0] not in choices:
            raise NotModelled(self.sql)
        return self.tokens.pop(0)

    def listed(self, parse_item, separator=","):
        items = [parse_item()]
        while self.accept(separator):
            items.append(parse_item())
        return items

    def enclosed(self, parse_item):
        self.take("(")
        items = self.listed(parse_item)
        self.take(")")
        return items

    def operand(self):
        if self.tokens[:1] == ["("]:
            return self.enclosed(self.select)[0]
        token = self.take()
        if token in ("COALESCE", "SUM", "COUNT"):
            return Call(token, tuple(self.enclosed(lambda: 1 if self.accept("*") else self.expression())))
        if re.fullmatch(r"-?\d+", token):
            return int(token)
        if not token[0].isalpha():
            raise NotModelled(self.sql)
        return None if token == "NULL" else Column(*token.rpartition(".")[::2])

    def chain(self, operator, parse_item):
        return functools.reduce(lambda left, right: Call(operator, (left, right)), self.listed(parse_item, operator))

    def expression(self):
        return self.chain("+", lambda: self.chain("*", self.operand))

    def condition(self):
        left, operator = self.expression(), self.take("=", "<", "<=", ">", ">=", "IN", "BETWEEN")
        right = self.enclosed(self.expression) if operator == "IN" else [self.expression()]
        if operator == "BETWEEN" and self.take("AND"):
            right.append(self.expression())
        return Call(operator, (left, *right))

    def assignment(self):
        return self.condition().arguments

    def sources(self):
        sources = [Source(self.take(), [])]
        if self.accept("STRAIGHT_JOIN"):
            table, _ = self.take(), self.take("ON")
            sources.append(Source(table, [self.condition()]))
        return sources

    def clauses(self, outputs, sources):
        query = Query(outputs, sources, [])
        for condition in self.listed(self.condition, "AND") if self.accept("WHERE") else ():
            named = [source for source in sources if source.table == getattr(condition.arguments[0], "table", "")]
            (named or sources or [query])[0].conditions.append(condition)
        if self.accept("ORDER") and self.take("BY"):  # The order is always that of the scanned index.
            query.is_ordered, query.is_descending = True, any(self.listed(lambda: self.take() and self.accept("DESC")))
        if self.accept("LIMIT"):
            query.limit = int(self.take())
        if self.accept("FOR"):
            query.lock, query.policy, _ = self.take("UPDATE", "SHARE"), self.accept("NOWAIT", "SKIP"), self.accept("LOCKED")
        return query

    def select(self):
        self.take("SELECT")
        return self.clauses(self.listed(self.expression), self.sources() if self.accept("FROM") else [])

    def insert(self, verb):
        is_ignore, _, table = bool(self.accept("IGNORE")), self.take("INTO"), self.take()
        columns = self.enclosed(self.take) if self.tokens[:1] == ["("] else ()
        queries = self.listed(lambda: Query(self.enclosed(self.expression))) if self.accept("VALUES") else [self.select()]
        is_upsert = all(map(self.accept, ("ON", "DUPLICATE", "KEY", "UPDATE")))
        return Statement(verb, table, queries, columns, self.assignment() if is_upsert else None, is_ignore)

    def statement(self):
        if self.tokens[0] == "SELECT":
            return Statement("SELECT", queries=[self.select()])
        verb = self.take("INSERT", "REPLACE", "UPDATE", "DELETE", "SET")
        if verb == "SET":
            return Statement(verb, assignment=self.assignment())
        if verb == "UPDATE":
            sources, _, assignment = self.sources(), self.take("SET"), self.assignment()
            return Statement(verb, assignment[0].table or sources[0].table, [self.clauses((), sources)], assignment=assignment)
        if verb == "DELETE":
            target, _, sources = self.accept("t", "c"), self.take("FROM"), self.sources()
            return Statement(verb, target or sources[0].table, [self.clauses((), sources)])
        return self.insert(verb)


@functools.lru_cache(maxsize=4096)
def parse(sql, rule=Parser.statement):
    parser = Parser(sql)
    result = rule(parser)
    if parser.tokens:
        raise NotModelled(sql)
    return result
