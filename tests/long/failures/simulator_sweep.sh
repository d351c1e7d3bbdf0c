#!/usr/bin/env bash
# simulator_sweep.sh [SECONDS [JOBS]]: runs new seeds in all worlds of the simulator, by default for 20
# minutes on all cores. Prints the command that repeats each failure, and the counts.
#
# A seed is the time in microseconds, so it has never run before. The world that has had the least
# time runs next, because some worlds take a hundred times as long for a seed as others.
set -u
seconds=${1:-1200} jobs=${2:-$(nproc)}
sim=${BUILD:-build}/bin/tessera-sim
seed_seconds_max=900
worlds=$("$sim" --worlds) || exit 1
results=$(mktemp)
trap 'rm -f "$results"' EXIT

now_us() { echo "${EPOCHREALTIME//[.,]/}"; }

run_seeds() {
    local -A spent_us
    local world next seed output failed
    while [ $SECONDS -lt "$seconds" ]; do
        next=
        for world in $worlds; do
            if [ -z "$next" ] || [ "${spent_us[$world]:-0}" -lt "${spent_us[$next]:-0}" ]; then next=$world; fi
        done
        seed=$(now_us) failed=0
        output=$(timeout $seed_seconds_max "$sim" --world "$next" --from "$seed" --seeds 1 2>&1) || failed=1
        spent_us[$next]=$((${spent_us[$next]:-0} + $(now_us) - seed))
        echo "$next $failed" >>"$results"
        [ $failed = 0 ] || printf 'FAILED: %s\n%s\n' "$sim --world $next --seed $seed" \
            "$(grep -vE '^(1 seeds:|crashes )' <<<"${output:-The seed has not finished.}")"
    done
}

for _ in $(seq "$jobs"); do run_seeds & done
wait
awk '{ worlds += !seeds[$1]++; failed += $2 }
     END {
         for (world in seeds) printf "%s %d, ", world, seeds[world]
         printf "\n%d seeds in %d worlds, %d failed\n", NR, worlds, failed
         exit failed > 0 || NR == 0
     }' "$results"
