#!/usr/bin/env bash
# simulator_sweep.sh [SECONDS [JOBS]]: runs new seeds in all worlds of the simulator, by default for 20
# minutes on all cores. Prints each failure with its class (tests/triage.py) and the command
# that repeats it. It ends with the counts, also after SIGTERM.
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

# class_of CHECKER: prints the class of a finding. sim/ lists the checkers in FOUND_LIST.
class_of() {
    case $1 in
    lost | ghost | stale | snapshot | future | twice | count | index | join | files | routing | constraint | atomicity | \
        'table lock' | 'shared lock' | dictionary | term | leader | replicas | checksum | identity | buckets | applier | binlog | archive)
        echo wrong data
        ;;
    'broken CHECK' | ended | crashed) echo crash ;;
    progress | job | unfinished) echo hang ;;
    owner) echo crossed account ;;
    *) echo unclassified ;;
    esac
}

# report WORLD SEED STATUS OUTPUT
report() {
    local checker=crashed violation="the simulator has ended with status $3"
    if [[ $4 =~ seed\ $2:\ (([^:]+):[^$'\n']*) ]]; then
        violation=${BASH_REMATCH[1]} checker=${BASH_REMATCH[2]}
    elif [ "$3" = 124 ]; then
        violation="the seed has not finished in $seed_seconds_max s" checker=unfinished
    elif [ "$3" = 1 ]; then
        checker=unknown
    fi
    printf 'FINDING %s: %s (%s)\n%s\n' "$(class_of "$checker")" "$violation" "$sim --world $1 --seed $2" "$(grep -vE '^(1 seeds:|crashes )' <<<"$4")"
}

run_seeds() {
    local -A spent_us
    local world next seed output status
    while [ $SECONDS -lt "$seconds" ]; do
        next=
        for world in $worlds; do
            if [ -z "$next" ] || [ "${spent_us[$world]:-0}" -lt "${spent_us[$next]:-0}" ]; then next=$world; fi
        done
        seed=$(now_us) status=0
        output=$(timeout $seed_seconds_max "$sim" --world "$next" --from "$seed" --seeds 1 2>&1) || status=$?
        spent_us[$next]=$((${spent_us[$next]:-0} + $(now_us) - seed))
        echo "$next $((status != 0))" >>"$results"
        [ $status = 0 ] || report "$next" "$seed" $status "$output"
    done
}

for _ in $(seq "$jobs"); do run_seeds & done
trap : TERM
wait
awk '{ worlds += !seeds[$1]++; failed += $2 }
     END {
         for (world in seeds) printf "%s %d, ", world, seeds[world]
         printf "\n%d seeds in %d worlds, %d failed\n", NR, worlds, failed
         exit failed > 0 || NR == 0
     }' "$results"
