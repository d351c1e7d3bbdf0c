#!/usr/bin/env python3
"""collation_tables.py: generates the collation weight tables.

    collation_tables.py [allkeys.txt]

The output is C source for row/text/collation.c. allkeys.txt is the DUCET, the default weight table
of the Unicode Collation Algorithm. Without an argument, the script uses the copy that comes with
Perl. It generates six kinds of tables:

  ducet_N    DUCET version N, with one 32-bit entry for each code point. An entry is either one
             collation element, packed as primary << 15 | secondary << 6 | tertiary, or
             DUCET_EXPANSION with the index and count of several. Contractions are left out. The C
             code computes implicit weights for code points without an entry. Versions 4 and 5 come
             from unicode_old.def and have only primary weights.
  ducet_9,   The tables of unicode_9.def. A language has its own if it reorders scripts or puts upper
  ducet_ru.. case first (Unicode Technical Standard #35).
  general    The weights of the *_general_ci collations for the Basic Multilingual Plane. A weight
             is the character's upper-case base letter, stored as its difference from the code
             point. The base letters come from Unicode 3.2, which Python keeps frozen so that they
             are the same in every build. unicode_old.def lists the exceptions.
  tailoring  For each language, the characters and contractions (such as Czech "ch") that it orders
             differently. The tailorings of version 13 come from Perl's locale files. Those of
             version 4, such as old_polish, come from unicode_old.def, and cldr_* from unicode_9.def.
  pinyin     The position of each Chinese character in pinyin order, from Perl's list.
  code       The bytes that stand for each weight in a sort key (struct weight_code).

The tables that are indexed by code point have pages of 256 entries, and equal pages are shared.
"""
import bisect
import itertools
import os
import re
import subprocess
import sys
import unicodedata

HERE = os.path.dirname(os.path.abspath(__file__))
VERSION = "@version 13.0.0"
NONE = 0xFFFFFFFF
EXPANSION = 0x80000000
UCD = unicodedata.ucd_3_2_0
PRINTABLE = range(0x20, 0x7F)
# A character without an entry, such as a Chinese one, has two implicit weights. These first ones get
# one byte in a sort key, which makes up for the three bytes of the second.
IMPLICIT_FIRST = [0xFB40, 0xFB41, 0xFB80, 0xFB84, 0xFB85, *range(0xFBC0, 0xFBC6), 0xFFFD]
IMPLICIT = range(0xFB00, 0xFC00)  # all first implicit weights
# The weights of *_general_ci that get at most two bytes: alphabets, symbols and kana, the common
# Chinese characters, Hangul, and the full-width forms.
GENERAL_COMMON = [range(0x1400), range(0x1700, 0x1800), range(0x1E00, 0x3400), range(0x4E00, 0xA000),
                  range(0xAC00, 0xD800), range(0xFF00, 0x10000)]
LEVELS = ["primaries", "secondaries", "tertiaries"]
DANISH_TERTIARIES = [0, *range(0x102, 0x113), 0x11D, 0x121, 0x124, 0x202, 0x223, *range(0x302, 0x325)]

# Maps each tailoring's name to Perl's locale file. Latin is not taken from Perl: as in MySQL, its
# tailoring makes J equal to I and V equal to U.
LANGUAGES = {name: name for name in "cs da eo es es_trad et hr hu is lt lv nb nn pl ro sk sl sv tr vi".split()}
LANGUAGES["de_pb"] = "de_phone"
LATIN = {"J": "I", "j": "i", "V": "U", "v": "u"}


def allkeys_path():
    privlib = subprocess.check_output(["perl", "-MConfig", "-e", "print $Config{privlibexp}"],
                                      text=True)
    return privlib + "/Unicode/Collate/allkeys.txt"


def elements_of(text):
    return [tuple(int(part, 16) for part in element[1:].split(".")[:3]) for element in text.strip().strip("[]").split("][")]


def read_locale(path):
    """Reads one of Perl's locale files and returns [(code points, elements)]."""
    entries = []
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            points, mark, elements = line.split("#")[0].partition(";")
            if mark and "[." in elements:
                entries.append(([int(point, 16) for point in points.split()], elements_of(elements)))
    return entries


def read_allkeys(path):
    """Reads the DUCET and returns {code point: [(primary, secondary, tertiary), ...]}."""
    entries = {}
    version_seen = False
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            line = line.split("#")[0].strip()
            if line == VERSION:
                version_seen = True
            if not line or line.startswith("@"):
                continue
            points, elements = line.split(";")
            points = points.split()
            if len(points) > 1:
                continue
            entries[int(points[0], 16)] = elements_of(elements)
    if not version_seen:
        sys.exit(f"{path} is not {VERSION}: keys would differ between builds")
    return entries


