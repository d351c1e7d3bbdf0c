#!/usr/bin/python3
"""gdal_layers.py SECONDS: imports a layer with GDAL's ogr2ogr, and finds its features by a window. It ignores SECONDS."""
import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect, output_of  # noqa: E402


def field(x, y):
    ring = [[x, y], [x + 0.5, y], [x + 0.5, y + 0.5], [x, y + 0.5], [x, y]]
    return {"type": "Feature", "properties": {"name": f"{x}/{y}"}, "geometry": {"type": "Polygon", "coordinates": [ring]}}


def check_layer(cluster, srid):
    source, layer = f"MySQL:maps,host=127.0.0.1,port={cluster.port},user=root", f"fields_{srid}"
    with tempfile.NamedTemporaryFile("w", suffix=".geojson") as file:
        json.dump({"type": "FeatureCollection", "features": [field(x, y) for x in range(8) for y in range(42, 50)]}, file)
        file.flush()
        output_of(["ogr2ogr", "-update", "-f", "MySQL", source, file.name, "-nln", layer, "-t_srs", f"EPSG:{srid}"])
    stored = cluster.mysql(f"SELECT COUNT(*), MIN(ST_SRID(SHAPE)) FROM maps.{layer} WHERE ST_IsValid(SHAPE)", "-N").split()
    expect(stored == ["64", str(srid)], stored)
    found = json.loads(output_of(["ogr2ogr", "-f", "GeoJSON", "/vsistdout/", source, layer, "-t_srs", "EPSG:4326",
                                  "-spat", "2.2", "45.7", "3.2", "46.2", "-spat_srs", "EPSG:4326",
                                  "-lco", "COORDINATE_PRECISION=6"]))["features"]
    expect([(each["properties"]["name"], each["geometry"]) for each in found]
           == [(f"{x}/46", field(x, 46)["geometry"]) for x in (2, 3)], found)


def main():
    cases = Cases()
    with Cluster("--shards", "4") as cluster:
        cluster.mysql("CREATE DATABASE maps")
        for srid in 4326, 3857, 2154:
            cases.run(f"a layer in EPSG:{srid}", check_layer, cluster, srid)
    cases.end()


if __name__ == "__main__":
    main()
