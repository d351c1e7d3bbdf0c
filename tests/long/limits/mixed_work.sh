#!/usr/bin/env bash
# mixed_work.sh SECONDS: small requests and every kind of large work give right answers together, on one and on eight
# shards, with hot and with cold data. A backup and a move finish under saturation. The phases share SECONDS, but last at
# least 3 each. tests/measure.py judges the small clients' backlog.
root=$(dirname "$0")/../../..
seconds=${1:-0}
seconds=$((${seconds%.*} / 100))
exec "$root/bench/mixed" --build "${BUILD:-$root/build}" --no-alone --any-rate --seconds $((seconds > 3 ? seconds : 3))
