"""Tests that other users of the machine get nothing from a cluster's directories, sockets and processes.

The cases with a second user need root, and use numeric ids that need no account. Without root they are skipped.
"""
import contextlib
import glob
import os
import re
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import BUILD, ROOT, Cases, expect, wait_until  # noqa: E402

OWNER, STRANGER = 65534, 65533
DAEMONS = ("tessera-sqld", "tessera-stored", "tessera-metad")
COMMANDS = (("up", "--background"), ("start",), ("down",), ("status",), ("reset-root",), ("keep", "sql1"),
            *((name, "sql1") for name in ("stop", "kill", "pause", "resume", "pid")))
EMBEDDED = ("up", "--background", "--port", "0", "--embedded", "--memory", "256M")


class Machine:
    """A directory that all users can search. It has copies of the programs, because the build directory may be private."""

    def __init__(self, directory):
        self.directory, self.clusters = directory, []
        os.chmod(directory, 0o755)
        for name in ("tessera", *DAEMONS):
            shutil.copy(os.path.join(BUILD, "server", name), directory)
            os.chmod(self.path(name), 0o755)
        self.victim = self.path("victim")
        with open(self.victim, "w", encoding="utf8") as victim:
            victim.write("precious")

    def path(self, *names):
        return os.path.join(self.directory, *names)

    def data(self, name, owner=None):
        """Returns the path for a cluster that ends with the test. With an owner, the directory is created."""
        self.clusters.append(self.path(name))
        if owner is not None:
            os.mkdir(self.path(name), 0o755)
            os.chown(self.path(name), owner, owner)
        return self.path(name)

    def run(self, program, data, *arguments, user=None, **options):
        if user is not None:
            options.update(user=user, group=user, extra_groups=[])
        return subprocess.run([self.path(program), *arguments, "--data", data], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              stdin=subprocess.DEVNULL, text=True, timeout=90, check=False, **options)

    def tool(self, data, *arguments, **options):
        run = self.run("tessera", data, *arguments, **options)
        expect(run.returncode == 0, f"{arguments} failed: {run.stdout}")
        return run.stdout

    def refuses(self, words, data, *arguments, program="tessera", **options):
        run = self.run(program, data, *arguments, **options)
        expect(run.returncode > 0 and words in run.stdout, f"{program} {arguments} must say '{words}': {run.returncode} {run.stdout}")
        expect(read(self.victim) == b"precious", f"{program} {arguments} changed a file elsewhere")

    def all_refuse(self, words, data, **options):
        for command in COMMANDS:
            self.refuses(words, data, *command, **options)
        for daemon in DAEMONS:
            self.refuses(words, data, "--meta=unix:none", f"--secret-file={data}/secret", program=daemon, **options)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def pids_of(data):
    return [int(read(path).split()[0]) for name in ("pid", "keeper") for path in glob.glob(f"{data}/*/{name}")]


def files_of(data):
    return [os.path.join(parent, name) for parent, directories, files in os.walk(data) for name in directories + files]


@contextlib.contextmanager
def replaced(path, plant):
    """Puts something else in the place of a file or directory for a while."""
    aside = os.path.join(tempfile.mkdtemp(), "aside")
    os.rename(path, aside)
    try:
        plant(path, aside)
        yield
    finally:
        os.unlink(path)
        os.rename(aside, path)
        os.rmdir(os.path.dirname(aside))


@contextlib.contextmanager
def mode(path, bits):
    before = stat.S_IMODE(os.stat(path).st_mode)
    os.chmod(path, bits)
    try:
        yield
    finally:
        os.chmod(path, before)


@contextlib.contextmanager
def impostor(path, user=None):
    """Listens on a socket and echoes, which reflects each challenge and each proof. Yields the bytes that it received."""
    received = bytearray()

    def echo():
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as connection, contextlib.suppress(OSError):
                    while piece := connection.recv(4096):
                        received.extend(piece)
                        connection.sendall(piece)

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        if user is not None:
            os.seteuid(user)  # The kernel records the user that calls listen.
        listener.listen()
        if user is not None:
            os.seteuid(0)
        thread = threading.Thread(target=echo)
        thread.start()
        try:
            yield received
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()
            os.unlink(path)


