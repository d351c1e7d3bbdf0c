#!/usr/bin/env python3
"""reference.py: checks the reference pages on limits and system variables against the code.

In limits.md, a comment such as <!--NODES_MAX--> follows a number, which must be the value of that #define. A name
that several files define is written as PATH:NAME. The lists of variables.md must agree with variable.def.
"""
import collections
import pathlib
import re
import sys

from prose import ROOT

FOLDERS = ("base", "cluster", "meta", "row", "server", "sql", "storage", "wire")
DEFINE = re.compile(r"^#define (\w+) +(?:\\\n *)?(.*?) *(?:/\*.*)?$", re.MULTILINE)
MARKED = re.compile(r"(?:(\d[\d,]*)(?: ([KMG]iB))?)?<!--([\w/.:]+)-->")
VARIABLE = re.compile(r"^V\((\w+),.*?\b(FIXED|TAKES|ALLOWED|WARNS|DEFAULT_ONLY)\)$", re.MULTILINE | re.DOTALL)
UNITS = {"KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30, "UINT16_MAX": 65535, "UINT32_MAX": (1 << 32) - 1}
HEADINGS = {
    "TAKES": "Variables that have an effect",
    "WARNS": "Variables that give a warning",
    "ALLOWED": "Variables that are accepted without effect",
    "DEFAULT_ONLY": "Variables that accept only their default",
    "FIXED": "Read-only variables",
}


def text_of(path):
    return pathlib.Path(ROOT, path).read_text(encoding="utf-8")


def number_of(text, defined):
    """Evaluates a #define that consists of numbers, units and other #defines."""
    text = re.sub(r"\((?:size_t|uint64_t|uint32_t)\)", "", text)
    text = re.sub(r"U?INT(?:64|32)_C\((\w+)\)|\b(\d+)[uUlL]+\b", lambda match: match[1] or match[2], text)
    text = re.sub(r"[A-Z]\w+", lambda name: str(UNITS.get(name[0]) or number_of(defined[name[0]], defined)), text)
    return int(eval(text, {"__builtins__": {}}))  # pylint: disable=eval-used


def constants():
    """Maps PATH:NAME to the text of each #define, and also NAME unless files disagree on it."""
    texts = collections.defaultdict(set)
    for folder in FOLDERS:
        for path in pathlib.Path(ROOT, folder).rglob("*.[ch]"):
            for name, text in DEFINE.findall(text_of(path)):
                texts[name].add(text)
                texts[f"{path.relative_to(ROOT)}:{name}"].add(text)
    return {name: found.pop() for name, found in texts.items() if len(found) == 1}


def check_limits():
    defined = constants()
    for digits, unit, name in MARKED.findall(text_of("docs/reference/limits.md")):
        if name not in defined:
            yield f"limits.md: {name} has no definition, or several"
        elif not digits:
            yield f"limits.md: no number precedes {name}"
        elif int(digits.replace(",", "")) * UNITS.get(unit.upper(), 1) != (value := number_of(defined[name], defined)):
            yield f"limits.md: {name} is {value}, not {digits} {unit}"


def check_variables():
    page, groups = text_of("docs/reference/variables.md"), collections.defaultdict(set)
    for name, change in VARIABLE.findall(text_of("sql/session/variable.def")):
        if not name.startswith("tessera_"):
            groups[change].add(name)
        elif f"`{name}`" not in page:
            yield f"variables.md: {name} is not described"
    for change, heading in HEADINGS.items():
        section = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
        lists = [part for part in section.split("\n\n") if re.fullmatch(r"(?:\s*`\w+`,?)+\s*", part)]
        listed = set(re.findall(r"\w+", "".join(lists)))
        yield from (f"variables.md: '{heading}' lacks {name}" for name in sorted(groups[change] - listed))
        yield from (f"variables.md: {name} does not belong under '{heading}'" for name in sorted(listed - groups[change]))


def main():
    findings = [*check_limits(), *check_variables()]
    print(*findings, f"reference: {len(findings)} findings", sep="\n")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())
