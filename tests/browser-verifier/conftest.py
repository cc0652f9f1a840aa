"""Runs the page in Chromium, and the command line with the same files."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from playwright.sync_api import Page, sync_playwright

PAGE = Path(os.environ["ASSENT_VERIFY_PAGE"]).as_uri()
CHROMIUM = os.environ.get("ASSENT_CHROMIUM") or shutil.which("chromium-headless-shell") or shutil.which("chromium")
EXIT_USAGE = 2

File = tuple[str, bytes]


@dataclass(frozen=True)
class Result:
    code: int
    text: str


@dataclass
class Verifiers:
    page: Page
    directory: Path

    def save(self, file: File) -> Path:
        (self.directory / file[0]).write_bytes(file[1])
        return self.directory / file[0]

    def result(self) -> Result:
        """The result as the page shows it, in the command line's layout."""
        box = self.page.locator(".verdict")
        code = int(box.get_attribute("data-exit-code"))
        verdict, reason = box.locator("h2").text_content(), box.locator(".reason").text_content()
        headline = reason if code == EXIT_USAGE else ": ".join(filter(None, [verdict, reason]))
        return Result(code, "\n".join([headline, *self.page.locator("#details li").all_text_contents()]))

    def in_page(self, archive: File, /, **options: str | list[File]) -> Result:
        self.page.evaluate(
            "document.forms[0].reset(); document.querySelectorAll('details').forEach(it => it.open = true)"
        )
        self.page.locator("#path").set_input_files(self.save(archive))
        for option, value in options.items():
            field = self.page.locator(f"[name={option.replace('_', '-')}]")
            if isinstance(value, str):
                field.fill(value)
            else:
                field.set_input_files([self.save(file) for file in value])
        self.page.evaluate("document.forms[0].requestSubmit()")
        return self.result()

    def in_terminal(self, archive: File, /, **options: str | list[File]) -> Result:
        command = [Path(os.environ["ASSENT_PROGRAMS"]) / "assent-verify", self.save(archive).name]
        for option, value in options.items():
            if isinstance(value, str) and option != "approver_key":
                value = [(option.replace("_", " "), value.encode())]
            values = [value] if isinstance(value, str) else [self.save(file).name for file in value]
            command += [f"--{option.replace('_', '-')}={each}" for each in values]
        done = subprocess.run(command, cwd=self.directory, capture_output=True, encoding="utf-8", check=False)
        return Result(done.returncode, (done.stdout or done.stderr.removeprefix("assent-verify: ")).rstrip())

    def agree(self, archive: File, /, **options: str | list[File]) -> Result:
        """The result of both. Only the operating system's wording of an error may differ."""
        shown, printed = self.in_page(archive, **options), self.in_terminal(archive, **options)
        if printed.code == EXIT_USAGE and "(os error" in printed.text:
            assert (shown.code, shown.text.rpartition(": ")[0]) == (EXIT_USAGE, printed.text.rpartition(": ")[0])
        else:
            assert shown == printed
        if shown.code == EXIT_USAGE or 10 <= shown.code < 20:
            assert self.page.locator("iframe").count() == 0, "a rejected page is shown"
        return shown


@pytest.fixture(scope="session")
def tab() -> Iterator[tuple[Page, list[str]]]:
    """The page from its file, and a list of its network requests, policy violations and uncaught errors."""
    with sync_playwright() as playwright:
        context, faults = playwright.chromium.launch(executable_path=CHROMIUM).new_context(offline=True), []
        context.on("request", lambda it: it.url == PAGE or it.url.startswith("blob:") or faults.append(it.url))
        page = context.new_page()
        page.on("console", lambda message: message.type == "error" and faults.append(message.text))
        page.on("pageerror", lambda error: faults.append(error.message))
        page.goto(PAGE)
        yield page, faults


@pytest.fixture
def verifiers(tab: tuple[Page, list[str]], tmp_path: Path) -> Iterator[Verifiers]:
    page, faults = tab
    yield Verifiers(page, tmp_path)
    found, faults[:] = faults[:], []
    assert not found
