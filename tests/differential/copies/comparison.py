"""Compares the state of a copy with that of its source. Every difference that a route may have is stated here."""
import collections
import re
from typing import NamedTuple


class Promise(NamedTuple):
    """The respects in which the routes differ."""
    is_between_clusters: bool = True  # Otherwise only the portable facts are compared.
    # A binlog does not have the ids that a source has reserved or rolled back, so its copy only has to count on from the rows.
    keeps_counters: bool = False
    # Otherwise no event may be enabled, because it would repeat the changes that arrive from the source.
    keeps_events_enabled: bool = False


def is_kept(aspect, expected, found, promise):
    if aspect == "counter":
        counter, highest_id = map(int, expected[0])
        return int(found[0][0]) >= (counter if promise.keeps_counters else min(counter, highest_id + 1))
    if aspect == "event status" and not promise.keeps_events_enabled:
        return found != [("ENABLED",)]
    return expected == found


def surplus(rows, others):
    extra = list((collections.Counter(rows) - collections.Counter(others)).elements())
    return f"{len(extra)} of {len(rows)}" + "".join(f" {row!r:.400}" for row in extra[:2])


def differences(source, copy, promise):
    """Yields each fact that differs, with a description."""
    for fact in {**source, **copy}:
        if not (fact.is_portable or promise.is_between_clusters):
            continue
        subject = f"{'.'.join(filter(None, fact[:2]))}, {fact.aspect}"
        if fact not in source or fact not in copy:
            yield fact, f"{subject}: only the {'source' if fact in source else 'copy'} has it"
        elif not is_kept(fact.aspect, source[fact], copy[fact], promise):
            yield fact, f"{subject}:\n  only the source has {surplus(source[fact], copy[fact])}\n  only the copy has   {surplus(copy[fact], source[fact])}"


def database_part(state, database, original):
    """Returns the facts of a database under its original name."""
    return {fact._replace(database=original): sorted((tuple(cell and cell.replace(database, original) for cell in row) for row in rows), key=repr)
            for fact, rows in state.items() if fact.database == database}


def table_part(state, database, table):
    of_programs = ("routine", "parameters", "event", "event status")  # These have their own name spaces.
    return {fact: rows for fact, rows in state.items() if fact[:2] == (database, table) and fact.aspect not in of_programs}


def renamed_table(part, database, table):
    """Returns the facts of a table under another name. The names of its constraints are left out, because they change with it."""
    return {fact._replace(database=database, name=table):
            sorted((re.sub(r"^CONSTRAINT `.*?` ", "", line),) for line, in rows) if fact.aspect == "definition" else rows
            for fact, rows in part.items() if fact.aspect not in ("constraints", "key columns")}


def detached_table(part):
    """Returns the facts of a table without its triggers and foreign keys, which a copy beside the live table must not have."""
    return {fact: [row for row in rows if fact.aspect != "definition" or " FOREIGN KEY (" not in row[0]]
            for fact, rows in part.items() if fact.aspect not in ("triggers", "foreign keys")}
