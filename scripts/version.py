#!/usr/bin/env python3
"""Keeps the packages' versions equal to the one in Cargo.toml:

version.py            prints the version, and fails if a package has another
version.py VERSION    sets it everywhere
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TOML = r'^version = "([^"]+)"'
NPM = r'"name": "assent-ledger",\s+"version": "([^"]+)"'
# The group of each pattern is a version. The first file is the source of truth.
PLACES = {
    "Cargo.toml": TOML,
    "Cargo.lock": r'^name = "(?:assent-.*|xtask)"\nversion = "([^"]+)"',
    "sdk/python/pyproject.toml": TOML,
    "sdk/typescript/package.json": NPM,
    "sdk/typescript/package-lock.json": NPM,
    "examples/agents/typescript/package-lock.json": NPM,
    "deploy/helm/assent/Chart.yaml": r"^(?:version|appVersion): (\S+)",
    "docs/guides/install.md": r"localhost/assent:(\S+)",
}


def versions(name: str) -> set[str]:
    return set(re.findall(PLACES[name], (ROOT / name).read_text(), re.MULTILINE))


def write(version: str) -> None:
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        raise SystemExit(__doc__)
    for name, pattern in PLACES.items():
        path = ROOT / name
        path.write_text(re.sub(f"(?m){pattern}", lambda found: found[0].replace(found[1], version), path.read_text()))


def checked() -> str:
    [version] = versions("Cargo.toml")
    if others := [name for name in PLACES if versions(name) != {version}]:
        raise SystemExit(f"the version is not {version} in {', '.join(others)}; run: scripts/version.py {version}")
    return version


if __name__ == "__main__":
    if len(sys.argv) > 1:
        write(sys.argv[1])
    print(checked())
