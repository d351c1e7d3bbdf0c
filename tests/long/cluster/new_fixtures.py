#!/usr/bin/python3
"""new_fixtures.py: writes the fixtures of this version into build-release/fixtures/VERSION/, and then opens and restores them.

`./runtests --release` runs this script on the released programs. CONTRIBUTING.md says when to commit the files.
"""
import os
import pathlib
import shutil
import sys
import tempfile

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", folder) for folder in ("live", "live/lib", "releases")]
import fixtures  # noqa: E402
from cluster.test_releases import test_a_backup_of_a_release_is_restored_to_a_moment, test_a_directory_of_a_release_opens  # noqa: E402
from live import ROOT, TOOL, Cases, output_of  # noqa: E402


def main():
    os.umask(0o022)
    cases, folder = Cases(), pathlib.Path(ROOT, "build-release", "fixtures", output_of([TOOL, "--version"]).split()[1])
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    shutil.copy(fixtures.FOLDER / "answers.txt", folder)
    for name in fixtures.DEPLOYMENTS:
        archive = folder / f"{name}.tar.xz"
        cases.run(f"{archive} is written", fixtures.write, name, archive)
        cases.run("its data directory opens", test_a_directory_of_a_release_opens, archive)
        with tempfile.TemporaryDirectory() as directory:
            cases.run("its backup is restored", test_a_backup_of_a_release_is_restored_to_a_moment, archive, pathlib.Path(directory))
    cases.end()


if __name__ == "__main__":
    main()
