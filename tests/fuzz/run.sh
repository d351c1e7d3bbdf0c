#!/usr/bin/env bash
# run.sh PROGRAM SECONDS: runs a libFuzzer program fuzz_NAME, starting from the inputs in tests/fuzz/NAME/.
# The inputs that it discovers are discarded. An input that fails is saved beside the program.
corpus=$(mktemp -d)
trap 'rm -rf "$corpus"' EXIT
seeds=$(dirname "$0")/${1##*/fuzz_}
[ -d "$seeds" ] || seeds=''
"$1" -max_total_time="$2" -timeout=10 -rss_limit_mb=2048 -artifact_prefix="$(dirname "$1")/" "$corpus" ${seeds:+"$seeds"}
