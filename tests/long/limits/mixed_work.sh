#!/usr/bin/env bash
# mixed_work.sh SECONDS: small clients keep their rate beside every kind of large work, on one and on eight shards, with
# hot and with cold data. A backup and a move finish under saturation. The phases share SECONDS, but last at least 3 each.
root=$(dirname "$0")/../../..
seconds=${1:-0}
seconds=$((${seconds%.*} / 100))
exec "$root/bench/mixed" --build "${BUILD:-$root/build}" --no-alone --seconds $((seconds > 3 ? seconds : 3))
