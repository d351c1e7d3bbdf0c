#!/usr/bin/env bash
# stored_program_writes.sh SECONDS: compares the transactions of stored programs with a live MySQL 8.4, on new seeds (tests/differential/writes/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/writes/run.py" --seconds "$1"
