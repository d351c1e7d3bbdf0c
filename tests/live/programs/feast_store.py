"""feast_store.py redis|mysql PORT USER PASSWORD: serves features with Feast from that online store, in the current directory."""
import asyncio
import datetime
import pathlib
import sys

import pandas
import pymysql
import redis
from feast import Entity, FeatureStore, FeatureView, Field, FileSource, ValueType
from feast.types import Array, Float64, Int64, String

kind, port, user, password = sys.argv[1:]
COUNT = 2000
NOW, HOUR = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(hours=1)
FEATURES = ["trips:count", "trips:rating", "profiles:name", "profiles:embedding"]
SETTINGS = {"redis": f'connection_string: "127.0.0.1:{port},username={user},password={password}", key_ttl_seconds: 3600',
            "mysql": f"host: 127.0.0.1, port: {port}, database: feast, user: {user}, password: {password}"}
pathlib.Path("feature_store.yaml").write_text(f"""
project: rides
provider: local
registry: registry.db
entity_key_serialization_version: 3
online_store: {{type: {kind}, {SETTINGS[kind]}}}
""")


def view_of(name, types, rows):
    pandas.DataFrame(rows).assign(event_timestamp=NOW - HOUR).to_parquet(f"{name}.parquet")
    return FeatureView(name=name, entities=[driver], ttl=24 * HOUR,
                       schema=[Field(name=column, dtype=dtype) for column, dtype in types.items()],
                       source=FileSource(name=name, path=f"{name}.parquet", timestamp_field="event_timestamp"))


def features_of(*ids, features=FEATURES):
    return store.get_online_features(features, [{"driver_id": i} for i in ids]).to_dict()


def push_trips(count, when):
    store.write_to_online_store("trips", pandas.DataFrame([{"driver_id": 7, "count": count, "rating": 1.0, "event_timestamp": when}]))


def check_redis():
    client = redis.Redis("127.0.0.1", int(port), username=user, password=password)
    assert asyncio.run(store.get_online_features_async(FEATURES, [{"driver_id": 7}])).to_dict() == features_of(7)
    assert client.dbsize() == COUNT and 0 < client.ttl(next(client.scan_iter())) <= 3600

    # Feast compares timestamps before it writes, so a late event must not replace a newer one.
    push_trips(100, NOW)
    push_trips(200, NOW - HOUR / 2)
    assert features_of(7)["count"] == [100]

    # Removing a view deletes its fields with SCAN, HGETALL and HDEL, and the teardown deletes the keys.
    field_count = client.hlen(next(client.scan_iter()))
    store.apply([], objects_to_delete=[profiles], partial=False)
    assert client.hlen(next(client.scan_iter())) < field_count and features_of(8, features=FEATURES[:1])["count"] == [24]
    store.teardown()
    assert client.dbsize() == 0


def check_mysql():
    cursor = pymysql.connect(host="127.0.0.1", port=int(port), user=user, password=password, database="feast", autocommit=True).cursor()
    push_trips(100, NOW)
    assert features_of(7)["count"] == [100] and cursor.execute("SELECT 1 FROM rides_trips") == 2 * COUNT

    # With the guide's shard key, Feast still finds its index, and its read asks one shard.
    cursor.execute("ALTER TABLE rides_trips SHARD_KEY = (entity_key)")
    store.apply([driver, trips, profiles])
    push_trips(200, NOW)
    assert features_of(7, 8)["count"] == [200, 24]
    cursor.execute("EXPLAIN FORMAT=TREE SELECT feature_name, value, event_ts FROM rides_trips WHERE entity_key = '07'")
    assert "shards: 1 of" in cursor.fetchone()[0]

    store.apply([], objects_to_delete=[profiles], partial=False)
    assert cursor.execute("SHOW TABLES") == 1
    store.teardown()
    assert cursor.execute("SHOW TABLES") == 0


driver = Entity(name="driver", join_keys=["driver_id"], value_type=ValueType.INT64)
trips = view_of("trips", {"count": Int64, "rating": Float64}, [{"driver_id": i, "count": 3 * i, "rating": i / 8} for i in range(COUNT)])
profiles = view_of("profiles", {"name": String, "embedding": Array(Float64)},
                   [{"driver_id": i, "name": f"é{i}", "embedding": [i + 0.5] * 64} for i in range(COUNT)])
store = FeatureStore(".")
store.apply([driver, trips, profiles])
store.materialize(NOW - 2 * HOUR, NOW)

ids = range(COUNT)
assert features_of(*ids, COUNT) == {
    "driver_id": [*ids, COUNT], "count": [3 * i for i in ids] + [None], "rating": [i / 8 for i in ids] + [None],
    "name": [f"é{i}" for i in ids] + [None], "embedding": [[i + 0.5] * 64 for i in ids] + [None]}
{"redis": check_redis, "mysql": check_mysql}[kind]()