def read_old(path):
    """Reads unicode_old.def and returns three tables.

    They are the DUCET versions as {version: {code point: elements}}, the tailorings as
    {language: [(code points, elements)]}, and the general_ci exceptions as {code point: elements}.
    """
    versions, languages, general, section = {}, {}, {}, None
    with open(path, encoding="ascii") as lines:
        for line in lines:
            if line.startswith("version"):
                section = versions[int(line.split()[1])] = {}
            elif line.startswith("language"):
                section = languages[line.split()[1]] = []
            elif line.startswith("general"):
                section = general
            elif line.startswith(" "):
                for item in line.split():
                    add_old(section, *re.fullmatch(r"([0-9a-f-]+)(?:\+(\w+))?:([0-9a-f.]*)(?:/(-?\w+))?", item).groups())
    return versions, languages, general


def add_old(section, points, count, weights, step):
    points = [int(point, 16) for point in points.split("-")]
    weights = [int(weight, 16) for weight in weights.split(".") if weight]
    if isinstance(section, list):
        section.append((points, [(weight, 0, 0) for weight in weights]))
        return
    for i in range(int(count or "1", 16)):
        section[points[0] + i] = [(weight + i * int(step or "0", 16), 0, 0) for weight in weights] or [(0, 0, 0)]


def pack(element):
    primary, secondary, tertiary = element
    assert primary < 1 << 16 and secondary < 1 << 9 and tertiary < 1 << 6
    return primary << 15 | secondary << 6 | tertiary


def pages_of(count, page_of):
    """Builds a two-level table of `count` pages, sharing equal ones. Returns (index, pages)."""
    index, pages, places = [], [], {}
    for number in range(count):
        page = tuple(page_of(number))
        if page not in places:
            places[page] = len(pages)
            pages.append(page)
        index.append(places[page])
    return index, pages


def print_array(declaration, numbers, form):
    print(f"const {declaration} = {{")
    for at in range(0, len(numbers), 12):
        print("    " + ", ".join(form % number for number in numbers[at:at + 12]) + ",")
    print("};\n")


def print_pages(name, kind, index, pages, form):
    print_array(f"uint16_t {name}_index[{len(index)}]", index, "%d")
    print(f"const {kind} {name}_pages[{len(pages)}][256] = {{")
    for page in pages:
        print("    {")
        for at in range(0, 256, 12):
            print("        " + ", ".join(form % number for number in page[at:at + 12]) + ",")
        print("    },")
    print("};\n")


def code_ranges(count, singles, common):
    """Divides the weights below `count` into ranges. Each of `singles` is a range of its own, and
    the other weights in the ranges `common` lie in ranges of at most 256."""
    bounds = sorted({0, count, *singles, *(weight + 1 for weight in singles),
                     *(part.start for part in common), *(part.stop for part in common)})
    for start, stop in zip(bounds, bounds[1:]):
        step = 256 if any(start in part for part in common) else count
        yield from (range(at, min(at + step, stop)) for at in range(start, stop, step))


def print_code(name, count, ascii_weights, singles, common):
    """Prints a struct weight_code. `ascii_weights` maps the printable characters to their weights."""
    space = ascii_weights.get(ord(" "))
    assert all(weight > space for point, weight in ascii_weights.items() if point != ord(" "))
    ranges, leads = [range(1)], []
    for weights in code_ranges(count, {*singles, *ascii_weights.values()}, common):
        ranges += [weights] * (3 if weights.start == space else 1)  # COLLATION-1
        leads += [len(ranges) - 1] * len(weights)
    assert len(ranges) <= 256
    # A lower-case letter comes after its capital, and so replaces it if they have the same weight.
    characters = {leads[weight]: point for point, weight in sorted(ascii_weights.items())}
    fields = {"firsts": [weights.start for weights in ranges],
              "trail_bytes": [(len(weights) > 1) + (len(weights) > 256) for weights in ranges],
              "ascii": [leads[ascii_weights[point]] if point in ascii_weights else 0 for point in range(128)],
              "characters": [characters.get(lead, 0) for lead in range(256)]}
    print_array(f"uint8_t {name}_leads[{count}]", leads, "%d")
    print(f"const struct weight_code {name}_code = {{\n    .leads = {name}_leads,")
    for field, numbers in fields.items():
        print(f"    .{field} = {{{', '.join(map(str, numbers))}}},")
    print("};\n")


def print_small_codes():
    # The first four weights share a lead byte, which frees three values for other uses.
    print_code("byte", 256, {point: point for point in PRINTABLE}, range(4, 256), [])
    print_code("folded_byte", 256, {point: ord(chr(point).upper()) for point in PRINTABLE}, range(4, 256), [])
    print_code("minor_level", 512, {}, range(250), [range(512)])


