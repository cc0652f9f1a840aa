"""The Evidence page: a reader checks an entry against their own root key, whatever the console claims."""

import subprocess
from pathlib import Path

from local_cluster import PROGRAMS
from playwright.sync_api import Page, Route, expect

from conftest import Visit
from ledger import Ledger, Tenant
from visits import assert_accessible, tab_to


def root_key(ledger: Ledger) -> str:
    [file] = ledger.data.rglob("root.pub")
    return file.read_text().strip()


def denial(tenant: Tenant) -> str:
    """The position of a sealed denial."""
    seq = next(each for each in tenant.entries("dare.policy.decision") if each["leaf"]["body"]["verdict"] == "deny")
    tenant.ledger.run("seal")
    return str(seq["seq"])


def check(page: Page, key: str) -> None:
    page.get_by_label("Public root key").fill(key)
    page.get_by_role("button", name="Check proof").click()


def test_an_entry_is_proven_by_keyboard(visit: Visit, dunmore: Tenant, tmp_path: Path) -> None:
    seq = denial(dunmore)
    page = visit(dunmore, "auditor", "/evidence")
    expect(page.get_by_role("table", name="List of seals")).to_contain_text("Anchored")
    expect(page.get_by_text("The archive is a directory")).to_be_visible()
    expect(page.get_by_role("region", name="Witnesses and timestamps")).to_contain_text("None are configured")
    tab_to(page, page.get_by_label("Entry number"))
    page.keyboard.type(seq)
    page.keyboard.press("Tab")
    page.keyboard.insert_text(root_key(dunmore.ledger))
    page.keyboard.press("Enter")
    expect(page.get_by_text(f"Entry {seq} is in the ledger")).to_be_visible()
    expect(page.locator(".proof-steps > .passed")).to_have_count(6)
    expect(page.locator(".proof-entry")).to_contain_text("mail.send")
    expect(page.locator(".proof-independent")).to_contain_text(f"--root-key {root_key(dunmore.ledger)}")
    assert_accessible(page)

    with page.expect_download() as download:
        page.get_by_role("button", name="Download proof").click()
    download.value.save_as(tmp_path / "entry.tlog-proof")
    assert dunmore.cli("auditor", "check-proof", tmp_path / "entry.tlog-proof")


def test_only_the_readers_key_and_the_recorded_bytes_give_a_proof(visit: Visit, dunmore: Tenant) -> None:
    seq = denial(dunmore)
    page = visit(dunmore, "approver", f"/evidence?seq={seq}", phone=True)
    expect(page.get_by_text("matches the console's own root key")).to_be_visible()
    check(page, "not a key")
    expect(page.get_by_role("alert")).to_contain_text("64 hexadecimal digits")
    check(page, "ab" * 32)
    expect(page.locator(".proof-steps > .failed")).to_contain_text("different root key")

    def forge(route: Route) -> None:
        proof = route.fetch().json()
        route.fulfill(json={**proof, "leaf": proof["leaf"].replace('"deny"', '"allow"')})

    page.route("**/api/evidence/proof/*", forge)
    check(page, root_key(dunmore.ledger))
    expect(page.locator(".proof-steps > .failed")).to_contain_text("The entry or the path was changed")
    expect(page.get_by_role("alert")).to_contain_text(f"Entry {seq} is not proven")
    expect(page.locator(".proof-entry")).to_have_count(0)
    assert_accessible(page)


def test_a_new_entry_is_checked_once_sealed_and_a_foreign_one_is_not(
    visit: Visit, tenant: Tenant, dunmore: Tenant
) -> None:
    page = visit(tenant, "admin", f"/evidence?seq={denial(dunmore)}")
    expect(page.get_by_role("alert")).to_contain_text("belongs to another tenant")
    seq = tenant.call("claims.get", {"claim_id": "C-1"})["seq"]
    page.get_by_label("Entry number").fill(str(seq))
    check(page, root_key(tenant.ledger))
    tenant.ledger.run("seal")
    expect(page.get_by_text(f"Entry {seq} is in the ledger")).to_be_visible()


def test_without_webcrypto_the_page_gives_the_commands(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "auditor", "/evidence?seq=0")
    page.add_init_script("delete Crypto.prototype.subtle")
    page.reload()
    expect(page.get_by_text("only over HTTPS and on localhost")).to_be_visible()
    expect(page.get_by_text("assent-verify archive --root-key root.pub")).to_be_visible()
    expect(page.locator(".proof-steps")).to_have_count(0)


def test_an_edit_clears_the_result(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "auditor", f"/evidence?seq={denial(dunmore)}")
    for label, text in (("Public root key", root_key(dunmore.ledger)), ("Entry number", "1")):
        page.get_by_role("button", name="Check proof").click()
        expect(page.locator(".proof-steps")).to_be_visible()
        page.get_by_label(label).fill(text)
        expect(page.locator(".proof-steps")).to_have_count(0)


def test_a_position_beyond_the_ledger_is_not_an_outage(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "auditor", "/evidence?seq=99999999")
    expect(page.get_by_role("alert")).to_contain_text("no entry 99999999 that you can read; the newest is")


def test_a_report_is_downloaded_and_verifies(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "auditor", "/evidence")
    dunmore.ledger.run("seal")
    page.get_by_role("button", name="Create report").click()
    page.get_by_label("Assertions").fill("never requested tool mail.send")
    page.get_by_label("Period").fill("last year")
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("year, quarter, month or day")
    assert_accessible(page)
    page.get_by_label("Period").clear()
    with page.expect_download() as started:
        page.get_by_role("button", name="Download report").click()
    assert started.value.suggested_filename == "report-dunmore.tar.gz"
    expect(page.get_by_role("dialog").get_by_role("status")).to_contain_text("The report is interim")
    expect(page.get_by_role("dialog")).to_contain_text("shows which calls match them")
    command = [PROGRAMS / "assent-verify", started.value.path(), "--root-key", root_key(dunmore.ledger)]
    verified = subprocess.run(command, capture_output=True, text=True)
    assert verified.stdout.startswith("VALID: the report") and "1 of 1 VIOLATED" in verified.stdout, verified
