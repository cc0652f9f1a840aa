"""The Usage page, for a tenant's admin and for the operator."""

import re

from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant
from stories import payout
from visits import assert_accessible


def test_an_admin_sees_calls_and_the_share_of_each_quota(visit: Visit, tenant: Tenant) -> None:
    tenant.call("claims.get", {"claim_id": "C-1"})
    tenant.ask("payouts.send", payout(90000))
    tenant.post("operator", f"tenants/{tenant.name}/quotas", set=[{"quota": "waiting_calls", "limit": 4}])
    page = visit(tenant, "admin", "/usage")
    expect(page.locator(".stat", has_text="Allowed or not").locator(".stat-value")).to_have_text("2")
    quotas = page.get_by_role("table", name="Quotas")
    waiting = quotas.get_by_role("row", name="waiting_calls").get_by_role("cell")
    expect(waiting).to_have_text(["waiting_calls", "1", "4", "tenant", "25%", "\N{EN DASH}"])
    expect(quotas.get_by_role("row", name="open_runs")).to_contain_text("unlimited")
    expect(page.get_by_role("table", name="Days")).to_contain_text("KiB")
    expect(page.get_by_role("button", name="All tenants")).to_have_count(0)
    assert_accessible(page)
    assert_accessible(visit(tenant, "auditor", "/usage?days=90", phone=True))

    page = visit(tenant, "approver", "/usage")
    expect(page.get_by_text("You do not have access")).to_be_visible()
    expect(page.get_by_role("link", name="Usage")).to_have_count(0)


def test_the_operator_ranks_all_tenants_and_opens_one(visit: Visit, dunmore: Tenant, tenant: Tenant) -> None:
    tenant.token("admin")
    tenant.post("operator", f"tenants/{tenant.name}/quotas", set=[{"quota": "credentials", "limit": 1}])
    page = visit(dunmore, "operator", "/usage?tenant=dunmore")
    page.get_by_role("button", name="All tenants").click()
    rows = page.get_by_role("table", name="Tenants").locator("tbody tr")
    expect(rows.filter(has_text="dunmore")).to_have_count(1)
    expect(rows.first).not_to_contain_text(tenant.name)
    page.get_by_role("button", name="Share").click()
    expect(rows.first).to_contain_text(re.compile(f"{tenant.name}.*100%\\s*credentials", re.DOTALL))
    assert_accessible(page)
    rows.first.get_by_role("link").click()
    expect(page).to_have_url(f"/usage?tenant={tenant.name}")
    expect(page.get_by_role("img", name="100% of credentials")).to_be_visible()
