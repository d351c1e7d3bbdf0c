"""Installs the programs of two releases as a package manager does. The newer one is tests/newer."""
import os
import pathlib
import re
import shutil

from live import BUILD, ROOT

OLD, NEW = os.path.join(BUILD, "bin"), os.path.join(BUILD, "tests", "newer")
FORMAT_LEVEL = int(re.search(r"define FORMAT_LEVEL (\d+)", pathlib.Path(ROOT, "base/format_level.h").read_text())[1])
NEW_LEVEL = FORMAT_LEVEL + 1
NAMES = ("tessera", "tessera-metad", "tessera-sqld", "tessera-stored", "tessera-streamd")


def install(release, directory):
    """Replaces each program by a rename, so that running processes keep their deleted files."""
    os.makedirs(directory, exist_ok=True)
    for name in NAMES:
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
