#!/usr/bin/python3
"""upgrade_from_release.py SECONDS: builds the newest release from its commit, and upgrades its cluster to this tree under load.

The file tests/releases/VERSION/commit names the commit of a release. As long as no version has that file, the
commit that last wrote the fixtures stands in, and the test says so. The programs are kept in build-upgrade/.
The test goes back to them once before it finishes the upgrade. It ignores SECONDS.
"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", folder) for folder in ("live", "live/lib", "releases")]
import fixtures  # noqa: E402
from cluster.test_orderly_restart import await_commits, create_tables, load  # noqa: E402
from live import BUILD, ROOT, Cases, Cluster, expect, output_of  # noqa: E402
from releases import FORMAT_LEVEL, NEW, NEW_LEVEL, install, outdated_commands  # noqa: E402

CURRENT = f"{BUILD}/bin"


def git(*arguments):
    return output_of(["git", *arguments], cwd=ROOT).strip()


def released_commit(folder):
    """Returns the commit that the folder names. It must be in this history, and have the same fixtures."""
    commit = (folder / "commit").read_text().strip()
    if not re.fullmatch("[0-9a-f]{40}", commit):
        sys.exit(f"{folder}/commit must contain the 40 digits of a commit.")
    if subprocess.run(["git", "merge-base", "--is-ancestor", commit, "HEAD"], cwd=ROOT, capture_output=True).returncode != 0:
        sys.exit(f"This history lacks {commit}, the commit of release {folder.name}. In a shallow clone, run `git fetch --unshallow`.")
    if changed := git("diff", "--name-only", commit, "--", folder, f":(exclude){folder}/commit"):
        sys.exit(f"These fixtures differ from those of release {folder.name}, which is commit {commit}:\n{changed}")
    return commit


def stand_in_commit(folder):
    """In a shallow clone, the oldest commit seems to have written every file."""
    commit = git("log", "-1", "--format=%H", "--", folder)
    if not commit or not git("log", "-1", "--format=%P", commit):
        sys.exit(f"This history lacks the commit that wrote {folder}. In a shallow clone, run `git fetch --unshallow`.")
    return commit


def find_release():
    """Returns the folder of the fixtures, the commit, and a name for its programs."""
    folders = sorted((path.parent for path in fixtures.FOLDER.glob("*/answers.txt")), key=lambda path: [*map(int, path.name.split("."))])
    if released := [folder for folder in folders if (folder / "commit").exists()]:
        return released[-1], released_commit(released[-1]), f"release {released[-1].name}"
    commit = stand_in_commit(folders[-1])
    print(f"There is no release yet, because tests/releases/{folders[-1].name}/commit does not exist.\n"
          f"Commit {commit[:12]}, which last wrote the fixtures, stands in for it.", flush=True)
    return folders[-1], commit, f"the stand-in for release {folders[-1].name}"


def build(commit, version):
    """Returns the exported tree, whose own script has built it."""
    tree = pathlib.Path(ROOT, "build-upgrade", commit[:12])
    if not (tree / "build").exists():
        with subprocess.Popen(["git", "-c", "tar.umask=022", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE) as export, \
                tarfile.open(fileobj=export.stdout, mode="r|") as files:
            files.extractall(tree)
    output_of([tree / "quickstart", "--no-start"], timeout=3600, env={**os.environ, "CCACHE_NOHASHDIR": "1"})
    name = output_of([tree / "build/bin/tessera", "--version"])
    expect(name.startswith(f"tessera {version} (commit {commit[:12]})"), f"the programs of {commit} call themselves {name}")
    return tree


def change_to(cluster, programs, movers):
    install(programs, f"{cluster.build}/bin")
    cluster.tool("upgrade", timeout=600)
    expect(not outdated_commands(f"{cluster.build}/bin"), "a daemon still runs the replaced program")
    await_commits(movers)


def run(cluster, script):
    with fixtures.Session(cluster) as session:
        session.run(script)


def check(cluster, answers):
    with fixtures.Session(cluster) as session:
        session.check(answers)


def level_of(cluster):
    return json.loads(cluster.tool("status", "--json"))["format_level"]


def finish(cluster, old_programs, movers):
    """If this tree has no new format level, tests/releases/newer supplies one."""
    wanted = FORMAT_LEVEL if level_of(cluster) < FORMAT_LEVEL else NEW_LEVEL
    if wanted == NEW_LEVEL:
        change_to(cluster, NEW, movers)
    cluster.tool("upgrade", "--finish")
    expect(level_of(cluster) == wanted, "the level has not risen")
    refusal = subprocess.run([f"{old_programs}/tessera", "upgrade", "--data", cluster.data], capture_output=True, text=True)
    expect("Nothing was changed" in refusal.stderr, f"the release's programs are not refused: {refusal.stderr}")


def main():
    cases = Cases()
    release, commit, name = find_release()
    tree = build(commit, release.name)
    old, scripts = f"{tree}/build/bin", tree / "tests" / "releases"
    cluster = Cluster("--sql", "2", "--memory", "1G", "--binlog")
    cluster.options += ("--redis-port", str(fixtures.redis_port(cluster)))
    cluster.build = cluster.directory
    install(old, f"{cluster.build}/bin")
    with cluster, contextlib.ExitStack() as loaded:
        create_tables(cluster)
        run(cluster, scripts / "first.txt")
        movers = loaded.enter_context(load(cluster))
        for step in ((f"the daemons of {name} change to this tree", change_to, cluster, CURRENT, movers),
                     ("this tree changes their rows and tables", run, cluster, scripts / "second.txt"),
                     ("the daemons go back to the release", change_to, cluster, old, movers),
                     ("the release reads what this tree has written", check, cluster, release / "answers.txt"),
                     ("the daemons change to this tree again", change_to, cluster, CURRENT, movers),
                     ("the finished upgrade shuts the release out", finish, cluster, old, movers),
                     ("no transaction was aborted or lost", loaded.close)):
            if not cases.failed:
                cases.run(*step)
        if cases.failed:
            print(cluster.log_tails())
    cases.end()


if __name__ == "__main__":
    main()
