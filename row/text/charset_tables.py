#!/usr/bin/env python3
"""charset_tables.py: generates the conversion tables of the East Asian character sets.

The output is C source for row/text/charset_codes.c. The mappings come from Python's codecs, and
this script adds the extra characters that MySQL's character sets have.

A native code is a character's bytes read as a 16-bit number. A three-byte JIS X 0212 character
8f xx yy is coded as xx yy with the top bit of yy cleared, which distinguishes it from the two-byte
character xx yy.

Each character set has two tables, from code to code point and back. A table is an index of 2,048
pages with 32 entries each, and an entry of 0 means that there is no character. All tables share one
pool of pages, so related character sets add little. The four-byte codes of gb18030 number the
code points that have no two-byte code, so a list of ranges describes them.
"""
import sys

PAGE = 32


def point_of(codec, code):
    try:
        text = code.to_bytes(2 if code > 0xFF else 1, "big").decode(codec)
    except UnicodeDecodeError:
        return 0
    return ord(text) if len(text) == 1 and ord(text) < 0x10000 else 0


def points_of(codec, first=0xA1):
    """Returns {code: code point} for a codec's one-byte and two-byte characters."""
    codes = [*range(first, 0xE0), *range(0x8100, 0xFF00)]
    return {code: point for code in codes if (point := point_of(codec, code))}


def gbk():
    """Returns the mapping of gbk, plus the codes that CP936 maps to private use from U+E810 on."""
    points = points_of("gbk")
    places = [*range(0xD7FA, 0xD7FF), *(code for code in range(0xFE50, 0xFEA1) if code != 0xFE7F)]
    free = iter(range(0xE810, 0xE865))
    return points | {code: next(free) for code in places}


def duplicates_last(points, is_second):
    """Moves duplicate codes to the end, because a code point converts back to its first code."""
    return dict(sorted(points.items(), key=lambda entry: is_second(entry[0])))


def cp932():
    return duplicates_last(points_of("cp932"), lambda code: code >> 8 in (0xED, 0xEE))


def big5():
    """Returns the mapping of big5, plus the seven Chinese characters of the ETEN extension."""
    points = points_of("big5") | {code: point_of("cp950", code) for code in range(0xF9D6, 0xF9DD)}
    return duplicates_last(points, lambda code: code in (0xA1FE, 0xA240, 0xA2CC, 0xA2CE))


def jis_x_0212():
    points = {}
    for code in range(0x2121, 0x7F00):
        try:
            text = bytes([0x8F, code >> 8 | 0x80, code & 0xFF | 0x80]).decode("euc_jp")
        except (UnicodeDecodeError, ValueError):
            continue
        if code & 0x80 == 0 and len(text) == 1:
            points[code | 0x8000] = ord(text)
    return points


def shift_jis_code(row, cell):
    """Returns the Shift JIS code for a 0-based row and cell of JIS X 0208."""
    lead = 0x81 + row // 2
    trail = cell + (0x9F if row % 2 else 0x40 + (cell >= 0x3F))
    return (lead + 0x40 if lead > 0x9F else lead) << 8 | trail


def user_defined():
    """Returns the mapping of the user-defined characters of EUC-JP to the private use area.

    Rows 85 to 94 of JIS X 0208 start at U+E000, and the same rows of JIS X 0212 at U+E3AC.
    """
    places = [lead << 8 | trail for lead in range(0xF5, 0xFF) for trail in range(0xA1, 0xFF)]
    places += [place & ~0x80 for place in places]
    return {place: 0xE000 + number for number, place in enumerate(places)}


def eucjpms():
    """Returns the mapping of eucjpms, which encodes the characters of cp932 in EUC form.

    NEC's extensions are in row 13, and IBM's follow the characters of JIS X 0212.
    """
    points = {0x8E00 | kana: 0xFF61 + kana - 0xA1 for kana in range(0xA1, 0xE0)}
    for row in range(84):
        for cell in range(94):
            point = point_of("cp932", shift_jis_code(row, cell))
            if point:
                points[(row + 0xA1) << 8 | cell + 0xA1] = point
    extra = jis_x_0212()
    known = set(extra.values()) - {0x2116}  # The numero sign gets a second code below.
    extra |= {0xA237: 0xFF5E, 0xA243: 0xFFE4}
    places = (row << 8 | cell for row in (0xF3, 0xF4) for cell in range(0x21, 0x7F) if (row, cell) >= (0xF3, 0x73))
    for code in (lead << 8 | trail for lead in (0xFA, 0xFB, 0xFC) for trail in range(0x40, 0xFD)):
        point = point_of("cp932", code)
        if point and point not in known and point not in (0xFFE2, 0xFFE4, 0x2235):
            extra[next(places)] = point
    return points | extra | user_defined()


SETS = {
    "big5": big5,
    "cp932": cp932,
    "eucjpms": eucjpms,
    "euckr": lambda: points_of("cp949"),
    "gb18030": lambda: points_of("gb18030"),
    "gb2312": lambda: points_of("gb2312"),
    "gbk": gbk,
    "sjis": lambda: points_of("shift_jis"),
    "ujis": lambda: points_of("euc_jp") | jis_x_0212() | user_defined(),
}


def codes_of(points):
    """Inverts a mapping to {code point: code}. ASCII is left out, because it maps to itself."""
    codes = {}
    for code, point in points.items():
        if point >= 0x80:
            codes.setdefault(point, code)
    return codes


def print_array(declaration, numbers):
    print(f"const {declaration} = {{")
    for at in range(0, len(numbers), 12):
        print("    " + ", ".join(f"{number:#x}" for number in numbers[at:at + 12]) + ",")
    print("};\n")


def places_of(numbers, pool):
    pages = (tuple(numbers.get(at + i, 0) for i in range(PAGE)) for at in range(0, 0x10000, PAGE))
    return [pool.setdefault(page, len(pool)) for page in pages]


def print_sets():
    pool = {}
    for name, make in SETS.items():
        points = make()
        print_array(f"uint16_t {name}_points[{0x10000 // PAGE}]", places_of(points, pool))
        print_array(f"uint16_t {name}_codes[{0x10000 // PAGE}]", places_of(codes_of(points), pool))
    numbers = [number for page in pool for number in page]
    print_array(f"uint16_t code_pages[{len(numbers)}]", numbers)


def print_ranges():
    """Prints each range of four-byte gb18030 codes as {first code index, first code point}."""
    ranges, count = [], 0
    for point in range(0x80, 0x10000):
        if 0xD800 <= point < 0xE000 or len(chr(point).encode("gb18030")) == 2:
            continue
        if not ranges or count - ranges[-1][0] != point - ranges[-1][1]:
            ranges.append((count, point))
        count += 1
    print("const uint16_t gb18030_ranges[GB18030_RANGE_COUNT][2] = {")
    for before, point in ranges:
        print(f"    {{{before}, {point:#x}}},")
    print("};")


def main():
    print("/* Made by row/text/charset_tables.py. */")
    print('#include "row/text/charset_codes.h"\n')
    print_sets()
    print_ranges()


if __name__ == "__main__":
    sys.exit(main())
