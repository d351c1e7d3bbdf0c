#!/usr/bin/python3
"""valkey_suite.py SECONDS [UNIT...]: runs the Tcl tests of Valkey's branch 7.0, which is Redis 7.0, on the Redis port.

The tests run in their mode for an external server. They are not changed, except that those of scripts are not
repeated with FCALL. A test may fail only because it sends a command that Tessera says it does not support, or because
EXCLUDED gives a reason. The environment variable VALKEY_SOURCE may name a checkout of that branch. Otherwise the
script clones it, and is skipped if it cannot. It ignores SECONDS and takes a few minutes.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, free_port  # noqa: E402

REPOSITORY = "https://github.com/valkey-io/valkey.git"
UNITS = ["type/string", "type/incr", "type/hash", "expire", "keyspace", "scan", "multi", "protocol", "other", "scripting"]
# The suite's own tags for the tests that need Redis's internals.
TAGS = "-needs:debug -needs:repl -needs:config-maxmemory -needs:save"
UNSUPPORTED = re.compile(r"command '\w+': Tessera does not support|Tessera supports only|CONFIG SET failed")
# Regular expressions for the names of the tests that are not run.
EXCLUDED = {
    "^SWAPDB": "SWAPDB is not supported, and these tests would leave keys watched for the next one.",
    "sanitize dump$": "It restores the result of DUMP, which is not supported.",
    "cmsgpack": "Debian has no such library for C programs.",
    "^(SCRIPTING FLUSH ASYNC|EVAL does not leak in the Lua stack)$": "They read fields of INFO about Redis's shared Lua state.",
}
# These tests run on their own, because they count on a test of streams to empty the database before them.
APART = {"keyspace": "/^MOVE"}


def checkout(directory):
    if "VALKEY_SOURCE" in os.environ:
        shutil.copytree(os.path.join(os.environ["VALKEY_SOURCE"], "tests"), os.path.join(directory, "tests"))
        return directory
    clone = subprocess.run(["timeout", "300", "git", "clone", "--quiet", "--depth=1", "--branch=7.0", REPOSITORY, directory],
                           env={**os.environ, "GIT_TERMINAL_PROMPT": "0"}, check=False)
    return directory if clone.returncode == 0 else None


def omit_functions(source):
    """The tests of scripts run twice under the same names, with FCALL and with EVAL, so no option can choose between them."""
    path = pathlib.Path(source, "tests/unit/scripting.tcl")
    path.write_text(path.read_text().replace("foreach is_eval {0 1}", "foreach is_eval {1}"))


def run_unit(cases, source, port, unit, *options):
    command = ["tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port", str(port),
               "--single", f"unit/{unit}", "--durable", "--ignore-encoding", "--ignore-digest", "--tags", TAGS, *options,
               *(word for name in EXCLUDED for word in ("--skiptest", f"/{name}"))]
    output = subprocess.run(command, cwd=source, env={**os.environ, "TERM": "dumb"}, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, errors="replace", timeout=1800, check=False).stdout
    counts = {"ok": 0, "unsupported": 0}
    for verdict, text in re.findall(r"^\[(ok|err|exception)\]: (.*?)(?=^\[)", output, re.M | re.S):
        if verdict == "err" and UNSUPPORTED.search(text) and " in tests/" in text.split("\n")[0]:
            counts["unsupported"] += 1
            continue
        counts["ok"] += verdict == "ok"
        cases.fact(f"{unit}:", verdict == "ok", text[:400])
    cases.fact(f"{unit} runs to its end", counts["ok"] > 0 and "[1/1 done]" in output, output[-1000:])
    print(f"{unit}: {counts['ok']} passed, {counts['unsupported']} use unsupported commands", flush=True)


def main():
    cases, port = Cases(), free_port()
    with tempfile.TemporaryDirectory() as directory:
        source = checkout(directory)
        if source is None:
            print(f"skipped: cannot clone {REPOSITORY}; set VALKEY_SOURCE to a checkout of its branch 7.0")
        else:
            omit_functions(source)
            # The tests send one command at a time, and some expect many of them within a few milliseconds.
            with Cluster("--shards", "4", "--memory", "1G", "--durability", "replicated", "--redis-port", str(port)):
                for unit in sys.argv[2:] or UNITS:
                    for options in [("--skiptest", APART[unit]), ("--only", APART[unit])] if unit in APART else [()]:
                        run_unit(cases, source, port, unit, *options)
    cases.end()


main()
