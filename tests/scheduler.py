"""Runs the builds and tests of ./runtests side by side, and measures each of them.

`meson test` runs one test for each processor, in one build directory. That leaves the machine half idle, because a live
test mostly waits. This scheduler has three queues instead:

    LIVE     More jobs than processors, because they mostly wait for their daemons.
    COMPUTE  One job for each processor. Most have a low priority, so they only use the time that live tests leave.
    ALONE    One job at a time, after the other queues are empty.

A job runs below a subreaper (PR_SET_CHILD_SUBREAPER in prctl(2)), which inherits the daemons that the job starts in the
background. The job's CPU time therefore includes theirs, and none of them outlives the job.
"""
import collections
import contextlib
import ctypes
import dataclasses
import enum
import os
import pathlib
import re
import signal
import struct
import time
import traceback

Queue = enum.Enum("Queue", "LIVE COMPUTE ALONE")
Outcome = collections.namedtuple("Outcome", "job succeeded was_stopped log cpu_seconds wall_seconds")

LIBC = ctypes.CDLL(None)
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
STOP_SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}
AWAITED_SIGNALS = {signal.SIGCHLD, *STOP_SIGNALS}
START_SIGNAL = signal.SIGCHLD  # It tells a subreaper that its clock is ready. Any blocked signal would do.
CLEANUP_SECONDS = 30  # After SIGTERM, a test gets this long to stop its daemons and to unmount its disks.
LOW_PRIORITY, LOW_PRIORITY_SLOWDOWN = 10, 10  # Such a process gets a tenth of a busy processor.


@dataclasses.dataclass
class Job:
    name: str  # It is unique in a run.
    kind: str  # "build", or one of report.KINDS.
    command: list
    directory: str
    queue: Queue = Queue.COMPUTE
    environment: dict = dataclasses.field(default_factory=dict)
    timeout_seconds: float = float("inf")
    needs: tuple = ()  # The names of the jobs that must succeed first.
    has_low_priority: bool = False
    slot_count: int = 1  # It counts as that many jobs of its queue.
    has_new_seed: bool = False
    shows_output: bool = False


def lower_priority():
    os.nice(LOW_PRIORITY)
    # With autogroups, a nice value counts only within a session, and each daemon has its own. See sched(7).
    with contextlib.suppress(OSError):
        for _ in range(3):
            with contextlib.suppress(BlockingIOError):  # Users other than root get one change in 100 ms.
                pathlib.Path("/proc/self/autogroup").write_text(str(LOW_PRIORITY))
                return
            time.sleep(0.1)


def wait_for(pid, seconds):
    """Reaps children until `pid` ends, and returns its exit status. Returns None after the time, or after a stop signal."""
    deadline = time.monotonic() + seconds
    while (left := deadline - time.monotonic()) > 0:
        ended, status = os.waitpid(-1, os.WNOHANG)
        if ended == pid:
            return os.waitstatus_to_exitcode(status)
        if ended == 0 and (received := signal.sigtimedwait(AWAITED_SIGNALS, min(left, 60))) and received.si_signo in STOP_SIGNALS:
            break
    return None


def children():
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, IndexError):
            if int((path / "stat").read_bytes().rsplit(b")", 1)[1].split()[1]) == os.getpid():
                yield int(path.name)


def kill_descendants():
    """The children of a killed child become ours, so this goes on until none is left. A process on a frozen disk cannot die."""
    deadline = time.monotonic() + CLEANUP_SECONDS
    with contextlib.suppress(ChildProcessError):
        while time.monotonic() < deadline:
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                for pid in children():
                    os.kill(pid, signal.SIGKILL)
                signal.sigtimedwait({signal.SIGCHLD}, 0.1)


