#!/usr/bin/env python3
"""package.py SECONDS: builds the Debian package, and tests it under a booted systemd.

The package is built without optimization from a copy of the tree, and checked with lintian. It is then installed,
used, upgraded and purged in a private Debian system, which mmdebstrap makes and which runs in its own namespaces.
Nothing is installed on this machine. The test takes as long as it needs. The last line is "N passed, M failed".

    PACKAGE=FILE.deb   test this package instead of building one
    SYSTEM=FILE.tar    unpack this system instead of making one. It must have the packages that make_system names.
"""
import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "live", "lib"))
from commands import attempt, fails, succeeds  # noqa: E402
from live import ROOT, Cases, expect, output_of, wait_until  # noqa: E402

DATA = "--data /var/lib/tessera"
UNITS = ("tessera", "tessera-metad", "tessera-stored", "tessera-sqld")
# The project has not chosen a licence.
ALLOWED_TAGS = "no-copyright-file"

# The kernel's settings are read-only in the private system, because they are those of this machine.
BOOT = """
mount --make-rprivate /
mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount --lazy /mnt
exec env -i container=other /lib/systemd/systemd
"""


def build(home):
    tree = f"{home}/tessera"
    shutil.copytree(ROOT, tree, symlinks=True, ignore=lambda directory, names: [
        name for name in names if name in (".git", "node_modules") or (directory == ROOT and re.match("build|tessera-data", name))])
    environment = {**os.environ, "DEB_BUILD_OPTIONS": "noopt nocheck", "PATH": f"/usr/lib/ccache:{os.environ['PATH']}",
                   "CCACHE_BASEDIR": tree, "CCACHE_NOHASHDIR": "1"}
    output_of(["nice", "-n", "19", "dpkg-buildpackage", "--build=binary", "--no-sign"], timeout=3600, cwd=tree, env=environment)
    return glob.glob(f"{home}/tessera_*.deb")[0]


def make_system(root, package):
    if "SYSTEM" in os.environ:
        os.mkdir(root)
        output_of(["tar", "--numeric-owner", "-xf", os.environ["SYSTEM"], "-C", root])
        return
    needed = re.sub(r" \(.*?\)| ", "", output_of(["dpkg-deb", "--field", package, "Depends"]).strip())
    output_of(["mmdebstrap", "--variant=apt", f"--include=systemd,systemd-sysv,dbus,mariadb-client-core,{needed}", "bookworm", root],
              timeout=1800)


def own_cgroup():
    with open("/proc/mounts", encoding="utf8") as mounts, open("/proc/self/cgroup", encoding="utf8") as groups:
        return re.search(r"^\S+ (\S+) cgroup2 ", mounts.read(), re.MULTILINE)[1] + re.search(r"^0::(.*)", groups.read(), re.MULTILINE)[1]


