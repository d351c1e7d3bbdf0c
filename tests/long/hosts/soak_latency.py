"""Judges the latency of the small requests of the soak test (soak.py).

A round's net time is its duration without the delays that the machine has caused (timing.py). An event loop that sleeps,
waits for a lock or computes for too long is in no run queue, so its stall counts in full.
"""
import collections
import itertools
import time

from live import expect, wait_until
from queries import run
from soak_samples import percentile
from soak_site import connect
from timing import DelayMonitor, covered_seconds, is_own, list_pids, read_proc, since

SMALL_KINDS = ("teller", "editor", "cache")
# Each share of the rounds must end within that many seconds of net time.
BOUNDS = {0.9: 0.1, 0.99: 0.5, 1: 2}
ROUNDS_MIN = 50


def whole_seconds(span):
    return range(int(span.start), int(span.end) + 1)


class Judge(DelayMonitor):
    """Watches the machine from the start of a `with` block to its end."""

    def __init__(self, load, events):
        self.load, self.events, self.loops, self.listed_at = load, events, [], 0
        super().__init__()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def threads(self):
        """Only the event loops that serve requests count. Some background thread nearly always waits, and would excuse any stall."""
        if since(self.listed_at).seconds > 1:
            self.listed_at = time.monotonic()
            self.loops = [pid for pid in list_pids() - self.foreign_pids
                          if read_proc(f"{pid}/comm") in (b"tessera-sqld\n", b"tessera-stored\n") and is_own(pid)]
        return self.loops

    def net_seconds(self, spans):
        delays = collections.defaultdict(list)
        for delay in itertools.chain(*self.delays.values()):
            for second in whole_seconds(delay):
                delays[second].append(delay)
        return [span.seconds - covered_seconds(span, [delay for second in whole_seconds(span) for delay in delays[second]]) for span in spans]

    def print_latencies(self, kind, spans):
        net = self.net_seconds(spans)
        end = time.gmtime(time.time() - since(spans[net.index(max(net))].end).seconds)
        figures = (f"{share:.0%} within {percentile(net, share):.3f} s ({percentile([span.seconds for span in spans], share):.3f} s gross)" for share in BOUNDS)
        print(f"     {len(spans)} rounds of the {kind}: {', '.join(figures)}. The longest ended at {time.strftime('%H:%M:%S', end)}.")

    def broken_bounds(self, kind, spans):
        self.print_latencies(kind, spans)
        net = self.net_seconds(spans)
        return {share: seconds for share, seconds in BOUNDS.items() if percentile(net, share) > seconds}

    def rounds_without_fault(self, kind):
        faults = [period for period in self.events.periods if period.is_fault]
        return [span for span in self.load.rounds[kind] if not any(fault.start <= span.end and span.start <= fault.end for fault in faults)]

    def expect_in_time(self, kind):
        spans = self.rounds_without_fault(kind)
        expect(len(spans) >= ROUNDS_MIN, f"only {len(spans)} rounds have met no fault")
        broken = self.broken_bounds(kind, spans)
        expect(not broken, ", and ".join(f"{share:.0%} of the rounds must end within {seconds} s" for share, seconds in broken.items()))

    def notice_planted_stall(self):
        """Stops the editor with a lock. The machine's delays must not explain that away."""
        rounds = self.load.rounds["editor"]
        with self.events.period("planted stall", is_fault=True), connect(self.load.site.members[0]) as connection:
            run(connection, "BEGIN")
            run(connection, "SELECT COUNT(*) FROM library.edit FOR UPDATE")
            start = time.monotonic()
            wait_until(lambda: self.net_seconds([since(start)])[0] > BOUNDS[1] + 1, 40)
            count = len(rounds)
            run(connection, "ROLLBACK")
            expect(wait_until(lambda: len(rounds) > count, 120), "the editor stays stuck")
        expect(1 in self.broken_bounds("editor", rounds[count:]), "the stall was not noticed")
