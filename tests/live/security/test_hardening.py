"""Tests that the built programs have the hardening that SECURITY.md describes."""
import json
import os
import platform
import re

import pytest

from live import BUILD, output_of

PROGRAMS = ("tessera", "tessera-bench", "tessera-sqld", "tessera-stored", "tessera-metad", "tessera-streamd",
            "tessera-spatial")
PAGE_BYTES = 4096


def must_be_fortified():
    with open(os.path.join(BUILD, "meson-info", "intro-buildoptions.json"), encoding="utf8") as file:
        options = {option["name"]: option["value"] for option in json.load(file)}
    return options["optimization"] not in ("0", "plain") and options["b_sanitize"] in ("none", [])


def largest_stack_step(path):
    """With stack-clash protection, a large frame is allocated one page at a time. Only x86-64 code is examined."""
    if platform.machine() != "x86_64":
        return 0
    code = output_of(["objdump", "--disassemble", "--no-show-raw-insn", path])
    return max(int(size, 16) for size in re.findall(r"\tsub +\$0x([0-9a-f]{1,8}),%rsp", code))


@pytest.fixture(scope="module", params=PROGRAMS)
def path(request):
    return os.path.join(BUILD, "bin", request.param)


@pytest.fixture(scope="module")
def elf(path):
    return output_of(["readelf", "--wide", "--file-header", "--program-headers", "--dynamic", "--dyn-syms", path],
                     env={**os.environ, "LC_ALL": "C"})


def test_is_position_independent(elf):
    assert re.search(r"Type: +DYN", elf)


def test_has_no_executable_stack(elf):
    assert re.search(r"GNU_STACK .* RW +0", elf)


def test_has_full_relro(elf):
    assert "GNU_RELRO" in elf and "BIND_NOW" in elf


def test_has_the_stack_protector(elf):
    assert "__stack_chk_fail" in elf


def test_has_fortify_source(elf):
    assert "__vsnprintf_chk" in elf or not must_be_fortified()


def test_uses_no_longjmp(elf):
    """FORTIFY_SOURCE would abort a longjmp between the stacks of two fibers."""
    assert "longjmp" not in elf


def test_has_stack_clash_protection(path):
    assert largest_stack_step(path) <= PAGE_BYTES