class System:
    """A Debian system whose systemd is process 1 of private namespaces. Leaving the context cuts its power."""

    def __init__(self, root):
        self.root, self.cgroup, self.unshare, self.pid = root, None, None, None

    def __enter__(self):
        self.cgroup = tempfile.mkdtemp(prefix="tessera-package-", dir=own_cgroup())
        os.chmod(self.cgroup, 0o755)
        self.unshare = subprocess.Popen(
            ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec unshare --kill-child -pfmnuiC sh -ec "$1" "$2"', self.cgroup, BOOT, self.root],
            stdin=subprocess.DEVNULL)
        if not wait_until(self.has_booted, 180):
            self.__exit__()
            raise RuntimeError("systemd does not boot")
        return self

    def has_booted(self):
        with open(f"/proc/{self.unshare.pid}/task/{self.unshare.pid}/children", encoding="utf8") as children:
            self.pid = children.read().strip()
        # Before pivot_root, a command would reach the programs of this machine.
        return (self.pid and os.path.exists(f"/proc/{self.pid}/root/run/systemd/private") and self.is_private() and
                re.match("running|degraded", attempt(*self.command("systemctl is-system-running")).stdout))

    def is_private(self):
        return os.path.samefile(f"/proc/{self.pid}/root", self.root)

    def __exit__(self, *_):
        if self.pid:
            os.kill(int(self.pid), signal.SIGKILL)
        else:
            self.unshare.kill()
        self.unshare.wait()
        for directory, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(directory)

    def command(self, script):
        expect(self.is_private(), "the private system is gone")
        return ["nsenter", "--all", "--target", self.pid, "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-ec", script]

    def run(self, script, saying=""):
        return succeeds(*self.command(script), saying=saying).strip()

    def refuses(self, script, saying=""):
        fails(*self.command(script), saying=saying)

    def eventually(self, script):
        expect(wait_until(lambda: attempt(*self.command(script)).returncode == 0, 120), attempt(*self.command(script)).stdout)

    def sql(self, text):
        return self.run(f'tessera sql {DATA} -BNe "{text}"')

    def pids(self):
        return {self.run(f"tessera pid {node} {DATA}") for node in ("meta1", "store1", "store2", "sql1")}


def passes_lintian(package):
    succeeds("lintian", "--fail-on", "error,warning", "--suppress-tags", ALLOWED_TAGS, package)


def installs_and_serves(system):
    system.run("dpkg --install /root/first.deb")
    system.run("systemctl is-active tessera && systemctl is-enabled tessera")
    # dpkg has waited for the notification, so the cluster must serve without any retry.
    system.sql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3)")
    system.eventually(f"tessera status {DATA}")
    system.refuses("tessera status", saying=f"add {DATA}")
    for unit in UNITS[1:]:
        system.refuses(f"systemctl is-enabled {unit} || systemctl is-active {unit}")
    for page in ("1/tessera.1", "1/tessera-up.1", "1/tessera-status.1", "8/tessera-sqld.8"):
        system.run(f"zcat /usr/share/man/man{page}.gz", saying=r"\\-\\-(version|help)")
    system.run(". /usr/share/bash-completion/completions/tessera; complete -p tessera")


def protects_root_and_admits_other_users(system):
    as_nobody = "setpriv --reuid=65534 --regid=65534 --clear-groups"
    system.sql("CREATE USER guest")
    system.run(f"{as_nobody} mariadb -S /run/tessera/mysql.sock -uguest -e 'DO 1'")
    system.refuses(f"{as_nobody} mariadb -h127.0.0.1 -uroot -e 'DO 1'", saying="ERROR 1045")
    system.refuses(f"{as_nobody} ls /var/lib/tessera", saying="Permission denied")


def keeps_all_daemons_in_the_sandbox(system):
    system.run(f"tessera restart store1 {DATA}")
    uid = system.run("id -u tessera")
    for pid in system.pids():
        facts = system.run(f"cat /proc/{pid}/status /proc/{pid}/cgroup /proc/{pid}/mounts")
        for pattern in (rf"^Uid:\s+{uid}\s", r"^CapBnd:\s+0+$", r"^NoNewPrivs:\s+1", r"^Seccomp:\s+2", r"/tessera\.service$", r"^\S+ / \S+ ro"):
            expect(re.search(pattern, facts, re.MULTILINE), f"process {pid} lacks {pattern}")
    for unit in UNITS:
        system.run(f"systemd-analyze security --threshold=20 {unit}.service")
        expect(system.run(f"systemd-analyze verify --man=no {unit}.service") == "", f"{unit}.service has a mistake")


def logs_a_crash_to_the_journal(system):
    system.run(f"kill -KILL $(tessera pid store2 {DATA})")
    system.eventually("journalctl -u tessera -p warning | grep 'store2 was killed by signal 9'")
    system.refuses("journalctl -u tessera -p warning | grep 'ready to serve'")
    system.run(f"tessera logs store2 {DATA}", saying="killed by signal 9")
    system.eventually(f"tessera status {DATA}")


