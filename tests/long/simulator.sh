#!/usr/bin/env bash
# simulator.sh SECONDS: runs the simulator on new seeds, until the time is over or a seed fails.
from=$(date +%s)000
while [ $SECONDS -lt "$1" ]; do
    "${BUILD:-build}/sim/tessera-sim" --seeds 1000 --from "$from" || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 50 --from "$from" --world members || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 50 --from "$from" --world power || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 50 --from "$from" --world planned || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 150 --from "$from" --world buckets || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 45 --from "$from" --world elastic || exit 1
    "${BUILD:-build}/sim/tessera-sim" --seeds 2 --from "$from" --world large || exit 1
    from=$((from + 1000))
done
