#!/usr/bin/env bash
# cold_rows.sh SECONDS: runs the comparison with MySQL 8.4, all routes of copying and the differential tests on daemons
# that evict every row as soon as they may, and force small transactions to spill.
seconds=$((${1%.*} / 2))
status=0
export TESSERA_TEST_EVICTION=always TESSERA_TEST_SPILLS=1
cd "$(dirname "$0")/../.." || exit 1

run() { "$(command -v /usr/bin/python3 || command -v python3)" "$@" || status=1; }

run long/binlog/compare_command.py $seconds
run differential/copies/run.py --routes all
run live/differential.py $seconds --seed "$(date +%s)"
exit $status
