"""Remembers the results of tests between runs of ./runtests.

The file has one JSON object on each line. A line is appended when its job ends, so a killed run loses only its running jobs.
"""
import contextlib
import json
import time


class Journal:
    def __init__(self, path):
        self.path, self.records = path, {}
        for line in path.read_text().splitlines() if path.exists() else []:
            with contextlib.suppress(json.JSONDecodeError):  # A power failure may have torn the line.
                record = json.loads(line)
                self.records.setdefault(record["name"], []).append(record)

    def add(self, result, verdict, digest=None):
        """`digest` identifies the files on which the result depends."""
        record = {"name": result.job.name, "verdict": verdict, "digest": digest, "ended": time.time(),
                  "cpu_seconds": round(result.cpu_seconds, 2), "wall_seconds": round(result.wall_seconds, 2)}
        self.records.setdefault(result.job.name, []).append(record)
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a+b") as file:
            file.seek(max(0, file.tell() - 1))
            separator = "" if file.read() in (b"", b"\n") else "\n"  # A torn line must not spoil the next one.
            file.write(f"{separator}{json.dumps(record)}\n".encode())

    def verdicts(self, job, digest=None):
        """Returns all verdicts of the job, or all with that digest."""
        return {record["verdict"] for record in self.records.get(job.name, []) if digest in (None, record["digest"])}

    def latest(self, job, digest=None):
        """Returns the job's newest record, or its newest with that digest. The record is empty if there is none."""
        return next((record for record in reversed(self.records.get(job.name, [])) if digest in (None, record["digest"])), {})
