#!/usr/bin/env bash
# account_privileges.sh SECONDS: compares accounts and privileges with a live MySQL 8.4, on new seeds (tests/differential/privileges/README.md).
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../differential/privileges/run.py" --seconds "$1"
