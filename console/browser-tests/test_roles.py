"""What each role sees and is offered. console/tests/it/access.rs requests the same paths directly."""

import pytest
from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant
from visits import settled

IBAN = "DE02100100109307118603"


@pytest.fixture(scope="module")
def approval(dunmore: Tenant) -> str:
    waiting = dunmore.cli("auditor", "approval", "list", "--status", "pending")
    return str(next(each["approval_id"] for each in waiting if each["run_id"] == "claim-2052"))


@pytest.mark.parametrize(
    ("who", "reads_request", "obstacle", "run_actions", "reads_payloads"),
    [
        ("claims-1", False, "only approvers can answer", [], False),
        # This approver denied the run's payout.
        ("approver", True, None, ["Release run"], True),
        ("owner", True, "an agent that you own", ["Release run"], False),
        ("admin", True, "needs the role claims-lead", ["Export evidence", "Kill switch", "Release run"], True),
        ("auditor", True, "only approvers can answer", ["Export evidence"], True),
        ("operator", False, "only approvers can answer", ["Kill switch"], False),
    ],
)
def test_role(
    visit: Visit,
    dunmore: Tenant,
    approval: str,
    who: str,
    reads_request: bool,
    obstacle: str | None,
    run_actions: list[str],
    reads_payloads: bool,
) -> None:
    page = visit(dunmore, who, f"/approvals/{approval}?tenant=dunmore")
    expect(page.locator(".decision-bar")).to_contain_text(obstacle or "Approve")
    expect(page.get_by_role("button", name="Approve", exact=True)).to_have_count(0 if obstacle else 1)
    assert (IBAN in page.content()) == reads_request

    page.get_by_role("navigation").get_by_role("link", name="Runs").click()
    page.get_by_role("link", name="claim-2077").click()
    expect(page.get_by_role("alert")).to_contain_text("secret-then-mail")
    expect(page.locator("main").get_by_role("button")).to_have_text(run_actions)
    page.get_by_role("link", name="payouts.send Refused").click()
    expect(page.get_by_role("dialog")).to_contain_text(IBAN if reads_payloads else "Your role cannot read this")
    assert (IBAN in page.content()) == reads_payloads


def test_another_tenant_sees_nothing(visit: Visit, dunmore: Tenant, approval: str, tenant: Tenant) -> None:
    page = visit(tenant, "admin", f"/approvals/{approval}?tenant=dunmore")
    expect(page.get_by_text("This link is for the tenant dunmore")).to_be_visible()
    call = dunmore.entries("dare.policy.decision")[0]["seq"]
    for path in (f"/approvals/{approval}", "/runs/claim-2077", f"/activity?call={call}"):
        page.goto(path)
        expect(page.get_by_role("alert")).to_contain_text("Not found")
        settled(page)
        assert "spiffe://" not in page.content()
