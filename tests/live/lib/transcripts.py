"""Parses the code blocks of a documentation page, whose format tests/live/docs/test_user_pages.py describes."""
import dataclasses
import re
import textwrap

BLOCK = re.compile(r"((?:^<!--.*-->\n)*)^ *(?:```|~~~)(.*)\n((?:.*\n)*?) *(?:```|~~~)$", re.M)
PROMPT = re.compile(r"^(\$|mysql>|[AB]>) ", re.M)
INTERACTIVE_CLIENT = re.compile(r"mysql( --\S+)* \w+")


class Mismatch(AssertionError):
    """The cluster did not do what the page says."""


@dataclasses.dataclass
class Block:
    line: int
    comments: list
    language: str
    text: str

    def comment(self, prefix):
        """Returns the rest of the comment that starts with `prefix`, or None."""
        return next((c[len(prefix):].strip() for c in self.comments if c.startswith(prefix)), None)


def parse_blocks(page):
    """Returns the blocks to run. Fails if a block would be skipped without a stated reason."""
    prose = BLOCK.sub("", page)
    assert not re.search(r"^\n(    |\t)", prose, re.M), "an indented code block cannot be run"
    assert "```" not in prose, "a code block is not closed"
    blocks = []
    for match in BLOCK.finditer(page):
        block = Block(page.count("\n", 0, match.start(2)) + 1,
                      re.findall(r"<!-- *(.*?) *-->", match[1]), match[2].strip(), match[3])
        if block.comment("not run:"):
            continue
        assert block.language in ("sql", "sh", "python", "console"), \
            f"line {block.line}: the block is neither run nor marked <!-- not run: REASON -->"
        assert block.language != "console" or PROMPT.match(block.text), \
            f"line {block.line}: a transcript must start with a prompt"
        blocks.append(block)
    return blocks


def parse_transcript(text):
    """Yields (prompt, command, expected output)."""
    parts = PROMPT.split(text)
    for prompt, body in zip(parts[1::2], parts[2::2]):
        command, *lines = body.splitlines()
        # A command continues on indented lines. Its output starts at the left margin.
        continuation = []
        while lines and lines[0].startswith("    "):
            continuation.append(lines.pop(0))
        if prompt != "$":
            continuation = [line.removeprefix("    -> ") for line in continuation]
        command = "\n".join([command, textwrap.dedent("\n".join(continuation))]).strip()
        yield prompt, command, "\n".join(lines)


def output_matches(expected, actual, pids_vary=False):
    """Compares line by line, ignoring blank lines and the width of spaces."""
    def lines(text):
        return [" ".join(line.split()) for line in text.splitlines() if line.strip()]

    def pattern(line):
        if line == "...":
            return r"(?:.*\n)*"
        escaped = ".*".join(re.escape(piece) for piece in line.split("..."))
        return (re.sub(r"(?<![:\d])\d{4,}", r"\\d+", escaped) if pids_vary else escaped) + r"\n"

    return bool(re.fullmatch("".join(map(pattern, lines(expected))),
                             "".join(line + "\n" for line in lines(actual))))
