"""Writes the fixtures of a release, which are kept in tests/releases/VERSION/.

tests/long/cluster/new_fixtures.py calls this module, and tests/live/cluster/test_releases.py opens the fixtures of all releases.
They must not change once the file VERSION/commit exists, which names the commit of the release.
Each archive has a data directory as SIGKILL has left it, and a backup store with the binlog. The cluster has run
first.txt, second.txt and third.txt, and must then give answers.txt.

In these files, a line `sql> STATEMENT` runs as root, `USER:PASSWORD> STATEMENT` as that user, and `redis> COMMAND`
on the Redis port. Indented lines continue it. The other lines that follow are its expected rows.
"""
import contextlib
import glob
import os
import pathlib
import re
import shlex
import sys
import tarfile

import pymysql

FOLDER = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(FOLDER.parent / "live" / "lib"))
import resp  # noqa: E402
from live import Cluster, expect, wait_until  # noqa: E402

DEPLOYMENTS = {"replicated": ("--storage", "2", "--shards", "2", "--memory", "256M"),
               "encrypted": ("--embedded", "--memory", "128M", "--lower-case-table-names", "1")}
# The redo log and the placement name the daemons' sockets, so the directory must not tell where it was written.
PLACE = "/tmp/tessera-fixture"
# These are the files that docs/reference/data-directory.md asks a copy to have, and those of the binlog.
KEPT = re.compile(r"cluster\.conf|format-level|meta\.sqlite(-wal)?|has-redo|data-key|encrypted|checkpoint-.*\d|.*\.(redo|sorted)|binlog\..*")
SEGMENT_BYTES = 64 << 20


