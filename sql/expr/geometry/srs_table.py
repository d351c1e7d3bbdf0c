#!/usr/bin/env python3
"""srs_table.py PROJ_DB: prints the tables of srs.h as C, from PROJ's copy of the EPSG registry.

The definitions are well-known text (OGC 01-009) with EPSG's names, as in MySQL. The tables refer to their texts by
offsets, because the loader would have to relocate pointers in each process.
"""
import sqlite3
import sys

WGS84_DATUM, DEGREE, SEXAGESIMAL, ARC_SECOND, PARTS_PER_MILLION = 6326, 9102, 9110, 9104, 9202
TRANSLATION, POSITION_VECTOR, COORDINATE_FRAME = 9603, 9606, 9607
database = sqlite3.connect(f"file:{sys.argv[1]}?immutable=1", uri=True)
database.row_factory = sqlite3.Row


def table(name):
    return {row["code"]: row for row in database.execute(f"SELECT * FROM {name} WHERE auth_name = 'EPSG'")}


UNITS, DATUMS, ELLIPSOIDS, MERIDIANS, CONVERSIONS = map(
    table, ["unit_of_measure", "geodetic_datum", "ellipsoid", "prime_meridian", "conversion"])
AXES = {}
for axis in sorted(table("axis").values(), key=lambda row: row["coordinate_system_order"]):
    AXES.setdefault(axis["coordinate_system_code"], []).append(axis)
# A datum may have many shifts to WGS 84. The last row wins, which is the most accurate shift for the largest area,
# unless MySQL is known to use one of these instead.
PREFERRED = (1058, 1062, 1073, 1114, 1238, 1252, 1284, 1304, 1305, 1326, 1438, 1448, 1529, 1543, 1563, 1668, 1675, 1683,
             1814, 1855, 1862, 1896, 1998, 3990, 4833, 4834, 5043, 5067, 5351, 5486, 5590, 6194, 6909, 6926, 6975, 6999,
             7698, 8846, 8969, 15704, 15743, 15779, 15807, 15818, 15845, 15929, 15935)
SHIFTS = {row["source_crs_code"]: row for row in database.execute(f"""
    SELECT h.* FROM helmert_transformation h
    JOIN usage u ON (object_table_name, object_auth_name, object_code) = ('helmert_transformation', 'EPSG', h.code)
    JOIN extent e ON (e.auth_name, e.code) = (extent_auth_name, extent_code)
    WHERE h.auth_name = 'EPSG' AND target_crs_code = 4326 AND (NOT h.deprecated OR h.code IN {PREFERRED})
        AND method_code IN ({TRANSLATION}, {POSITION_VECTOR}, {COORDINATE_FRAME})
    ORDER BY h.code IN {PREFERRED}, (north_lat - south_lat) * (east_lon - west_lon + 360 * (east_lon < west_lon)),
        accuracy DESC, h.code DESC""")}
offsets, texts = {}, bytearray()


def text(string):
    if string not in offsets:
        offsets[string] = len(texts)
        texts.extend(string.encode() + b"\0")
    return offsets[string]


def number(value):
    return repr(value + 0.0).removesuffix(".0")


def convert(value, unit, wanted):
    if unit == SEXAGESIMAL:  # DDD.MMSSsss
        whole, digits = f"{abs(value):.12f}".split(".")
        degrees = int(whole) + int(digits[:2]) / 60 + int(digits[2:]) / 3600e8
        value, unit = degrees if value > 0 else -degrees, DEGREE
    return float(f"{value * (UNITS[unit]['conv_factor'] / UNITS[wanted]['conv_factor']):.15g}") if value else 0


def element(keyword, name, code, *items):
    return ",".join([f'{keyword}["{name}"', *items, f'AUTHORITY["EPSG","{code}"]]'])


def unit_of(system):
    return UNITS[AXES[system["coordinate_system_code"]][0]["uom_code"]]


def axes_of(system):
    unit = unit_of(system)
    return ",".join([element("UNIT", unit["name"].partition(" (supplier")[0], unit["code"], number(unit["conv_factor"])),
                     *(f'AXIS["{axis["abbrev"]}",{axis["orientation"].split()[0].upper()}]'
                       for axis in AXES[system["coordinate_system_code"]])])


