#!/usr/bin/env python3
"""Plays the README's first session as it is printed, on the cluster that ./quickstart has started.

    tests/live/first_session.py [PORT]

Run it in the root of the tree. PORT replaces the README's 3306. The statements are typed into the
real mysql client on a terminal. The script needs only the packages that ./quickstart installs.
"""
import os
import pathlib
import pty
import re
import select
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from transcripts import INTERACTIVE_CLIENT, output_matches, parse_blocks, parse_transcript  # noqa: E402

TIMEOUT_SECONDS = 120
PROMPT = "mysql> "
TIMING = re.compile(r"^\d+ rows? in set.*|^Rows matched: .*| \([\d.]+ sec\)", re.M)  # The README omits these.


class Terminal:
    """An interactive mysql client."""

    def __init__(self, command):
        pid, self.fd = pty.fork()
        if pid == 0:
            environment = dict(os.environ, MYSQL_PS1=PROMPT, MYSQL_HISTFILE=os.devnull, TERM="dumb", COLUMNS="200")
            os.execvpe("sh", ["sh", "-c", command], environment)
        self.read_until_prompt()

    def read_until_prompt(self):
        text = ""
        while not text.endswith(PROMPT):
            if not select.select([self.fd], [], [], TIMEOUT_SECONDS)[0]:
                sys.exit(f"The client does not answer:\n{text}")
            try:
                text += os.read(self.fd, 4096).decode(errors="replace")
            except OSError:
                sys.exit(f"The client has exited:\n{text}")
        return text.removesuffix(PROMPT)

    def enter(self, statement):
        os.write(self.fd, f"{statement}\n".encode())
        return TIMING.sub("", self.read_until_prompt().rpartition(statement)[2])


def main():
    port = sys.argv[1] if len(sys.argv) > 1 else "3306"
    session = "".join(block.text for block in parse_blocks(pathlib.Path("README.md").read_text(encoding="utf-8")))
    terminal = None
    for prompt, command, expected in parse_transcript(session.replace("3306", port)):
        if prompt != "$":
            actual = terminal.enter(command)
        elif INTERACTIVE_CLIENT.fullmatch(command):
            terminal, actual = Terminal(command), ""
        else:
            actual = subprocess.check_output(command, shell=True, text=True, timeout=TIMEOUT_SECONDS)
        print(f"{prompt} {command}\n{actual.strip()}".strip(), flush=True)
        # A process id may have any number of digits.
        if not output_matches(re.sub(r"pid \d+", "pid ...", expected), actual):
            sys.exit(f"The README shows instead:\n{expected}")


if __name__ == "__main__":
    main()
