"""Fills a real ledger, then times the console's routes and watches the Activity page's memory while calls arrive.

See docs/performance.md. It is not a test: the figures depend on the machine.
"""

import argparse
import json
import random
import shutil
import statistics
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from playwright.sync_api import Page, expect, sync_playwright

from ledger import Ledger, Tenant, request_id, subject
from visits import Console, Visits, launch

AGENTS = 100
TOOLS = 40
RUN_CALLS = 50
FILL_BATCH = 250
REPEATS = 9


def policy() -> str:
    """Every tenth tool is denied, and each tool has its own rule."""
    tools = [f"tool.{number}" for number in range(TOOLS)]
    declaration = {"class": "data", "action": "read", "category": "read", "schema": {"type": "object"}}
    capabilities = [{"class": "data", "actions": ["read"]}]
    rules = [
        {"id": f"rule-{number}", "match": {"tool": tool}, "decision": "deny" if number % 10 == 9 else "allow"}
        for number, tool in enumerate(tools)
    ]
    return json.dumps(
        {
            "name": "benchmark",
            "version": "1",
            "tools": [{"name": tool, **declaration} for tool in tools],
            "principals": [{"subject": subject("*"), "capabilities": capabilities}],
            "rules": rules,
        }
    )


class Fleet:
    """Agents that ask for decisions. Each call is one entry, so an index has as many calls as it can have."""

    def __init__(self, tenant: Tenant) -> None:
        self._tenant = tenant
        self._token = tenant.ledger.issue(tenant.name, "fleet", "agent")
        self._random = random.Random(1)
        self.position = self.calls = 0
        for agent in range(AGENTS):
            tenant.post("operator", f"tenants/{tenant.name}/principals", subject=subject(f"agent-{agent}"))

    def _request(self) -> dict[str, Any]:
        agent = self._random.randrange(self._random.randint(1, AGENTS))
        self.calls += 1
        return {
            "request_id": request_id(),
            "environment": "prod",
            "subject": subject(f"agent-{agent}"),
            "run_id": f"run-{agent}-{self.calls // (RUN_CALLS * AGENTS)}",
            "tool": f"tool.{(agent + 3 * self._random.randrange(8)) % TOOLS}",
            "inputs": {"n": self.calls},
        }

    def send(self, calls: int) -> None:
        body = {"requests": [self._request() for _ in range(calls)]}
        results = json.loads(self._tenant.ledger.request(self._token, "evaluate-many", body))["results"]
        decisions = [result["decision"] for result in results if result.get("decision")]
        assert decisions, results[0]
        self.position = max(self.position, int(decisions[-1]["seq"]))

    def fill(self, entries: int) -> None:
        while self.position < entries:
            self.send(FILL_BATCH)

    def trickle(self, per_minute: int, done: threading.Event) -> float:
        """Sends calls until `done`, and returns the achieved calls per minute."""
        start, before = time.monotonic(), self.calls
        while not done.wait(0.2):
            due = int((time.monotonic() - start) * per_minute / 60) - (self.calls - before)
            self.send(min(max(due, 1), FILL_BATCH))
        return (self.calls - before) * 60 / (time.monotonic() - start)


class Reader:
    """A signed-in session without a browser."""

    def __init__(self, console: Console, token: Path) -> None:
        state = console.session(token)
        cookie, key = state["cookies"][0], state["origins"][0]["localStorage"][0]["value"]
        self._headers = {"cookie": f"{cookie['name']}={cookie['value']}", "x-assent-console": key}
        self._url = console.url
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(self, path: str) -> Any:
        with self._opener.open(urllib.request.Request(f"{self._url}/api/{path}", headers=self._headers)) as response:
            return json.load(response)

    def milliseconds(self, path: str) -> float:
        start = time.perf_counter()
        self.get(path)
        return (time.perf_counter() - start) * 1000


