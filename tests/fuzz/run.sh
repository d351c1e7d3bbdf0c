#!/usr/bin/env bash
# run.sh PROGRAM [SECONDS [CORPUS]]: runs a libFuzzer program fuzz_NAME, by default for 5 seconds. It starts from the inputs in
# tests/fuzz/NAME/ and in CORPUS/NAME/. The inputs that reach new code are added to the latter, so that the next run goes on from
# there. An input that fails is saved beside the program.
name=${1##*/fuzz_}
corpus=${3:-$(dirname "$1")/corpus}/$name
seeds=$(dirname "$0")/$name
[ -d "$seeds" ] || seeds=''
mkdir -p "$corpus"
exec "$1" -max_total_time="${2:-5}" -timeout=10 -rss_limit_mb=2048 -artifact_prefix="$(dirname "$1")/" "$corpus" ${seeds:+"$seeds"}
