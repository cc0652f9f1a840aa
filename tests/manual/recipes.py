"""Lints and tests each policy of docs/policy/recipes.md, and runs the support example: recipes.py PROGRAMS"""

import os
import re
import sys
from pathlib import Path

import sandbox
from page import ROOT, expect_shown, read
from terminal import Shell

EXAMPLE_LINES_MAX = 40


def recipes(shell: Shell) -> None:
    cases = re.split(r"(?m)^(?=  - name: )", Path(__file__).with_suffix(".yaml").read_text())[1:]
    by_heading = {case.splitlines()[0].removeprefix("  - name: "): case for case in cases}
    with read("docs/policy/recipes.md") as page:
        for heading in re.findall(r"(?m)^## (.*)", page.text):
            (shell.directory / "recipe.yaml").write_text(page.take("yaml"))
            (shell.directory / "recipe.test.yaml").write_text("scenarios:\n" + by_heading.pop(heading))
            shell.run("assent policy lint recipe.yaml && assent policy test recipe.yaml")
    if by_heading:
        raise SystemExit(f"the page has no recipe for {list(by_heading)}")


def example(shell: Shell) -> None:
    if len((ROOT / "examples/support/policy.yaml").read_text().splitlines()) > EXAMPLE_LINES_MAX:
        raise SystemExit(f"the support policy has more than {EXAMPLE_LINES_MAX} lines")
    with read("examples/support/README.md") as page:
        # The last call's outcome depends on the time. The example's own cases test both outcomes.
        output = re.sub(r"denied: business-hours: .*", "sent", shell.run(page.take("sh")))
        expect_shown(output, page.take("text"))
        shell.run(page.take("sh"))


def main(programs: Path) -> None:
    with sandbox.home() as home:
        root = sandbox.checkout(home, programs, "examples/support")
        path = f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}"
        shell = Shell(root, sandbox.environment(home) | {"PATH": path, "PYTHONPATH": os.environ["PYTHONPATH"]})
        recipes(shell)
        example(shell)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
