"""The People page: access, last use, export, and the switch."""

import uuid

from playwright.sync_api import expect

from conftest import Visit
from ledger import Ledger, Tenant, subject
from stories import payout
from test_approvals import button
from test_inbox import exported
from visits import Console, Visits, assert_accessible

ADA = "ada@dunmore.example"


def test_an_admin_reviews_access_and_disables_a_person(visit: Visit, tenant: Tenant) -> None:
    approval = tenant.ask("payouts.send", payout(450000))
    tenant.vote("approver", approval, "approve")
    tenant.ledger.issue(tenant.name, "ada-audit", "auditor", "staff:00u1")
    tenant.cli("admin", "principal", "link", ADA, "staff:00u1", "--tenant", tenant.name)
    tenant.cli("admin", "principal", "name", ADA, "Ada <b>Lindqvist</b>", "--tenant", tenant.name)
    tenant.post("operator", f"tenants/{tenant.name}/principals", subject="old-bot", owner="gone@dunmore.example")
    ada = visit(tenant, "approver", "/approvals")
    expect(ada.get_by_role("heading", level=1)).to_have_text("Approvals")
    expect(ada.get_by_role("link", name="People")).to_have_count(0)

    page = visit(tenant, "admin", "/people")
    row = page.get_by_role("table", name="People").get_by_role("row").filter(has_text="Ada <b>Lindqvist</b>")
    for text in (ADA, "staff:00u1", "approver, auditor", "claims-lead", "ada-audit, approver"):
        expect(row).to_contain_text(text)
    agents = page.get_by_role("table", name="Agents").locator("tbody tr")
    expect(agents).to_contain_text(["Owner matches nobody", "Owner mira@dunmore.example"])
    assert_accessible(page)
    rows = {each["subjects"]: each for each in exported(page)}
    assert rows[f"{ADA}, staff:00u1"]["last_used"] and rows[subject("claims-1")]["kind"] == "agent"
    assert "Lindqvist" not in str(rows)
    page.get_by_label("Search names and roles").fill("LINDQVIST")
    expect(page.locator("tbody tr")).to_have_count(1)
    assert "lindqvist" not in page.url.lower()

    button(page, f"Disable {ADA}").click()
    dialog = page.get_by_role("dialog")
    for text in ("staff:00u1", "These tokens stop working: ada-audit, approver.", "votes on waiting calls"):
        expect(dialog).to_contain_text(text)
    assert_accessible(page)
    button(dialog, "Disable").click()
    expect(row).to_contain_text("Disabled")
    expect(ada.get_by_text("Your session has ended")).to_be_visible()
    assert tenant.cli("auditor", "approval", "list")[0]["agreed"] == []
    button(page, f"Enable {ADA}").click()
    button(dialog, "Enable").click()
    expect(button(page, f"Disable {ADA}")).to_be_visible()
    assert tenant.cli("approver", "approval", "list")[0]["agreed"] == []
    page.goto("/approvals/history?view=all")
    page.get_by_label("Search by approver").fill("lindqvist")
    expect(page.locator("tbody tr")).to_contain_text(f"({ADA}) approved (void)")

    page = visit(tenant, "auditor", "/people?status=orphaned", phone=True)
    expect(page.locator("tbody tr")).to_have_count(1)
    expect(page.locator("tbody tr")).to_contain_text("old-bot")
    expect(page.locator("tbody").get_by_role("button")).to_have_count(0)
    assert_accessible(page)


def test_an_operator_disables_another_operator(visits: Visits, console: Console, ledger: Ledger) -> None:
    name = f"olaf-{uuid.uuid4().hex[:8]}"
    leaver = visits.open(console, ledger.issue("-", name, "operator", name), "/cluster")
    expect(leaver.get_by_role("heading", level=1)).to_have_text("Cluster")
    page = visits.open(console, ledger.operator, "/people")
    button(page, "Whole ledger").click()
    expect(page.get_by_role("table", name="Shared tokens")).to_contain_text("monitor")
    button(page, f"Disable {name}").click()
    button(page.get_by_role("dialog"), "Disable").click()
    expect(button(page, f"Enable {name}")).to_be_visible()
    expect(leaver.get_by_text("Your session has ended")).to_be_visible()
    assert_accessible(page)
