"""The Runs page: a run's timeline, and release, kill switch and export."""

import subprocess
from pathlib import Path

from local_cluster import PROGRAMS
from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant
from stories import hijacked_claim
from visits import assert_accessible, tab_to


def test_a_quarantine_is_explained_and_released(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "approver", "/runs?mode=quarantined")
    expect(page.get_by_text("No runs match")).to_be_visible()
    tenant.call("claims.get", {"claim_id": "C-1"}, run="harmless")
    hijacked_claim(tenant)
    expect(page.locator("tbody tr")).to_have_count(1)
    assert_accessible(page)
    tab_to(page, page.get_by_role("link", name="claim-2077"))
    page.keyboard.press("Enter")

    expect(page.get_by_role("heading", level=1)).to_be_focused()
    expect(page.get_by_role("alert")).to_contain_text("matched the behaviour rule secret-then-mail")
    expect(page.locator(".timeline > li")).to_contain_text(
        [
            "documents.read",
            "Taint came in through documents.read",
            "no-outside-mail-after-documents",
            "Refused",
            "ada@dunmore.example denied",
            "vault.read",
            "Rule secret-then-mail, BEHAVIOUR_SEQUENCE",
            "Quarantined",
        ]
    )
    expect(page.get_by_role("region", name="Taint")).to_contain_text("3 calls denied")
    expect(page.get_by_role("region", name="Budgets")).to_contain_text("4,200")
    assert_accessible(page)
    page.set_viewport_size({"width": 375, "height": 760})
    assert_accessible(page)

    tab_to(page, page.get_by_role("button", name="Release run"))
    page.keyboard.press("Enter")
    page.keyboard.type("a false alarm\n")
    expect(page.locator(".timeline")).to_contain_text("Released by ada@dunmore.example")
    expect(page.get_by_role("alert")).to_have_count(0)
    update = {"claim_id": "C-2077", "status": "open"}
    assert tenant.call("claims.update", update, run="claim-2077", agent="claims-4")["verdict"] == "allow"


def test_a_kill_switch_is_engaged_and_released(visit: Visit, tenant: Tenant) -> None:
    # Browsers treat these characters of a run's id specially.
    for run in ("a/b#c", ".."):
        tenant.call("claims.get", {"claim_id": "C-1"}, run=run)
    page = visit(tenant, "admin", "/runs")
    for run in ("a/b#c", ".."):
        page.get_by_role("navigation").get_by_role("link", name="Runs").click()
        page.get_by_role("link", name=run, exact=True).click()
        page.reload()
        expect(page.get_by_role("heading", level=1)).to_have_text(run)
        expect(page.locator(".timeline")).to_contain_text("claims.get")

    page.get_by_role("button", name="Kill switch").click()
    page.get_by_label("Stop the tool claims.get").check()
    page.get_by_label("Reason").fill("wrong data")
    page.get_by_role("button", name="Engage").dblclick()
    expect(page.get_by_role("alert")).to_contain_text("Every call of the tool claims.get is denied")
    assert tenant.call("claims.get", {"claim_id": "C-2"}, run="..")["codes"][0]["name"] == "KILL_SWITCH_TOOL"

    page.get_by_role("button", name="Release switch").click()
    page.keyboard.type("fixed\n")
    expect(page.get_by_role("alert")).to_have_count(0)
    assert tenant.call("claims.get", {"claim_id": "C-3"}, run="..")["verdict"] == "allow"


def test_exported_evidence_verifies(visit: Visit, dunmore: Tenant, tmp_path: Path) -> None:
    page = visit(dunmore, "auditor", "/runs/claim-2077")
    dunmore.cli("operator", "seal")
    with page.expect_download() as started:
        page.get_by_role("button", name="Export evidence").click()
    subprocess.run(["tar", "-xzf", started.value.path(), "-C", tmp_path], check=True)
    [directory] = tmp_path.iterdir()
    command = [PROGRAMS / "assent-verify", "evidence", directory, "--root-key", dunmore.ledger.data / "root.pub"]
    verified = subprocess.run(command, capture_output=True, text=True)
    assert verified.returncode == 0 and "claim-2077" in verified.stdout, verified
