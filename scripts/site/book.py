#!/usr/bin/env python3
"""Writes the manual as mdBook sources: book.py REPOSITORY OUTPUT

The table of contents comes from docs/README.md. Each `##` heading starts a part, and each `###` section becomes a short page.
In a table, the links of the first column are chapters. Below a chapter come the pages that only the rest of its row links to,
and for a README.md the pages of its directory that its own tables list.

Files outside docs/ that a page links to become pages too, so the site needs no git host.
"""

import os
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

INDEX = Path("docs/README.md")
IMAGES = {".png", ".jpg", ".gif", ".svg"}
LINK = re.compile(r"\[([^\]]+)\]\(([^)#:\s]+\.md)\)")
# Code comes first, so that a link inside it stays as it is.
CODE_OR_TARGET = re.compile(r"^ *(`{3,}).*?^ *\1|(`+)[^`].*?\2|\]\((?P<target>[^)#:\s]+)(?=[)# ])", re.M | re.S)


def resolve(page: Path, target: str) -> Path:
    return Path(os.path.normpath(page.parent / target))


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8-sig")


def rows(page: Path, text: str) -> Iterator[tuple[dict[Path, str], dict[Path, str]]]:
    """For each table row, the titles of the pages in its first column, and of those in the other columns."""

    def pages(cells: str) -> dict[Path, str]:
        return {resolve(page, target): title[0].upper() + title[1:] for title, target in LINK.findall(cells)}

    for first, rest in re.findall(r"^\|([^|\n]*)\|(.*)", text, re.M):
        yield pages(first), pages(rest)


def sections(text: str, marker: str) -> list[tuple[str, str]]:
    pieces = re.split(rf"^{marker} (.+)\n", text, flags=re.M)
    return list(zip(pieces[1::2], pieces[2::2], strict=True))


def is_copied(source: Path) -> bool:
    """Whether readers get the file itself, like an image or a schema, instead of a page that shows it."""
    return source.suffix in IMAGES or (source.is_relative_to("docs") and source.is_file() and source.suffix != ".md")


def place(source: Path) -> Path:
    """The location in the book of a file or directory of the repository."""
    outside = "repository" if source.suffix == ".md" else "files"
    path = source.relative_to("docs") if source.is_relative_to("docs") else outside / source
    if source.is_dir():
        return path / "index.md"
    if source.name == "README.md":
        return path.with_name("index.md")
    return path if source.suffix == ".md" or is_copied(source) else path.with_name(f"{path.name}.md")


class Book:
    def __init__(self, output: Path) -> None:
        self.output = output
        self.summary: list[str] = []
        self.listed = {INDEX}
        self.included: set[Path] = set()

    def write(self, path: Path, text: str) -> None:
        (self.output / path).parent.mkdir(parents=True, exist_ok=True)
        (self.output / path).write_text(text, encoding="utf-8")

    def write_page(self, path: Path, text: str, source: Path) -> None:
        """Writes text whose links are relative to `source`, and includes what they lead to."""

        def relink(match: re.Match[str]) -> str:
            if not match["target"]:
                return match[0]
            target = resolve(source, match["target"])
            if not target.exists() or not target.resolve().is_relative_to(Path.cwd()):
                sys.exit(f"{source}: the link to {match['target']} leads to no file of the repository")
            if (target / "README.md").exists():
                target /= "README.md"
            self.include(target)
            return "](" + os.path.relpath(place(target), path.parent)

        self.write(path, CODE_OR_TARGET.sub(relink, text))

    def include(self, source: Path) -> None:
        if source in self.included:
            return
        self.included.add(source)
        path = place(source)
        if source.is_dir():
            files = sorted(file.relative_to(source) for file in source.rglob("*") if file.is_file())
            listing = "".join(f"- [`{file}`]({file})\n" for file in files)
            self.write_page(path, f"# `{source}/`\n\n{listing}", source / "README.md")
        elif is_copied(source):
            (self.output / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, self.output / path)
        elif source.suffix == ".md":
            self.write_page(path, read(source), source)
        else:
            text = read(source).rstrip()
            fence = "```" + max(re.findall("`+", text), key=len, default="")
            self.write(path, f"# `{source}`\n\n{fence}{source.suffix[1:] or 'text'}\n{text}\n{fence}\n")

    def add_chapter(self, page: Path, title: str, depth: int) -> None:
        if page in self.listed:
            return
        self.listed.add(page)
        self.summary.append(f"{'  ' * depth}- [{title}]({place(page)})")
        if page.name == "README.md":
            for first, _ in rows(page, read(page)):
                for child, name in first.items():
                    if child.is_relative_to(page.parent):
                        self.add_chapter(child, name, depth + 1)

    def add_part(self, heading: str, text: str, placed_elsewhere: set[Path]) -> None:
        self.summary.append(f"\n# {heading}\n")
        for title, body in sections(text, "###"):
            path = Path("paths", re.sub(r"\W+", "-", title.lower()) + ".md")
            self.write_page(path, f"# {title}\n{body}", INDEX)
            self.summary.append(f"- [{title}]({path})")
        for first, rest in rows(INDEX, text):
            for page, title in first.items():
                self.add_chapter(page, title, 0)
            for page, title in rest.items():
                if first and page not in placed_elsewhere:
                    self.add_chapter(page, title, 1)

    def build(self) -> None:
        self.include(INDEX)
        index = read(INDEX)
        chapters = {page for first, _ in rows(INDEX, index) for page in first}
        indexes = [page for page in chapters if page.name == "README.md"]
        indexed = {page for each in indexes for first, _ in rows(each, read(each)) for page in first}
        self.summary.append("[Overview](index.md)")
        for heading, text in sections(index, "##"):
            self.add_part(heading, text, chapters | indexed)
        if missing := sorted(set(Path("docs").rglob("*.md")) - self.listed):
            sys.exit(
                "\n".join(
                    f"{page}: add this page to a table in {INDEX} or in its directory's README.md" for page in missing
                )
            )

        # mdBook renders only what its summary lists.
        others = [source for source in sorted(self.included - self.listed) if not is_copied(source)]
        listing = "".join(f"- [`{source}`]({source})\n" for source in others)
        self.write_page(Path("files/index.md"), f"# Linked files\n\n{listing}", Path("README.md"))
        self.summary.append("- [Linked files](files/index.md)")
        self.summary += [f"  - [`{source}`]({place(source)})" for source in others]
        self.write(Path("SUMMARY.md"), "\n".join(self.summary) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    book = Book(Path(sys.argv[2]).resolve())
    os.chdir(sys.argv[1])
    book.build()
