#!/usr/bin/env bash
# plan.sh: `tessera plan` says for machines of 1 to 256 processors what plan.txt says, `tessera up` does so here, and a daemon
# runs where it is told. `tests/live/cluster/test_deployment.py write` writes plan.txt anew.
. "$(dirname "$(readlink -f "$0")")/lib/facts.sh"
expected=tests/live/cluster/deployments.txt

# Its lines "$ tessera plan ..", each with what is printed now.
plans() {
    grep '^\$ ' $expected | while read -r _ _ command; do
        printf '$ tessera %s\n' "$command"
        eval "$tool $command" 2>&1
    done
}
plans >"$work/plans"
[ "${1-}" = write ] && cp "$work/plans" $expected
fact "the plans are those of plan.txt" diff $expected "$work/plans"

# count KIND: of daemons, as the plan of this machine says.
count() { "$tool" plan | awk -v kind="$1" '$1 == kind {print $2; exit}'; }
starts here
fact "up starts the storage daemons of the plan" test "$(ls -d "$work"/here/store* | wc -l)" = "$(count storage)"
fact "and its SQL daemons" test "$(ls -d "$work"/here/sql* | wc -l)" = "$(count sql)"
"$tool" down --data "$work/here" >/dev/null

# Processors that the threads of a process may use, its loop's first.
allowed() { awk '/^Cpus_allowed_list/ {print $2}' /proc/"$1"/task/*/status; }
first=$(allowed $$ | head -n 1 | grep -o '^[0-9]*')
"${tool%/*}"/tessera-sqld --embedded --data "$work/bound" --port 0 --processors "$first" 2>"$work/log" &
daemon=$!
for ((i = 0; i < 100; i++)); do
    grep -q ' serves' "$work/log" && break
    sleep 0.1
done
fact "a daemon's loop is bound" test "$(allowed $daemon | head -n 1)" = "$first"
fact "and its other threads are not" test "$(allowed $daemon | tail -n +2 | sort -u)" = "$(allowed $$)"
kill $daemon
wait $daemon
fact "processors are numbers" refuses 'takes numbers' "${tool%/*}"/tessera-sqld --embedded --data "$work/bound" --port 0 --processors all
