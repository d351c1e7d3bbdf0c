"""The rules of tidy.py for words: retired terms, titles, cited rules, links and cited files.

Each check takes a path and its text, and yields (place in the text, rule, what was found).
CONTRIBUTING.md explains the style that these rules guard.
"""
import functools
import os
import pathlib
import re

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROTOCOL = "docs/internals/protocol/"
RULE_HEADING = re.compile(r"^## (\w+):", re.MULTILINE)
GENERATED = {"sql/parse/grammar.h"}

RULES = {
    "retired": "a private word that a standard term has replaced",
    "term": "a word of the code in a page for users; docs/internals/glossary.md has the users' words",
    "question": "the title of a file or of a section is a question; state what the thing is",
    "rule": f"a cited rule, such as T3, that {PROTOCOL} does not define",
    "link": "a link or a path that leads to no file, or to no heading of that file",
    "conflict": "the marker of an unresolved merge conflict",
}

# These words are refused in names, comments, messages and documents.
RETIRED = {
    r"vouch(?:e[sd]|ing)?": "leader check",
    r"pledge[sd]?": "promise",
    r"life[ _]pages?": "liveness page",
    r"unlist(?:s|ing)?": "remove from the in-sync set",
    r"(?:gives?|giving|gave|given)[ _]way": "yield",
    r"fellows?": "SQL peer",
    r"doors?": "shared listener",
    r"keepers?": "supervisor",
    r"referrers?": "child key",
    r"sieve[sd]?": "Bloom filter",
    r"squeez(?:e[sd]?|ing)": "compress",
    r"shelf|shelves": "copy-on-write map",
    r"realms?(?!=)": "test cluster",  # HTTP's challenge has a parameter of this name.
    r"towns?": "simulated cluster",
    r"talkers?": "SQL client",
    r"askers?|(?:an|struct) ask": "RPC, request or requester",
    r"long[ _]bars?": "long test",
    r"take-overs?": "failover",
    r"estrange(?:d|ment)": "cut off",
}
# These are ordinary English in a sentence, so they are refused only in names below these folders.
RETIRED_NAMES = [
    ("", r"efforts?", "work_budget"),
    ("", r"lengthy|paced", "yielding"),
    ("", r"stored_tables?", "physical_table"),
    ("", r"table_successor", "table_shadow"),
    ("", r"consult(?:ed|ation)?", "peer_query"),
    ("", r"(?<!config_)store_(?:op|pair|done)", "config_store_*"),
    ("cluster/", r"asks?|asking", "rpc or request"),
    ("cluster/", r"endings?", "committer"),
    ("meta/", r"matters?", "pending_request"),
    ("meta/", r"(?:re)?shapes?", "rebalance"),
    ("meta/", r"verdicts?", "action or directory_check"),
    ("meta/", r"surveys?", "inventory or summary"),
    ("meta/job/", r"successors?", "shadow"),
    (("server/", "tool/"), r"life|lives", "liveness"),
    ("server/driver/", r"letters?", "local_message"),
    ("storage/", r"proofs?", "leader_check"),
    ("storage/", r"deletions?", "tombstone"),
    ("storage/", r"census(?:es)?", "count_scan"),
    ("storage/", r"at_rest|rest(?:s|ed|ing|_us)", "quiescent or backoff"),
    ("storage/", r"stand_ins?", "proxy"),
    ("storage/", r"hasten(?:ed)?", "sync_early"),
    ("storage/", r"wish(?:es)?", "request"),
    ("storage/replica/", r"listed", "in_sync"),
    ("sql/exec/", r"asking|asked|answered", "outer_batch, lookup_keys or lookup_result"),
    ("sql/plan/join", r"units?|ways?|shares?", "relation, join_path or selectivity"),
]

