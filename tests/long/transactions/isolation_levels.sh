#!/usr/bin/env bash
# isolation_levels.sh SECONDS: compares concurrent transactions with a live MySQL 8.4, on new seeds (tests/differential/isolation/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/isolation/run.py" --seconds "$1"
