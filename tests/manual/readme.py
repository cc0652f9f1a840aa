"""Runs the commands and the example of README.md, and compares the output: readme.py PROGRAMS"""

import re
import sys
from pathlib import Path

import sandbox
from page import ROOT, expect, expect_run_by, read
from terminal import Shell


def main(programs: Path) -> None:
    with read("README.md") as page, sandbox.home() as home:
        root = sandbox.checkout(home, programs, "sdk/python")
        # This test is a part of `make test`, so it cannot run the make targets itself.
        build, *setup = page.take_commands()
        expect_run_by("tests/quick.sh", build)
        expect(page.text, "`make test`")
        expect_run_by(".ci/run", "make test")
        pinned = {"PIP_CONSTRAINT": str(ROOT / "sdk/python/requirements.txt"), "PIP_QUIET": "1"}
        shell = Shell(root, sandbox.environment(home) | pinned)
        shell.run("\n".join(setup))

        (root / "policy.yaml").write_text(page.take("yaml"))
        (root / "agent.py").write_text(page.take("python"))
        # A comment shows a line of the output. Its last word may be a placeholder for later commands.
        values = {}
        for line in page.take("sh").splitlines():
            command, _, shown = line.partition(" # ")
            output = shell.run(" ".join(values.get(word, word) for word in command.split()))
            start, _, last = shown.rpartition(" ")
            if last in ("ID", "N"):
                values[last] = re.findall(rf"(?m)^{start} (\S+)$", output)[0]
            else:
                expect(output, shown)
        expect(shell.run("assent calls"), "success", "denied")
        expect(shell.run("assent policy lint policy.yaml"), "0 errors, 0 warnings")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
