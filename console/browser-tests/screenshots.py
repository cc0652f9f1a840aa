#!/usr/bin/env python3
"""Takes screenshots of every page in the light and dark themes and at phone width.

It needs the tools that check.sh installs, ASSENT_PROGRAMS, and the repository's tests/ in PYTHONPATH.
"""

import argparse
import itertools
import random
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, sync_playwright

from ledger import Ledger, Tenant
from stories import routine_claim, working_day
from visits import Console, Visits, launch, settled

LOOKS: dict[str, dict[str, Any]] = {
    "light": {"color_scheme": "light"},
    "dark": {"color_scheme": "dark"},
    "phone": {"phone": True, "device_scale_factor": 2},
}
NAMES = {"ada@dunmore.example": "Ada Lindqvist", "ben@dunmore.example": "Ben Okafor"}


class PacedTenant(Tenant):
    """A tenant whose agents pause between calls, as a model does."""

    def call(self, *arguments: Any, **more: Any) -> Any:
        time.sleep(random.uniform(0.2, 1.6))
        return super().call(*arguments, **more)


def pages(approval: str) -> dict[str, tuple[str | None, str]]:
    """The credential and the path of each screenshot."""
    return {
        "sign-in": (None, "/sign-in"),
        "inbox": ("approver", "/approvals"),
        "approvals": ("approver", f"/approvals/{approval}"),
        "history": ("auditor", "/approvals/history"),
        "activity": ("admin", "/activity?last=15m"),
        "runs": ("admin", "/runs"),
        "run": ("admin", "/runs/claim-2077"),
        "policy": ("admin", "/policy"),
        "people": ("admin", "/people"),
        "evidence": ("auditor", "/evidence"),
        "cluster": ("operator", "/cluster"),
    }


def trickle(tenant: Tenant, minutes: float) -> None:
    """Gives the charts a history. The ledger stamps calls with its own clock, so this takes real time."""
    until = time.monotonic() + minutes * 60
    for number in itertools.takewhile(lambda _: time.monotonic() < until, itertools.count(1000)):
        routine_claim(tenant, number)


def shoot(browser: Browser, console: Console, token: Path | None, path: str, stem: Path) -> None:
    for look, options in LOOKS.items():
        visits = Visits(browser)
        page = visits.open(console, token, path, **options)
        settled(page)
        # Counts and previews arrive after the main content, without a loading state.
        page.wait_for_timeout(700)
        page.screenshot(path=f"{stem}-{look}.png")
        visits.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="directory for the PNG files")
    parser.add_argument("--minutes", type=float, default=0, help="time to generate calls first; 15 fill the charts")
    arguments = parser.parse_args()
    with ExitStack() as stack:
        ledger = Ledger(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        stack.callback(ledger.stop)
        console = Console.indexed(ledger)
        stack.callback(console.stop)
        tenant = PacedTenant(ledger, "dunmore")
        trickle(tenant, arguments.minutes)
        approval = working_day(tenant)
        for subject, name in NAMES.items():
            tenant.cli("admin", "principal", "name", subject, name, "--tenant", tenant.name)
        browser = launch(stack.enter_context(sync_playwright()))
        for name, (who, path) in pages(approval).items():
            shoot(browser, console, tenant.token(who) if who else None, path, arguments.out / name)


if __name__ == "__main__":
    main()
