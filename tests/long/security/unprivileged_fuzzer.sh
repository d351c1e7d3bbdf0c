#!/usr/bin/env bash
# unprivileged_fuzzer.sh SECONDS: runs the statement fuzzer as accounts that must not reach a secret database, with a new seed.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../live/fuzz.py" "$1" --seed "$(date +%s)" --generator stranger --generator tenant