def paths(call: int) -> list[str]:
    common, rare = (urllib.parse.quote(subject(f"agent-{number}"), safe="") for number in (0, AGENTS - 2))
    filters = [
        "last=1h",
        "last=30d",
        f"last=30d&agent={rare}",
        f"last=30d&agent={common}&tool=tool.1",
        "last=30d&rule=rule-9&verdict=deny",
        "last=30d&outcome=failure",
        "last=30d&q=AGENT-9",
        "last=30d&run=run-0-0",
    ]
    searches = [f"{route}?{query}" for query in filters for route in ("calls", "activity/series", "activity/top")]
    runs = ["runs", "runs?mode=quarantined", "runs?q=run-1", "runs/run-0-0", "runs/run-0-0/timeline?latest=1"]
    others = ["policy", "rules?environment=prod", "evidence", "approvals", "index"]
    return [*searches, *others, *runs, f"calls/{call}"]


def time_routes(reader: Reader) -> None:
    print("\n| Route | Median ms | Slowest ms |\n|---|--:|--:|")
    slowest = 0.0
    for path in paths(reader.get("calls")["calls"][0]["seq"]):
        times = [reader.milliseconds(path) for _ in range(REPEATS)]
        slowest = max(slowest, *times)
        print(f"| `{path}` | {statistics.median(times):.0f} | {max(times):.0f} |")
    print(f"\nSlowest response: {slowest:.0f} ms")


def watch_memory(page: Page, reader: Reader, seconds: int) -> None:
    print("\n| Second | JS heap MB | DOM nodes | Listeners | Index position | Lag s |\n|--:|--:|--:|--:|--:|--:|")
    devtools = page.context.new_cdp_session(page)
    for sample in range(1, 7):
        page.wait_for_timeout(seconds * 1000 / 6)
        devtools.send("HeapProfiler.collectGarbage")
        heap, dom = devtools.send("Runtime.getHeapUsage")["usedSize"] / 1e6, devtools.send("Memory.getDOMCounters")
        index = reader.get("index")
        row = [sample * seconds // 6, f"{heap:.1f}", dom["nodes"], dom["jsEventListeners"], index["position"]]
        print("|", " | ".join(map(str, [*row, index["lag_seconds"]])), "|")


def measure(ledger: Ledger, console: Console, options: argparse.Namespace) -> None:
    bundle = ledger.folder / "policy.json"
    bundle.write_text(policy())
    tenant = Tenant(ledger, "acme", bundle, exists=options.ledger is not None)
    fleet, token, start = Fleet(tenant), tenant.token("auditor"), time.monotonic()
    reader = Reader(console, token)
    with ThreadPoolExecutor() as threads:
        list(threads.map(fleet.fill, [options.entries] * 2))
        while reader.get("index")["position"] < fleet.position:
            time.sleep(1)
        print(f"Recorded and indexed {fleet.position} entries in {time.monotonic() - start:.0f} s")
        done = threading.Event()
        rate = threads.submit(fleet.trickle, options.rate, done)
        try:
            with sync_playwright() as playwright:
                visits = Visits(launch(playwright))
                page = visits.open(console, token, "/activity")
                expect(page.locator("tbody tr").first).to_be_visible()
                time_routes(reader)
                watch_memory(page, reader, options.seconds)
                visits.close()
        finally:
            done.set()
        print(f"\n{rate.result():.0f} calls a minute arrived")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entries", type=int, default=1_000_000, help="entries before the measurement")
    parser.add_argument("--rate", type=int, default=10_000, help="calls per minute during the measurement")
    parser.add_argument("--seconds", type=int, default=180, help="how long to watch the Activity page")
    parser.add_argument("--ledger", type=Path, help="begin with a copy of a ledger that the one-hour benchmark kept")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        if options.ledger:
            shutil.copytree(options.ledger, Path(directory) / "data")
        ledger = Ledger(Path(directory))
        try:
            console = Console.indexed(ledger)
            try:
                measure(ledger, console, options)
            finally:
                console.stop()
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
