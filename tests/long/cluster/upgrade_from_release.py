#!/usr/bin/python3
"""upgrade_from_release.py SECONDS: upgrades three hosts from the last release to this tree under load.

last_release() in tests/live/lib/releases.py chooses that release, and builds its programs once for each machine.
The hosts change one by one, go back, and change again. After each host, the clients of upgrade_clients.py must make
progress, and tests/releases/mixed.txt must give its answers. The test ignores SECONDS.
"""
import contextlib
import functools
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", folder) for folder in ("live", "live/lib", "releases")]
import bank  # noqa: E402
import comparing  # noqa: E402
import fixtures  # noqa: E402
import queries  # noqa: E402
import upgrade_clients  # noqa: E402
from cluster.test_join import Machine  # noqa: E402
from cluster.test_upgrade import programs, with_release  # noqa: E402
from console import Console  # noqa: E402
from live import BUILD, CRASH, Cases, Cluster, expect, free_port, wait_until  # noqa: E402
from releases import FORMAT_LEVEL, NEW, NEW_LEVEL, install, last_release, outdated_commands, skip  # noqa: E402

CURRENT = f"{BUILD}/bin"


def run(host, script):
    with fixtures.Session(host) as session:
        session.run(script)


def check(host, answers):
    with fixtures.Session(host) as session:
        session.check(answers)


def query(host, sql):
    with upgrade_clients.connect(host) as connection:
        return queries.run(connection, sql)


class Site(contextlib.ExitStack):
    """Three hosts on the loopback interface, each with its own programs and a replica of every shard."""

    def __init__(self, old_programs):
        super().__init__()
        self.old_programs = old_programs
        self.hosts = [self.enter_context(with_release(Machine(name), old_programs)) for name in ("first", "second", "third")]
        self.first, self.load = self.hosts[0], self.enter_context(bank.Load())
        self.store, self.turn = f"{self.first.directory}/backups", 0

    def form(self):
        def options(host):
            return "--storage", "1", "--memory", "512M", "--timeout-scale", "10", "--console-port", str(free_port()), "--redis-port", str(fixtures.redis_port(host))

        first = self.first
        first.create("up", "--background", "--port", str(first.port), "--binlog", "--shards", "3", "--sql", "2", *first.host, *options(first))
        for host in self.hosts[1:]:
            host.join(first.invite(), "--sql", "1", *options(host))
        first.tool("replicas", "3", timeout=600)
        expect(wait_until(lambda: "3 of 3 members" in first.tool("status"), 120), first.tool("status"))
        self.await_balance()

    def await_balance(self):
        """Waits until each host has a primary, so that every SQL daemon sends requests to both releases."""
        def is_balanced():
            report = self.first.report()
            return report["health"] == "healthy" and all(any(shard["role"] == "primary" for shard in node["detail"]["store"]["shards"])
                                                         for node in report["nodes"] if node["role"] == "storage")

        expect(wait_until(is_balanced, 180), self.first.tool("status"))

    def expect_service(self):
        self.await_balance()
        self.load.expect_progress()
        self.turn += 1
        with contextlib.ExitStack() as stack:
            sessions = [stack.enter_context(fixtures.Session(host)) for host in self.hosts]
            for number, (prompt, text, rows) in enumerate(fixtures.records(fixtures.FOLDER / "mixed.txt"), self.turn):
                answer = sessions[number % 3].answer(text, prompt)
                expect(answer == rows, f"host {number % 3 + 1} answers {text} with {answer}")
        self.load.expect_progress()
        expect(not self.load.errors(), self.load.errors()[:5])

    # ---- the upgrade ----

    def change_to(self, release, *hosts):
        """The command fails as long as other hosts have another release, and names their daemons."""
        for host in hosts:
            install(release, programs(host))
            host.tool("backup", f"{host.directory}/before-{self.turn}")  # The installed tool meets daemons of the other release.
            output = host.tool("upgrade", timeout=900, check=False)
            expect(re.search("all daemons run release|still run other programs than this command", output), output)
            expect(wait_until(lambda: not outdated_commands(programs(host))), f"{outdated_commands(programs(host))} after {output}")
            self.expect_service()
            print(f"     the {host.host[-1]} host has changed, and the clients have had {sum(c.round_count for c in self.load.clients)} rounds", flush=True)
        expect("all daemons run release" in output, output)

    def finish(self):
        """If this tree has no new format level, tests/releases/newer supplies one."""
        wanted = FORMAT_LEVEL if self.first.report()["format_level"] < FORMAT_LEVEL else NEW_LEVEL
        if wanted == NEW_LEVEL:
            self.change_to(NEW, *self.hosts)
        self.first.tool("upgrade", "--finish")
        expect(self.first.report()["format_level"] == wanted, "the level has not risen")
        refusal = subprocess.run([f"{self.old_programs}/tessera", "upgrade", "--data", self.first.data], capture_output=True, text=True)
        expect("Nothing was changed" in refusal.stderr, f"the release's programs are not refused: {refusal.stderr}")
        self.expect_service()

    def verify_load(self):
        self.load.__exit__()
        expect(not self.load.errors(), self.load.errors()[:5])
        self.load.verify(functools.partial(query, self.first), upgrade_clients.ARCHIVE_ROWS)

    def verify_history(self):
        for host in self.hosts:
            console = Console(host.console_url()).log_in()
            expect(console.statements("updatearchivist") and console.events("upgrade"), f"a console lacks the upgrade: {console.events()}")

    def verify_logs(self):
        lines = [line for host in self.hosts for line in host.log_tails(10**6).splitlines() if CRASH.search(line)]
        expect(not lines, "\n".join(lines))

    # ---- the binlog and the backup ----

    def uploaded_gtid(self):
        """Returns the GTID of the newest transaction, once the backup store has it."""
        uuid, count = query(self.first, "SELECT @@gtid_executed")[0][0].split(":1-")
        expect(wait_until(lambda: any(int(path.rsplit("-", 1)[1]) >= int(count) for path in glob.glob(f"{self.store}/binlog/*/*/[0-9]*-*[0-9]")), 120),
               "the binlog is not uploaded")
        return f"{uuid}:{count}"

    def back_up(self):
        """Notes a moment after the backup, and the transfers that must and that may have happened by then."""
        self.first.tool("backup", "schedule", self.store, "--upload-every", "2s")
        expect(wait_until(lambda: glob.glob(f"{self.store}/backups/*/manifest"), 120), "the schedule takes no backup")
        [self.backup] = os.listdir(f"{self.store}/backups")
        self.expect_service()
        self.moment = transfers(self.first), self.uploaded_gtid(), transfers(self.first)

    @contextlib.contextmanager
    def restored(self, gtid):
        with Cluster("--embedded", "--no-console", "--memory", "1G") as copy:
            copy.tool("restore", self.store, "--backup", self.backup, "--until", gtid, timeout=900)
            yield copy

    def restore_moment(self):
        before, gtid, after = self.moment
        with self.restored(gtid) as copy:
            expect(before <= transfers(copy) <= after, f"{len(transfers(copy))} transfers instead of {len(before)} to {len(after)}")
            bank.Load().verify(functools.partial(query, copy), upgrade_clients.ARCHIVE_ROWS)

    def restore_all(self):
        with self.restored(self.uploaded_gtid()) as copy:
            comparing.compare(copy, self.first.port, "--accounts")

    def compare_binlogs(self):
        def have_same_bytes():
            one, other = ([path.read_bytes() for path in sorted(folder.glob("binlog.*[0-9]"))]
                          for host in self.hosts for folder in pathlib.Path(host.data).glob("stream*"))
            return one and one == other

        expect(wait_until(have_same_bytes), "the files differ")