# ---- one user ----

def files_are_private(m, data):
    m.tool(data, "up", "--background", "--port", "0", "--storage", "2", "--sql", "2", "--memory", "512M", umask=0)
    for path in [data, *files_of(data)]:
        with contextlib.suppress(FileNotFoundError):  # The daemons still rename files.
            bits = stat.S_IMODE(os.lstat(path).st_mode)
            expect(bits == 0o777 if path.endswith("mysql.sock") else bits & 0o077 == 0, f"{path} has mode {bits:o}")


def secret_is_not_shown(m, data):
    secret = read(f"{data}/secret")
    places = [f"/proc/{pid}/{name}" for pid in pids_of(data) for name in ("cmdline", "environ")] + glob.glob(f"{data}/*/log")
    expect(len(secret) == 64 and len(places) == 25, f"the test looks at {places}")
    for place in places:
        expect(secret not in read(place), f"the secret is in {place}")
    expect(secret.decode() not in m.tool(data, "status", "--json"), "the secret is in the status")


def impostor_gets_no_secret(m, data):
    secret, path = read(f"{data}/secret"), f"{data}/store2/peer.sock"
    m.tool(data, "pause", "store2")
    m.tool(data, "kill", "store2")
    os.unlink(path)
    with impostor(path) as received:
        expect(wait_until(lambda: len(received) > 1000), "the SQL daemons do not connect, or they accept their own proofs")
    expect(secret not in received and bytes.fromhex(secret.decode()) not in received, "a daemon sent the secret")
    os.rename(f"{data}/sql1/peer.sock", f"{data}/sql1/real.sock")
    m.tool(data, "stop", "sql2")
    with impostor(f"{data}/sql1/peer.sock") as received:
        m.tool(data, "status")
    expect(received and secret not in received, f"the tool sent {received}")
    if os.geteuid() == 0:
        with impostor(f"{data}/sql1/peer.sock", STRANGER) as received:
            m.tool(data, "status")
        expect(not received, "the tool talks to another user's socket")


def writable_directories(m, data):
    m.tool(data, "down")
    for bits in (0o770, 0o707, 0o1777):
        with mode(data, bits):
            m.all_refuse("chmod go-w", data)
    with mode(m.directory, 0o777):
        m.all_refuse("chmod go-w", data)
    with mode(f"{data}/store1", 0o777):
        m.refuses("chmod go-w", data, "up", "--background")
    with mode(f"{data}/secret", 0o644):
        m.refuses("chmod 600", data, "start")


def client_socket_directory(m):
    os.mkdir(m.path("public"))
    os.chmod(m.path("public"), 0o1777)
    m.refuses("chmod go-w", m.path("alone"), "--embedded", "--port=0", f"--socket={m.path('public', 's')}", program="tessera-sqld")


def planted_entries(m):
    data = m.data("links")
    m.tool(data, *EMBEDDED)
    m.tool(data, "down")
    plants = {"symbolic link": lambda path, _: os.symlink(m.victim, path), "hard link": lambda path, _: os.link(m.victim, path),
              "FIFO": lambda path, _: os.mkfifo(path)}
    log = os.path.relpath(glob.glob(f"{data}/sql1/store/log-*")[0], data)
    for words, plant in plants.items():
        for name in ("cluster.conf", "secret", "up.lock", "tls/server-key.pem", "sql1/log", "sql1/pid", "sql1/keeper",
                     "sql1/meta.sqlite", log):
            with replaced(f"{data}/{name}", plant):
                m.refuses(f"{name}: it is a {words}", data, "up", "--background")
        with replaced(f"{data}/sql1/pid", plant):
            m.refuses(words, data, "down")
    for name in ("sql1", "tls", "sql1/store"):
        with replaced(f"{data}/{name}", lambda path, aside: os.symlink(aside, path)):
            m.refuses(f"{name}: it is a symbolic link", data, "start")
    os.symlink(data, m.path("own-link"))
    m.tool(m.path("own-link"), "up", "--background")
    m.tool(data, "down")