# These are refused in the pages for users, outside code. Only some uses of "backup" surely mean a replica.
USERS_PAGE = re.compile(r"(?:README|SECURITY)\.md|docs/(?!internals/).*\.md")
INTERNAL_TERMS = {
    r"(?<!kubernetes )(?<!numa )nodes?(?!\s+groups?|\.js|-redis)": "daemon or host",
    r"backup\s+replicas?|(?:in-sync|primary\s+and\s+(?:a|its|the))\s+backups?|primary-backup|promot\w+\s+(?:a|the)\s+backup": "secondary",
}
CODE_OR_TARGET = re.compile(r"`[^`]*`|\]\([^)\s]+\)|<!--.*?-->", re.DOTALL)

COMMENT_OR_STRING = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)
FENCED_BLOCK = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
C_SUFFIXES = (".c", ".h", ".y", ".def", ".S")

# A rule is cited as (T3), (X4, R1) or "rule D2". Two letters, as in (ST1), name no rule at all.
RULE_CITATION = re.compile(r"(?:(?<![\w)\]])\(|\brules? |(?<=\d), )([TXRDVH]\d{1,2}|S[A-Z]\d)(?=[),;:. ])")
LINK = re.compile(r"\]\(([^)\s]+)\)")
PATH = re.compile(r"(?<![\w/.<>*{}$-])((?:[a-z_]+/)+[\w.-]*\w\.(?:c|h|y|def|py|sh|md|test))(?![\w*])")


def word(pattern):
    """Matches the pattern as a whole word, or as a part of a name between underscores."""
    return re.compile(rf"(?<![A-Za-z0-9])(?:{pattern})(?![A-Za-z0-9])", re.IGNORECASE)


def find_words(pattern, text, lower_text):
    """Finds word(pattern). A plain search is many times faster, so it first rules out most files."""
    return word(pattern).finditer(text) if re.search(pattern, lower_text) else ()


def blank(text):
    return "\n".join([" " * len(line) for line in text.split("\n")])


def blank_matches(pattern, text, keep=lambda found: False):
    """Returns the text with spaces in place of the matches, so that places stay the same."""
    return pattern.sub(lambda match: match[0] if keep(match[0]) else blank(match[0]), text)


@functools.lru_cache(maxsize=1)
def comments_of(path, text):
    """Returns the text with everything blanked that is not prose."""
    if path.endswith(".md"):
        return text
    if path.endswith(C_SUFFIXES):
        spans = [match.span() for match in COMMENT_OR_STRING.finditer(text) if match[0][0] == "/"]
    else:
        spans = [match.span() for match in re.finditer(r'(?:^|(?<= ))# [^\n]*|^ *""".*?"""', text, re.MULTILINE | re.DOTALL)]
    pieces, end = [], 0
    for first, last in spans:
        pieces += [blank(text[end:first]), text[first:last]]
        end = last
    return "".join(pieces)


def check_retired(path, text):
    if path.endswith(".test"):  # The data of a test may hold any word.
        text = comments_of(path, text)
    elif path.startswith("tests/") and path.endswith(C_SUFFIXES):
        text = blank_matches(COMMENT_OR_STRING, text, keep=lambda found: found[0] == "/")
    elif path == "CHANGELOG.md":  # It has to quote the old name of something that was renamed.
        text = blank_matches(re.compile(r"`[^`\n]*`"), text)
    lower_text = text.lower()
    for pattern, term in RETIRED.items():
        for match in find_words(pattern, text, lower_text):
            yield match.start(), "retired", f'"{match[0]}": write "{term}"'
    if not path.endswith(C_SUFFIXES):
        return
    code = blank_matches(COMMENT_OR_STRING, text)
    for folder, pattern, term in RETIRED_NAMES:
        for match in find_words(pattern, code, lower_text) if path.startswith(folder) else ():
            yield match.start(), "retired", f'"{match[0]}" in a name: write {term}'


def check_terms(path, text):
    if not USERS_PAGE.fullmatch(path):
        return
    text = blank_matches(CODE_OR_TARGET, blank_matches(FENCED_BLOCK, text))
    for pattern, term in INTERNAL_TERMS.items():
        for match in word(pattern).finditer(text):
            yield match.start(), "term", f'"{" ".join(match[0].split())}": write "{term}"'


