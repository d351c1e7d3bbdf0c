#!/usr/bin/env python3
"""collation_tables.py: generates the collation weight tables.

    collation_tables.py [allkeys.txt]

The output is C source for row/text/collation.c. allkeys.txt is the DUCET, the default weight table
of the Unicode Collation Algorithm. Without an argument, the script uses the copy that comes with
Perl. It generates six kinds of tables:

  ducet_N    DUCET version N, with one 32-bit entry for each code point. An entry is either one
             collation element, packed as primary << 14 | secondary << 5 | tertiary, or
             DUCET_EXPANSION with the index and count of several. Contractions are left out. The C
             code computes implicit weights for code points without an entry. Versions 4 and 5 come
             from unicode_old.def and have only primary weights.
  ducet_ja,  DUCET 13 with the scripts in the order of Japanese or Chinese (script reordering, Unicode
  ducet_zh   Technical Standard #35), and with one weight for each common Chinese character.
  general    The weights of the *_general_ci collations for the Basic Multilingual Plane. A weight
             is the character's upper-case base letter, stored as its difference from the code
             point. The base letters come from Unicode 3.2, which Python keeps frozen so that they
             are the same in every build. unicode_old.def lists the exceptions.
  tailoring  For each language, the characters and contractions (such as Czech "ch") that it orders
             differently. The tailorings of version 13 come from Perl's locale files. Those of
             version 4, such as old_polish, come from unicode_old.def.
  pinyin     The position of each Chinese character in pinyin order, from Perl's list.
  code       The bytes that stand for each weight in a sort key (struct weight_code).

The tables that are indexed by code point have pages of 256 entries, and equal pages are shared.
"""
import itertools
import os
import re
import subprocess
import sys
import unicodedata

HERE = os.path.dirname(os.path.abspath(__file__))
VERSION = "@version 13.0.0"
NONE = 0xFFFFFFFF
EXPANSION = 0x40000000
UCD = unicodedata.ucd_3_2_0
PRINTABLE = range(0x20, 0x7F)
# A character without an entry, such as a Chinese one, has two implicit weights. These first ones get
# one byte in a sort key, which makes up for the three bytes of the second.
IMPLICIT_FIRST = [0xFB40, 0xFB41, 0xFB80, 0xFB84, 0xFB85, *range(0xFBC0, 0xFBC6), 0xFFFD]
HAN_FIRST = range(0xFB40, 0xFB87)  # the first implicit weights of Chinese characters
# The weights of *_general_ci that get at most two bytes: alphabets, symbols and kana, the common
# Chinese characters, Hangul, and the full-width forms.
GENERAL_COMMON = [range(0x1400), range(0x1700, 0x1800), range(0x1E00, 0x3400), range(0x4E00, 0xA000),
                  range(0xAC00, 0xD800), range(0xFF00, 0x10000)]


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
    assert primary < 1 << 16 and secondary < 1 << 9 and tertiary < 1 << 5
    return primary << 14 | secondary << 5 | tertiary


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


def print_ducet(name, version, entries, common=None, han_shift=0):
    """Prints a struct ducet. The weights in the ranges `common` get at most two bytes in a sort key."""
    expansions = []
    packed = {}
    for point, elements in sorted(entries.items()):
        if len(elements) == 1:
            packed[point] = pack(elements[0])
        else:
            packed[point] = EXPANSION | len(expansions) << 6 | len(elements)
            expansions.extend(pack(element) for element in elements)
    assert len(expansions) < 1 << 24
    index, pages = pages_of(0x1100, lambda n: [packed.get(n << 8 | i, NONE) for i in range(256)])
    print_pages(name, "uint32_t", index, pages, "0x%x")
    print_array(f"uint32_t {name}_expansions[{len(expansions)}]", expansions, "0x%x")
    print_array(f"uint16_t {name}_ascii[128]", [packed[i] >> 14 for i in range(128)], "0x%x")
    explicit_end = 1 + max(element[0] for elements in entries.values() for element in elements if element[0] < 0x8000)
    singles = [weight - han_shift * (weight in HAN_FIRST) for weight in IMPLICIT_FIRST]
    print_code(name, 0x10000, {point: packed[point] >> 14 for point in PRINTABLE}, singles, common or [range(explicit_end)])
    print(f"const struct ducet {name} = {{{name}_index, {name}_pages, {name}_expansions, {name}_ascii, &{name}_code, {version}, {han_shift}}};\n")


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
    keeps_prefixes = int(name == "tailoring_ja")
    print(f"const struct tailoring {name} = {{{name}_entries, {len(entries)}, {{{low:#x}, {high:#x}}}, {keeps_prefixes}}};\n")


def read_han(path):
    """Reads one of Perl's lists of Chinese characters. A name with a hyphen is a heading."""
    with open(path, encoding="utf-8") as lines:
        return lines.read().partition("__DATA__")[2].partition("__END__")[0].split()


