"""Runs the commands and the example of README.md, and compares the output: readme.py PROGRAMS"""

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
        approval = ""
        for line in page.take("sh").splitlines():
            command, _, shown = line.partition(" # ")
            output = shell.run(command.replace(" ID ", f" {approval} "))
            expect(output, shown.removesuffix("ID"))
            if shown.endswith("ID"):
                approval = output.split()[-1]
        expect(shell.run("assent calls"), "success", "denied")
        expect(shell.run("assent policy lint policy.yaml"), "0 errors, 0 warnings")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
