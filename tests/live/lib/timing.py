"""Judges promised times, such as a failover within one second.

Time is plain elapsed time. A span that exceeds its bound fails, unless the machine has delayed the test for at least
the excess. The run then proves nothing, and counts as skipped.

Only delays of the test's own threads count, and simultaneous delays count once. A daemon that sleeps or waits for a
timer is in no run queue, so other work on the machine does not excuse it.
"""
import collections
import contextlib
import os
import tempfile
import threading
import time

from live import Skipped

# `./runtests --release` and `--search` only print the times, because their verdicts must not depend on the machine.
JUDGES_TIMES = os.environ.get("TESSERA_TEST_TIMES") != "print"
SAMPLE_SECONDS = 0.05
RUN_QUEUE, STEAL, LATE_WAKE_UP, DISK = "run queues", "steal time", "late wake-ups", "disk syncs"
# Daemons leave the test's process tree, so an inherited variable identifies them.
os.environ["TESSERA_TEST_OWNER"] = str(os.getpid())
OWNER = f"TESSERA_TEST_OWNER={os.getpid()}\0".encode()


class Span(collections.namedtuple("Span", "start end")):
    """An interval of time.monotonic()."""

    @property
    def seconds(self):
        return self.end - self.start


def since(start):
    return Span(start, time.monotonic())


def gaps(times, start):
    """Returns the spans into which the ascending `times` divide the time from `start` until the last of them."""
    later = [moment for moment in times if moment > start]
    return list(map(Span, [start, *later], later))


def longest(spans):
    return max((span.seconds for span in spans), default=0)


def covered_seconds(span, others):
    """Returns how much of `span` lies within at least one of the other spans."""
    total, reached = 0, span.start
    for other in sorted(others):
        total += max(0, min(other.end, span.end) - max(other.start, reached))
        reached = max(reached, other.end)
    return total


def read_proc(name):
    """Returns no bytes if the process has ended or belongs to another user."""
    with contextlib.suppress(OSError), open(f"/proc/{name}", "rb", buffering=0) as file:
        return file.read()
    return b""


def is_own(pid):
    """Tessera starts etcd without an environment, so its parent decides."""
    if int(pid) == os.getpid() or OWNER in read_proc(f"{pid}/environ"):
        return True
    fields = read_proc(f"{pid}/stat").split()
    return fields[1:2] == [b"(etcd)"] and is_own(int(fields[3]))


def list_pids():
    return set(filter(str.isdigit, os.listdir("/proc")))


def read_counters(threads):
    """Yields ((cause, thread or processor), seconds of delay so far)."""
    for thread in threads:
        if fields := read_proc(f"{thread}/schedstat").split():
            yield (RUN_QUEUE, thread), int(fields[1]) / 1e9
    for fields in map(bytes.split, read_proc("stat").splitlines()[1:]):
        if fields[0].startswith(b"cpu"):
            yield (STEAL, fields[0]), int(fields[8]) / os.sysconf("SC_CLK_TCK")


class DelayMonitor(threading.Thread):
    """Samples the delays of this process and its descendants. `delays` has the spans of each cause."""

    def __init__(self):
        super().__init__(daemon=True)
        self.delays = {cause: [] for cause in (RUN_QUEUE, STEAL, LATE_WAKE_UP, DISK)}
        self.stops = False
        self.foreign_pids = {pid for pid in list_pids() if not is_own(pid)}
        self.counters = dict(read_counters(self.threads()))

    def threads(self):
        """Yields the ids of the threads whose delays count."""
        for pid in filter(is_own, list_pids() - self.foreign_pids):
            with contextlib.suppress(OSError):
                yield from os.listdir(f"/proc/{pid}/task")

    def sample(self):
        """Records the delay of the thread, and of the processor, that has lost most since the last sample."""
        counters, now = dict(read_counters(self.threads())), time.monotonic()
        counters.pop((RUN_QUEUE, str(self.native_id)), None)  # No client waits for this thread.
        for cause in (RUN_QUEUE, STEAL):
            lost = [seconds - self.counters.get(key, 0) for key, seconds in counters.items() if key[0] == cause]
            self.delays[cause].append(Span(now - max(lost, default=0), now))
        self.counters.update(counters)

    def run(self):
        with tempfile.TemporaryFile() as probe:  # The clusters are on the same file system.
            is_last = False
            while not is_last:
                start, is_last = time.monotonic(), self.stops
                os.pwrite(probe.fileno(), b"x", 0)
                os.fsync(probe.fileno())
                self.delays[DISK].append(since(start))
                if (rest := SAMPLE_SECONDS - since(start).seconds) > 0:
                    time.sleep(rest)
                    self.delays[LATE_WAKE_UP].append(since(start + SAMPLE_SECONDS))
                self.sample()

    def stop(self):
        self.stops = True
        self.join()


def explain(span, delays):
    """Returns how many seconds of `span` the delays explain, and a text with their causes."""
    parts = {cause: covered_seconds(span, spans) for cause, spans in delays.items()}
    # The failure detector waits four times as long as a recent heartbeat took, between 0.2 and 3 s (MEMBERSHIP-2).
    stall = longest(delay for cause, spans in delays.items() if cause != DISK for delay in spans
                    if span.start - 5 < delay.end < span.start + SAMPLE_SECONDS)
    parts["longer timeouts after a stall"] = patience = min(max(4 * stall, 0.2), 3) - 0.2
    seconds = covered_seconds(span, sum(delays.values(), [])) + patience
    return seconds, ", ".join(f"{cause} {part:.2f} s" for cause, part in parts.items())


def judge(promises, delays):
    """Takes a list of (claim, bound in seconds, span). Raises AssertionError if a span is late by more than the delays
    explain, and otherwise Skipped if any span is late."""
    broken, disturbed = [], []
    for claim, bound, span in promises:
        if span.seconds > bound:
            explained, causes = explain(span, delays)
            text = f"{claim}: {span.seconds:.2f} s instead of {bound} s, of which the machine explains {explained:.2f} s ({causes})"
            (broken if span.seconds - explained > bound else disturbed).append(text)
    if broken:
        raise AssertionError("\n".join(broken))
    if disturbed:
        raise Skipped(f"the run was disturbed: {disturbed[0]}")


class Timing:
    """`with Timing() as timing:` collects promised times. It judges them at its end, and only if the block has
    succeeded, so that a skip hides no other failure. A live test uses the fixture `timing` instead."""

    def __init__(self):
        self.promises, self.monitor = [], DelayMonitor()
        self.monitor.start()

    def __enter__(self):
        return self

    def __exit__(self, error_type, *_):
        if error_type:
            self.monitor.stop()
        else:
            self.finish()

    def finish(self):
        self.monitor.stop()
        if JUDGES_TIMES:
            judge(self.promises, self.monitor.delays)

    def expect(self, claim, seconds, spans):
        """Promises that none of the spans is longer than `seconds`."""
        print(f"     {claim}: {longest(spans):.3f} s of {seconds} s", flush=True)
        self.promises += [(claim, seconds, span) for span in spans]

    @contextlib.contextmanager
    def within(self, claim, seconds):
        """Promises that the block takes at most `seconds`."""
        start = time.monotonic()
        yield
        self.expect(claim, seconds, [since(start)])
