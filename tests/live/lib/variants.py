"""Draws table variants and session settings for generated tests.

The two lists are sim/workload/table_variants.def and sim/workload/session_settings.def, which also explain their
fields. This module needs no database driver.
"""
import os
import re
from typing import NamedTuple

from live import ROOT

NEUTRAL = "NEUTRAL"

# A server gives these errors when a variant does not fit the table, or another variant of it.
REFUSALS = {
    1075,  # ER_WRONG_AUTO_KEY
    1091,  # ER_CANT_DROP_FIELD_OR_KEY: the primary key is gone already.
    1214,  # ER_TABLE_CANT_HANDLE_FT: a partitioned table has no FULLTEXT index.
    1215,  # ER_CANNOT_ADD_FOREIGN: a parent has neither TTL nor MAX_ROWS_PER_PK.
    1478,  # ER_ILLEGAL_HA_CREATE_OPTION
    1503,  # ER_UNIQUE_KEY_NEED_ALL_FIELDS_IN_PF
    1506,  # ER_FOREIGN_KEY_ON_PARTITIONED
    1553,  # ER_DROP_INDEX_FK
    1562,  # ER_PARTITION_NO_TEMPORARY
    1796,  # ER_INNODB_NO_FT_TEMP_TABLE
    4111,  # ER_DROP_PK_COLUMN_TO_DROP_GIPK
}


class Entry(NamedTuple):
    name: str
    effect: str
    text: str


def read_list(file_name, macro):
    with open(os.path.join(ROOT, "sim", "workload", file_name), encoding="utf-8") as file:
        lines = [line.strip() for line in file if line.startswith(macro)]
    return [Entry(*re.fullmatch(rf'{macro}\((\w+), (\w+), "(.*)"\)', line).groups()) for line in lines]


TABLE_VARIANTS = read_list("table_variants.def", "TABLE_VARIANT")
SESSION_SETTINGS = read_list("session_settings.def", "SESSION_SETTING")


def draw(rng, entries, only_neutral):
    """Returns a few entries in random order. Most faults need one feature or two, so small subsets are likeliest."""
    allowed = [entry for entry in entries if entry.effect == NEUTRAL or not only_neutral]
    return rng.sample(allowed, rng.choice((0, 1, 1, 2, 2, 3, 5)))


def statements_of(variant, table, key, column):
    return [f"ALTER TABLE {table} {change}" for change in variant.text.format(key=key, column=column).split("; ")]


def draw_variants(rng, table, key, column, only_neutral=True):
    """Returns the ALTER TABLE statements of a random subset of the variants. Each may fail with one of REFUSALS."""
    return [statement for variant in draw(rng, TABLE_VARIANTS, only_neutral)
            for statement in statements_of(variant, table, key, column)]


def draw_settings(rng, only_neutral=True):
    """Returns the SET statements of a random subset of the settings."""
    return [f"SET {setting.text}" for setting in draw(rng, SESSION_SETTINGS, only_neutral)]


def reset_settings():
    """Returns one statement that undoes all settings."""
    names = dict.fromkeys(setting.text.split()[0] for setting in SESSION_SETTINGS)
    return "SET " + ", ".join(f"{name} = DEFAULT" for name in names)


def apply(cursor, statements):
    """Runs statements of variants on a DB-API cursor, and returns those that the server has accepted."""
    accepted = []
    for statement in statements:
        try:
            cursor.execute(statement)
            accepted.append(statement)
        except Exception as error:  # Each driver has its own classes of errors.
            if error.args[0] not in REFUSALS:
                raise
    return accepted