def headings_of(text):
    return re.finditer(r"^#+ (.*)", blank_matches(FENCED_BLOCK, text), re.MULTILINE)


def check_titles(path, text):
    if path.endswith(".md"):
        titles = [match for match in headings_of(text) if match[1].rstrip().endswith("?")]
    else:  # The title is the first sentence of the first comment.
        titles = [re.match(r"(?:#![^\n]*\n)?(?:(?![.?](?:\s|\"|$)|\n\n|\n \*\n|\*/).)*?\w\?(?=\s|\"|$)", text, re.DOTALL)]
        titles = titles if text.startswith(("/*", "#", '"""')) else []
    for match in filter(None, titles):
        yield match.start(), "question", " ".join(match[0].split())[-70:]


def check_rules(path, text, defined):
    for match in RULE_CITATION.finditer(comments_of(path, text)):
        if match[1] not in defined:
            yield match.start(), "rule", match[1]


@functools.cache
def anchors_of(path):
    """Returns the fragments that link to the headings of a page, as GitHub derives them."""
    with open(path, encoding="utf-8") as file:
        return {re.sub(r"[^\w -]", "", match[1].strip().lower()).replace(" ", "-") for match in headings_of(file.read())}


def check_links(path, text):
    own = os.path.join(ROOT, path)
    for match in LINK.finditer(blank_matches(FENCED_BLOCK, text) if path.endswith(".md") else ""):
        name, _, anchor = match[1].partition("#")
        target = os.path.join(os.path.dirname(own), name) if name else own
        if "://" not in name and (not os.path.exists(target) or anchor and anchor not in anchors_of(target)):
            yield match.start(), "link", match[1]


def check_paths(path, text, tails):
    """A path may leave out leading folders, as in plan/join.c. An example may name a file to be created."""
    prose = blank_matches(FENCED_BLOCK, text) if path.endswith(".md") else comments_of(path, text)
    for match in PATH.finditer(prose):
        if match[1] not in tails and not re.search(r"\b(?:new file|[Cc]reate) `?$", prose[:match.start()][-12:]):
            yield match.start(), "link", match[1]


def check_conflicts(text):
    for match in re.finditer(r"\n(?:<{7}|>{7}) ", text):
        yield match.end(), "conflict", match[0].strip()


def tree_paths():
    """Returns the paths of all files that the project wrote, in order."""
    paths = []
    for base, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if name not in (".git", "node_modules", "__pycache__", ".pytest_cache")
                      and not (base == ROOT and name.startswith(("build", "tessera-data")))]
        paths += [os.path.relpath(os.path.join(base, name), ROOT) for name in names]
    return sorted(paths)


def has_prose(path):
    if path.startswith("tests/lint/fixtures/") or path == "tests/lint/prose.py":  # These name the retired words.
        return False
    return path.endswith((*C_SUFFIXES, ".md", ".py", ".sh", ".test", ".cnf", "meson.build")) or path in ("runtests", "quickstart")


class Checker:
    """Holds what the checks need to know of the whole tree."""

    def __init__(self):
        self.paths = tree_paths()
        self.tails = {path.split("/", skipped)[-1] for path in self.paths for skipped in range(path.count("/"))} | GENERATED
        self.rules = {rule for page in pathlib.Path(ROOT, PROTOCOL).glob("*.md")
                      for rule in RULE_HEADING.findall(page.read_text(encoding="utf-8"))}

    def check(self, path, text):
        """Returns (line, rule, what was found) for one file."""
        checks = (check_retired(path, text), check_terms(path, text), check_titles(path, text), check_rules(path, text, self.rules),
                  check_links(path, text), check_paths(path, text, self.tails), check_conflicts(text))
        return [(text.count("\n", 0, place) + 1, rule, found) for check in checks for place, rule, found in check]
