"""Tests that the built programs have the hardening that SECURITY.md describes."""
import json
import os
import platform
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import BUILD, Cases, output_of  # noqa: E402

PROGRAMS = ("tessera", "tessera-sqld", "tessera-stored", "tessera-metad")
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
    return max(int(size, 16) for size in re.findall(r"\bsub +\$0x([0-9a-f]{1,8}),%rsp", code))


def main():
    cases = Cases()
    for name in sys.argv[1:] or PROGRAMS:
        path = os.path.join(BUILD, "server", name)
        elf = output_of(["readelf", "--wide", "--file-header", "--program-headers", "--dynamic", "--dyn-syms", path],
                        env={**os.environ, "LC_ALL": "C"})
        cases.fact(f"{name} is position-independent", re.search(r"Type: +DYN", elf))
        cases.fact(f"{name} has no executable stack", re.search(r"GNU_STACK .* RW +0", elf))
        cases.fact(f"{name} has full RELRO", "GNU_RELRO" in elf and "BIND_NOW" in elf)
        cases.fact(f"{name} has the stack protector", "__stack_chk_fail" in elf)
        cases.fact(f"{name} has FORTIFY_SOURCE", "__vsnprintf_chk" in elf or not must_be_fortified())
        cases.fact(f"{name} uses no longjmp, which FORTIFY_SOURCE forbids between fibers", "longjmp" not in elf)
        cases.fact(f"{name} has stack-clash protection", largest_stack_step(path) <= PAGE_BYTES)
    cases.end()


main()