def print_reordered(name, keys, scripts, letters):
    """Prints the DUCET `keys` with new primary weights, and returns {string: elements}.

    The new order is: the ranges of weights in `scripts`, the strings in `letters`, the remaining
    Chinese characters, and the remaining scripts.
    """
    leading = [weight for script in scripts for weight in script]
    order = dict.fromkeys([*leading, *letters, *HAN_FIRST, *range(0x8000)])
    places = {key: place for place, key in enumerate(order)}

    def moved(elements):
        rest = iter(elements)
        for primary, *minor in rest:
            second = next(rest) if primary in HAN_FIRST else None
            # Japanese keeps the compatibility forms of a kanji apart from it, as MySQL does.
            letter = second and name != "ducet_ja" and chr((primary & 0x3F) << 15 | second[0] & 0x7FFF)
            place = letter and places.get(letter)
            yield (place or places.get(primary, primary), *minor)
            if second and not place:
                yield second

    entries = {chr(point): list(moved(elements)) for point, elements in keys.items()}
    entries.update({letter: [(places[letter], 0x20, 2)] for letter in letters})
    common = range(entries["0"][0][0], places[HAN_FIRST.start])
    print_ducet(name, 13, {ord(text): elements for text, elements in entries.items() if len(text) == 1},
                [common], HAN_FIRST.start - common.stop)
    return entries


def japanese_equals():
    """Yields the pairs of code points that differ only in width, or as katakana and hiragana."""
    for first, last in "\u3000\u3000", "ァヶ", "ヽヾ", "\u3131\u3164", "！～", "｡､", "ｦｯ", "ｱﾝ", "\uffa0\uffee":
        for point in range(ord(first), ord(last) + 1):
            other = UCD.normalize("NFKC", chr(point))[0]
            if UCD.category(other) != "Cn":
                yield point, ord(other) - 0x60 * ("ァ" <= other <= "ヾ")


def print_japanese(directory, keys):
    """Prints ducet_ja. Returns the contractions, in which a mark repeats the kana before it, or its vowel."""
    locale = read_locale(f"{directory}/Locale/ja.pl")
    keys = {**keys, **{point: keys[other] for point, other in japanese_equals()}}
    for point in range(ord("ヷ"), ord("ヺ") + 1):  # These voiced katakana have no hiragana.
        keys[point] = [keys[ord(part)][0] for part in UCD.normalize("NFD", chr(point))]
    greek, kana, bopomofo = (keys[ord(letter)][0][0] for letter in "αあㄅ")
    kanji = [chr(int(name, 16)) for name in read_han(f"{directory}/CJK/JISX0208.pm")]
    entries = print_reordered("ducet_ja", keys, [range(greek), range(kana, bopomofo)], kanji)
    # LIKE compares single characters, so its index range needs equal characters to contract alike.
    alike, contractions = {}, {}
    for point, elements in keys.items():
        alike.setdefault(tuple(elements), []).append(point)
    for points, elements in locale:
        if len(points) == 2 and chr(points[1]) in "ーゝヽゞヾ":
            # At the third level, the order is: length mark, small kana (0xD), iteration mark, kana.
            voicing = keys[points[1]][1:]
            mark = (elements[-1 - len(voicing)][0] - kana + greek, 0x20, 0xC if chr(points[1]) == "ー" else 0xD)
            for pair in itertools.product(*(alike[tuple(keys[point])] for point in points)):
                contractions[pair] = [*entries[chr(pair[0])], mark, (0, 0, 0x1F), *voicing]
    return contractions.items()


def print_chinese(directory, keys):
    """Prints ducet_zh. Returns the contractions, which are words that change a character's reading."""
    with open(f"{HERE}/pinyin.def", encoding="utf-8") as lines:
        chains = {chain[0]: chain.split("<") for line in lines if line[0] != "#" for chain in line.split()}
    moved = {letter for chain in chains.values() for letter in chain[1:]}
    listed = [chr(int(name, 16)) for name in read_han(f"{directory}/CJK/Pinyin.pm") if "-" not in name]
    letters = [letter for first in listed if first not in moved for letter in chains.get(first, [first])]
    tones = {points[0]: elements for points, elements in read_locale(f"{directory}/Locale/zh_pin.pl")
             if len(points) == 1 and points[0] < 0x2000 and chr(points[0]) not in "êÊ"}
    keys = {**keys, **tones}
    entries = print_reordered("ducet_zh", keys, [range(keys[ord("a")][0][0])], letters)
    alike = lambda letter: [ord(text) for text in entries if entries[text] == entries[letter]]
    return [(pair, entries[word]) for word in letters if len(word) > 1 for pair in itertools.product(*map(alike, word))]


def print_tailorings(directory, keys, old):
    expansions = []
    for name, file_name in sorted(LANGUAGES.items()):
        print_tailoring(f"tailoring_{name}", read_locale(f"{directory}/Locale/{file_name}.pl"), expansions)
    for name, entries in sorted(old.items()):
        print_tailoring(f"old_{name}", entries, expansions)
    print_tailoring("tailoring_la", [([ord(letter)], keys[ord(other)]) for letter, other in LATIN.items()], expansions)
    print_tailoring("tailoring_ja", print_japanese(directory, keys), expansions)
    print_tailoring("tailoring_zh", print_chinese(directory, keys), expansions)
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
    print_code("general", 0x10000, {point: weights[point] for point in PRINTABLE}, [], GENERAL_COMMON)
    weights = [(weight - point) & 0xFFFF for point, weight in enumerate(weights)]
    index, pages = pages_of(0x100, lambda n: weights[n << 8:(n + 1) << 8])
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