def print_ducet(name, version, entries, implicit=IMPLICIT, tertiaries=range(64)):
    expansions = []
    packed = {}
    for point, elements in sorted(entries.items()):
        if len(elements) == 1:
            packed[point] = pack(elements[0])
        else:
            packed[point] = EXPANSION | len(expansions) << 6 | len(elements)
            expansions.extend(pack(element) for element in elements)
    assert len(expansions) < 1 << 24
    used = {point >> 8 for point in packed}
    index, pages = pages_of(0x2000, lambda n: [packed.get(n << 8 | i, NONE) for i in range(256)] if n in used else [NONE] * 256)
    print_pages(name, "uint32_t", index, pages, "0x%x")
    print_array(f"uint32_t {name}_expansions[{len(expansions)}]", expansions, "0x%x")
    print_array(f"uint16_t {name}_ascii[128]", [packed[i] >> 15 for i in range(128)], "0x%x")
    explicit_end = 1 + max(element[0] for elements in entries.values() for element in elements if element[0] < 0x8000)
    singles = [0xFB86] if name == "ducet_ja" else IMPLICIT_FIRST  # In Japanese, this precedes foreign letters.
    common = range(explicit_end + 0x20 * (version == 9))  # Tailored letters add a weight from just above the others.
    print_code(name, 0x10000, {point: packed[point] >> 15 for point in PRINTABLE}, singles, [] if name == "ducet_zh" else [common])
    print(f"const struct ducet {name} = {{{name}_index, {name}_pages, {name}_expansions, {name}_ascii, &{name}_code, {version},")
    print(f"    {{{', '.join(map(str, implicit))}}},\n    {{{', '.join(map(str, tertiaries))}}}}};\n")


def print_tailoring(name, entries, expansions):
    """Prints a tailoring, sorted by first character and then with the longest contraction first."""
    entries = sorted(entries, key=lambda entry: (entry[0][0], -len(entry[0]), entry[0]))
    ascii_starts = 0
    print(f"static const struct tailored {name}_entries[] = {{")
    for points, elements in entries:
        assert 1 <= len(points) <= 4 and len(elements) < 64
        if points[0] < 0x80:
            ascii_starts |= 1 << points[0]
        place = len(expansions) << 6 | len(elements)
        expansions.extend(pack(element) for element in elements)
        print("    {{" + ", ".join(hex(point) for point in points) + f"}}, {place}}},")
    print("};")
    low, high = ascii_starts & (1 << 64) - 1, ascii_starts >> 64
    print(f"const struct tailoring {name} = {{{name}_entries, {len(entries)}, {{{low:#x}, {high:#x}}}}};\n")


def read_han(path):
    """Reads one of Perl's lists of Chinese characters. A name with a hyphen is a heading."""
    with open(path, encoding="utf-8") as lines:
        return lines.read().partition("__DATA__")[2].partition("__END__")[0].split()


def numbers_of(text):
    return tuple(int(number, 16) for number in re.findall("[0-9a-f]+", text))


def joined(*parts):
    return tuple(sum(level, ()) for level in zip(*parts))


def renumbered(weights, moves):
    for before, weight in zip((0, *weights), weights):
        if before not in IMPLICIT:  # The second implicit weight is part of a code point.
            start, target = moves[bisect.bisect(moves, (weight + 1,)) - 1]
            weight += target - start
        yield from divmod(weight, 0x10000) if weight > 0xFFFF else [weight]


def apply_item(table, rule, item):
    names, _, weights = item.partition(":")
    weights = tuple(map(numbers_of, weights.split(",")))
    if rule == "weights":
        table.update({"".join(map(chr, numbers_of(name))): weights for name in names.split("/")})
    elif rule == "marks":
        table.update({kana + name[-1]: joined(table[kana], weights) for name in names.split("/") for kana in name[:-1]})
    else:
        first, count = (*numbers_of(names), 1)[:2]
        for letter in map(chr, range(first, first + count)):
            if rule == "absent":
                del table[letter]
            elif rule == "variants":
                table[letter] = joined(*map(table.get, unicodedata.normalize("NFKC", letter).lower()), ((), (), (0x21,)))
            else:
                table[letter] = joined(*(table[chr(part)] for part in numbers_of(unicodedata.decomposition(letter).split(">")[-1].lower())))


def apply_rule(table, directory, rule, *items):
    """Applies a rule of unicode_9.def to {string: (primaries, secondaries, tertiaries)}."""
    if rule in LEVELS:
        level, moves = LEVELS.index(rule), [(0, 0), *map(numbers_of, items)]
        for text, weights in table.items():
            table[text] = (*weights[:level], tuple(renumbered(weights[level], moves)), *weights[level + 1:])
    elif rule in ("letters", "kanji"):
        letters = "".join(items[1:]) or [chr(int(name, 16)) for name in read_han(f"{directory}/CJK/JISX0208.pm")]
        table.update({letter: ((weight,), (0x20,), (2,)) for weight, letter in enumerate(letters, int(items[0], 16))})
    else:
        for item in items:
            apply_item(table, rule, item)


