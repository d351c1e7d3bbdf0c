"""Builds the files of a release and the programs of the last one, and installs programs as a package manager does.

OLD and NEW both come from this tree. The newer one is tests/releases/newer.
"""
import collections
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys

from live import BUILD, CACHE, ROOT, expect, import_from, output_of

OLD, NEW = os.path.join(BUILD, "bin"), os.path.join(BUILD, "tests", "releases", "newer")
# The programs of this tree read LOWEST_LEVEL to FORMAT_LEVEL, and a new cluster has the latter.
LOWEST_LEVEL, *_, RUNNING_LEVEL_MIN, FORMAT_LEVEL = map(int, re.findall(r"define FORMAT_LEVEL\w* (\d+)", pathlib.Path(ROOT, "base/format_level.h").read_text()))
NEW_LEVEL = FORMAT_LEVEL + 1
NAMES = ("tessera", "tessera-metad", "tessera-spatial", "tessera-sqld", "tessera-stored", "tessera-streamd")


def skip(reason):
    """Ends a long test."""
    print(f"skipped, because {reason}\n0 passed, 0 failed")
    sys.exit(0)


def release_file(pattern):
    """Returns the one file of etc/build/release that matches. The files are in the directory that the environment variable
    RELEASE names. By default they are those of the last commit, which are built if they do not exist."""
    directory = os.environ.get("RELEASE")
    if directory is None:
        if os.geteuid() != 0 or "=bookworm" not in pathlib.Path("/etc/os-release").read_text():
            skip("etc/build/release needs root on Debian 12, and RELEASE names no directory with its files")
        directory = f"{ROOT}/build-release/{output_of(['git', 'rev-parse', '--short=12', 'HEAD'], cwd=ROOT).strip()}"
        if not os.path.exists(directory):
            output_of([f"{ROOT}/etc/build/release"], timeout=3600)
    [path] = pathlib.Path(directory).resolve().glob(pattern)
    return str(path)


# `build` has the programs in bin/, and the release's own tests/releases/*.txt. `fixtures` is its folder in this tree.
Release = collections.namedtuple("Release", "version build fixtures")


def git_succeeds(*arguments):
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True).returncode == 0


def find_last_release():
    """Returns the fixtures' folder and the commit of the newest release whose product differs from this tree's.
    Directly after a release, that is the one before it."""
    (trees,) = import_from(".", "trees")
    folders = [path.parent for path in pathlib.Path(ROOT, "tests", "releases").glob("*/commit")]
    for folder in sorted(folders, key=lambda path: [*map(int, path.name.split("."))], reverse=True):
        commit = (folder / "commit").read_text().strip()
        if not re.fullmatch("[0-9a-f]{40}", commit):
            sys.exit(f"{folder}/commit must contain the 40 digits of a commit.")
        if not git_succeeds("merge-base", "--is-ancestor", commit, "HEAD"):
            sys.exit(f"This history lacks {commit}, the commit of release {folder.name}. In a shallow clone, run `git fetch --unshallow`.")
        if changed := output_of(["git", "diff", "--name-only", commit, "--", folder, f":(exclude){folder}/commit"], cwd=ROOT):
            sys.exit(f"These fixtures differ from those of release {folder.name}, which is commit {commit}:\n{changed}")
        if not git_succeeds("diff", "--quiet", commit, "--", *trees.PRODUCT):
            return folder, commit
    sys.exit("No file tests/releases/VERSION/commit names a release that differs from this tree.")


def last_release():
    """Returns a Release. The first caller on a machine builds it with the release's own script, and others wait for that.
    An interrupted build continues."""
    folder, commit = find_last_release()
    build, tree = (pathlib.Path(CACHE, "releases", commit + suffix) for suffix in ("", ".source"))
    build.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{build}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not build.exists():
            print(f"building release {folder.name} into {build}", flush=True)
            if not (tree / "build").exists():
                tree.mkdir(exist_ok=True)
                archive = subprocess.check_output(["git", "-c", "tar.umask=022", "archive", commit], cwd=ROOT)
                subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
            output_of([tree / "quickstart", "--no-start"], timeout=None, env={**os.environ, "CCACHE_NOHASHDIR": "1"})
            name = output_of([tree / "build/bin/tessera", "--version"])
            expect(name.startswith(f"tessera {folder.name} (commit {commit[:12]})"), f"the programs of {commit} call themselves {name}")
            install(tree / "build/bin", tree / "kept/bin")
            for script in tree.glob("tests/releases/*.txt"):
                shutil.copy(script, tree / "kept")
            (tree / "kept").rename(build)
            shutil.rmtree(tree)
    return Release(folder.name, build, folder)


def install(release, directory):
    """Replaces each program by a rename, so that running processes keep their deleted files. An older release may lack one."""
    os.makedirs(directory, exist_ok=True)
    for name in sorted(set(NAMES) & set(os.listdir(release))):
        path = os.path.join(directory, name)
        shutil.copy(os.path.join(release, name), path + ".new")
        os.rename(path + ".new", path)


def outdated_commands(directory):
    """Returns the command lines of the daemons and supervisors that run a replaced program of this directory."""
    commands = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            program = os.readlink(f"/proc/{pid}/exe")
            with open(f"/proc/{pid}/cmdline") as file:
                command = file.read().replace("\0", " ")
            with open(f"/proc/{pid}/stat") as stat, open(f"/proc/{stat.read().rsplit(')', 1)[1].split()[1]}/comm") as file:
                is_log_of_etcd = file.read() == "etcd\n"
        except OSError:
            continue
        if program.startswith(directory + "/") and program.endswith(" (deleted)") and not is_log_of_etcd:
            commands.append(command)
    return commands
