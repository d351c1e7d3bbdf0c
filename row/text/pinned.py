#!/usr/bin/env python3
"""pinned.py: runs a generator of tables, and prints its output only if that has a known checksum.

    pinned.py GENERATOR SHA256

The generators read data of the installed Perl and Python, and their tables decide the order and the
shard of stored keys. A build with other tables would not find existing rows, so it must not succeed.
"""
import hashlib
import subprocess
import sys

generator, expected = sys.argv[1:]
output = subprocess.run([sys.executable, generator], stdout=subprocess.PIPE, check=True).stdout
actual = hashlib.sha256(output).hexdigest()
if actual != expected:
    sys.exit(f"The tables of {generator} have the checksum {actual} instead of {expected}, so this build would order "
             "stored keys differently from other builds. Build with the Perl and Python of Debian 12 or 13. If you have "
             "changed the tables on purpose, raise COLLATION_WEIGHTS_VERSION and update the checksum in row/meson.build.")
sys.stdout.buffer.write(output)
