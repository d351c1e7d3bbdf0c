"""embed.py OUTPUT FILE...: writes the C file with a table of embedded_files.h, which has the name of OUTPUT."""
import os
import sys


def main(output, *paths):
    lines = ['#include "tool/console/embedded_files.h"']
    for index, path in enumerate(paths):
        with open(path, "rb") as file:
            lines.append(f"static const uint8_t file{index}[] = {{{','.join(map(str, file.read() + bytes(1)))}}};")
    lines.append(f"const struct embedded_file {os.path.basename(output).removesuffix('.c')}[] = {{")
    lines += [f'    {{"{os.path.basename(path)}", {{file{index}, sizeof file{index} - 1}}}},' for index, path in enumerate(paths)]
    lines += ["    {NULL, {NULL, 0}},", "};"]
    with open(output, "w") as file:
        file.write("\n".join(lines) + "\n")


main(*sys.argv[1:])