def short_socket_directory(m):
    data = m.data("long" * 25)
    sockets = re.search(r"(/tmp/tessera-\d+-[0-9a-f]+)/", m.tool(data, *EMBEDDED))[1]
    try:
        m.tool(data, "down")
        with mode(sockets, 0o777):
            m.refuses("shorter path", data, "up", "--background")
        with replaced(sockets, lambda path, aside: os.symlink(aside, path)):
            m.refuses("shorter path", data, "start")
        if os.geteuid() == 0:
            os.chown(sockets, STRANGER, STRANGER)
            m.refuses("another user", data, "up", "--background")
    finally:
        shutil.rmtree(sockets)


# ---- several users ----

def expect_owner(data):
    for pid in pids_of(data):
        status = dict(line.split(":", 1) for line in read(f"/proc/{pid}/status").decode().splitlines())
        expect(status["Uid"].split() == [str(OWNER)] * 4 and "0" not in status["Gid"].split(), f"{pid} runs with {status}")
        expect(not status["Groups"].split() and int(status["CapPrm"], 16) == 0, f"{pid} keeps rights: {status}")
    expect_owners_files(data)


def expect_owners_files(data):
    for path in files_of(data):
        with contextlib.suppress(FileNotFoundError):
            expect(os.lstat(path).st_uid == OWNER, f"{path} is not the owner's")


def root_runs_as_owner(m, data):
    with open(m.victim, encoding="utf8") as held:
        m.tool(data, *EMBEDDED, extra_groups=[0, 4], env={**os.environ, "TOKEN": "of root"}, pass_fds=[held.fileno()])
    expect_owner(data)
    for pid in pids_of(data):
        with contextlib.suppress(PermissionError, FileNotFoundError):  # Root in a container may lack CAP_SYS_PTRACE.
            expect(b"TOKEN" not in read(f"/proc/{pid}/environ"), "the owner can read root's environment")
            expect(m.victim not in map(os.readlink, glob.glob(f"/proc/{pid}/fd/*")), "the owner has a file of root's")
    m.tool(data, "stop", "sql1", user=OWNER)
    m.tool(data, "start")
    expect_owner(data)
    expect("serving" in m.tool(data, "status"), "root's status does not show the daemon")
    m.tool(data, "down", user=OWNER)
    m.tool(data, "up", "--background", user=OWNER)
    m.tool(data, "down")
    expect_owners_files(data)


def daemon_runs_as_owner(m):
    data = m.data("meta", OWNER)
    with subprocess.Popen([m.path("tessera-metad"), "--data", data], stderr=subprocess.PIPE, text=True) as daemon:
        try:
            expect("serves" in daemon.stderr.readline(), "the daemon does not start")
            expect(f"Uid:\t{OWNER}\t{OWNER}\t{OWNER}".encode() in read(f"/proc/{daemon.pid}/status"), "the daemon is still root")
            expect_owner(data)
        finally:
            daemon.terminate()


def others_are_refused(m, data):
    m.all_refuse("another user", data, user=STRANGER)
    m.refuses("another user", f"{data}/inner", *EMBEDDED)
    os.symlink(m.data("of-root", 0), m.path("planted"))
    os.lchown(m.path("planted"), STRANGER, STRANGER)
    m.all_refuse("another user", m.path("planted"))
    expect(not os.listdir(m.path("of-root")), "root wrote through another user's link")
    os.chown(f"{data}/sql1/meta.sqlite", STRANGER, STRANGER)
    m.refuses("another user", data, "start")
    os.chown(f"{data}/cluster.conf", 0, 0)  # as after a chown without -R
    m.refuses("chown -R", data, "status")
    os.chown(f"{data}/cluster.conf", OWNER, OWNER)


def owner_cannot_use_root(m):
    data = m.data("trap", OWNER)
    for name in ("up.lock", "cluster.conf.new", "secret.new"):
        os.symlink(m.victim, f"{data}/{name}")
        m.refuses("symbolic link", data, *EMBEDDED)
        os.unlink(f"{data}/{name}")


