#!/usr/bin/env python3
"""Prints the cargo-nextest filter for `make check`: the tests of generated files, and of the crates that differ from a commit."""

import json
import subprocess
import sys
from pathlib import Path

# The tests that compare docs/internals/testing.md's generated files with the code.
GENERATED = [
    "package(assent-proto)",
    "test(/(^|::)(reference|openapi|generated|reasons_page|dare_vectors|vectors_[a-z_]+)::/)",
    "test(/^(frozen|call_model::export)::/)",
]
# Files outside the crates, and the tests that depend on them.
SHARED = {
    "Cargo.": "all()",
    ".cargo/": "all()",
    "testdata/decisions/": "package(assent-scenario)",
    "testdata/": "package(assent-verifier)",
}


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True)


def main(base: str) -> None:
    workspace = json.loads(output("cargo", "metadata", "--no-deps", "--format-version", "1"))
    names = output("git", "diff", "-z", "--name-only", "--no-renames", base, "--")
    names += output("git", "ls-files", "-z", "--others", "--exclude-standard")
    files = names.split("\0")
    shared = [tests for prefix, tests in SHARED.items() if any(name.startswith(prefix) for name in files)]
    directories = {parent for name in files for parent in Path(workspace["workspace_root"], name).parents}
    changed = [it["name"] for it in workspace["packages"] if Path(it["manifest_path"]).parent in directories]
    print(f"changed crates: {', '.join(changed + shared) or 'none'}", file=sys.stderr)
    print(" | ".join(GENERATED + shared + [f"package({name})" for name in changed]))


if __name__ == "__main__":
    main(sys.argv[1])
