#!/usr/bin/env bash
# statement_fuzzer.sh SECONDS: runs the statement fuzzer for that long, with a new seed.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../live/fuzz.py" "$1" --seed "$(date +%s)"
