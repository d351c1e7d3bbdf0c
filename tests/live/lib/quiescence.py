"""Finds the unfinished work of a cluster in the output of `tessera status --json`, for Cluster.wait_until_quiescent()."""


def shard_work(shard, newest, snapshot_count):
    """`newest` is the highest log position among the shard's replicas."""
    if shard["transactions"]:
        yield "a transaction is open or committing"
    if shard["applied"] < newest:
        yield "the log is not applied"
    if shard["has_work"]:
        yield "a job is queued or running"
    if shard["garbage_bytes"] and (shard["gc_horizon"] < shard["max_commit_timestamp"] or shard["gc_snapshots"] > snapshot_count):
        yield "garbage collection waits for the next horizon"


def store_work(store, shards, snapshot_count):
    if store["sorted_has_work"]:
        yield "a flush or a compaction is queued or running"
    if store["checkpoint_state"] != "idle":
        yield "a checkpoint is running"
    if store["row_cache"]["is_warming"]:
        yield "the row cache is warming up"
    for shard in store["shards"]:
        newest = max(replica["appended"] for replica in shards if replica["id"] == shard["id"])
        yield from (f"shard {shard['id']}: {work}" for work in shard_work(shard, newest, snapshot_count))


def controller_work(meta):
    if meta["schema_change"]:
        yield "a schema change is running"
    if meta["moves"]["steps"] or meta["rebalancing"]["moves"]:
        yield "rows are moving"


def unfinished_work(nodes):
    """Returns a sentence for each piece of work. A daemon that does not answer has none."""
    details = {node["name"]: node["detail"] for node in nodes}
    shards = [shard for detail in details.values() if "store" in detail for shard in detail["store"]["shards"]]
    snapshots = {work["snapshot"] for detail in details.values() for work in detail.get("open_work", ())} - {0}
    found = []
    for name, detail in details.items():
        if "store" in detail:
            found += (f"{name}: {work}" for work in store_work(detail["store"], shards, len(snapshots)))
        if "meta" in detail:
            found += (f"{name}: {work}" for work in controller_work(detail["meta"]))
    return found


def uncounted_quotas(nodes, since):
    """Returns a sentence for each quota whose last count began before that time.monotonic()."""
    return [f"{node['name']}: the quota of {quota['database']} is not counted yet" for node in nodes
            for quota in node["detail"].get("cluster", {}).get("database_quotas", ()) if quota["measured_us"] < since * 1e6]
