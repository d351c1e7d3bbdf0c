#!/usr/bin/env bash
# failover.sh SECONDS: tests/live/failures/test_failover.py for that long.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../live/failures/test_failover.py" "$1"
