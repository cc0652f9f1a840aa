"""Accounts for each command of docs/guides/install.md, and builds and installs the wheel of the programs.

The Python that runs this must have pip and hatchling. `make test` cannot afford release builds, so it does not run
the page's commands as they are written. The tables below state where each command is covered, and which commands are not.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import sandbox
from page import ROOT, expect_run_by, read

PROGRAMS = ["assent", "assent-console", "assent-gateway", "assent-verify", "assentd"]
# Command: a script, and the step of that script that does the same. `make test` runs the SDK's check.sh;
# `make test-all` runs the others.
COVERED = {
    "make programs": ("Makefile", "cargo test --workspace"),
    "make dist": ("tests/slow.sh", "scripts/dist/build.sh"),
    "make packages": ("Makefile", "scripts/packages.sh"),
    "sha256sum --check": ("tests/packages/inside.sh", "sha256sum --check"),
    "pip install assent_ledger": ("tests/packages/inside.sh", "pip install"),
    "cargo install --locked --git": ("tests/packages/cargo-install.sh", "--locked --git"),
    "make image": ("tests/slow.sh", "scripts/image.py"),
    'pip install "git+URL#subdirectory=sdk/python"': (
        "scripts/packages.sh",
        "git+file://$root#subdirectory=sdk/python",
    ),
    "git clone URL assent": ("scripts/packages.sh", "git clone"),
    "(cd assent/sdk/typescript && npm ci && npm pack)": ("sdk/typescript/check.sh", "npm pack"),
    "npm install ./assent/sdk/typescript/assent-ledger-": ("sdk/typescript/check.sh", 'install "./$tarball"'),
}
# These need a container engine.
UNTESTED = ("docker run ", "docker exec ")


def account_for(command: str) -> None:
    if command.startswith("make "):
        expect_run_by("Makefile", command.removeprefix("make ") + ":")
    for start, (script, step) in COVERED.items():
        if command.startswith(start):
            expect_run_by(script, step)
            print(f"{command}: see {script}")
            return
    if not command.startswith(UNTESTED):
        raise SystemExit(f"no test accounts for `{command}`")
    print(f"{command}: not tested")


def install_programs(home: Path) -> str:
    """Builds and installs the wheel, and returns its file name. A small executable replaces each debug build, which is slow to compress."""
    programs, dist, prefix = home / "programs", home / "dist", home / "prefix"
    programs.mkdir()
    for name in PROGRAMS:
        shutil.copy("/bin/true", programs / name)
    env = {**os.environ, "ASSENT_PROGRAMS": str(programs)}
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(dist)]
    subprocess.run(build, cwd=ROOT / "sdk/programs", env=env, check=True)
    [wheel] = dist.iterdir()
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-index", "--prefix", prefix, wheel], check=True)
    for name in PROGRAMS:
        subprocess.run([prefix / "bin" / name], check=True)
    return wheel.name


def main() -> None:
    with read("docs/guides/install.md") as page, sandbox.home() as home:
        while page.blocks:
            for command in page.take_commands():
                account_for(command)
        wheel = install_programs(home)
        [listed] = re.findall(r"`(assent_ledger_programs-.*?)…\.whl`", page.text)
        if not wheel.startswith(listed):
            raise SystemExit(f"the page lists {listed}…, but the wheel is {wheel}")


if __name__ == "__main__":
    main()
