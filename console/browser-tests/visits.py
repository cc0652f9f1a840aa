"""The real console, and browser tabs on it that record every violation of the console's rules."""

import json
import os
import re
import shutil
import urllib.request
import uuid
from pathlib import Path
from typing import Any

from local_cluster import DEADLINE_SECONDS, PROGRAMS, Process
from playwright.sync_api import Browser, BrowserContext, Locator, Page, Playwright, Route, expect

from ledger import Ledger

NODE_MODULES = Path(os.environ.get("ASSENT_NODE_MODULES", ""))
# A directory to serve instead of the embedded files, so that a change to the pages needs no build.
WEB = os.environ.get("ASSENT_WEB")

DESKTOP: dict[str, Any] = {"viewport": {"width": 1360, "height": 860}}
PHONE: dict[str, Any] = {"viewport": {"width": 375, "height": 760}, "is_mobile": True, "has_touch": True}

expect.set_options(timeout=DEADLINE_SECONDS * 1000)


def launch(playwright: Playwright, program: str = "chromium") -> Browser:
    chromium = os.environ.get("ASSENT_CHROMIUM") or shutil.which(program) or shutil.which("chromium")
    assert chromium, "install chromium (scripts/setup.sh --test), or set ASSENT_CHROMIUM"
    return playwright.chromium.launch(executable_path=chromium)


def serve(web: Path, route: Route) -> None:
    """Responds with a file of `web`. Pages keep the console's own headers, and so its content security policy."""
    _, is_asset, name = route.request.url.partition("/assets/")
    if is_asset:
        route.fulfill(path=web / name)
    else:
        route.fulfill(response=route.fetch(), path=web / "index.html")


class Console:
    """`assent-console` on a free port. `Console.indexed` also gives it a credential, and so an index."""

    def __init__(self, ledger: Ledger, *flags: str | Path) -> None:
        log = ledger.folder / f"console-{uuid.uuid4()}.log"
        command = (PROGRAMS / "assent-console", "--config", ledger.config, "--listen", "127.0.0.1:0", *flags)
        self._command, self.process = command, Process(command, log)
        self.url = self.process.printed(r"Console: (\S+)\n")

    @classmethod
    def indexed(cls, ledger: Ledger, *flags: str | Path) -> Console:
        name = f"console-{uuid.uuid4().hex[:8]}"
        monitor = ledger.issue("-", name, "monitor")
        return cls(ledger, "--monitor-token-file", monitor, "--data-dir", ledger.folder / name, *flags)

    def stop(self) -> None:
        self.process.kill()

    def restart(self) -> None:
        """Kills the console, and starts it again with the same address and data."""
        self.stop()
        command = [self.url.partition("//")[2] if word == "127.0.0.1:0" else word for word in self._command]
        self.process = Process(command, self.process.log.with_name(f"console-{uuid.uuid4()}.log"))
        self.process.printed(r"Console: (\S+)\n")

    def session(self, token: Path) -> Any:
        """Signs in without a page, and returns the browser's storage state for that session."""
        body = json.dumps({"token": token.read_text().strip()}).encode()
        headers = {"content-type": "application/json", "x-assent-console": "1"}
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(urllib.request.Request(f"{self.url}/api/session", body, headers)) as response:
            name, value = response.headers["set-cookie"].split(";")[0].split("=", 1)
            key = {"name": "assent.session-key", "value": json.load(response)["key"]}
        cookie = {"name": name, "value": value, "url": self.url, "httpOnly": True, "sameSite": "Strict"}
        return {"cookies": [cookie], "origins": [{"origin": self.url, "localStorage": [key]}]}


class Visits:
    """Opens pages, each in its own browser profile. `close` fails if any of them broke a rule."""

    def __init__(self, browser: Browser) -> None:
        self._browser = browser
        self._contexts: list[BrowserContext] = []
        self._problems: list[str] = []
        # Other sites that the pages may send the browser to.
        self.allowed: tuple[str, ...] = ()

    def open(self, console: Console, token: Path | None, path: str, phone: bool = False, **options: Any) -> Page:
        """A page, signed in if there is a token. `options` are those of Playwright's `new_context`."""
        state = console.session(token) if token else None
        options = {**(PHONE if phone else DESKTOP), "reduced_motion": "reduce", **options}
        context = self._browser.new_context(base_url=console.url, storage_state=state, **options)
        self._contexts.append(context)
        context.set_default_timeout(DEADLINE_SECONDS * 1000)
        report = self._problems.append
        own = (f"{console.url}/", f"blob:{console.url}/", *self.allowed)
        context.on("weberror", lambda error: report(f"page error: {error.error.stack or error.error}"))
        context.on("request", lambda sent: None if sent.url.startswith(own) else report(f"third party: {sent.url}"))
        context.on("console", lambda said: report(said.text) if "Content Security Policy" in said.text else None)
        if WEB:
            context.route(re.compile("^[a-z]+://[^/]+/(?!api/)"), lambda route: serve(Path(WEB), route))
        page = context.new_page()
        page.goto(path)
        return page

    def close(self) -> None:
        for context in self._contexts:
            context.close()
        assert not self._problems, self._problems


def settled(page: Page) -> None:
    """Waits until the page has a heading and nothing on it is loading."""
    expect(page.locator("h1")).to_be_attached()
    expect(page.locator(".skeleton")).to_have_count(0)


def assert_accessible(page: Page) -> None:
    """Fails on a serious or critical finding of axe-core in the light or dark theme, and on sideways scrolling."""
    settled(page)
    if not page.evaluate("'axe' in window"):
        page.evaluate(f"() => {{ {(NODE_MODULES / 'axe-core/axe.min.js').read_text()} }}")
    run = "only => axe.run({ resultTypes: ['violations'], preload: false, ...only }).then(result => result.violations)"
    # Only the colours differ between the themes.
    for scheme, only in (("dark", {"runOnly": ["color-contrast", "link-in-text-block"]}), ("light", {})):
        page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
        found = [each for each in page.evaluate(run, only) if each["impact"] in ("serious", "critical")]
        assert not found, [(scheme, f["id"], n["html"], n["failureSummary"]) for f in found for n in f["nodes"][:3]]
    size = page.viewport_size
    assert size and page.evaluate("document.documentElement.scrollWidth") <= size["width"], "the page scrolls sideways"


def tab_to(page: Page, target: Locator, key: str = "Tab") -> None:
    """Presses Tab until the target has the focus."""
    expect(target).to_be_visible()
    element = target.element_handle()
    for _ in range(80):
        if element.evaluate("element => element === document.activeElement"):
            return
        page.keyboard.press(key)
    raise AssertionError(f"{key} does not reach {target}")
