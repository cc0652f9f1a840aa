#!/usr/bin/env python3
"""Writes the licence, the third-party licence texts and a CycloneDX bill of materials next to the programs: materials.py PROGRAMS"""

import json
import platform
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from version import ROOT, checked

LICENCE_FILE = re.compile(r"licen[cs]e|copying|copyright|notice", re.IGNORECASE)
# The `bom-ref` of Assent itself, which includes the workspace's crates.
PRODUCT = "assent"
# The C and C++ libraries inside crates. Crate: name, licence, a header with the version if the crate's version lacks it, licence files.
BUNDLED = {
    "aws-lc-sys": (
        "aws-lc",
        "ISC AND Apache-2.0 AND MIT AND BSD-3-Clause",
        "aws-lc/include/openssl/base.h",
        ["aws-lc/LICENSE", "aws-lc/third_party/fiat/LICENSE"],
    ),
    "librocksdb-sys": (
        "rocksdb",
        "Apache-2.0 AND BSD-3-Clause AND BSD-2-Clause",
        "",
        ["rocksdb/LICENSE.Apache", "rocksdb/LICENSE.leveldb", "rocksdb/util/xxhash.h"],
    ),
    "libsqlite3-sys": ("sqlite", "blessing", "sqlite3/sqlite3.h", ["sqlite3/sqlite3.h"]),
    "lz4-sys": ("lz4", "BSD-2-Clause", "", ["liblz4/lib/LICENSE"]),
    "tikv-jemalloc-sys": ("jemalloc", "BSD-2-Clause", "", ["jemalloc/COPYING"]),
}


@dataclass
class Component:
    kind: str  # The type in its package URL.
    name: str
    version: str
    licence: str
    texts: list[str]

    @property
    def purl(self) -> str:
        return f"pkg:{self.kind}/{self.name}@{self.version.replace('+', '%2B')}"

    def entry(self) -> dict[str, Any]:
        """The component as CycloneDX lists it."""
        return {
            "type": "library",
            "bom-ref": self.purl,
            "name": self.name,
            "version": self.version,
            "purl": self.purl,
            "licenses": [{"expression": self.licence}],
        }


