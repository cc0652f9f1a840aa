"""One ledger, console and browser for the whole suite, and a new tenant for each test that changes something."""

import uuid
from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any, Protocol

import pytest
from playwright.sync_api import Browser, Page, Playwright, sync_playwright

from ledger import Ledger, Tenant
from stories import working_day
from visits import Console, Visits, launch


class Visit(Protocol):
    """Opens a path of the shared console as one of a tenant's credentials. See `Visits.open` for the options."""

    def __call__(self, tenant: Tenant, who: str, path: str, **options: Any) -> Page: ...


@pytest.fixture(scope="session")
def ledger(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ledger]:
    with Ledger(tmp_path_factory.mktemp("ledger")) as ledger:
        yield ledger


@pytest.fixture(scope="session")
def console(ledger: Ledger) -> Iterator[Console]:
    console = Console.indexed(ledger)
    yield console
    console.stop()


@pytest.fixture(scope="session")
def playwright() -> Iterator[Playwright]:
    with sync_playwright() as playwright:
        yield playwright


@pytest.fixture(scope="session")
def browser(playwright: Playwright) -> Browser:
    """Chromium without the browser window, which takes seconds to set up for each page."""
    return launch(playwright, "chromium-headless-shell")


@pytest.fixture
def notifications() -> list[str]:
    """The permissions of a page that shows notifications."""
    return ["notifications"]


@pytest.fixture(scope="session")
def dunmore(ledger: Ledger) -> Tenant:
    """A tenant after a working day. Tests share it, so they only read it."""
    tenant = Tenant(ledger, "dunmore")
    working_day(tenant)
    return tenant


@pytest.fixture
def tenant(ledger: Ledger) -> Tenant:
    return Tenant(ledger, f"t-{uuid.uuid4().hex[:8]}")


@pytest.fixture
def visits(request: pytest.FixtureRequest, playwright: Playwright, browser: Browser) -> Iterator[Visits]:
    # The headless shell has no notifications.
    with launch(playwright) if "notifications" in request.fixturenames else nullcontext(browser) as chosen:
        visits = Visits(chosen)
        yield visits
        visits.close()


@pytest.fixture
def visit(visits: Visits, console: Console) -> Visit:
    return lambda tenant, who, path, **options: visits.open(console, tenant.token(who), path, **options)
