#!/usr/bin/env bash
# type_conversions.sh: compares each type under each operator with a live MySQL 8.4 (tests/differential/conversions/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/conversions/run.py"
