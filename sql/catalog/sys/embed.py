"""Writes sys_views.h, which lists the views of the sys schema for built_in.c.

Usage: embed.py sys_views.h FILE.sql...

A view begins with `CREATE VIEW name AS` on a line of its own, and ends with a semicolon at the end of a line.
Lines that begin with `--` are comments. The views are sorted by name, because SHOW TABLES lists them in that order.
"""
import re
import sys

VIEW = re.compile(r"\s*CREATE VIEW `?([\w$]+)`? AS\n(.*?);$", re.DOTALL | re.MULTILINE)


def views_of(path):
    with open(path, encoding="ascii") as file:
        text = re.sub(r"^ *--.*\n", "", file.read(), flags=re.MULTILINE)
    at = 0
    while text[at:].strip():
        view = VIEW.match(text, at)
        if view is None:
            sys.exit(f"{path}: expected CREATE VIEW at: {text[at:].strip()[:60]}")
        yield view[1], re.sub(r"\n *", " ", view[2].strip())
        at = view.end()


def main(output, *paths):
    views = sorted(view for path in paths for view in views_of(path))
    with open(output, "w", encoding="ascii") as file:
        # The texts are arrays, because ISO C limits a string literal to 4,095 characters.
        for number, (_, query) in enumerate(views):
            file.write(f"static const char sys_query_{number}[] = {{{','.join(map(str, query.encode()))},0}};\n")
        file.write("static const struct sys_view sys_views[] = {\n")
        for number, (name, _) in enumerate(views):
            file.write(f'    {{"{name}", sys_query_{number}}},\n')
        file.write("};\n")


main(*sys.argv[1:])