def shift_of(system):
    if not (shift := SHIFTS.get(system["code"])):
        return []
    sign = -1 if shift["method_code"] == COORDINATE_FRAME else 1
    values = [*(convert(shift["t" + name], shift["translation_uom_code"], 9001) for name in "xyz"),
              *(sign * convert(shift["r" + name], shift["rotation_uom_code"], ARC_SECOND) for name in "xyz"),
              convert(shift["scale_difference"], shift["scale_difference_uom_code"], PARTS_PER_MILLION)]
    return [f"TOWGS84[{','.join(map(number, values))}]"]


def geographic(system):
    datum, unit, shift = DATUMS[system["datum_code"]], unit_of(system), shift_of(system)
    ellipsoid, meridian = ELLIPSOIDS[datum["ellipsoid_code"]], MERIDIANS[datum["prime_meridian_code"]]
    major, minor = ellipsoid["semi_major_axis"], ellipsoid["semi_minor_axis"]
    inverse = ellipsoid["inv_flattening"] or (major / (major - minor) if major != minor else 0)
    major *= UNITS[ellipsoid["uom_code"]]["conv_factor"]
    spheroid = element("SPHEROID", ellipsoid["name"], ellipsoid["code"], number(major), number(inverse))
    longitude = number(convert(meridian["longitude"], meridian["uom_code"], unit["code"]))
    body = (element("DATUM", datum["name"].removesuffix(" ensemble"), datum["code"], spheroid, *shift) + ","
            + element("PRIMEM", meridian["name"], meridian["code"], longitude))
    return dict(kind="SRS_GEOGRAPHIC", body_at=text(body), semi_major_m=major, flattening=inverse and 1 / inverse,
                unit=round(convert(1, unit["code"], DEGREE), 12),
                is_latitude_first=int(AXES[system["coordinate_system_code"]][0]["orientation"] == "north"),
                reaches_wgs84=int(bool(shift) or datum["code"] == WGS84_DATUM))


def projected(system, base):
    conversion = CONVERSIONS[system["conversion_code"]]
    units = {"length": unit_of(system)["code"], "angle": unit_of(base)["code"], "scale": 9201}
    body = [element("PROJECTION", conversion["method_name"], conversion["method_code"])]
    for i in range(1, 8):
        name, code, value, unit = (conversion[f"param{i}_{field}"] for field in ("name", "code", "value", "uom_code"))
        if code:
            body.append(element("PARAMETER", name, code, number(convert(value, unit, units[UNITS[unit]["type"]]))))
    return dict(kind="SRS_PROJECTED", body_at=text(",".join(body)), unit=unit_of(system)["conv_factor"],
                base_srid=base["code"])


def usable(name):
    """Returns the systems with two axes and a decimal unit. Deprecated ones stay, because columns may have them."""
    return {code: system for code, system in table(name).items()
            if len(AXES[system["coordinate_system_code"]]) == 2 and unit_of(system)["conv_factor"]}


def main():
    print('#include "sql/expr/geometry/srs.h"\nconst struct srs srs_table[] = {')
    print(f"{{.kind = SRS_CARTESIAN, .name_at = {text('')}}},")
    bases = usable("geodetic_crs")
    planes = {code: system for code, system in usable("projected_crs").items() if system["geodetic_crs_code"] in bases}
    for code, system in sorted((bases | planes).items()):
        fields = geographic(system) if code in bases else projected(system, bases[system["geodetic_crs_code"]])
        fields |= dict(srid=code, name_at=text(system["name"]), axes_at=text(axes_of(system)))
        print("{" + ", ".join(f".{name} = {value}" for name, value in fields.items()) + "},")
    print("};\nconst size_t srs_count = ARRAY_COUNT(srs_table);\nconst struct srs_unit srs_units[] = {")
    for unit in UNITS.values():
        if unit["type"] == "length" and " per " not in unit["name"] and "bin width" not in unit["name"].lower():
            print(f'{{"{unit["name"]}", {unit["conv_factor"]}}},')
    print("};\nconst size_t srs_unit_count = ARRAY_COUNT(srs_units);\nconst char srs_texts[] =")
    for string in offsets:
        print('"' + string.replace('"', '\\"') + '\\0"')
    print(";")


sys.stdout.reconfigure(encoding="utf-8")
main()
