"""The Markdown tables of bench/compare. They leave out the rows and columns that have no figure."""
import functools
import pathlib
import re
import statistics
import subprocess
import sys

from compare_cases import FAULTS, OWN, PEER_PARTS, QUERIES, QUERY_AIMS, SINGLE_PARTS, TITLES, TPCH
from servers import ROOT

PAGE = pathlib.Path(ROOT, "docs/benchmarks.md")
SINGLE_CASES, PEER_CASES = ([case for part in parts.values() for case in part.cases] for parts in (SINGLE_PARTS, PEER_PARTS))
OTHERS = [name for name in TITLES if name != OWN]

# ---- the figures of one round ----


def acknowledged_per_second(run):
    return run["operations"] / run["seconds"]


def per_second(run):
    """A rate that leaves the replicas behind cannot last, so their time to catch up counts too."""
    return run["operations"] / (run["seconds"] + run["lag_seconds"])


def cpu_us(run):
    return sum(run["cpu_seconds"].values()) * 1e6 / run["operations"]


def median_ms(run, kind="all"):
    return run["latency_ms"][kind]["p50"]


def p99_ms(run):
    return run["latency_ms"]["all"]["p99"]


def mean_query_ms(run):
    return statistics.geometric_mean(median_ms(run, query) for query in QUERIES)


def speed_of(case):
    """Returns the function that gives the speed of a round, for which more is better."""
    if case in FAULTS.values():
        return lambda run: 1 / run["gap_seconds"]
    return (lambda run: 1 / mean_query_ms(run)) if case == TPCH else per_second


# ---- text ----


def table(header, rows, alignment="---:"):
    rows = [row for row in rows if any(row[1:])]
    columns = [column for column in range(len(header)) if any(row[column] for row in rows)]
    lines = [header, ["---", *[alignment] * (len(header) - 1)], *rows] if rows else []
    return "".join(f"| {' | '.join(line[column] or '-' for column in columns)} |\n" for line in lines)


def three_digits(number):
    return f"{float(f'{number:.3g}'):,g}" if number < 1000 else f"{float(f'{number:.3g}'):,.0f}"


def median_with_spread(figures):
    """The spread is the distance of the farthest round from the median."""
    median = statistics.median(figures)
    return f"{three_digits(median)} ±{max(abs(figure - median) for figure in figures) / (median or 1):.0%}"


def median_with_range(figures):
    return f"{statistics.median(figures):.2f} ({min(figures):.2f} to {max(figures):.2f})"


def ratio_with_range(ratios):
    """The median is bold if it is a loss."""
    text = median_with_range(ratios)
    median, _, rest = text.partition(" ")
    return f"**{median}** {rest}" if float(median) < 1 else text


def write_tables(script, tables):
    """Replaces the table that follows each of the script's comments, and the chart. The page chooses which tables it shows."""
    PAGE.write_text(re.sub(rf"(<!-- {script}: (.*) -->\n)(\|.*\n)*", lambda found: found[1] + tables[found[2]], PAGE.read_text()))
    PAGE.with_suffix(".svg").write_bytes(subprocess.check_output([sys.executable, pathlib.Path(ROOT, "bench/chart")]))


class Tables:
    def __init__(self, results):
        self.setup, self.parts = results["setup"], results["parts"]
        self.runs = {(title, name): rounds for part in self.parts.values() for name, cases in part["runs"].items()
                     if name not in part["failures"] for title, rounds in cases.items()}

    def figures(self, case, name, figure_of):
        return [figure_of(run) for run in self.runs.get((case.title, name), [])]

    def cells(self, case, figure_of, summary=median_with_spread):
        return [summary(figures) if (figures := self.figures(case, name, figure_of)) else "" for name in TITLES]

    def medians(self, cases, figure_of, summary=median_with_spread):
        return table(["Operation", *TITLES.values()], [[case.title, *self.cells(case, figure_of, summary)] for case in cases])

    def queries(self):
        rows = {query[1:]: functools.partial(median_ms, kind=query) for query in QUERIES}
        rows |= {"Geometric mean": mean_query_ms, "Mean CPU time": lambda run: cpu_us(run) / 1000}
        return table(["Query", *TITLES.values()], [[title, *self.cells(TPCH, figure_of)] for title, figure_of in rows.items()])

    def ratio(self, case, other, speed, aim=1):
        """Returns the ratio of the median speeds, in bold if it is below the aim, and the range of the rounds' ratios."""
        ours, theirs = self.figures(case, OWN, speed), self.figures(case, other, speed)
        if not ours or not theirs:
            return ""
        ratio = f"{statistics.median(ours) / statistics.median(theirs):.2f}"
        ratios = [our / their for our, their in zip(ours, theirs)]
        return f"{f'**{ratio}**' if float(ratio) < aim else ratio} ({min(ratios):.2f} to {max(ratios):.2f})"

    def ratios(self, cases):
        return table(["Operation", *(f"{TITLES[OWN]} / {TITLES[other]}" for other in OTHERS)],
                     [[case.title, *(self.ratio(case, other, speed_of(case)) for other in OTHERS)] for case in cases])

    def aim_rows(self, case, title, aims, speed):
        return [[f"{title}, against {TITLES[other]}", ratio, f"{aim:.1f}"]
                for other, aim in aims.items() if (ratio := self.ratio(case, other, speed, aim))]

    def aims(self):
        rows = []
        for case in [*SINGLE_CASES, *PEER_CASES, *FAULTS.values()]:
            rows += self.aim_rows(case, case.title, case.aims, speed_of(case))
            for query, aims in QUERY_AIMS.items() if case == TPCH else ():
                rows += self.aim_rows(case, f"tpch, query {query[1:]}", aims, lambda run: 1 / median_ms(run, query))
        return table(["Operation", "Tessera's relative speed", "Aim"], rows)

    def settings(self):
        def median_of(key, text):
            figures = [part[key] for part in self.parts.values() if key in part]
            return f"{statistics.median(figures):.2f} {text}" if figures else ""

        versions = {version for part in self.parts.values() for version in part["versions"]}
        return table(["Setting", "Value"],
                     [*self.setup.items(),
                      ["Disk", median_of("flush_ms", "ms for a flush of 4 KiB")],
                      ["Network", median_of("round_trip_ms", "ms for a round trip between idle hosts")],
                      ["Servers", ", ".join(sorted(versions))],
                      ["Rows", ", ".join(f"{name} {part['rows']:,}" for name, part in self.parts.items() if "rows" in part)]],
                     alignment="---")

    def by_name(self):
        singles = [case for case in SINGLE_CASES if case != TPCH]
        return {"setup": self.settings(),
                "ratios": self.ratios(SINGLE_CASES),
                "operations per second": self.medians(singles, per_second),
                "CPU microseconds": self.medians(singles, cpu_us),
                "99th percentile in ms": self.medians(singles, p99_ms),
                "tpch in ms": self.queries(),
                "peers, ratios": self.ratios(PEER_CASES),
                "peers, acknowledged per second": self.medians(PEER_CASES, acknowledged_per_second),
                "peers, lag in s": self.medians(PEER_CASES, lambda run: run["lag_seconds"], median_with_range),
                "peers, CPU microseconds": self.medians(PEER_CASES, cpu_us),
                "peers, median and 99th percentile in ms": self.medians(
                    PEER_CASES, lambda run: (median_ms(run), p99_ms(run)),
                    lambda pairs: " / ".join(three_digits(statistics.median(each)) for each in zip(*pairs))),
                "peers, gap in s": self.medians(FAULTS.values(), lambda run: run["gap_seconds"], median_with_range),
                "aims": self.aims()}
