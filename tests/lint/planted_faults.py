#!/usr/bin/env python3
"""Checks that the simulator contains every planted fault, and that the installed programs contain none
and no pause point.

It also checks that each rule of the protocol names exactly the faults that break it, or says why it has none.

    tests/lint/planted_faults.py BUILD_DIR SIMULATOR INSTALLED_PROGRAM...
"""
import json
import os
import pathlib
import re
import subprocess
import sys

import tidy

LIST = "sim/core/planted_faults.def"
RULES = "docs/internals/protocol"
RULE_NAME = r"[A-Z]\d+[a-z]?"
DEFINERS = {"base/planted.h", "sim/core/planted_fault.h"}
SELECTOR = "planted_fault"  # Each compiled fault reads this variable.
PAUSE_POINTS = "TESSERA_TEST_PAUSE_POINTS"  # Each compiled pause point reads this environment variable.


def recompiled_files(build):
    targets = json.loads(pathlib.Path(build, "meson-info", "intro-targets.json").read_text())
    return {os.path.realpath(source) for target in targets if target["name"] == "planted_faults"
            for part in target["target_sources"] for source in part.get("sources", [])}


def check_sources(ids, recompiled):
    used = set()
    for path in tidy.tree_files(tidy.read_table(tidy.load(tidy.MODULES))):
        text = tidy.load(path)
        if path in DEFINERS or "PLANTED" not in text:
            continue
        source = tidy.Source(path, text)
        for match in re.finditer(r"\b(?:PLANTED|SIM_CORE_PLANTED_FAULT_H)\b(?:\((\w+)\))?", source.code):
            line = source.line(match.start())
            used.add(match[1])
            if not path.endswith(".c") or not any(f.body_first <= line <= f.last for f in source.functions):
                yield f"{path}:{line}: only the functions of .c files may depend on planted faults"
            elif match[1] not in ids:
                yield f"{path}:{line}: {match[0]} is not in {LIST}"
            elif os.path.realpath(os.path.join(tidy.ROOT, path)) not in recompiled:
                yield f"{path}:{line}: the simulator lacks this fault. Touch {LIST}, so that meson finds the file"
    for unused in sorted(ids - used):
        yield f"{LIST}: no code uses PLANTED({unused})"


def paragraph(section, label):
    """Returns the paragraph that begins with the label as one line, or an empty string."""
    match = re.search(rf"^\*{label}:\*((?:.+\n?)+)", section, re.MULTILINE)
    return " ".join(match[1].split()) if match else ""


def check_rule(section, planted, all_names):
    shown, reason = paragraph(section, "Shown by"), paragraph(section, "No planted fault")
    named = {name for name in all_names if f"`{name}`" in shown}
    for names in re.findall(r"planted faults? ((?:`[\w-]+`(?:, | and )?)+)", shown):
        named.update(re.findall(r"`(.+?)`", names))
    for name in sorted(planted - named):
        yield f"does not name its planted fault {name} under *Shown by:*"
    for name in sorted(named - planted):
        yield f"names the planted fault {name}, which {LIST} does not list for it"
    if planted and reason:
        yield "has a planted fault, but says that it has none"
    if not planted and not (reason and "`tests/" in shown):
        yield "needs a planted fault, or else a test under *Shown by:* and a reason under *No planted fault:*"


def check_rules(rules_by_fault):
    unknown = {rule for rules in rules_by_fault.values() for rule in rules if re.fullmatch(RULE_NAME, rule)}
    for page in sorted(pathlib.Path(tidy.ROOT, RULES).glob("*.md")):
        for rule, section in re.findall(rf"^## ({RULE_NAME}):(.*?)(?=^## |\Z)", page.read_text(), re.MULTILINE | re.DOTALL):
            unknown.discard(rule)
            planted = {name for name, rules in rules_by_fault.items() if rule in rules}
            for complaint in check_rule(section, planted, rules_by_fault):
                yield f"{RULES}/{page.name}: {rule} {complaint}"
    for rule in sorted(unknown):
        yield f"{LIST}: {RULES} has no rule {rule}"


def strings_in(program, wanted):
    """Returns those of the wanted strings that are constants or symbol names of the program."""
    result = subprocess.run(["grep", "-azxF", "\n".join(wanted), program], env={**os.environ, "LC_ALL": "C"},
                            capture_output=True, text=True, check=False)
    assert result.returncode in (0, 1), result.stderr
    return set(result.stdout.split("\0")) - {""}


def check_programs(names, simulator, installed):
    wanted = [SELECTOR, *names]
    found = strings_in(simulator, wanted)
    if SELECTOR not in found or found.isdisjoint(names):
        yield f"{simulator}: the search finds no planted fault even in the simulator"
    for program in installed:
        for string in sorted(strings_in(program, [*wanted, PAUSE_POINTS])):
            yield f"{program}: contains {string}"


def main(build, simulator, *installed):
    entries = re.findall(r'^FAULT\((\w+), "([\w-]+)",\s*"([^"]*)"', tidy.load(LIST), re.MULTILINE)
    faults = {fault_id: name for fault_id, name, _ in entries}
    complaints = [*check_sources(set(faults), recompiled_files(build)), *check_programs(faults.values(), simulator, installed),
                  *check_rules({name: rules.split(", ") for _, name, rules in entries})]
    for complaint in complaints:
        print(complaint)
    print(f"{len(faults)} planted faults, {len(installed)} installed programs, {len(complaints)} complaints")
    return not complaints


if __name__ == "__main__":
    sys.exit(0 if main(*sys.argv[1:]) else 1)
