#!/usr/bin/env bash
# equivalent_queries.sh SECONDS: runs the differential tests for that long, with a new seed.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../live/differential.py" "$1" --seed "$(date +%s)"
