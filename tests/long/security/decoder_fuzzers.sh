#!/usr/bin/env bash
# decoder_fuzzers.sh SECONDS: divides the time among the libFuzzer programs of the clang build.
set -u
mapfile -t programs < <(find "${BUILD:-build}-clang/tests/fuzz" -maxdepth 1 -type f -name 'fuzz_*' -executable | sort)
failed=0
for program in "${programs[@]}"; do
    "$(dirname "$0")/../../fuzz/run.sh" "$program" $(($1 / ${#programs[@]} + 1)) || failed=$((failed + 1))
done
echo "$((${#programs[@]} - failed)) passed, $failed failed"
[ ${#programs[@]} -gt 0 ] && [ $failed = 0 ]
