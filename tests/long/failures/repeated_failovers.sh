#!/usr/bin/env bash
# repeated_failovers.sh SECONDS: kills and pauses daemons under load for that long.
exec "$(command -v /usr/bin/python3 || command -v python3)" -m pytest -q "$(dirname "$0")/../../live/failures/test_failover.py" --seconds "$1"
