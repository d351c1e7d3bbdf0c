"""The measurements of the soak test (soak.py): samples.csv, its plot, and the judgement whether memory and descriptors are level."""
import collections
import contextlib
import csv
import os
import pathlib
import re
import shutil
import statistics
import threading
import time

from live import expect, output_of

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
MEMORY, DESCRIPTORS, SORTED_FILES, DISK, MEDIAN, LONGEST, CPU = METRICS = (
    "memory_mib", "descriptors", "open_sorted_files", "disk_mib", "median_latency_ms", "longest_latency_ms", "cpu_cores")
# The last quarter of a run may exceed the third by this share plus this amount.
GROWTH_MAX = {MEMORY: (0.05, 4), DESCRIPTORS: (0.05, 4), SORTED_FILES: (0.25, 50)}
ROLES_THAT_MUST_LAST = {"store", "sql", "meta", "stream", "archiver", "console"}

Process = collections.namedtuple("Process", "pid parent start cpu_seconds")


def all_processes():
    """A process's CPU time includes that of its children that have ended."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
            yield Process(int(pid), int(fields[1]), int(fields[19]), sum(map(int, fields[11:15])) / TICKS_PER_SECOND)


def descendants(children, pid):
    for child in children[pid]:
        yield child
        yield from descendants(children, child.pid)


def daemon_name(pid):
    """Returns a name such as "store2" or "store2-supervisor", or None if the process is no daemon."""
    command = pathlib.Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")
    if found := re.search(r"/tessera supervise (\w+)", command):
        return f"{found[1]}-supervisor"
    found = re.match(r"\S*/tessera-\w+d .*--name=(\w+)|\S*/tessera (console|archiver) |\S*/(etcd) ", command)
    return found and found[found.lastindex]


def memory_mib(pid):
    """Leaves out the pages of mapped files, which the kernel drops and reads again as it likes."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return sum(map(int, re.findall(r"(?:RssAnon|RssShmem|VmSwap):\s*(\d+)", status))) / 1024


def count_descriptors(pid):
    """Returns the numbers of the open sorted files that still exist, and of all other descriptors. The first follows a daemon's
    share of the rows, so only its sum over all daemons can be level."""
    targets = []
    for entry in os.scandir(f"/proc/{pid}/fd"):
        with contextlib.suppress(OSError):
            targets.append(os.readlink(entry.path))
    sorted_count = sum(target.endswith(".sorted") for target in targets)
    return sorted_count, len(targets) - sorted_count


def percentile(values, share):
    return sorted(values)[int(share * (len(values) - 1))]


