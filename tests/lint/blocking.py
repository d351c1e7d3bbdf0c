#!/usr/bin/env python3
"""blocking.py: checks that the code which runs event loops makes no blocking call (N7).

symbols.py shows that the state machines make no system call at all. This script covers the code around them. A function
blocks if it calls one of PRIMITIVES or another function that blocks. The search follows the direct calls upwards, until it
reaches `main`, a function that runs on another thread, or one that blocking.allow lists. It reports each function on
the way that turns an event loop, or that is used as a callback.

tests/live/hosts/test_names.py watches real daemons, and so also finds the calls that libraries make.
"""
import glob
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PRIMITIVES = """getaddrinfo getnameinfo gethostbyname getpwnam getpwuid getgrgid fsync fdatasync sync syncfs msync
    sync_file_range fallocate posix_fallocate nftw sleep usleep nanosleep clock_nanosleep poll ppoll select flock waitpid
    eventfd_read system popen pthread_join pthread_cond_wait pthread_cond_timedwait sem_wait sqlite3_step sqlite3_exec""".split()
LOOPS = {"loop_turn", "driver_turn"}
COMMENT_OR_TEXT = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'|PRINTF_LIKE\(.*?\)""", re.S)
FUNCTION = re.compile(r"^(?=\w)(static )?[^;{}()=#]*?(\w+)\([^;{}]*\) \{([^\n]*\}$|.*?^\})", re.S | re.M)
THREAD = re.compile(r"pthread_create\([^,]+,[^,]+,\s*(\w+)|\.run = (\w+)|struct side_work \w+ = \{[^,]+,[^,]+,\s*(\w+)")


def complaints_of(sources, allowed):
    """`sources` maps each path to its text. Returns the complaints, and the allowed names that were needed."""
    functions, threads, callbacks = [], set(), set()
    for path, text in sources.items():
        text = COMMENT_OR_TEXT.sub("", text)
        threads |= {(path, "".join(names)) for names in THREAD.findall(text)} | {(path, "main")}
        callbacks |= {(path, name) for name in re.findall(r"[=,({?:]\s*(\w+)(?=\s*[,;)}:])", text)}
        functions += [(path, name, bool(static), set(re.findall(r"(?<![\w.>])(\w+)\(", body)))
                      for static, name, body in FUNCTION.findall(text)]
    complaints, seen, used = [], set(), set()
    pending = [(None, [name]) for name in PRIMITIVES]  # The file of a static function, and the chain of calls.
    for scope, chain in pending:
        for path, name, is_static, calls in functions:
            if chain[0] not in calls or scope not in (None, path) or (path, name) in seen or (path, name) in threads:
                continue
            seen.add((path, name))
            if name in allowed:
                used.add(name)
            elif (path, name) in callbacks or calls & LOOPS:
                complaints.append(f"{path}: an event loop may block in {' -> '.join([name, *chain])}")
            else:
                pending.append((path if is_static else None, [name, *chain]))
    return complaints, used


def load(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def main():
    paths = [path for folder in ("io", "server") for path in glob.glob(f"{folder}/**/*.c", root_dir=ROOT, recursive=True)]
    sources = {path: load(path) for path in sorted(paths)}
    allowed = {name for line in load("tests/lint/blocking.allow").splitlines() if line.startswith(" ") for name in line.split()}
    complaints, used = complaints_of(sources, allowed)
    complaints += [f"tests/lint/blocking.allow: {name} does not block" for name in sorted(allowed - used)]
    planted = {**sources, "planted.c": "static void on_timer(void) { file_write(); }\nvoid plant(void) { timer_open(on_timer); }\n"}
    if not any(line.startswith("planted.c") for line in complaints_of(planted, allowed)[0]):
        complaints.append("tests/lint/blocking.py: a planted call was not found")
    print(*complaints, f"{int(not complaints)} passed, {len(complaints)} failed", sep="\n")
    return not complaints


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