def transfers(host):
    return set(query(host, "SELECT id FROM bank.transfer"))


def main():
    cases = Cases()
    if not shutil.which("etcd"):
        skip("three hosts need etcd")
    release = last_release()
    old = f"{release.build}/bin"
    with Site(old) as site:
        first, second, third = site.hosts
        for step in ((f"three hosts run release {release.version}", site.form),
                     ("the release stores all kinds of data", run, first, release.build / "first.txt"),
                     ("the load starts", upgrade_clients.start, site.load, site.hosts),
                     ("the release writes checkpoints", fixtures.provoke_checkpoints, *site.hosts),
                     ("the release takes a backup", site.back_up),
                     ("one host after the other changes to this tree", site.change_to, CURRENT, first, second, third),
                     ("this tree changes the release's rows and tables", run, second, release.build / "second.txt"),
                     ("this tree writes checkpoints", fixtures.provoke_checkpoints, *site.hosts),
                     ("the hosts go back to the release", site.change_to, old, first, second, third),
                     ("the release reads what this tree has written", check, third, release.fixtures / "answers.txt"),
                     ("the hosts change to this tree again", site.change_to, CURRENT, third, second, first),
                     ("the finished upgrade shuts the release out", site.finish),
                     ("no client has had an error, and the ledger is right", site.verify_load)):
            if not cases.failed:
                cases.run(*step)
        if cases.failed:
            print(*(host.log_tails() for host in site.hosts))
        else:
            cases.run("each host's console has recorded the load and the upgrade", site.verify_history)
            cases.run("both stream daemons have written the same binlog", site.compare_binlogs)
            cases.run("the release's backup is restored to a moment of its binlog", site.restore_moment)
            cases.run("that backup and the binlog of the whole upgrade equal the cluster", site.restore_all)
        cases.run("no daemon has crashed", site.verify_logs)
    cases.end()


if __name__ == "__main__":
    main()
