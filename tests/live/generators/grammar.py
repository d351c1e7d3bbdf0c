"""Reads the parser's grammar and keywords, and the statements that its unit tests use to cover the grammar."""
import collections
import glob
import itertools
import os
import pathlib
import re
from typing import NamedTuple

from live import ROOT

RULE = re.compile(r"^(\w+)(?:\(\w+\))? ::=([^.]*)\.", re.MULTILINE)


def statements():
    with open(os.path.join(ROOT, "tests", "unit", "sql", "statements_good.def"), encoding="utf-8") as file:
        text = file.read()
    for case in re.finditer(r'^S\(((?:\s*"(?:[^"\\]|\\.)*")+)\)', text, re.MULTILINE):
        joined = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', case[1]))
        yield re.sub(r"\\(.)", lambda m: {"n": "\n", "t": "\t"}.get(m[1], m[1]), joined)


class Rule(NamedTuple):
    head: str
    body: tuple  # A token is in upper case, and a nonterminal in lower case.


def rules_of(text):
    """Returns the rules of a text in Lemon's notation. A rule with `A|B` becomes one rule for each token."""
    found = []
    for head, body in RULE.findall(text):
        symbols = re.sub(r"\s*\|\s*", "|", re.sub(r"\(\w+\)", "", body)).split()
        found += [Rule(head, choice) for choice in itertools.product(*(symbol.split("|") for symbol in symbols))]
    return found


def parser_rules():
    paths = sorted(glob.glob(os.path.join(ROOT, "sql", "parse", "grammar", "*.y")))
    text = "".join(pathlib.Path(path).read_text(encoding="utf-8") for path in paths)
    if text.count("::=") != len(RULE.findall(text)):
        raise RuntimeError("a rule of sql/parse/grammar does not begin a line, so it would not be read")
    return rules_of(text)


def keywords():
    """Returns the words that the lexer turns into each token."""
    words = collections.defaultdict(list)
    text = pathlib.Path(ROOT, "sql", "parse", "keyword.def").read_text(encoding="utf-8")
    for word, token in re.findall(r"^K\((\w+), (\w+),", text, re.MULTILINE):
        words[token].append(word)
    return dict(words)
