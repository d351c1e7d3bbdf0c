#!/usr/bin/env bash
# query_oracles.sh SECONDS: runs ternary logic partitioning and NoREC with new seeds, with and without the sanitizers.
# Four consecutive seeds cover all modes of eviction.
seconds=$((${1%.*} / 8 + 1))
seed=$(date +%s)
status=0

for build in "${BUILD:-build}" "${BUILD:-build}-asan"; do
    for _ in 1 2 3 4; do
        seed=$((seed + 1))
        echo "seed $seed with BUILD=$build"
        BUILD=$build "$(command -v /usr/bin/python3 || command -v python3)" "$(dirname "$0")/../../live/differential.py" \
            $seconds --seed $seed --generator tlp --generator norec || status=1
    done
done
exit $status
