"""Reads the statements that the parser's unit tests use to cover the grammar."""
import os
import re

from live import ROOT


def statements():
    with open(os.path.join(ROOT, "tests", "sql", "statements_good.def"), encoding="utf-8") as file:
        text = file.read()
    for case in re.finditer(r'^S\(((?:\s*"(?:[^"\\]|\\.)*")+)\)', text, re.MULTILINE):
        joined = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', case[1]))
        yield re.sub(r"\\(.)", lambda m: {"n": "\n", "t": "\t"}.get(m[1], m[1]), joined)
