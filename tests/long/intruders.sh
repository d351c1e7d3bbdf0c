#!/usr/bin/env bash
# intruders.sh SECONDS: the statement fuzzer as a stranger and as a tenant (tests/live/generators/intruders.py), with a new seed.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../live/fuzz.py" "$1" --seed "$(date +%s)" --generator stranger --generator tenant
