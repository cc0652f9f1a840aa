"""The Activity page: live calls, filters in the address, charts and a call's detail."""

import re

from local_cluster import until
from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant, request_id
from stories import mail
from visits import assert_accessible, tab_to


def test_filters_live_in_the_address_and_apply_to_charts_and_lists(visit: Visit, dunmore: Tenant) -> None:
    decisions = [entry["leaf"]["body"] for entry in dunmore.entries("dare.policy.decision")]
    denied = [body for body in decisions if body["verdict"] == "deny" and body["tool"] == "mail.send"]
    page = visit(dunmore, "auditor", "/activity")
    rows = page.locator("tbody tr")
    expect(rows.first).to_contain_text("records.import")
    assert_accessible(page)

    tab_to(page, page.get_by_role("region", name="Top tools").get_by_role("button", name="mail.send"), "Shift+Tab")
    page.keyboard.press("Enter")
    page.get_by_label("Verdict").select_option("deny")
    expect(page).to_have_url(re.compile(r"/activity\?tool=mail.send&verdict=deny$"))
    page.reload()
    expect(rows).to_have_count(len(denied))
    expect(page.locator(".charts .stat-value")).to_have_text([str(len(denied)), str(len(denied)), "0"])
    expect(page.get_by_role("region", name="Top rules")).to_contain_text("no-outside-mail-after-documents")

    page.get_by_role("searchbox").fill("no such thing")
    expect(page.get_by_text("No calls match")).to_be_visible()
    page.go_back()
    expect(page.get_by_role("searchbox")).to_have_value("")
    expect(rows).to_have_count(len(denied))

    tab_to(page, page.get_by_role("slider", name="Calls over time"))
    page.keyboard.press("Home")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("from=.*until="))
    expect(rows).to_have_count(0)
    page.get_by_role("button", name="Remove the filter time").click()
    expect(rows).to_have_count(len(denied))
    page.set_viewport_size({"width": 375, "height": 760})
    assert_accessible(page)


def test_calls_arrive_live_and_the_page_does_not_grow(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "approver", "/activity")
    expect(page.get_by_text("No calls in this period")).to_be_visible()
    total = page.locator(".charts .stat-value").first
    sent = 0

    def send(calls: int) -> None:
        nonlocal sent
        requests = [
            {
                "request_id": request_id(),
                "environment": "prod",
                "run_id": "busy",
                "tool": "claims.get",
                "inputs": {"claim_id": f"C-{sent + at}"},
            }
            for at in range(calls)
        ]
        tenant.ledger.request(tenant.token("claims-1"), "evaluate-many", {"requests": requests})
        sent += calls
        expect(total).to_have_text(str(sent))

    def elements() -> int:
        expect(page.locator("tbody tr")).to_have_count(50)
        expect(page.get_by_role("region", name="Top agents")).to_contain_text(str(sent))
        return page.locator(".activity *, .charts *").count()

    send(60)
    before = elements()
    send(240)
    assert elements() == before

    page.locator("tbody tr").first.hover()
    expect(page.get_by_role("region", name="Calls")).to_contain_text("Paused")
    tenant.call("mail.send", mail("a@example.org"))
    expect(total).to_have_text(str(sent + 1))
    expect(page.locator("tbody")).not_to_contain_text("mail.send")
    page.get_by_role("heading", level=1).hover()
    expect(page.locator("tbody tr").first).to_contain_text("mail.send")
    page.get_by_role("button", name="Older").click()
    expect(page).to_have_url(re.compile("before="))
    expect(page.locator("tbody")).not_to_contain_text("mail.send")


def test_an_erased_payload_leaves_an_open_call(visit: Visit, tenant: Tenant) -> None:
    tenant.call("mail.send", mail("lena.berg@example.org"))
    page = visit(tenant, "admin", "/activity")
    link = page.get_by_role("link", name="mail.send")
    tab_to(page, link)
    page.keyboard.press("Enter")
    detail = page.get_by_role("dialog")
    expect(detail).to_contain_text("lena.berg@example.org")
    expect(detail).to_contain_text("allow-mail")
    detail.get_by_role("button", name="Show: Result").click()
    expect(detail.locator(".arguments").last).to_contain_text("true")
    assert_accessible(page)

    tenant.erase(tenant.entries("dare.policy.decision")[0], "input")
    until("the erased text to leave the page", lambda: "lena.berg" not in page.content())
    expect(detail).to_contain_text("Erased.")
    page.keyboard.press("Escape")
    expect(link).to_be_focused()
