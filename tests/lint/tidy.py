#!/usr/bin/env python3
"""tidy.py: the style rules that a compiler does not check. CONTRIBUTING.md explains them.

    tests/lint/tidy.py [DIR]...      checks the tree, or the given directories (row, tests/unit/row, ...)
    tests/lint/tidy.py --self-test   checks that each rule finds its fixture in tests/lint/fixtures/

The C rules use a scanner instead of a parser. It blanks comments and strings, and then finds each function by
its outermost braces. That is enough because clang-format fixes the layout. The C rules skip generated code and
.def files. prose.py has the rules for words, titles and links. Each finding names its rule, and RULES lists them.
"""
import concurrent.futures
import fnmatch
import functools
import os
import re
import subprocess
import sys
from collections import Counter, namedtuple

import prose
from prose import COMMENT_OR_STRING, ROOT

MODULES = "docs/internals/modules.md"
FOLDER_FILES_MAX = 80
FILE_LINES_MAX = 1000
FUNCTION_LINES_MAX = 70
COLUMNS_MAX = 100
PARAMETERS_MAX = 5

RULES = {
    "arrow": "an include against the table in docs/internals/modules.md",
    "private": "a header that docs/internals/modules.md does not make public, or the private.h of another module",
    "reach": "a file of sql/ that includes the messages between nodes through other headers",
    "library": "a header of a library or of the system that the table does not give this directory",
    "root": "includes are written from the root of the tree",
    "folder-size": f"a source folder with more than {FOLDER_FILES_MAX} files; group them by subject",
    "file-size": f"more than {FILE_LINES_MAX} lines",
    "columns": f"a line above {COLUMNS_MAX} columns",
    "essay": "outside tests/: the file does not open with a comment that says what it is",
    "function-size": f"a function above {FUNCTION_LINES_MAX} lines",
    "parameters": f"more than {PARAMETERS_MAX} parameters (say 'shape fixed by <library>' above a callback)",
    "bool": "a bare bool parameter",
    "must-use": "a function that returns enum status and is declared without MUST_USE",
    "malloc": "malloc and its kin outside io/, server/, tool/, sim/ and tests/",
    "charged": "a session allocates from its server's source, which no account is charged for: use session_source",
    "conversion": "a conversion or a warning that bypasses strict mode: use sql/expr/operand.h or expr_warn_or_fail",
    "threads": "atomics or threads outside io/, server/ and tool/",
    "world": "a clock, socket, file, sleep or random call outside io/, server/, tool/, sim/ and tests/",
    "errno": "errno outside io/, server/, tool/, sim/ and tests/",
    "sleep": "a test that sleeps outside tests/live",
    "if": "#if in a function body",
    "typedef": "a typedef that defines a struct, union or enum",
    "tag": "a struct, union or enum tag that several headers define; give distinct things distinct names",
    "later": "a marker of postponed work; finish the work or file an issue",
    "label": "an invariant such as (REDO-1) must be defined once, at the top of the file that it is named after",
    "writes": "a write to a field that only the file which defines it may write",
    "cited": "a document names a file that is not there, or a function that its file does not have",
    "header-alone": "a header that does not compile alone",
    **prose.RULES,
}

WORLD = {"io", "client", "server", "tool", "sim", "tests", "bench"}
# The SQL layer uses MySQL's binlog format, and must not reach the storage nodes' code through it.
NARROWED = {"sql/": re.compile(r"binlog/(?!format/)"), "binlog/format/": re.compile(r"(storage|wire)/")}
# Only cluster/ exchanges messages for the SQL layer, so a new message does not recompile that layer.
UNREACHABLE = {"sql": {"wire/message.h", "wire/request.h", "wire/step.h"}}

C_HEADERS = {
    "assert.h", "ctype.h", "endian.h", "float.h", "inttypes.h", "limits.h", "math.h", "setjmp.h",
    "stdalign.h", "stdarg.h", "stdbool.h", "stddef.h", "stdint.h", "stdio.h", "stdlib.h",
    "stdnoreturn.h", "string.h", "strings.h",
}
C_HEADER_PATTERN = re.compile(r"(\w*intrin|cpuid)\.h$|sanitizer/")
LIBRARY_HEADERS = {
    "ISA-L": re.compile(r"isa-l"),
    "xxhash": re.compile(r"xxhash\.h$"),
    "libcrypto": re.compile(r"openssl/"),
    "zlib": re.compile(r"zlib\.h$"),
    "LZ4": re.compile(r"lz4\.h$"),
    "zstd": re.compile(r"zstd(_errors)?\.h$"),
    "ICU": re.compile(r"unicode/"),
    "Lua": re.compile(r"lua(lib|-cjson|-bitop)?\.h$|lauxlib\.h$"),
    "GMP": re.compile(r"gmp\.h$"),
    "the operating system and its libraries": re.compile(r""),
}

