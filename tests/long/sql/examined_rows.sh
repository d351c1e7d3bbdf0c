#!/usr/bin/env bash
# examined_rows.sh SECONDS: compares the rows that statements examine and lock with a live MySQL 8.4, on new seeds (tests/differential/access/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/access/run.py" --seconds "$1"
