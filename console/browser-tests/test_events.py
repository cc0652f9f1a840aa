"""The Events page."""

from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant
from visits import assert_accessible

MARKUP = "<img src=x onerror=alert(1)>"


def test_an_auditor_finds_an_event_and_reads_it_until_it_is_erased(visit: Visit, tenant: Tenant) -> None:
    deploy = {"type": "deploy.finished", "actor": "Zoë", "target": MARKUP, "outcome": "failure", "data": {"v": "4.2"}}
    logins = [{"type": "login", "actor": f"user-{number}", "outcome": "success"} for number in range(120)]
    seq = tenant.post("admin", "events", events=[deploy, *logins])["results"][0]["seq"]
    page = visit(tenant, "auditor", "/events")
    rows = page.get_by_role("table", name="Newest first").locator("tbody tr")
    expect(rows.first).to_contain_text("user-119")
    assert_accessible(page)
    page.get_by_role("button", name="Older").click()
    expect(rows.first).not_to_contain_text("user-119")
    page.get_by_role("searchbox").fill("ZOE\N{COMBINING DIAERESIS}")
    expect(rows).to_have_count(1)
    expect(rows.first).to_contain_text(MARKUP)
    rows.first.get_by_role("link").click()
    dialog = page.get_by_role("dialog", name=f"Event {seq}")
    expect(dialog).to_contain_text('"4.2"')
    assert_accessible(page)
    commitment = tenant.entries("assent.application.event")[0]["leaf"]["payloads"][0]["commitment"]
    tenant.cli(
        "admin", "payload", "erase", "--tenant", tenant.name, "--seq", str(seq), "--commitment", commitment, "--yes"
    )
    expect(dialog).to_contain_text("Erased.")

    phone = visit(tenant, "auditor", "/events?view=refused", phone=True)
    expect(phone.get_by_text("No refused requests")).to_be_visible()
    assert_accessible(phone)
    expect(visit(tenant, "approver", "/events").get_by_text("You do not have access")).to_be_visible()