MALLOC = "malloc calloc realloc reallocarray free strdup strndup asprintf vasprintf aligned_alloc " \
    "posix_memalign memalign"
CLOCKS = "time clock clock_gettime gettimeofday times localtime localtime_r gmtime gmtime_r mktime " \
    "strftime nanosleep clock_nanosleep usleep sleep alarm setitimer"
CALLS = "socket connect bind listen accept accept4 send sendto sendmsg recv recvfrom recvmsg poll ppoll " \
    "select epoll_wait open openat creat read write pread pwrite close fsync fdatasync mmap munmap fopen " \
    "fclose fread fwrite fgets unlink rename mkdir opendir system popen fork execve getpid getenv rand " \
    "random srand srandom drand48 lrand48 getrandom getentropy arc4random RAND_bytes"
SLEEPS = "nanosleep clock_nanosleep usleep sleep"


def calls_of(names):
    """Matches a call of one of these functions, but not of a struct member or a longer name."""
    return re.compile(r"\b(?=\w+\s*\()(?<![.>])(?:%s)\s*\(" % "|".join(names.split()))


MALLOC_CALL = calls_of(MALLOC)
UNCHARGED = re.compile(r"\bsession->server->(options\.)?source\b")
WORLD_CALL = calls_of(f"{CLOCKS} {CALLS}")
SLEEP_CALL = calls_of(SLEEPS)
THREADS = re.compile(r"\b(atomic_\w+|_Atomic|_Thread_local|__thread|__atomic_\w+|__sync_\w+|"
                     r"pthread_\w+|thrd_\w+|mtx_\w+|rcu_\w+)\b")
THREAD_HEADER = re.compile(r"#\s*include\s*<(stdatomic|pthread|threads)\.h>")
LATER = re.compile(r"\b(TODO|FIXME|XXX|HACK|(?i:for now|not implemented yet))\b")
TYPEDEF = re.compile(r"\btypedef\s+(struct|union|enum)\b(\s+\w+)?\s*(\{|\2\s*;)")
TAG_DEFINED = re.compile(r"\b(?:struct|union|enum)\s+(\w+)\s*\{|\bMESSAGE_STRUCT\((\w+),")
ERRNO = re.compile(r"\berrno\b")

# In the folders that evaluate expressions, only CONVERTERS may call the conversions of row/type/ (OPERAND-1).
EVALUATORS = ("sql/expr/", "sql/function/", "sql/exec/", "sql/routine/")
CONVERTERS = {"sql/expr/operand.c", "sql/expr/cast.c", "sql/function/date_args.c"}
RAW_CONVERSION = calls_of("value_truth value_bits value_to_int value_to_uint value_to_double value_to_decimal")
LENIENT_WARNING = re.compile(r"\bdiagnostics_warn\w*\([^;]*\bER_(TRUNCATED_WRONG_VALUE|WARN_DATA_OUT_OF_RANGE|DIVISION_BY_ZERO|"
                             r"INVALID_JSON_VALUE_FOR_CAST|DATETIME_FUNCTION_OVERFLOW|WRONG_VALUE_FOR_TYPE)")

# All of storage/ reads these fields, but only the named file may write them.
PARTS = {"storage/state/times.h": re.compile(r"\btimes(?:\.|->)\w+\s*(?:[-+|&]?=(?!=)|\+\+|--)"),
         "storage/shard/shard_service.c": re.compile(r"\bshard->horizon\w*(?:\.\w+)?\s*(?:[-+|&]?=(?!=)|\+\+|--)")}

# A rule of one file: " *   (REDO-1) Lsns grow by one." in an essay, REDO-1 wherever it is cited.
LABEL = re.compile(r"(?<![\w-])([A-Z][A-Z0-9]*(?:-[A-Z][A-Z0-9]*)*)-(\d+)(?![\w-])")
LABEL_DEFINED = re.compile(r"^ \*  +\(([A-Z][A-Z0-9-]*-\d+)\) ", re.MULTILINE)
LABEL_NAMELESS = re.compile(r"(^ \*  +)?\(([A-Z]{1,3}\d{1,2})\)", re.MULTILINE)  # unless docs/internals/protocol/ has it
STANDARDS = {"AES", "CRC", "HMAC-SHA", "P", "SHA", "UCS", "UTF"}  # look like labels and are none

