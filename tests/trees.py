"""Names the parts of the source tree on which a test depends, and computes their digest.

`./runtests --release` stores each result under that digest. A result therefore survives every commit that changes only other
files. No digest covers a document or the fixtures of a release, because CI checks those on every commit.

A part is a tuple of git's pathspecs (gitglossary(7)). A digest covers the files of the work tree, whether they are committed or not.
"""
import functools
import glob
import hashlib
import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[1]
EXCLUDE = ":(exclude)"
NO_DOCUMENTS = EXCLUDE + "*.md"

PRODUCT = tuple(line for line in (ROOT / "etc/build/product.txt").read_text().splitlines() if line and not line.startswith("#"))
# These folders store and replicate the data. The soak test and the upgrade take too long to repeat after any other fix.
# The version belongs here, because the next release must upgrade from this one.
STORAGE_CORE = ("base/version.h", "cluster", "io", "meta", "storage", "wire", NO_DOCUMENTS)
# The release ships these files beside the programs, and some live tests run them.
SHIPPED = ("quickstart", "etc/build/common.sh", "etc/build/data_directory.sh", "etc/container", "etc/monitoring", "etc/sample.sql",
           "etc/tessera.bash", "etc/tessera.cnf", "examples", NO_DOCUMENTS)
PACKAGING = ("debian", "etc/build/release", "etc/build/tarball", NO_DOCUMENTS)
# Any live test may use these files. A file of tests and a list of known differences count only for the entries that read them.
TEST_LIBRARY = ("tests/live", "tests/differential", "tests/sql", "tests/releases/newer", "sim/workload/*.def", "tests/unit/sql/*.def", NO_DOCUMENTS,
                *(EXCLUDE + pattern for pattern in ("tests/live/meson.build", ":(glob)tests/live/*/test_*.py", "*.known")))

IMPORT = re.compile(r"^\s*(?:from|import) ([\w.]+)|import_from\(\"releases\", \"(\w+)\"", re.MULTILINE)
# Modules are imported from these folders, and from that of the importing file. TEST_LIBRARY covers the other modules.
MODULE_FOLDERS = ("tests/live", "tests/releases")


def git(*arguments):
    return subprocess.run(["git", "--no-optional-locks", *arguments], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def listed(pathspecs):
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *pathspecs) if pathspecs else ""
    return set(filter(None, names.split("\0")))


def files(*parts):
    """Returns the paths of the parts' files. The exclusions are subtracted here, because `git ls-files` of Debian 12 lists
    nothing if an exclusion is shorter than the prefix that the other pathspecs share."""
    names = set()
    for part in parts:
        excluded = [spec.removeprefix(EXCLUDE) for spec in part if spec.startswith(EXCLUDE)]
        names |= listed([spec for spec in part if not spec.startswith(EXCLUDE)]) - listed(excluded)
    return {ROOT / name for name in names}


def uncommitted(*parts):
    """Returns the names of the parts' files that differ from the last commit."""
    return sorted({line[3:] for part in parts for line in git("status", "--porcelain", "--", *part).splitlines()})


@functools.cache
def imported_files(path, _modified_ns):
    names = {(match[1] or match[2]).replace(".", "/") + ".py" for match in IMPORT.finditer(path.read_text(encoding="utf8"))}
    folders = (path.parent, *(ROOT / folder for folder in MODULE_FOLDERS))
    return [folder / name for folder in folders for name in names if os.path.isfile(f"{folder}/{name}")]


def own_files(scripts):
    """Returns the scripts, the modules that they import directly or indirectly, and the statements and lists beside all of these."""
    found, waiting = set(), list(scripts)
    while waiting:
        if (path := waiting.pop()) not in found and path.is_file():
            found.add(path)
            waiting += imported_files(path, path.stat().st_mtime_ns)
    folders = {path.parent for path in found}
    return found | {pathlib.Path(name) for folder in folders for pattern in ("*.txt", "*.known", "../*.known")
                    for name in map(os.path.normpath, glob.glob(f"{glob.escape(str(folder))}/{pattern}"))}


@functools.cache
def file_digest(path, _modified_ns, is_executable):
    return hashlib.sha256(path.read_bytes() + bytes([is_executable])).digest()


def digest(paths):
    """Returns a digest of the names, the contents and the executable bits of those files that exist."""
    total = hashlib.sha256()
    for name in sorted(map(str, paths)):
        if os.path.isfile(name):
            status = os.stat(name)
            total.update(os.fsencode(name.removeprefix(str(ROOT))) + b"\0")
            total.update(file_digest(pathlib.Path(name), status.st_mtime_ns, bool(status.st_mode & 0o100)))
    return total.hexdigest()[:16]