def supervise(job, log):
    """Runs the job from a forked process, and returns whether it has succeeded."""
    os.setsid()
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)
    if job.has_low_priority:
        lower_priority()
    signal.sigtimedwait({START_SIGNAL}, CLEANUP_SECONDS)
    os.closerange(3, log.fileno())  # The job must not inherit the lock of ./runtests.
    os.closerange(log.fileno() + 1, 1024)
    os.chdir(job.directory)
    pid = os.posix_spawnp(job.command[0], job.command, {**os.environ, **job.environment}, setpgroup=0, setsigmask=(),
                          setsigdef=(signal.SIGPIPE, signal.SIGXFSZ, signal.SIGQUIT, *STOP_SIGNALS),
                          file_actions=[(os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                                        (os.POSIX_SPAWN_DUP2, log.fileno(), 1), (os.POSIX_SPAWN_DUP2, log.fileno(), 2)])
    start = time.monotonic()
    status = wait_for(pid, job.timeout_seconds)
    if status is None:
        is_late = time.monotonic() - start >= job.timeout_seconds
        os.killpg(pid, signal.SIGTERM)
        wait_for(pid, CLEANUP_SECONDS)
        print(f"\nThe command has exceeded its timeout of {job.timeout_seconds:g} s." if is_late else "\nThe command was stopped.", file=log)
    elif status < 0:
        print(f"\nThe command was killed by a signal: {signal.strsignal(-status)}.", file=log)
    kill_descendants()
    return status == 0


def open_task_clock(pid):
    """Returns a file that counts the CPU nanoseconds of a process and of its future descendants (perf_event_open(2)), or None
    if the kernel refuses. wait4 misses the processes that die with their PID namespace, as the daemons of test hosts do."""
    number = {"x86_64": 298, "aarch64": 241}.get(os.uname().machine)
    software, size, task_clock, inherit, close_on_exec = 1, 64, 1, 2, 8
    attributes = struct.pack("IIQ24xQ16x", software, size, task_clock, inherit)
    descriptor = LIBC.syscall(number, attributes, pid, -1, -1, ctypes.c_ulong(close_on_exec)) if number else -1
    return open(descriptor, "rb", buffering=0) if descriptor >= 0 else None


class RunningJob:
    def __init__(self, job, log_directory):
        self.job, self.start, self.shown_bytes = job, time.monotonic(), 0
        self.log = log_directory / (re.sub(r"[^\w.-]+", ".", job.name).strip(".") + ".log")
        self.log.unlink(missing_ok=True)
        with self.log.open("a", buffering=1) as log:
            self.pid = os.fork()
            if self.pid == 0:
                try:
                    os._exit(0 if supervise(job, log) else 1)
                except OSError:
                    traceback.print_exc(file=log)
                finally:
                    os._exit(1)
        self.task_clock = open_task_clock(self.pid)
        os.kill(self.pid, START_SIGNAL)

    def poll(self, options=os.WNOHANG):
        """Returns the outcome, or None while the job runs."""
        ended, status, usage = os.wait4(self.pid, options)
        if self.job.shows_output:
            with self.log.open("rb") as log:
                log.seek(self.shown_bytes)
                print(log.read().decode(errors="replace"), end="", flush=True)
                self.shown_bytes = log.tell()
        if not ended:
            return None
        cpu_seconds = usage.ru_utime + usage.ru_stime
        if self.task_clock:
            with self.task_clock:
                cpu_seconds = max(cpu_seconds, struct.unpack("Q", self.task_clock.read(8))[0] / 1e9)
        return Outcome(self.job, status == 0, False, self.log, cpu_seconds, time.monotonic() - self.start)


def next_job(waiting, running, succeeded, slots):
    """Returns the first of the waiting jobs that may start beside the running ones, or None."""
    used = collections.Counter(job.queue for job in running for _ in range(job.slot_count))
    if used[Queue.ALONE]:
        return None
    ready = [job for job in waiting if succeeded.issuperset(job.needs)]
    for job in ready:
        if job.queue is not Queue.ALONE and used[job.queue] < slots[job.queue]:
            return job
    return ready[0] if ready and not running else None


class Run:
    """Iterating over a Run starts the jobs of each queue in their order, and yields their outcomes. `slots` gives the number of
    concurrent jobs for LIVE and for COMPUTE. A signal or the end of the `seconds` stops the run and its running jobs.
    A job has no outcome if it has not started by then, or if a job that it needs has failed."""

    def __init__(self, jobs, slots, log_directory, seconds=float("inf")):
        self.waiting, self.running, self.succeeded = list(jobs), [], set()
        self.slots, self.log_directory, self.deadline, self.was_stopped = slots, log_directory, time.monotonic() + seconds, False

    def __iter__(self):
        self.log_directory.mkdir(parents=True, exist_ok=True)
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, AWAITED_SIGNALS)
        try:
            yield from self.run_jobs()
        finally:
            for each in self.running:
                os.kill(each.pid, signal.SIGTERM)
            stopped = [each.poll(options=0)._replace(was_stopped=True) for each in self.running]
            while signal.sigtimedwait(STOP_SIGNALS, 0):  # A pending signal would end the program before its report.
                pass
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        yield from stopped

    def with_priority(self, job):
        """A low priority is only for the sake of live tests. After them, it would leave the machine to other programs."""
        if job.has_low_priority and any(other.queue is Queue.LIVE for other in (*self.waiting, *(each.job for each in self.running))):
            return dataclasses.replace(job, timeout_seconds=job.timeout_seconds * LOW_PRIORITY_SLOWDOWN)
        return dataclasses.replace(job, has_low_priority=False)

    def run_jobs(self):
        stop_signals = {number for number in STOP_SIGNALS if signal.getsignal(number) != signal.SIG_IGN}  # This respects nohup.
        while True:
            while job := next_job(self.waiting, [each.job for each in self.running], self.succeeded, self.slots):
                self.waiting.remove(job)
                self.running.append(RunningJob(self.with_priority(job), self.log_directory))
            if not self.running:
                return
            signal.sigtimedwait({signal.SIGCHLD}, 0.2)
            if stop_signals & signal.sigpending() or time.monotonic() >= self.deadline:
                print("\n== stopping the running tests", flush=True)
                self.was_stopped = True
                return
            for each in list(self.running):
                if outcome := each.poll():
                    self.running.remove(each)
                    if outcome.succeeded:
                        self.succeeded.add(each.job.name)
                    yield outcome