# In a document: `storage/log/redo.c` (`redo_append`, `redo_flush`).
CITED = re.compile(r"`(\w\w+/[\w/]+\.[chy])`(?:\s*\(((?:`\w+`,?\s*)+)\))?")

Finding = namedtuple("Finding", "path line rule text")
Function = namedtuple("Function", "name head parameters first last body_first is_static")
Prototype = namedtuple("Prototype", "name head parameters line")

# --------------------------------------------------------------------------------------------------
# The scanner


def blank(match):
    return prose.blank(match[0])


DIRECTIVE = re.compile(r"^[ \t]*#(?:[^\n]*\\\n)*[^\n]*", re.MULTILINE)
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"\n]+)[>"]', re.MULTILINE)
CONDITIONAL = re.compile(r"^[ \t]*#[ \t]*(if|ifdef|ifndef|elif|else)\b", re.MULTILINE)


class Source:
    """One C file. `code` is its text without comments and strings, and `bare` also lacks the directives.
    All three texts have the same length, so a place in one is the same place in the others."""

    def __init__(self, path, text):
        self.path, self.text = path, text
        self.directory = path.split("/")[0]
        self.is_header = path.endswith(".h")
        self.code = COMMENT_OR_STRING.sub(blank, text)
        self.bare = DIRECTIVE.sub(blank, self.code)
        self.functions, self.prototypes = [], []
        self.scan()

    def line(self, place):
        return self.text.count("\n", 0, place) + 1

    def scan(self):
        """Splits the file at its outermost semicolons and braces, and records functions and prototypes."""
        depth, start, body = 0, 0, 0
        for match in re.finditer(r"[{};]", self.bare):
            place, mark = match.start(), match.group(0)
            if mark == "{":
                if depth == 0:
                    body = place
                depth += 1
            elif mark == "}":
                depth -= 1
                if depth == 0:
                    self.add_function(start, body, place)
                    if self.bare[start:body].rstrip().endswith(")"):
                        start = place + 1
            elif depth == 0:
                self.add_prototype(start, place)
                start = place + 1

    def signature(self, start, end):
        """(name, head before the name, parameters) when the text ends like a function's, else None."""
        text = re.sub(r"(PRINTF_LIKE|__attribute__)\s*\((?:[^()]|\([^()]*\))*\)\s*$", "",
                      self.bare[start:end].rstrip())
        if not text.endswith(")") or "=" in text.split("(")[0]:
            return None
        depth, at = 0, len(text)
        while at > 0:
            at -= 1
            depth += {")": 1, "(": -1}.get(text[at], 0)
            if depth == 0:
                break
        name = re.search(r"\b(\w+)\s*$", text[:at])
        if name is None:
            return None
        return name.group(1), text[:name.start()], split_parameters(text[at + 1:-1])

    def add_function(self, start, body, end):
        signature = self.signature(start, body)
        if signature is None:
            return
        name, head, parameters = signature
        first = self.first_word(start, body)
        self.functions.append(Function(name, head, parameters, self.line(first), self.line(end),
                                       self.line(body), "static" in head.split()))

    def add_prototype(self, start, end):
        signature = self.signature(start, end)
        if signature is None or not signature[1].strip() or "typedef" in signature[1]:
            return
        name, head, parameters = signature
        self.prototypes.append(Prototype(name, head, parameters, self.line(self.first_word(start, end))))

    def first_word(self, start, end):
        """Where the declaration begins, after macro calls that stand alone on their lines."""
        alone = re.finditer(r"^\w+\([^;{}]*?\)[ \t]*\n(?=\s*\w)", self.bare[start:end], re.MULTILINE)
        start = max([start] + [start + match.end() for match in alone])
        text = self.bare[start:end]
        return start + len(text) - len(text.lstrip())


def split_parameters(text):
    """The parameters between the parentheses, commas inside inner ones left alone."""
    parts, depth, part = [], 0, ""
    for char in text:
        depth += {"(": 1, ")": -1}.get(char, 0)
        if char == "," and depth == 0:
            parts.append(part)
            part = ""
        else:
            part += char
    parts.append(part)
    parts = [" ".join(part.split()) for part in parts]
    return [] if parts in ([""], ["void"]) else parts


