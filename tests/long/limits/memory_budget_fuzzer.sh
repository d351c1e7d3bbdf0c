#!/usr/bin/env bash
# memory_budget_fuzzer.sh SECONDS: fuzzes with large values, while no daemon may exceed 115% of its budget.
exec "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../live/fuzz.py" "$1" --seed "$(date +%s)" --generator budget
