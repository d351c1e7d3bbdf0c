"""Checks the lists in the user documentation against the programs and the source."""
import contextlib
import os
import pathlib
import re

import pytest

from live import BUILD, ROOT, TOOL, Cluster, free_port, output_of

OPTION = r"--[a-z][a-z-]*[a-z]"


def text_of(path):
    return pathlib.Path(ROOT, path).read_text(encoding="utf-8")


def table_under(heading, path):
    """Returns the cells of each row of the first table after the heading."""
    table = re.search(rf"^#+ {heading}\n.*?^\| --- [^\n]*\n(.*?)\n\n", text_of(path), re.M | re.S)[1]
    return [row.strip("| ").split(" | ") for row in table.splitlines()]


def options_in_help(*command):
    return set(re.findall(rf"^  (?:-\w, )?({OPTION})", output_of([*command, "--help"]), re.M))


@pytest.fixture(scope="module")
def commands():
    return re.findall(r"^  ([a-z][a-z-]+)  ", output_of([TOOL, "--help"]), re.M)


def test_the_index_has_each_page():
    docs = pathlib.Path(ROOT, "docs")
    pages = {str(path.relative_to(docs)) for path in [*docs.glob("*.md"), *docs.glob("*/*.md")]}
    assert pages - set(re.findall(r"\]\(([^)#]+)", text_of("docs/README.md"))) == {"README.md"}


def test_the_reference_has_each_command_and_option_and_no_other(commands):
    page = text_of("docs/reference/commands.md")
    assert len(commands) > 30 and [name for name in commands if f"tessera {name}" not in page] == []
    programs = [*([TOOL, name] for name in commands if name != "sql"),
                *([TOOL, "backup", name] for name in ("list", "verify", "schedule")),
                *([f"{BUILD}/bin/tessera-{name}"] for name in ("metad", "sqld", "stored", "streamd"))]
    options = set().union(*(options_in_help(*program) for program in programs))
    # The container's entry point also takes options of mysqld, which none of these programs has.
    about_the_programs = re.sub(r"^## The container image\n.*?(?=^## )", "", page, flags=re.M | re.S)
    assert set(re.findall(OPTION, about_the_programs)) == options


def test_the_redis_page_has_each_command_and_no_other():
    source = re.search(r"definitions\[\] = \{(.*?)\n\};", text_of("sql/redis/command_table.c"), re.S)[1]
    cells = ", ".join(names for _, names in table_under("Commands", "docs/interfaces/redis.md"))
    # A command with subcommands is written as in "SCRIPT LOAD, EXISTS, FLUSH and KILL".
    listed = re.findall(r"(?:^|, )([A-Z_]+)", re.sub(r"(?<=[A-Z]) [A-Z]+(, [A-Z]+)+ and [A-Z]+", "", cells))
    assert {name.lower() for name in listed} == set(re.findall(r'\{"(\w+)",', source))


def listening_addresses(data):
    """Returns the TCP addresses, as the kernel prints them, on which the processes of a data directory listen."""
    sockets = set()
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            for descriptor in (process / "fd").iterdir() if data.encode() in (process / "cmdline").read_bytes() else ():
                with contextlib.suppress(OSError):
                    sockets.add(os.readlink(descriptor))
    rows = [line.split() for table in pathlib.Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()[1:]]
    return {row[1] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def test_the_security_page_has_each_port():
    options = {re.search(OPTION, row[0])[0] for row in table_under("Open ports", "SECURITY.md")}
    assert options == {option for option in options_in_help(TOOL, "up") if re.fullmatch(r"--(\w+-)?port", option)}
    ports = {option: free_port() for option in sorted(options - {"--port", "--cluster-port"})}
    arguments = [word for option, port in ports.items() for word in (option, str(port))]
    with Cluster("--storage", "2", "--sql", "1", "--memory", "512M", "--binlog", *arguments) as cluster:
        assert listening_addresses(cluster.data) == {f"0100007F:{port:04X}" for port in (cluster.port, *ports.values())}
