#!/usr/bin/env python3
"""Checks that every test file is registered with meson, because an unregistered test would never run.

    tests/lint/registration.py BUILD_DIR
"""
import json
import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]


def main(build):
    info = pathlib.Path(build, "meson-info")
    tests, targets = (json.loads((info / f"intro-{name}.json").read_text()) for name in ("tests", "targets"))
    arguments = {argument for test in tests for argument in test["cmd"]}
    sources = [source for target in targets for part in target["target_sources"] for source in part.get("sources", [])]
    known = {pathlib.Path(path).resolve() for path in (*arguments, *sources) if path.startswith("/")}

    files = [*TESTS.glob("live/*/test_*.py"), *TESTS.glob("**/test_*.c"), *TESTS.glob("long/*/*.sh")]
    missing = [path.relative_to(TESTS.parent) for path in files if path not in known]
    missing += [f"tests/sql/{path.name}" for path in TESTS.glob("sql/*/") if path.is_dir() and f"[{path.name}/" not in arguments]
    for name in missing:
        print(f"{name} is not registered in a meson.build below tests/")
    return not missing


if __name__ == "__main__":
    sys.exit(0 if main(sys.argv[1]) else 1)
