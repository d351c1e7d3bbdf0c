#!/usr/bin/env bash
# differ.sh SECONDS: tests/live/differential.py for that long, with a seed that no run had before.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../live/differential.py" "$1" --seed "$(date +%s)"