class Session(contextlib.ExitStack):
    """Runs the files above on a cluster whose Redis port is redis_port(cluster)."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster, self.connections = cluster, {}
        self.redis = self.enter_context(resp.Client(redis_port(cluster)))

    def connection(self, prompt):
        if prompt not in self.connections:
            user, password = ("root", "") if prompt == "sql" else prompt.split(":")
            self.connections[prompt] = self.enter_context(pymysql.connect(
                host="127.0.0.1", port=self.cluster.port, user=user, password=password, autocommit=True, conv={},
                init_command="SET time_zone = '+00:00'"))
        return self.connections[prompt]

    def answer(self, text, prompt="sql"):
        """Returns the lines of the answer."""
        if prompt == "redis":
            reply = self.redis(*shlex.split(text))
            if isinstance(reply, resp.Error):
                return [f"ERROR {reply}"]
            rows = [reply if isinstance(reply, list) else [reply]]
        else:
            try:
                with self.connection(prompt).cursor() as cursor:
                    cursor.execute(text)
                    rows = cursor.fetchall()
            except pymysql.err.MySQLError as error:
                return [f"ERROR {error.args[0]}"]
        return ["|".join("NULL" if value is None else value.decode() if isinstance(value, bytes) else str(value) for value in row) for row in rows]

    def run(self, path):
        for prompt, text, _ in records(path):
            answer = self.answer(text, prompt)
            expect(not answer or not answer[0].startswith("ERROR"), f"{text}: {answer}")

    def check(self, path):
        # The first login with a password waits for a new RSA key, which takes long under qemu.
        self.answer("SET GLOBAL connect_timeout = 300")
        wrong = [f"{text}: {answer}" for prompt, text, rows in records(path) if (answer := self.answer(text, prompt)) != rows]
        expect(not wrong, "\n".join(wrong))


def records(path):
    text = re.sub(r"(?m)^#.*", "", path.read_text(encoding="utf8")).replace("\n    ", " ")
    _, *parts = re.split(r"(?m)^([\w:]+)> (.*)", text)
    return [(prompt, command, rows.strip("\n").splitlines()) for prompt, command, rows in zip(parts[::3], parts[1::3], parts[2::3])]


def redis_port(cluster):
    return cluster.port + 16


def key_options(directory):
    return ("--master-key", f"{directory}/master.key") if os.path.exists(f"{directory}/master.key") else ()


def name_case(directory):
    """Returns the lower_case_table_names of an unpacked archive."""
    return "1" if "lower-case-table-names = 1" in pathlib.Path(directory, "data/cluster.conf").read_text() else "0"


def stored_files(hosts):
    """Returns a set of checkpoints and a set of sorted files for each storage daemon."""
    stores = [store for host in hosts for store in sorted(glob.glob(f"{host.data}/store*")) or [f"{host.data}/sql1/store"]]
    return [set(glob.glob(f"{store}/{pattern}")) for store in stores for pattern in ("checkpoint-*[0-9]", "sorted/*.sorted")]


def provoke_checkpoints(*hosts):
    """Builds an index, whose entries count towards a checkpoint without making the redo log larger. They are long,
    because U+FDFA has 18 collation weights."""
    def have_checkpoints():
        return all(now - earlier for now, earlier in zip(stored_files(hosts), before))

    cluster, before = hosts[0], stored_files(hosts)
    cluster.mysql("CREATE TABLE shop.filler (id INT PRIMARY KEY, a VARCHAR(50) COLLATE utf8mb4_0900_as_cs) "
                  "SELECT id, REPEAT(_utf8mb4 X'EFB7BA', 50) a FROM shop.customers")
    for _ in range(100):
        cluster.mysql("ALTER TABLE shop.filler ADD KEY k (a); ALTER TABLE shop.filler DROP KEY k")
        if have_checkpoints():
            break
    expect(have_checkpoints(), "a storage daemon has written no checkpoint")
    cluster.mysql("DROP TABLE shop.filler")


def fill(cluster):
    """Leaves the cluster killed, with the backup store and the file `until` beside its directory."""
    with Session(cluster) as session:
        session.run(FOLDER / "first.txt")
    provoke_checkpoints(cluster)
    cluster.tool("binlog", "on")
    cluster.tool("backup", "schedule", f"{PLACE}/backup", "--upload-every", "1s")
    expect(wait_until(lambda: glob.glob(f"{PLACE}/backup/backups/*/manifest")), "the schedule takes no backup")
    with Session(cluster) as session:
        session.run(FOLDER / "second.txt")
        pathlib.Path(PLACE, "until").write_text(re.sub(r":\d+-", ":", session.answer("SELECT @@gtid_executed")[0]))
        session.run(FOLDER / "third.txt")
        count = sum("|Gtid|" in event for event in session.answer("SHOW BINLOG EVENTS"))
        expect(wait_until(lambda: glob.glob(f"{PLACE}/backup/binlog/*/*/*-*0{count}")), "the binlog is not uploaded")
        cluster.tool("backup", "schedule", "--off")
        appended = max(map(int, re.findall(r'"redo_appended_lsn": (\d+)', cluster.tool("status", "--json"))))
        cluster.kill()
    cluster.tool("down", "--force")
    # The log is extended with zeros in advance, and encrypted zeros do not compress. A power failure could cut them off too.
    for path in glob.glob(f"{cluster.data}/sql1/store/redo/*.redo"):
        os.truncate(path, appended % SEGMENT_BYTES + (16 << 10))


def pack(path):
    with tarfile.open(path, "w:xz", format=tarfile.GNU_FORMAT) as archive:
        for file in sorted(pathlib.Path(PLACE).rglob("*")):
            name = file.relative_to(PLACE)
            if file.is_file() and (name.parts[0] != "data" or KEPT.fullmatch(file.name)):
                member = tarfile.TarInfo(str(name))
                member.size, member.mode = file.stat().st_size, 0o600
                with open(file, "rb") as contents:
                    archive.addfile(member, contents)


def write(name, path):
    os.mkdir(PLACE, 0o700)
    if name == "encrypted":
        pathlib.Path(PLACE, "master.key").write_text("0123456789abcdef" * 4 + "\n")
        os.chmod(f"{PLACE}/master.key", 0o600)
    cluster = Cluster(*DEPLOYMENTS[name], *key_options(PLACE), "--no-console", own_rsa_pair=True)
    os.rmdir(cluster.directory)
    cluster.directory, cluster.data = PLACE, f"{PLACE}/data"
    cluster.options += ("--redis-port", str(redis_port(cluster)))
    with cluster:
        fill(cluster)
        pack(path)
