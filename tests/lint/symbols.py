#!/usr/bin/env python3
"""symbols.py: checks in the compiled libraries that the deterministic directories do not call the operating system.

    tests/lint/symbols.py BUILD_DIR    checks the static libraries of the directories in PURE and of their modules
    tests/lint/symbols.py --self-test  checks that the script finds the violations in a few lines of C

The simulator can replay a run only if this code is pure, which means that it depends on nothing but its inputs. So
each undefined symbol of a static library must be one of the following:
- a symbol of a directory or module that the library may depend on (docs/internals/modules.md),
- a function of an external library that the same document allows, if LIBRARIES lists the function as pure,
- a name in tests/lint/symbols.allow.

Functions for clocks, sockets, files, threads and randomness are refused even in symbols.allow. Writable global and
static variables are refused unless symbols.allow names them.

A group in symbols.allow starts with a line "<dir> <dir>: <reason>" or "all: <reason>". The indented lines below it
list the names. A `*` in a name matches any characters.
"""
import fnmatch
import os
import re
import subprocess
import sys
import tempfile

import tidy

PURE = ["base", "row", "wire", "storage", "meta", "cluster", "binlog", "sql", "protocol"]

# Maps a library's name in docs/internals/modules.md to its shared objects and a pattern for its pure functions.
LIBRARIES = {
    "ISA-L": (["libisal.so"], r"crc\w+"),
    "libcrypto": (["libcrypto.so"],
                  r"(EVP_(MD|Digest|Cipher|CIPHER|Encrypt|Decrypt|sha|md5|aes|Q_)|SHA\d*|MD5|AES|HMAC)\w*"
                  r"|CRYPTO_memcmp|OPENSSL_cleanse"),
    "zlib": (["libz.so"], r"(deflate|inflate|compress|uncompress|crc32|adler32|zError)\w*"),
    "LZ4": (["liblz4.so"], r"LZ4_\w+"),
    "zstd": (["libzstd.so"], r"ZSTD_\w+"),
    "ICU": (["libicuuc.so", "libicui18n.so"], r"(u_|ucol_|uregex_|utext_|unorm2?_|uset_|ucnv_|uloc_)\w+"),
    "GMP": (["libgmp.so"], r"__gmpn_\w+"),
    "Lua": (["liblua5.1.so", "liblua5.1-cjson.so", "liblua5.1-bitop.so"],
            r"lua_\w+|luaL_(?!loadfile|openlibs|newstate)\w+|luaopen_(base|string|table|math|cjson|bit)"),
}

FORBIDDEN = set(f"{tidy.CLOCKS} {tidy.CALLS} __errno_location".split())
FORBIDDEN_PATTERN = re.compile(r"pthread_|thrd_|mtx_|cnd_|sem_|fopen|RAND_|BIO_|SSL_|gz|ucal_|udat_")


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def is_forbidden(name):
    return name in FORBIDDEN or FORBIDDEN_PATTERN.match(name) is not None


def read_allow(text):
    """Parses symbols.allow. Returns a list of (directory, name pattern) and a list of errors."""
    groups, errors, directories = [], [], []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if line[0] != " ":
            head, _, reason = line.partition(":")
            directories = PURE if head == "all" else head.split()
            if not reason.strip() or not set(directories) <= set(PURE):
                errors.append(f"tests/lint/symbols.allow:{number}: a group is <dirs>: <reason>")
            continue
        for name in line.split():
            if is_forbidden(name):
                errors.append(f"tests/lint/symbols.allow:{number}: {name} is not pure, whatever the reason")
            groups += [(directory, name) for directory in directories]
    return groups, errors


def read_archive(path):
    """Returns the defined symbols, the undefined symbols and the writable variables of a static library."""
    defined, undefined, variables = set(), set(), set()
    for line in run("objdump", "-t", path).splitlines():
        match = re.match(r"[0-9a-f]{16} (.{7}) (\S+)\t[0-9a-f]+\s+(?:\.hidden )?(\S+)$", line)
        if match is None:
            continue
        flags, section, name = match.groups()
        if section == "*UND*":
            undefined.add(re.sub(r"^__(\w+)_chk$", r"\1", name))  # FORTIFY_SOURCE calls __memcpy_chk for memcpy.
        elif flags[0] in "gu" or flags[1] == "w":
            defined.add(name)
        is_variable = re.match(r"\.(data|bss|tdata|tbss)|\*COM\*", section)
        if is_variable and not section.startswith(".data.rel.ro") and "d" not in flags:
            variables.add(name)
    return defined, undefined - defined, variables