# --------------------------------------------------------------------------------------------------
# The table


def read_table(text):
    """Returns {directory: (directories it may include, names of libraries)} from the tables in MODULES.
    A module, such as sql/parse, has the modules of its own directory that it may include."""
    rows = re.findall(r"^\| ([\w/]+)/ \| ([^|]+?) \|", text, re.MULTILINE)
    directories = {name for name, _ in rows if "/" not in name}
    table = {}
    for name, may in rows:
        first, _, rest = may.partition(";")
        libraries = {part.strip() for part in rest.split(",") if part.strip()}
        parent = name.partition("/")[0]
        if first.startswith("those above"):
            above = {module for module in table if module.startswith(parent + "/")}
            table[name] = (above, table[parent][1])
        elif name != parent:
            beside = {module for module, _ in rows if module.startswith(parent + "/")} | {parent}
            named = {f"{parent}/{word}" for word in re.findall(r"\w+", first)} | set(re.findall(r"\w+", first))
            table[name] = (named & beside, table[parent][1])
        elif first.startswith("all"):
            excepted = set(re.findall(r"\w+", first.partition("but")[2]))
            table[name] = (directories - excepted - {name}, libraries)
        else:
            table[name] = (set(re.findall(r"\w+", first)) & directories - {name}, libraries)
    return table


@functools.cache
def public_headers(directory):
    """Returns the patterns of the headers that MODULES offers to the directory."""
    if directory in {"tests", "bench"}:
        return ["*"]
    rows = re.findall(r"^\| (`[^|]+) \| ([^|]+?) \|", load(MODULES), re.MULTILINE)
    return [pattern for headers, users in rows if users == "all" or directory in users.split(", ")
            for pattern in re.findall(r"`([^`]+)`", headers)]


# --------------------------------------------------------------------------------------------------
# The rules of one file


def check_library(source, header, libraries):
    if header in C_HEADERS or C_HEADER_PATTERN.match(header):
        return
    if source.directory == "tests" and header.startswith("criterion/"):
        return
    if not any(LIBRARY_HEADERS[name].match(header) for name in libraries if name in LIBRARY_HEADERS):
        yield "library", f"<{header}> in {source.directory}/"


def module_of(path, table):
    """A folder that the table does not name is a part of the module or directory around it."""
    folder = os.path.dirname(path)
    while folder not in table:
        folder = os.path.dirname(folder)
    return folder


def check_module(source, header, table):
    """An include within one directory: from module to module."""
    own, module = module_of(source.path, table), module_of(header, table)
    if module == own or header == f"{source.directory}/{source.directory}.h":
        return
    if own == source.directory:
        return  # above all its modules
    if module not in table[own][0]:
        yield "arrow", f"{own}/ may not include {module}/"
    elif header.endswith("private.h") and module != source.directory:
        yield "private", f'"{header}"'


def check_arrow(source, header, table):
    target = header.split("/")[0]
    if target not in table[source.directory][0]:
        yield "arrow", f"{source.directory}/ may not include {target}/"
    elif any(source.path.startswith(own) and barred.match(header) for own, barred in NARROWED.items()):
        yield "arrow", f'"{header}"'
    elif header != f"{target}/{target}.h" and not any(fnmatch.fnmatch(header, public) for public in public_headers(source.directory)):
        yield "private", f'"{header}"'


@functools.cache
def includes_of(header):
    if not os.path.exists(os.path.join(ROOT, header)):
        return []  # The build generates it.
    return [name for quote, name in INCLUDE.findall(load(header)) if quote == '"']


def check_reach(source, header):
    """Searches the includes of `header` breadth-first, and reports the shortest chain to a barred header."""
    barred = UNREACHABLE.get(source.directory)
    chains, seen = [[header]] if barred else [], {header}
    for chain in chains:
        if chain[-1] in barred:
            yield "reach", " -> ".join(chain)
            return
        chains += [chain + [name] for name in includes_of(chain[-1]) if name not in seen]
        seen.update(includes_of(chain[-1]))


