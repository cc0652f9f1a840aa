#!/usr/bin/env python3
"""Runs the image script of an older commit: older_image.py CHECKOUT FILE PROGRAMS NAME

Those scripts keep each library's path. The loader needs its cache to find a C++ runtime outside the system's directories, so this adds it.
"""

import sys

sys.path.insert(0, f"{sys.argv.pop(1)}/scripts")
import image

linked = image.libraries
image.libraries = lambda program: linked(program) | {"/etc/ld.so.cache"}
image.main()