def library_symbols(name):
    objects, pattern = LIBRARIES[name]
    found = set()
    for shared in objects:
        path = run("gcc", f"-print-file-name={shared}").strip()
        for line in run("nm", "-D", "--defined-only", path).splitlines():
            symbol = line.split()[-1].split("@")[0]
            if re.fullmatch(pattern, symbol) and not is_forbidden(symbol):
                found.add(symbol)
    return found


def path_of(build, place):
    directory = place.partition("/")[0]
    return f"{build}/{directory}/libtessera_{place.replace('/', '_')}.a"


def within(place, archives):
    """Returns the directory or module `place` and the modules inside it, as far as they have a static library."""
    return [name for name in archives if name == place or name.startswith(place + "/")]


def may_call(place, table, archives):
    """Returns the directories and modules whose symbols `place` may use. Besides the lower directories, a directory
    may use all its own modules, and a module may use the sibling modules that the table lists for it."""
    parent = place.partition("/")[0]
    lower = [name for directory in table[parent][0] for name in within(directory, archives)]
    if place == parent:
        return lower + [name for name in within(place, archives) if name != place]
    return lower + [name for name in table[place][0] if name in archives]


def check_archive(place, archives, known, allow):
    """Yields the violations in one static library. `known` has the symbols that its allowed dependencies define."""
    _, undefined, variables = archives[place]
    patterns = [name for where, name in allow if where == place.partition("/")[0]]

    def is_allowed(name):
        return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)

    for name in sorted(undefined - known):
        if not is_allowed(name):
            why = "is not pure" if is_forbidden(name) else "is neither below nor allowed"
            yield f"{place}/: {name} {why}"
    for name in sorted(variables):
        if not is_allowed(name):
            yield f"{place}/: {name} is a variable outside functions"


def check(build, table, allow):
    """Returns the number of static libraries without violations, and the list of violations."""
    complaints, clean, libraries = [], 0, {}
    places = [place for place in table if place.partition("/")[0] in PURE]
    archives = {place: read_archive(path_of(build, place)) for place in places if os.path.exists(path_of(build, place))}
    for place in archives:
        known = set()
        for lower in may_call(place, table, archives):
            known |= archives[lower][0]
        for name in table[place][1] & set(LIBRARIES):
            if name not in libraries:
                libraries[name] = library_symbols(name)
            known |= libraries[name]
        found = list(check_archive(place, archives, known, allow))
        complaints += found
        clean += not found
        print(f"{place}/: {len(archives[place][1])} undefined symbols, {len(found)} complaints")
    return clean, complaints


SELF_TEST = {
    "base": "int base_count(int n) { return n + 1; }\n",
    "row": "#include <string.h>\n#include <time.h>\nint base_count(int n);\nint sql_run(void);\n"
           "static const char *const names[] = {\"a\", \"b\"};\n"
           "int row_calls; const char *row_name(int i) { row_calls++; return names[i]; }\n"
           "int row_time(const char *t) { return (int)time(0) + base_count((int)strlen(t)) + sql_run(); }\n",
}
SELF_TEST_FINDS = ["row/: sql_run is neither below nor allowed", "row/: time is not pure",
                   "row/: row_calls is a variable outside functions"]


def self_test(table):
    with tempfile.TemporaryDirectory() as build:
        for directory, text in SELF_TEST.items():
            os.mkdir(f"{build}/{directory}")
            base = f"{build}/{directory}/x"
            with open(f"{base}.c", "w", encoding="utf-8") as file:
                file.write(text)
            run("gcc", "-O2", "-fPIC", "-fno-builtin", "-c", f"{base}.c", "-o", f"{base}.o")
            run("ar", "rc", f"{build}/{directory}/libtessera_{directory}.a", f"{base}.o")
        allow, errors = read_allow("all: pure\n    strlen _GLOBAL_OFFSET_TABLE_\nrow: it is needed\n    time\n")
        _, complaints = check(build, table, [entry for entry in allow if entry[1] != "time"])
    ok = complaints == SELF_TEST_FINDS and len(errors) == 1
    if not ok:
        print("self-test:", complaints, errors)
    print(f"{int(ok)} passed, {int(not ok)} failed")
    return ok


def main(argument):
    table = tidy.read_table(tidy.load(tidy.MODULES))
    if argument == "--self-test":
        return self_test(table)
    allow, errors = read_allow(tidy.load("tests/lint/symbols.allow"))
    clean, complaints = check(argument, table, allow)
    for line in errors + complaints:
        print(line)
    print(f"{clean} passed, {len(errors) + len(complaints)} failed")
    return not errors and not complaints


if __name__ == "__main__":
    sys.exit(0 if main(sys.argv[1]) else 1)
