#!/usr/bin/env bash
# large_transactions.sh SECONDS: single transactions over a table of twenty times the memory of a storage daemon, on one
# and on eight shards. They take as long as they need.
root=$(dirname "$0")/../../..
export BUILD=${BUILD:-$root/build} TESSERA_TABLE_MIB=2100
if [ "$(id -u)" = 0 ] && [ -e /dev/loop-control ]; then export TESSERA_DISK_MIB=30000; fi
for shards in 1 8; do
    TESSERA_SHARDS=$shards /usr/bin/python3 -m pytest -q "$root/tests/live/limits/test_spilled_transactions.py" || exit
done
