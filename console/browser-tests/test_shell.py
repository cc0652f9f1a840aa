"""Signing in, navigation, tenants, and what the pages do when something is wrong."""

import re

from playwright.sync_api import Route, expect

from conftest import Visit
from ledger import Ledger, Tenant
from stories import payout
from visits import Console, Visits, assert_accessible, tab_to


def test_a_link_survives_sign_in_and_a_revoked_credential_is_out(
    visits: Visits, console: Console, tenant: Tenant
) -> None:
    path = f"/approvals/{tenant.ask('payouts.send', payout(90000))}?tenant={tenant.name}"
    page = visits.open(console, None, path)
    expect(page.get_by_label("Token")).to_be_focused()
    page.keyboard.type("not a token\n")
    expect(page.get_by_role("alert")).to_contain_text("paste the content of your token file")
    assert_accessible(page)
    token = tenant.token("approver").read_text().strip()
    page.get_by_label("Token").fill(token)
    page.keyboard.press("Enter")
    expect(page.locator(".arguments")).to_contain_text("DE02100100109307118603")
    assert token not in page.evaluate("JSON.stringify([localStorage, sessionStorage, document.cookie, location.href])")

    tenant.post("operator", f"tenants/{tenant.name}/credentials/revoke", name="approver")
    expect(page.get_by_text("Your session has ended")).to_be_visible()
    assert "DE02100100109307118603" not in page.content()
    expect(page).to_have_url(path)


def test_a_one_time_link_on_a_console_without_an_index(visits: Visits, ledger: Ledger, tenant: Tenant) -> None:
    console = Console(ledger, "--sign-in", tenant.token("approver"))
    try:
        link = console.process.printed(r"Sign in: (\S+)\n")
        page = visits.open(console, None, link)
        expect(page).to_have_url("/approvals")
        expect(visits.open(console, None, link).get_by_role("alert")).to_contain_text("already used")

        page.get_by_role("navigation").get_by_role("link", name="Activity").click()
        expect(page.get_by_role("alert")).to_contain_text("monitor")
        page.go_back()
        tenant.ask("payouts.send", payout(90000))
        page.locator(".inbox-row").click()
        approve = page.get_by_role("button", name="Approve", exact=True)
        approve.click()
        page.route("**/vote?*", lambda route: route.abort())
        page.get_by_role("button", name="Approve call").click()
        expect(page.get_by_role("dialog")).to_contain_text("may or may not have happened")
        page.keyboard.press("Escape")
    finally:
        console.stop()
    expect(page.get_by_role("article")).to_contain_text("This may be out of date")
    expect(approve).to_be_disabled()
    expect(page.locator(".account")).to_contain_text("Reconnecting")


def test_loading_and_error_states(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "approver", "/no/such/page")
    expect(page.get_by_text("There is no page at this address")).to_be_visible()
    held: list[Route] = []
    page.route("**/api/runs?*", lambda route: route.abort() if held else held.append(route))
    page.get_by_role("link", name="Runs").click()
    expect(page.get_by_text("Loading…")).to_be_attached()
    expect(page).to_have_title("Runs · Assent")
    while not held:
        page.wait_for_timeout(20)
    held[0].abort()
    expect(page.get_by_role("alert")).to_contain_text("Check your connection")
    page.unroute("**/api/runs?*")
    # The page retries without a click.
    expect(page.get_by_role("link", name="claim-2077")).to_be_visible()

    for path in ("/runs/no-such-run", "/approvals/00000000-0000-4000-8000-000000000000", "/activity?call=1"):
        page.goto(path)
        expect(page.get_by_role("alert")).to_contain_text("Not found")


def test_the_operator_switches_tenant_and_theme_and_signs_out(visit: Visit, dunmore: Tenant, tenant: Tenant) -> None:
    page = visit(dunmore, "operator", "/runs/claim-2077?tenant=dunmore", phone=True)
    page.get_by_role("button", name="Menu").tap()
    page.get_by_label("Tenant").select_option(tenant.name)
    expect(page).to_have_url(f"/runs?tenant={tenant.name}")
    expect(page.get_by_text("No runs yet")).to_be_visible()
    page.goto("/activity")
    expect(page).to_have_url(f"/activity?tenant={tenant.name}")

    tab_to(page, page.get_by_role("button", name="Menu"))
    page.keyboard.press("Enter")
    assert_accessible(page)
    page.get_by_role("button", name="Dark theme").tap()
    page.reload()
    expect(page.locator("html")).to_have_css("color-scheme", "dark")
    page.get_by_role("button", name="Menu").tap()
    page.get_by_role("button", name="Sign out").tap()
    expect(page.get_by_role("heading", level=1)).to_have_text(re.compile("Sign in"))
    expect(page.get_by_text("Your session has ended")).to_have_count(0)
    page.reload()
    expect(page.get_by_label("Token")).to_be_visible()


def test_many_tabs_share_one_stream(visit: Visit, tenant: Tenant) -> None:
    first = visit(tenant, "approver", "/approvals")
    expect(first.locator(".account")).to_contain_text("Live")
    streams: list[str] = []
    first.context.on("request", lambda sent: streams.append(sent.url) if "/api/events" in sent.url else None)
    tabs = [first.context.new_page() for _ in range(6)]
    for tab in tabs:
        tab.goto("/runs")
        expect(tab.locator(".account")).to_contain_text("Live")
    assert not streams

    first.close()
    tenant.call("claims.get", {"claim_id": "C-1"}, run="relayed")
    expect(tabs[-1].get_by_role("link", name="relayed")).to_be_visible()
    assert len(streams) == 1
    tabs[-1].get_by_role("button", name="Sign out").click()
    for tab in tabs:
        expect(tab.get_by_label("Token")).to_be_visible()