class Sampler(threading.Thread):
    """Samples from the start of a `with` block to its end. It also collects the logs."""

    def __init__(self, site, load, say):
        super().__init__(daemon=True)
        self.site, self.load, self.say, self.is_over = site, load, say, threading.Event()
        self.interval = min(10, max(2, site.options.seconds // 180))
        self.series = collections.defaultdict(list)  # For each metric, name and process, it has pairs of a time and a value.
        self.started_at, self.seconds, self.cpu_seconds = time.monotonic(), 0, None
        self.file = open(os.path.join(site.options.output, "samples.csv"), "w", newline="")
        self.writer = csv.writer(self.file)
        self.writer.writerow(("seconds", "metric", "name", "pid", "value"))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.has_lasted = self.is_alive()
        self.is_over.set()
        self.join()
        self.file.close()

    def add(self, metric, name, value, pid=""):
        self.series[metric, name, pid].append((self.seconds, value))
        self.writer.writerow((f"{self.seconds:.1f}", metric, name, pid, f"{value:.2f}"))

    def run(self):
        said_at = 0
        while not self.is_over.wait(self.interval):
            previous, self.seconds = self.seconds, time.monotonic() - self.started_at
            with self.site.power_lock:
                self.sample_hosts(self.seconds - previous)
            self.sample_latencies()
            self.site.collect_logs()
            self.file.flush()
            if self.seconds >= said_at + 60:
                self.say(self.summary(said_at))
                said_at = self.seconds

    def sample_hosts(self, elapsed):
        children = collections.defaultdict(list)
        for process in all_processes():
            children[process.parent].append(process)
        cpu_seconds = sum(os.times()[:4]) + sum(process.cpu_seconds for process in descendants(children, os.getpid()))
        if self.cpu_seconds is not None and cpu_seconds >= self.cpu_seconds:  # A power failure takes a host's counts along.
            self.add(CPU, "all", (cpu_seconds - self.cpu_seconds) / elapsed)
        self.cpu_seconds = cpu_seconds
        sorted_total = 0
        for host in filter(lambda host: host.namespaces, self.site.members):
            self.add(DISK, host.name, shutil.disk_usage(host.directory).used >> 20)
            for process in descendants(children, host.namespaces.pid):
                with contextlib.suppress(OSError):  # The process may end at any moment.
                    if name := daemon_name(process.pid):
                        memory, (sorted_count, other_count) = memory_mib(process.pid), count_descriptors(process.pid)
                        self.add(MEMORY, f"{host.name}/{name}", memory, process.pid)
                        self.add(DESCRIPTORS, f"{host.name}/{name}", other_count, process.pid)
                        sorted_total += sorted_count
        self.add(SORTED_FILES, "all", sorted_total)

    def sample_latencies(self):
        by_kind = collections.defaultdict(list)
        while self.load.latencies:
            kind, seconds = self.load.latencies.popleft()
            by_kind[kind].append(1000 * seconds)
        for kind, values in by_kind.items():
            self.add(MEDIAN, kind, statistics.median(values))
            self.add(LONGEST, kind, max(values))

    # ---- results ----

    def values(self, key, start=0, end=float("inf")):
        return [value for seconds, value in self.series.get(key, ()) if start < seconds <= end]

    def mean_cpu(self, start=0):
        return statistics.mean(self.values((CPU, "all", ""), start) or [0])

    def summary(self, start):
        def total(metric):
            return sum(points[-1][1] for key, points in self.series.items() if key[0] == metric and points[-1][0] == self.seconds)

        median, longest = (self.values((metric, "teller", ""), start) or [0] for metric in (MEDIAN, LONGEST))
        return (f"    {total(MEMORY):.0f} MiB of memory, {total(DESCRIPTORS)} descriptors and {total(SORTED_FILES)} sorted files, "
                f"{total(DISK)} MiB on disk, {self.mean_cpu(start):.2f} cores; transfers took {statistics.median(median):.1f} ms, and {max(longest):.0f} ms at most")

    def expect_level(self, metric):
        """Judges each process that has lived throughout the second half. Moves and backups make the figures swing, so the
        median of the last quarter is compared with the upper end of the third quarter."""
        expect(self.has_lasted, "the sampler has failed")
        half, three_quarters, (share, amount) = self.seconds / 2, self.seconds * 3 / 4, GROWTH_MAX[metric]
        roles, growing = set(), []
        for key, points in sorted(self.series.items(), key=str):
            if key[0] == metric and points[0][0] <= half and points[-1][0] == self.seconds:
                before, after = percentile(self.values(key, half, three_quarters), 0.9), statistics.median(self.values(key, three_quarters))
                roles.add(key[1].split("/")[-1].rstrip("0123456789"))
                if after > before * (1 + share) + amount:
                    growing.append(f"{key[1]} from {before:.0f} to {after:.0f}")
        expect(not growing, f"{metric} grows: {', '.join(growing)}")
        expect(metric == SORTED_FILES or roles >= ROLES_THAT_MUST_LAST, f"no daemon of the roles {ROLES_THAT_MUST_LAST - roles} has lived throughout the second half")

    def print_latencies(self):
        for key in sorted(key for key in self.series if key[0] == MEDIAN):
            quarters = (self.values(key, self.seconds * quarter / 4, self.seconds * (quarter + 1) / 4) for quarter in range(4))
            print(f"     {key[1]}: the medians of the quarters are", ", ".join(f"{statistics.median(each):.1f}" if each else "-" for each in quarters),
                  f"ms, and the longest round took {max(self.values((LONGEST, *key[1:]))):.0f} ms")

    def plot(self, periods):
        """Draws one panel for each metric into soak.svg. A line ends with its process, and the events are shaded."""
        output = self.site.options.output
        lines = ["set terminal svg size 1500,2500 font 'sans,11' background 'white' noenhanced", f"set output '{output}/soak.svg'",
                 f"set multiplot layout {len(METRICS)},1", f"set xrange [0:{self.seconds}]", "set xlabel 'seconds'", "set lmargin 10",
                 "set rmargin 45", "set key at screen 1, graph 1 right top maxrows 16 samplen 1 font ',9'", "set grid ytics"]
        for period in periods:
            start, end = period.start - self.started_at, min(period.end - self.started_at, self.seconds)
            lines += [f"set object rectangle from {start}, graph 0 to {end}, graph 1 behind fillcolor 'gray90' fillstyle solid noborder",
                      f"set label '{period.name}' at {start}, graph 0.98 right rotate offset 0.5,0 font ',8' textcolor 'gray40'"]
        for metric in METRICS:
            blocks = collections.defaultdict(list)
            for (each, name, _), points in self.series.items():
                if each == metric and not name.endswith("-supervisor"):
                    blocks[re.sub(r"(/\D+)\d+", r"\1", name)] += [*(f"{seconds} {value}" for seconds, value in points), ""]
            names = sorted(blocks)
            lines += [f"set title '{metric}'", *(("set logscale y", "set yrange [*:*]") if metric in (MEDIAN, LONGEST) else
                                                 ("unset logscale y", "set yrange [0:*]")),
                      "plot " + ", ".join(f"'-' with lines dashtype {index // 8 + 1} title '{name}'" for index, name in enumerate(names))]
            for name in names:
                lines += [*blocks[name], "e"]
        script = pathlib.Path(output, "soak.gnuplot")
        script.write_text("\n".join(lines) + "\n")
        output_of(["gnuplot", str(script)])
        script.unlink()