def check_includes(source, table):
    libraries = table[source.directory][1]
    for match in INCLUDE.finditer(source.text):
        quote, header = match.groups()
        target = header.split("/")[0]
        if quote == "<":
            found_here = check_library(source, header, libraries)
        elif "/" not in header or target not in table:
            found_here = [("root", f'"{header}"')]
        elif target == source.directory:
            found_here = check_module(source, header, table)
        else:
            found_here = [*check_arrow(source, header, table), *check_reach(source, header)]
        for rule, text in found_here:
            yield source.line(match.start()), rule, text


def check_parameters(source, name, parameters, line):
    if len(parameters) > PARAMETERS_MAX and "shape fixed by" not in " ".join(source.text.splitlines()[:line - 1][-5:]):
        yield line, "parameters", f"{name} has {len(parameters)}"
    for parameter in parameters:
        if re.fullmatch(r"(const )?(bool|_Bool)( \w+)?", parameter):
            yield line, "bool", f"{name}: {parameter}"


def check_functions(source):
    for function in source.functions:
        lines = function.last - function.first + 1
        if lines > FUNCTION_LINES_MAX:
            yield function.first, "function-size", f"{function.name} has {lines}"
        yield from check_parameters(source, function.name, function.parameters, function.first)
    for prototype in source.prototypes:
        yield from check_parameters(source, prototype.name, prototype.parameters, prototype.line)
    for match in CONDITIONAL.finditer(source.code):
        line = source.line(match.start())
        if any(f.body_first < line < f.last for f in source.functions):
            yield line, "if", match.group(0).strip()


def check_must_use(source):
    if not source.is_header:
        return
    inline = [(f.name, f.head, f.first) for f in source.functions]
    declared = [(p.name, p.head, p.line) for p in source.prototypes]
    for name, head, line in inline + declared:
        words = head.split()
        if words[-2:] == ["enum", "status"] and "MUST_USE" not in words:
            yield line, "must-use", name


def check_words(source):
    directory = source.directory
    live = source.path.startswith("tests/live/")
    if directory not in WORLD:
        yield from found(source, "malloc", MALLOC_CALL, source.bare)
        yield from found(source, "world", WORLD_CALL, source.bare)
        yield from found(source, "errno", ERRNO, source.bare)
    if directory not in {"io", "server", "tool", "tests", "bench"}:
        yield from found(source, "threads", THREADS, source.code)
        yield from found(source, "threads", THREAD_HEADER, source.text)
    if directory == "tests" and not live:
        yield from found(source, "sleep", SLEEP_CALL, source.bare)
    if source.path != "sql/session/memory.c":
        yield from found(source, "charged", UNCHARGED, source.bare)
    if source.path.startswith(EVALUATORS):
        yield from found(source, "conversion", LENIENT_WARNING, source.bare)
        if source.path not in CONVERTERS:
            yield from found(source, "conversion", RAW_CONVERSION, source.bare)
    yield from found(source, "typedef", TYPEDEF, source.bare)
    yield from found(source, "later", LATER, source.text)
    for part, written in PARTS.items():
        if source.directory == "storage" and source.path != part:
            yield from found(source, "writes", written, source.bare)


def found(source, rule, pattern, text):
    for match in pattern.finditer(text):
        yield source.line(match.start()), rule, match.group(0).strip()


def check_file(source):
    lines = source.text.count("\n")
    if lines > FILE_LINES_MAX:
        yield lines, "file-size", f"{lines} lines"
    if source.directory != "tests" and not source.text.startswith("/*"):
        yield 1, "essay", source.path
    yield from check_columns(source.text)


def check_columns(text):
    for number, line in enumerate(text.splitlines(), 1):
        if len(line) > COLUMNS_MAX:
            yield number, "columns", f"{len(line)}"


def check_source(source, table):
    """The findings of all rules that look at one file."""
    checks = [check_file(source), check_includes(source, table), check_functions(source),
              check_must_use(source), check_words(source)]
    return [Finding(source.path, *finding) for check in checks for finding in check]


# --------------------------------------------------------------------------------------------------
# The rules of the tree


