"""Runs command-line programs and checks their exit status and output."""
import re
import subprocess

from live import CLIENT_OPTIONS, expect


def attempt(*command, **options):
    """Runs the command and returns the CompletedProcess. Its stdout includes the error output."""
    if "input" not in options:
        options["stdin"] = subprocess.DEVNULL
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf8",
                          errors="surrogateescape", timeout=300, check=False, **options)


def succeeds(*command, saying="", **options):
    """Checks that the command succeeds and that a line of its output matches `saying`. Returns the output."""
    run = attempt(*command, **options)
    expect(run.returncode == 0 and re.search(saying, run.stdout, re.MULTILINE),
           f"{run.args} must succeed and print {saying!r}, but ended with {run.returncode}:\n{run.stdout[-2000:]}")
    return run.stdout


def fails(*command, saying="", **options):
    """Checks that the command fails and that a line of its output matches `saying`."""
    run = attempt(*command, **options)
    expect(run.returncode != 0 and re.search(saying, run.stdout, re.MULTILINE),
           f"{run.args} must fail and print {saying!r}, but ended with {run.returncode}:\n{run.stdout[-2000:]}")


def at(port, user="root"):
    """Returns the options with which a MySQL client program reaches a local server."""
    return [*CLIENT_OPTIONS, "-h127.0.0.1", f"-P{port}", f"-u{user}"]


def sql(port, text, *options):
    """Runs the SQL text in the command-line client, and returns the result rows without the last newline."""
    return succeeds("mariadb", *at(port), "--default-character-set=utf8mb4", "-N", "-B", *options, input=text).rstrip("\n")


def sql_error(port, text, *options):
    """Runs the SQL text in the command-line client, and returns the number of its first error, or None."""
    found = re.search(r"^ERROR (\d+)", attempt("mariadb", *at(port), *options, input=text).stdout, re.MULTILINE)
    return found and int(found[1])
