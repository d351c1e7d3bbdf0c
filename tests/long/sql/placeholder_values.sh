#!/usr/bin/env bash
# placeholder_values.sh: compares the values of placeholders with a live MySQL 8.4, under all flags (tests/differential/parameters/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/parameters/run.py"