def check_labels(texts):
    """Findings in {path: text}: every label that a comment or document cites is defined once."""
    core = {rule for path, text in texts.items() if path.startswith(prose.PROTOCOL)
            for rule in prose.RULE_HEADING.findall(text)}
    defined, cited = {}, []
    for path, text in texts.items():
        name = label_name(path)
        for match in LABEL_NAMELESS.finditer("" if path.endswith(".md") else text):
            is_definition = match.group(1) and text[match.end()] == " "
            if is_definition or match.group(2) not in core:
                yield Finding(path, line_of(text, match.start()), "label", f"{match.group(2)} says no file")
        for match in LABEL_DEFINED.finditer(text):
            label, line = match.group(1), line_of(text, match.start())
            stem = label.rpartition("-")[0].removeprefix(name.partition("-")[0] + "-")
            if not f"-{name}".endswith("-" + stem):
                yield Finding(path, line, "label", f"{label} is named after another file")
            if label in defined:
                yield Finding(path, line, "label", f"{label} is defined in {defined[label]}, too")
            defined[label] = path
        comments = [text] if path.endswith(".md") else [
            match.group(0) for match in COMMENT_OR_STRING.finditer(text) if match.group(0)[0] == "/"]
        cited += [(path, match.group(0)) for comment in comments for match in LABEL.finditer(comment)
                  if match.group(1) not in STANDARDS]
    for path, label in sorted(set(cited)):
        if label not in defined:
            line = line_of(texts[path], texts[path].index(label))
            yield Finding(path, line, "label", f"{label} is defined nowhere")


def check_tags(sources):
    """Checks that no two headers define the same tag. A tag in a .c file is local to that file."""
    defined = {}
    for source in sources:
        for match in TAG_DEFINED.finditer(source.bare if source.is_header else ""):
            tag = match.group(1) or match.group(2)
            if defined.setdefault(tag, source.path) != source.path:
                yield Finding(source.path, source.line(match.start()), "tag", f"{tag} is defined in {defined[tag]}, too")


def check_folders(paths):
    """Checks the number of files in each folder that has C files."""
    counts = Counter(map(os.path.dirname, paths))
    for folder in sorted({os.path.dirname(path) for path in paths if path.endswith((".c", ".h"))}):
        if counts[folder] > FOLDER_FILES_MAX:
            yield Finding(folder, 1, "folder-size", f"{counts[folder]} files")


def check_cited(texts):
    """Checks that each file that a document cites exists, and contains the functions cited with it."""
    for path, text in texts.items():
        for match in CITED.finditer(text):
            file, names = match.groups()
            line = line_of(text, match.start())
            beside = os.path.join(os.path.dirname(path), file)  # A README may name files from its own folder.
            if os.path.exists(os.path.join(ROOT, beside)):
                file = beside
            if not os.path.exists(os.path.join(ROOT, file)):
                yield Finding(path, line, "cited", file)
                continue
            words = set(re.findall(r"\w+", load(file)))
            for name in re.findall(r"\w+", names or ""):
                if name not in words:
                    yield Finding(path, line, "cited", f"{name} is not in {file}")


def label_name(path):
    """Returns STORAGE-LOG-REDO-START for storage/log/redo_start.c. A label uses a suffix of this name,
    which the directory's name may precede."""
    parts = re.sub(r"[/_]private$", "", os.path.splitext(path)[0]).upper().replace("_", "-").split("/")
    return "-".join(part for at, part in enumerate(parts) if at == 0 or part != parts[at - 1])


def line_of(text, place):
    return text.count("\n", 0, place) + 1


def compile_alone(header):
    """The first error of a header on its own, or None."""
    command = ["gcc", "-std=gnu17", "-D_GNU_SOURCE", "-I.", "-I/usr/include/lua5.1", "-fsyntax-only", "-x", "c"]
    for build in ("build", "build-asan"):  # headers that the build generates
        if os.path.isdir(os.path.join(ROOT, build)):
            command.append(f"-I{build}")
    result = subprocess.run(command + [header], cwd=ROOT, capture_output=True, text=True, check=False)
    if result.returncode == 0:
        return None
    errors = [line for line in result.stderr.splitlines() if "error" in line]
    return Finding(header, 1, "header-alone", errors[0] if errors else "does not compile")


def check_headers(headers):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return [finding for finding in pool.map(compile_alone, headers) if finding]


def tree_files(table):
    """The C files of the directories in the table, fixtures left out, in order."""
    for directory in sorted(name for name in table if "/" not in name):
        for base, inner, names in os.walk(os.path.join(ROOT, directory)):
            inner[:] = sorted(d for d in inner if d != "node_modules")
            relative = os.path.relpath(base, ROOT)
            if relative == "tests/lint/fixtures":
                inner[:] = []
                continue
            for name in sorted(names):
                if name.endswith((".c", ".h", ".y")):
                    yield f"{relative}/{name}"


