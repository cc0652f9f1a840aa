"""Puts the programs into the wheel, and says for which systems they are."""

from __future__ import annotations

import os
import platform
import re
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PROGRAMS = ("assent", "assentd", "assent-console", "assent-gateway", "assent-verify")
DOCUMENTS = ("THIRD-PARTY-LICENSES.txt", "sbom.cdx.json")
# The deployment target in scripts/dist/build.sh.
MACOS = "macosx_13_0"


class Programs(BuildHookInterface[Any]):
    """What pip puts beside the environment's own `python`."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        folder = Path(os.environ["ASSENT_PROGRAMS"])
        files = [folder / name for name in PROGRAMS]
        build_data["shared_scripts"] = {str(file): file.name for file in files}
        documents = [folder / name for name in DOCUMENTS if (folder / name).exists()]
        build_data["shared_data"] = {str(file): f"share/doc/assent/{file.name}" for file in documents}
        system = MACOS if platform.system() == "Darwin" else f"manylinux_2_{max(glibc(file) for file in files)}"
        build_data["tag"] = f"py3-none-{system}_{platform.machine()}"


def glibc(program: Path) -> int:
    """The oldest C library that a program runs with: 36 for 2.36."""
    return max(int(minor) for minor in re.findall(rb"GLIBC_2\.(\d+)", program.read_bytes()))
