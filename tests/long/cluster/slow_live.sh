#!/usr/bin/env bash
# slow_live.sh [SECONDS]: runs the live tests that are marked as slow. SECONDS is ignored.
cd "$(dirname "$0")/../../.." || exit 1
exec /usr/bin/python3 -m pytest -q --slow tests/live
