#!/usr/bin/python3
"""image_from_source.py SECONDS [PATTERN]: compiles the programs inside the container image, and runs the cases of container_image.py on it.

The image of a release skips that stage of the Containerfile, because it takes the programs of the Debian package.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import container_image  # noqa: E402
from containers import built_image, compile_image  # noqa: E402

if __name__ == "__main__":
    container_image.main(built_image(compile_image))
