"""Builds the files of a release, and installs the programs of two releases as a package manager does.

OLD and NEW both come from this tree. The newer one is tests/releases/newer.
"""
import os
import pathlib
import re
import shutil
import sys

from live import BUILD, ROOT, output_of

OLD, NEW = os.path.join(BUILD, "bin"), os.path.join(BUILD, "tests", "releases", "newer")
# The programs of this tree read LOWEST_LEVEL to FORMAT_LEVEL, and a new cluster has the latter.
LOWEST_LEVEL, *_, FORMAT_LEVEL = map(int, re.findall(r"define FORMAT_LEVEL\w* (\d+)", pathlib.Path(ROOT, "base/format_level.h").read_text()))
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
