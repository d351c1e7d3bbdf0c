#!/usr/bin/env python3
"""pages.py: checks the files of the console's pages, which no compiler reads.

Each file must be listed in meson.build, and each script must begin with its title, fit into 100 columns, import only
names that are exported, and use no interface that turns a string into markup or code.
"""
import pathlib
import re
import sys

from prose import ROOT

PAGES = pathlib.Path(ROOT, "tool", "console", "pages")
COLUMNS_MAX = 100
UNSAFE = re.compile(r"\b(?:(?:inner|outer|insertAdjacent|set)HTML\w*|srcdoc|DOMParser|createContextualFragment|document\.write|eval"
                    r"|new Function)\b|https?://(?!www\.w3\.org/2000/svg)")


def check_imports(text):
    for names, module in re.findall(r"^import \{([^}]*)\} from '\./(.*)';", text, re.MULTILINE):
        exported = re.findall(r"^export (?:async )?\w+ (\w+)", (PAGES / module).read_text(encoding="utf-8"), re.MULTILINE)
        yield from (f"{module} does not export {name}" for name in re.findall(r"\w+", names) if name not in exported)


def check(path, listed):
    text = path.read_text(encoding="utf-8")
    if path.name not in listed:
        yield "meson.build does not list it"
    if path.suffix in (".js", ".css") and not text.startswith(f"/* {path.name}: "):
        yield "it does not open with a comment that says what it is"
    yield from (f"line {i + 1} is above {COLUMNS_MAX} columns" for i, line in enumerate(text.splitlines()) if len(line) > COLUMNS_MAX)
    yield from (f"{found} parses a string or reaches another site" for found in UNSAFE.findall(text))
    yield from check_imports(text)


def main():
    listed = re.findall(r"'(.*)'", (PAGES / "meson.build").read_text(encoding="utf-8"))
    paths = sorted(path for path in PAGES.iterdir() if path.name not in ("README.md", "meson.build"))
    findings = [f"{path.relative_to(ROOT)}: {finding}" for path in paths for finding in check(path, listed)]
    print(*findings, f"pages: {len(paths)} files, {len(findings)} findings", sep="\n")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())