def print_version_9(directory, keys, expansions):
    tables = {"13": {chr(point): tuple(tuple(filter(None, level)) for level in zip(*elements)) for point, elements in keys.items()}}
    tables["13"].update({first: ((first,), (), ()) for first in IMPLICIT})  # These are renumbered too.
    with open(f"{HERE}/unicode_9.def", encoding="utf-8") as lines:
        sections = lines.read().replace("\n ", " ").split("\n\n")[1:]
    for (kind, name, base), *rules in (map(str.split, section.splitlines()) for section in sections):
        table = dict(tables[base])
        for rule in rules:
            apply_rule(table, directory, *rule)
        tertiaries = DANISH_TERTIARIES if name == "da" else range(64)

        def elements(text):
            return list(itertools.zip_longest(*table[text][:2], map(tertiaries.index, table[text][2]), fillvalue=0)) or [(0, 0, 0)]

        if kind == "language":
            changed = [text for text in table if table[text] != tables[base].get(text)]
            print_tailoring(f"cldr_{name}", [(list(map(ord, text)), elements(text)) for text in changed], expansions)
        else:
            tables[name] = table
            entries = {ord(text): elements(text) for text in table if isinstance(text, str)}
            print_ducet(f"ducet_{name}", 9, entries, [table[first][0][0] for first in IMPLICIT], tertiaries)


def print_tailorings(directory, keys, old):
    expansions = []
    for name, file_name in sorted(LANGUAGES.items()):
        print_tailoring(f"tailoring_{name}", read_locale(f"{directory}/Locale/{file_name}.pl"), expansions)
    for name, entries in sorted(old.items()):
        print_tailoring(f"old_{name}", entries, expansions)
    print_tailoring("tailoring_la", [([ord(letter)], keys[ord(other)]) for letter, other in LATIN.items()], expansions)
    print_version_9(directory, keys, expansions)
    print_array(f"uint32_t tailored_elements[{len(expansions)}]", expansions, "0x%x")


def general_weight(point):
    if 0xD800 <= point < 0xE000:
        return point
    if point == 0xDF:
        return ord("S")
    letter = chr(point)
    while True:
        parts = UCD.decomposition(letter).split()
        if not parts or parts[0].startswith("<"):
            break
        marks = [chr(int(part, 16)) for part in parts[1:]]
        if any(not UCD.category(mark).startswith("M") for mark in marks):
            break
        letter = chr(int(parts[0], 16))
    upper = letter.upper()
    if len(upper) == 1 and UCD.category(upper) != "Cn" and UCD.category(letter) != "Cn":
        letter = upper
    return ord(letter) if ord(letter) < 0x10000 else point


def print_general(exceptions):
    weights = [general_weight(point) for point in range(0x10000)]
    for point, elements in exceptions.items():
        weights[point] = elements[0][0]
    lower = [ord(chr(point).lower()[0]) for point in range(0x10000)]
    lower = [other if weights[point] == weights[other] or 0x2126 <= point <= 0x212B else point for point, other in enumerate(lower)]
    for name, table in ("general", weights), ("lower", lower):
        print_code(name, 0x10000, {point: table[point] for point in PRINTABLE}, [], GENERAL_COMMON)
    weights += [*weights[:0xDF], 0xDF, *weights[0xE0:], *lower]  # enum collation_general
    weights = [(weight - point) & 0xFFFF for point, weight in enumerate(weights)]
    index, pages = pages_of(0x300, lambda n: weights[n << 8:(n + 1) << 8])
    print_pages("general", "uint16_t", index, pages, "0x%x")


def print_pinyin(path):
    """Prints the position of each Chinese character in the order of Perl's zh__pinyin locale."""
    places = {int(name, 16): place for place, name in enumerate(read_han(path), 1) if "-" not in name}
    index, pages = pages_of(0x100, lambda n: [places.get(n << 8 | i, 0) for i in range(256)])
    print_pages("pinyin", "uint16_t", index, pages, "%d")


def main():
    path = sys.argv[1] if len(sys.argv) > 1 else allkeys_path()
    print("/* Made by row/text/collation_tables.py. */")
    print('#include "row/text/collation_private.h"\n')
    keys = read_allkeys(path)
    versions, languages, general = read_old(f"{HERE}/unicode_old.def")
    for version, entries in {**versions, 13: keys}.items():
        print_ducet(f"ducet_{version}", version, entries)
    print_tailorings(path.rpartition("/")[0], keys, languages)
    print_general(general)
    print_small_codes()
    print_pinyin(path.rpartition("/")[0] + "/CJK/Pinyin.pm")


main()