def load(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def check_tree(directories):
    table = read_table(load(MODULES))
    inside = tuple(directory.rstrip("/") + "/" for directory in directories) or ("",)
    paths = [path for path in tree_files(table) if path.startswith(inside)]
    sources, findings, grammars = [], [], {}
    for path in paths:
        if path.endswith(".y"):  # a grammar is not C; its size and words are checked
            text = load(path)
            if text.count("\n") > FILE_LINES_MAX:
                findings.append(Finding(path, 1, "file-size", "more than 1000 lines"))
            comments = "\n".join(line if re.match(r"/\*| \*", line) else "" for line in text.splitlines())
            findings += [Finding(path, *finding) for finding in check_columns(comments)]
            grammars[path] = text
            continue
        source = Source(path, load(path))
        sources.append(source)
        findings += check_source(source, table)
    # The build already compiles a header alone if a C file includes it first.
    first = {match[2] for s in sources if not s.is_header and (match := INCLUDE.search(s.text))}
    headers = [s.path for s in sources if s.is_header and s.path not in first]
    findings += check_headers(headers)
    findings += check_tags(sources)
    checker = prose.Checker()
    for path in checker.paths:
        if path.startswith(inside) and prose.has_prose(path):
            findings += [Finding(path, *finding) for finding in checker.check(path, load(path))]
    if not directories:  # a rule may be cited from anywhere
        documents = {path: load(path) for path in checker.paths if path.endswith(".md") and prose.has_prose(path)}
        findings += check_labels({source.path: source.text for source in sources} | grammars | documents)
        findings += check_cited(documents)
        findings += check_folders(checker.paths)
    for finding in sorted(findings):
        print(f"{finding.path}:{finding.line}: {finding.rule}: {finding.text}")
    used = {finding.rule for finding in findings}
    for rule in sorted(used):
        print(f"{rule}: {RULES[rule]}")
    functions = sum(len(s.functions) for s in sources)
    print(f"tidy: {len(sources)} files, {functions} functions, {len(headers)} headers alone, "
          f"{len(findings)} findings")
    return not findings


# --------------------------------------------------------------------------------------------------
# The fixtures: tests/lint/fixtures/*.c begin with a line "as <path>: <rule>..." saying where the file would be and
# which rules it breaks, each named as often as it is broken.


def self_test():
    table = read_table(load(MODULES))
    checker = prose.Checker()
    passed, failed, covered = 0, 0, set()
    directory = os.path.join(ROOT, "tests/lint/fixtures")
    for name in sorted(os.listdir(directory)):
        text = load(f"tests/lint/fixtures/{name}")
        path, expected = re.match(r"/[/*] as (\S+):([^*\n]*)", text).groups()
        expected = sorted(expected.split())
        covered.update(expected)
        findings = [] if path.endswith(".md") else check_source(Source(path, text), table)
        findings += [Finding(path, *finding) for finding in checker.check(path, text.replace(f"as {path}:", "as", 1))]
        if "label" in expected:
            findings += check_labels({path: text})
        if "tag" in expected:
            included = [Source(header, load(header)) for _, header in INCLUDE.findall(text)]
            findings += check_tags([*included, Source(path, text)])
        if "cited" in expected:
            findings += check_cited({path: text})
        if "header-alone" in expected:
            findings += check_headers([f"tests/lint/fixtures/{name}"])
        if sorted(f.rule for f in findings) == expected:
            passed += 1
            continue
        failed += 1
        print(f"tests/lint/fixtures/{name}: expected {expected}, found {sorted(findings)}")
    for rule in sorted(set(RULES) - covered - {"file-size", "folder-size"}):
        failed += 1
        print(f"no fixture breaks {rule}")
    long_file = Source("row/long.c", "/* long */\n" + "\n" * FILE_LINES_MAX)
    full_folder = [f"row/{number}.h" for number in range(FOLDER_FILES_MAX + 1)]
    if [f.rule for f in (*check_source(long_file, table), *check_folders(full_folder))] == ["file-size", "folder-size"]:
        passed += 1
    else:
        failed += 1
        print("a long file or a full folder is not found")
    print(f"{passed} passed, {failed} failed")
    return failed == 0


if __name__ == "__main__":
    sys.exit(0 if (self_test() if "--self-test" in sys.argv else check_tree(sys.argv[1:])) else 1)