def output(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout


def read_licence(file: Path) -> str:
    """A licence file, or the comment of a C header that mentions the copyright."""
    text = file.read_text(encoding="utf-8", errors="replace")
    if file.suffix == ".h":
        return next(found[0] for found in re.finditer(r"(?s)/\*.*?\*/", text) if "copyright" in found[0].lower())
    return text


def standard_texts(licence: str) -> list[str]:
    """The texts of an SPDX expression's licences, from the Rust toolchain if it has them."""
    directory = Path(output("rustc", "--print", "sysroot").strip(), "share/doc/rust/licenses")
    files = [directory / f"{name}.txt" for name in re.split(r" (?:AND|OR|WITH) ", licence)]
    return [read_licence(file) if file.exists() else f"https://spdx.org/licenses/{file.name}" for file in files]


def crates() -> tuple[list[Component], dict[str, set[str]]]:
    """The crates of the programs on this platform with the libraries that they bundle, and each crate's dependencies by `bom-ref`."""
    packages = [f"--package=assent-{name}" for name in ("node", "client", "verifier", "gateway", "console")]
    options = ["--locked", "--features=assent-verifier/replay"]
    tree = output("cargo", "tree", *options, *packages, "--edges=normal", "--prefix=depth")
    rows = re.findall(r"^(\d+)(\S+) v(\S+)", tree, re.MULTILINE)
    refs = {(name, version): PRODUCT for _, name, version in rows}
    graph: dict[str, set[str]] = {PRODUCT: set()}
    host = output("rustc", "--print", "host-tuple").strip()
    metadata = json.loads(output("cargo", "metadata", *options, "--format-version=1", f"--filter-platform={host}"))
    found = []
    for package in metadata["packages"]:
        name, version, directory = package["name"], package["version"], Path(package["manifest_path"]).parent
        if (name, version) not in refs or not package["source"]:
            continue
        licence = re.sub(" ?/ ?", " OR ", package["license"])
        # Below the top of a -sys crate are also the licences of code that is not compiled.
        files = sorted(directory.glob("*" if name in BUNDLED else "**/*"))
        files = [file for file in files if file.is_file() and LICENCE_FILE.match(file.name) and file.suffix != ".rs"]
        texts = [read_licence(file) for file in files] or standard_texts(licence)
        crate = Component("cargo", name, version, licence, texts)
        found.append(crate)
        refs[name, version], graph[crate.purl] = crate.purl, set()
        if name in BUNDLED:
            library, licence, header, paths = BUNDLED[name]
            if header:
                [version] = re.findall(
                    r'#define \w+_VERSION(?:_NUMBER_STRING)? +"([\d.]+)"', (directory / header).read_text()
                )
            version = version.rpartition("+")[2].removeprefix(f"{library}-")
            found.append(
                Component("generic", library, version, licence, [read_licence(directory / path) for path in paths])
            )
            graph[crate.purl].add(found[-1].purl)
    ancestors = [PRODUCT]
    for depth, name, version in rows:
        ancestors[int(depth) + 1 :] = [refs[name, version]]
        graph[ancestors[-2]] |= {ancestors[-1]} - {PRODUCT}
    return found, graph


def console_libraries() -> list[Component]:
    vendor = ROOT / "console/web/vendor"
    readme = (vendor / "README.md").read_text()
    listed = re.findall(r"\| (\S+) (\d\S+) \| `\S+` \| (\S+) \|", readme) + re.findall(
        r"(\S+) (\d\S+) \((\S+)\)", readme
    )
    texts = dict(re.findall(r"(?ms)^==== (\S+) ====$(.*?)(?=^==== |\Z)", (vendor / "LICENSES.txt").read_text()))
    return [Component("npm", name, version, licence, [texts[name]]) for name, version, licence in set(listed)]


def runtimes(node: Path) -> list[Component]:
    """The compilers' libraries in the node's binary."""
    found = [("rust-std", output("rustc", "--version").split()[1], "MIT OR Apache-2.0")]
    if platform.system() == "Linux":
        gcc = re.findall(r"GCC: \(.*?\) ([\d.]+)", output("readelf", "--string-dump=.comment", str(node)))
        newest = max(gcc, key=lambda version: int(version.split(".")[0]))
        found += [(name, newest, "GPL-3.0-or-later WITH GCC-exception-3.1") for name in ("libgcc", "libstdcxx")]
    return [Component("generic", name, version, licence, standard_texts(licence)) for name, version, licence in found]


def documents(programs: Path, version: str) -> dict[str, str]:
    """The files that accompany the programs, by name."""
    from_cargo, graph = crates()
    others = console_libraries() + runtimes(programs / "assentd")
    graph[PRODUCT] |= {it.purl for it in others}
    components = sorted(from_cargo + others, key=lambda it: (it.name, it.version))
    listed = [it.entry() for it in components]
    users: dict[str, list[str]] = {}
    for it in components:
        for text in it.texts:
            users.setdefault(text.strip("\n"), []).append(f"{it.name} {it.version} ({it.licence})\n")
    commit = output("git", "describe", "--always", "--dirty", "--abbrev=40", "--exclude=*").strip()
    product = {"type": "application", "bom-ref": PRODUCT, "name": "assent", "version": version}
    bill = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {**product, "properties": [{"name": "assent:commit", "value": commit}]}},
        "components": listed,
        "dependencies": [{"ref": ref, "dependsOn": sorted(graph[ref])} for ref in sorted(graph)],
    }
    sections = [f"\n{'=' * 100}\n{''.join(names)}{'-' * 100}\n{text}\n" for text, names in users.items()]
    return {
        "LICENSE": (ROOT / "LICENSE").read_text(),
        "THIRD-PARTY-LICENSES.txt": f"Assent {version} contains the following third-party software.\n{''.join(sections)}",
        "sbom.cdx.json": json.dumps(bill, indent=1),
    }


if __name__ == "__main__":
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    for document, content in documents(Path(sys.argv[1]).resolve(), checked()).items():
        Path(sys.argv[1], document).write_text(content, encoding="utf-8")