def quickstart_directory(m, name, parent=(0o755, -1), tree=(0o755, -1)):
    """Makes a source tree in a parent directory, each with a mode and an owner. Returns the directory that
    ./quickstart chooses there, after a cluster has started in it."""
    path, home = m.path(name, "tree"), m.path("home")
    os.makedirs(f"{path}/build/server")
    os.makedirs(home, 0o700, exist_ok=True)
    for program in ("tessera", *DAEMONS):
        os.link(m.path(program), f"{path}/build/server/{program}")
    for directory, (bits, owner) in ((m.path(name), parent), (path, tree), (f"{path}/build", (0o755, -1)), (f"{path}/build/server", (0o755, -1))):
        os.chmod(directory, bits)
        os.chown(directory, owner, owner)

    def call(function):
        return subprocess.check_output(["bash", "-euc", f'. "$0"; {function}', f"{ROOT}/etc/data_directory.sh"], cwd=path, text=True,
                                       env={"PATH": os.environ["PATH"], "HOME": home}).strip()

    chosen = call("data_directory_choose build/server/tessera")
    data = m.data(os.path.join(path, chosen))
    m.tool(data, *EMBEDDED)
    m.tool(data, "down")
    os.chmod(m.path(name), 0o755)
    expect(call("data_directory_find") == chosen, f"a later run must find {chosen}, although the tree may be safe by then")
    return chosen


def quickstart_avoids_writable_tree(m):
    expect(quickstart_directory(m, "safe") == "tessera-data", "a safe tree holds its own data")
    expect(quickstart_directory(m, "open", parent=(0o777, -1)).startswith(m.path("home")), "below an open directory")


def quickstart_as_root(m):
    expect(quickstart_directory(m, "theirs", tree=(0o755, OWNER)) == "tessera-data", "another user's tree holds that user's data")
    for name, parent, tree in (("unreachable", (0o700, 0), (0o755, OWNER)), ("below", (0o755, OWNER), (0o755, 0))):
        expect(quickstart_directory(m, name, parent, tree).startswith(m.path("home")), f"the tree '{name}' cannot hold the data")


def several_users(m):
    """Returns the number of failures. Passes are not counted, because tests/count must also hold without root."""
    cases, data = Cases(), m.data("owned", OWNER)
    cases.run("root's commands run as the owner, and the owner's down works", root_runs_as_owner, m, data)
    cases.run("a daemon that root starts runs as the owner", daemon_runs_as_owner, m)
    cases.run("directories, links and files of other users are refused", others_are_refused, m, data)
    cases.run("the owner's links do not make root write elsewhere", owner_cannot_use_root, m)
    cases.run("quickstart finds a place for root in and below directories of another user", quickstart_as_root, m)
    return cases.failed


def main():
    cases = Cases()
    with tempfile.TemporaryDirectory(prefix="tessera-", dir="/tmp") as directory:
        m = Machine(directory)
        try:
            data = m.data("own")
            cases.run("files are private whatever the umask is", files_are_private, m, data)
            cases.run("arguments, environment, logs and status do not show the secret", secret_is_not_shown, m, data)
            cases.run("an impostor gets no secret from daemons or from the tool", impostor_gets_no_secret, m, data)
            cases.run("all programs refuse a directory that others can write or replace", writable_directories, m, data)
            cases.run("so does a SQL daemon for its client socket", client_socket_directory, m)
            cases.run("links and FIFOs in a cluster's directory are refused", planted_entries, m)
            cases.run("the short directory for sockets is checked", short_socket_directory, m)
            cases.run("quickstart keeps the data out of a tree that others can replace", quickstart_avoids_writable_tree, m)
            if os.geteuid() == 0:
                cases.failed += several_users(m)
            else:
                print("skipped: the cases with a second user need root")
        finally:
            for data in m.clusters:
                m.run("tessera", data, "down")
    cases.end()


main()
