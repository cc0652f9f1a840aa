"""The code blocks of a page of the manual. A test must account for every one of them."""

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCED = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.DOTALL | re.MULTILINE)


class Page:
    """The blocks that the test has not taken yet, in the page's order. Diagrams are left out."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.text = (ROOT / path).read_text()
        self.blocks: list[tuple[str, str]] = [block for block in FENCED.findall(self.text) if block[0] != "mermaid"]

    def take(self, language: str) -> str:
        """Removes and returns the next block, which must be in this language."""
        if not self.blocks or self.blocks[0][0] != language:
            raise SystemExit(f"{self.path}: expected a block of {language}, found {self.blocks[:1]}")
        return self.blocks.pop(0)[1]

    def take_commands(self) -> list[str]:
        """Removes the next shell block and returns its lines without comments."""
        return [line.split(" #")[0].strip() for line in self.take("sh").splitlines()]


@contextlib.contextmanager
def read(path: str) -> Iterator[Page]:
    """Opens a page, and fails if the test leaves any of its blocks untaken."""
    print(f"\n=== {path} ===", flush=True)
    page = Page(path)
    yield page
    if page.blocks:
        raise SystemExit(f"{path}: no test accounts for {page.blocks}")


def expect(text: str, *parts: str) -> None:
    for part in parts:
        if part not in text:
            raise SystemExit(f"expected {part!r} in:\n{text}")


def expect_shown(output: str, shown: str) -> None:
    """Fails unless the output ends with the lines that the page shows, in which `…` matches any text."""
    pattern = ".*".join(map(re.escape, shown.strip().split("…")))
    if not re.search(rf"^{pattern}\Z", output.strip(), re.DOTALL | re.MULTILINE):
        raise SystemExit(f"the page shows:\n{shown}\nbut the output is:\n{output}")


def expect_run_by(script: str, command: str) -> None:
    """Fails unless a line of the script, other than a comment, contains the command."""
    if not re.search(rf"^[^#\n]*{re.escape(command)}(?![\w-])", (ROOT / script).read_text(), re.MULTILINE):
        raise SystemExit(f"{script} does not run `{command}`")