def applies_its_configuration(system):
    system.run("sed -i 's/^# http-port/http-port/' /etc/tessera/tessera.cnf; systemctl restart tessera")
    system.eventually(r"exec 3<>/dev/tcp/127.0.0.1/8306; printf 'GET /ready HTTP/1.0\r\n\r\n' >&3; grep '200 OK' <&3")


def runs_single_daemons(system):
    system.run("""head -c 32 /dev/urandom | base64 | install -o tessera -m 600 /dev/stdin /etc/tessera/secret
                  sed -i -E 's/^# (meta|listen) = 10.0.0.1/\\1 = 127.0.0.1/' /etc/tessera/daemons.cnf
                  echo 'port = 3400' >>/etc/tessera/daemons.cnf
                  systemctl start tessera-metad tessera-stored tessera-sqld""")
    system.run("mariadb -S /run/tessera-sqld/mysql.sock -e 'CREATE DATABASE single'")
    system.run("systemctl kill --signal=KILL tessera-stored")
    system.eventually("tessera status --meta 127.0.0.1:7001 --secret-file /etc/tessera/secret")
    system.eventually("journalctl -u tessera-stored | grep -c 'store1: ready to serve' | grep -x 2")


def upgrades(system):
    single = "systemctl show --value --property=MainPID tessera-stored"
    before = {*system.pids(), system.run(single)}
    system.run("""dpkg-deb --raw-extract /root/first.deb /root/next
                  sed -i 's/^Version: .*/&+next/' /root/next/DEBIAN/control
                  dpkg-deb -Znone --build /root/next /root/next.deb
                  dpkg --install /root/next.deb""")
    expect(not {*system.pids(), system.run(single)} & {"0", *before}, "a daemon of the old version still runs, or none does")
    expect(system.sql("SELECT SUM(id) FROM d.t") == "6", "rows are missing")
    system.run("grep ^http-port /etc/tessera/tessera.cnf")


def serves_after_a_power_failure(system):
    system.run("systemctl is-active tessera")
    expect(system.sql("SELECT SUM(id) FROM d.t") == "6", "rows are missing")


def purges_all_but_the_data(system):
    system.run("systemctl start tessera-metad tessera-stored tessera-sqld")
    system.run("dpkg --purge tessera", saying="The data in /var/lib/tessera is kept")
    system.refuses("grep -s ^tessera /proc/[0-9]*/comm | grep .")
    system.refuses("find /etc /usr /run/tessera* -name 'tessera*' ! -path /etc/tessera 2>/dev/null | grep .")
    system.run("dpkg --install /root/first.deb")
    expect(system.sql("SELECT SUM(id) FROM d.t") == "6", "a new installation does not find the rows")


def main(home):
    cases, root = Cases(), f"{home}/system"
    package = os.environ.get("PACKAGE") or build(home)
    cases.run("the package passes lintian", passes_lintian, package)
    if os.geteuid() != 0:
        print("skipped: booting systemd in namespaces needs root")
        cases.end()
    make_system(root, package)
    shutil.copy(package, f"{root}/root/first.deb")
    for boot in ([installs_and_serves, protects_root_and_admits_other_users, keeps_all_daemons_in_the_sandbox,
                  logs_a_crash_to_the_journal, applies_its_configuration, runs_single_daemons, upgrades],
                 [serves_after_a_power_failure, purges_all_but_the_data]):
        with System(root) as system:
            for case in boot:
                cases.run(f"the package {case.__name__.replace('_', ' ')}", case, system)
            if cases.failed:
                print(attempt(*system.command("journalctl --boot --lines=60 --unit='tessera*'")).stdout)
    cases.end()


if __name__ == "__main__":
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # A timeout must stop the private system too.
    with tempfile.TemporaryDirectory(prefix="tessera-package-") as temporary:
        main(temporary)
