"""The tour of `make up`, on a real cluster of three nodes."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from local_cluster import PROGRAMS
from playwright.sync_api import Page, expect

from visits import Console, Visits, assert_accessible, tab_to

FLEET = Path(__file__).resolve().parents[2] / "examples/fleet"


def driver(directory: Path, *words: str) -> str:
    command = [str(PROGRAMS / "assent-fleet-demo"), "--fleet", str(FLEET), *words, "--dir", str(directory)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def is_running(pid_file: Path) -> bool:
    listed = subprocess.run(["ps", "-o", "stat=", "-p", pid_file.read_text().strip()], capture_output=True, check=False)
    return listed.returncode == 0 and b"Z" not in listed.stdout


@pytest.fixture
def demo(tmp_path: Path) -> Iterator[Console]:
    try:
        [url] = re.findall(r"(http://\S+)/demo\n", driver(tmp_path, "up", "--console", "--listen", "127.0.0.1:0"))
        yield cast(Console, SimpleNamespace(url=url))
    finally:
        driver(tmp_path, "down")
    pid_files = list(tmp_path.rglob("*.pid"))
    assert len(pid_files) == 5 and not any(map(is_running, pid_files))


def send(page: Page, amount: str, result: str) -> None:
    payout = page.get_by_role("group", name=f"Payout of {amount}")
    tab_to(page, payout.get_by_role("button"))
    page.keyboard.press("Enter")
    expect(payout.locator(".badge")).to_have_text(result)


def go(page: Page, name: str) -> None:
    page.get_by_role("navigation").get_by_role("link", name=name).click()


def test_a_visitor_takes_the_whole_tour(visits: Visits, demo: Console) -> None:
    page = visits.open(demo, None, "/")
    assert_accessible(page)
    page.get_by_role("button", name="Start the tour").click()
    send(page, "€42", "Allowed")
    send(page, "€1,800", "Waiting for approval")
    send(page, "€90,000", "Blocked")

    page.get_by_role("link", name="Answer the request").click()
    page.get_by_role("button", name="Approve", exact=True).click()
    with page.expect_response("**/vote*"):
        page.get_by_role("button", name="Approve call").click()
    go(page, "Demo")
    send(page, "€1,800", "Allowed")

    page.get_by_role("button", name="Forge and verify").click()
    expect(page.locator(".terminal .passed")).to_contain_text(re.compile("^VALID"))
    [entry] = re.findall(r"changed in entry (\d+)", page.locator(".terminal .edit").inner_text())
    expect(page.locator(".terminal .failed")).to_have_text(f"INVALID leaf-edited at entry {entry}")

    page.get_by_role("button", name="Kill the leader").click()
    expect(page.get_by_text("decided the next call")).to_be_visible()
    go(page, "Cluster")
    expect(page.get_by_text("one more failure would stop them")).to_be_visible()
    expect(page.locator(".check.failing", has_text="Replication")).to_contain_text("start it, or check the network")
    assert_accessible(page)
    go(page, "Demo")
    page.get_by_role("button", name=re.compile("Restart n")).click()
    expect(page.locator(".roots dd")).to_have_count(3)
    [root] = set(page.locator(".roots dd").all_inner_texts())
    assert re.fullmatch("[0-9a-f]{64}", root)
    assert_accessible(page)

    page.get_by_role("button", name=re.compile("^Approver")).click()
    expect(page.get_by_role("navigation").get_by_role("link", name="Cluster")).to_have_count(0)
    go(page, "Approvals")
    expect(page.locator(".inbox-row", has_text="payouts.send").first).to_be_visible()
