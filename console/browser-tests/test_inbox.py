"""The inbox as a work queue: filters, shortcuts, bulk votes, the history and CSV files."""

import csv
import json
from collections import Counter
from pathlib import Path

from local_cluster import until
from playwright.sync_api import Page, expect

from conftest import Visit
from ledger import Ledger, Tenant
from stories import payout
from test_approvals import button, votes
from visits import Console, Visits, assert_accessible, tab_to


def exported(page: Page) -> list[dict[str, str]]:
    with page.expect_download() as started:
        button(page, "Export CSV").click()
    with Path(started.value.path()).open(encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def expect_waiting(page: Page, count: int) -> None:
    expect(page.locator(".inbox-head h2").first).to_have_text(f"{count} waiting for you")


def select(page: Page, text: str, count: int) -> None:
    """Searches, and selects all matches."""
    for key in ("/", "ControlOrMeta+a", "Delete"):
        page.keyboard.press(key)
    page.keyboard.type(f"{text}\n")
    expect_waiting(page, count)
    expect(page.locator(".inbox li input")).to_have_count(count)
    page.keyboard.press("Shift+X")
    expect(page.locator(".inbox-head h2").first).to_have_text(f"{count} selected")


def approve_selection(page: Page, count: int) -> None:
    expect(button(page, f"Approve {count} calls")).to_be_enabled()
    expect(page.get_by_role("dialog").locator(".arguments")).to_have_count(count)
    tab_to(page, button(page, f"Approve {count} calls"))
    page.keyboard.press("Enter")
    # The votes are sent one after another, so each gets its own deadline.
    for unsent in reversed(range(count)):
        expect(page.get_by_role("dialog").locator(".arguments").nth(unsent)).to_have_count(0)
    # Unlike a count, this shows the message of a dialog that stays open.
    expect(page.get_by_role("dialog")).to_have_text([])


def test_two_approvers_clear_forty_requests_by_keyboard_across_a_restart(
    visits: Visits, ledger: Ledger, tenant: Tenant
) -> None:
    for number in range(10):
        tenant.ask("payouts.send", payout(450000 + number, f"LARGE-{number}"), run=f"large-{number}")
        tenant.ask("records.import", {"path": f"/srv/exports/customers/2026/{number}/all.csv"}, agent="intake-1")
    for number in range(16):
        tenant.ask("payouts.send", payout(60000 + number, f"STORM-{number}"), agent="claims-2", run="storm")
    for number in range(4):
        tenant.ask("payouts.send", payout(90000 + number, f"ODD-{number}"), agent="claims-3", run="odd")
    tokens = [tenant.token(who) for who in ("approver", "approver2")]
    console = Console.indexed(ledger)
    try:
        ada, ben = (visits.open(console, token, "/approvals") for token in tokens)
        expect_waiting(ada, 40)
        assert_accessible(ada)
        select(ada, "large", 10)
        ada.keyboard.press("Shift+A")
        expect(button(ada, "Approve 10 calls")).to_be_enabled()
        assert_accessible(ada)
        approve_selection(ada, 10)
        expect_waiting(ada, 0)
        select(ben, "records.import", 10)
        assert len(set(ben.locator(".inbox .gist").all_inner_texts())) == 10
        ben.keyboard.press("Shift+D")
        assert_accessible(ben)
        ben.keyboard.type("wrong directory\n")
        expect(ben.get_by_role("dialog")).to_have_count(0)

        console.restart()
        for page in (ada, ben):
            page.reload()
        expect_waiting(ada, 20)
        expect_waiting(ben, 30)
        for page, text, count in ((ben, "large", 10), (ada, "storm", 16)):
            select(page, text, count)
            page.keyboard.press("Shift+A")
            approve_selection(page, count)
        select(ada, "", 4)
        for number, (key, result) in enumerate([("a", "Approved."), ("d", "Denied.")] * 2):
            ada.keyboard.press("j")
            expect(ada.locator(".request .arguments")).to_contain_text(f"ODD-{number}")
            ada.keyboard.press(key)
            expect(ada.get_by_role("dialog")).to_be_visible()
            ada.keyboard.type("checked\n")
            expect(ada.locator(".decision-bar")).to_contain_text(result)
        expect_waiting(ada, 0)
        expect_waiting(ben, 0)
    finally:
        console.stop()
    bodies = [vote["leaf"]["body"] for vote in votes(tenant)]
    cast = Counter((body["approver"][:3], body["action"], body["counted"]) for body in bodies)
    expected = {("ada", "approve"): 28, ("ada", "deny"): 2, ("ben", "approve"): 10, ("ben", "deny"): 10}
    assert cast == {(*vote, True): count for vote, count in expected.items()}


def test_the_inbox_is_sorted_filtered_and_walked_until_shortcuts_are_off(visit: Visit, tenant: Tenant) -> None:
    tenant.ask("payouts.send", payout(90000), agent="claims-2", run="first")
    tenant.ask("records.import", {"path": "/a"}, agent="claims-1", run="second")
    last = tenant.ask("payouts.send", payout(91000), agent="claims-3", run="third")
    page = visit(tenant, "approver", f"/approvals/{last}")
    agents, order = page.locator(".inbox-agent"), page.get_by_label("Order", exact=True)
    order.select_option(label="By agent")
    expect(agents).to_contain_text(["claims-1", "claims-2", "claims-3"])
    order.select_option(label="By tool")
    expect(agents).to_contain_text(["claims-2", "claims-3", "claims-1"])
    order.blur()
    page.keyboard.press("k")
    expect(page.locator(".inbox-row[aria-current]")).to_contain_text("claims-2")
    page.keyboard.press("x")
    expect(page.locator(".inbox li:has(:checked)")).to_contain_text("claims-2")

    page.keyboard.press("?")
    page.get_by_role("dialog", name="Keyboard shortcuts").get_by_label("Use shortcuts").uncheck()
    page.keyboard.press("Escape")
    expect(page.locator("dialog[open]")).to_have_count(0)
    page.keyboard.press("x")
    # The click is handled after the key, so the count shows that the key left the selection alone.
    page.locator(".inbox li input").last.check()
    expect(page.locator(".inbox-head h2").first).to_have_text("2 selected")
    page.get_by_label("Agent", exact=True).select_option("spiffe://dunmore/agent/claims-3")
    expect(agents).to_have_count(1)
    expect(agents).to_contain_text("claims-3")


def test_bulk_approval_leaves_out_what_was_not_shown(visit: Visit, tenant: Tenant) -> None:
    changed = tenant.ask("payouts.send", payout(450000))
    tenant.ask("records.import", {"rows": "x" * 5000})
    plain = tenant.ask("payouts.send", payout(90000))
    page = visit(tenant, "approver", "/approvals?sort=latest", phone=True)
    expect(page.locator(".inbox-tool")).to_have_text(["records.import", "payouts.send", "payouts.send"])
    page.get_by_label("Select all").check()
    assert_accessible(page)
    button(page, "Approve 3…").click()
    expect(button(page, "Approve 2 calls")).to_be_enabled()
    tenant.vote("approver2", changed, "modify", inputs=payout(490000))
    expect(page.locator(".diff .text")).to_have_text(["amount_minor: 450000", "amount_minor: 490000"])
    assert_accessible(page)
    button(page, "Approve 1 call").click()
    expect(page.get_by_role("dialog")).to_contain_text("1 of 3 sent")
    assert [vote["leaf"]["body"]["approval"] for vote in votes(tenant)] == [changed, plain]

    tenant.vote("approver", changed, "deny")
    tenant.vote("approver", tenant.ask("payouts.send", payout(460000)), "approve")
    page = visit(tenant, "approver", "/approvals?view=all&tool=payouts.send")
    expect(page.locator(".inbox-row").first).to_contain_text("You approved · 1 of 2")
    assert [row["agreed"] for row in exported(page)] == ["ada@dunmore.example"]


def test_the_history_shows_outcomes_and_forgets_erased_arguments(visit: Visit, tenant: Tenant) -> None:
    tenant.vote("approver", tenant.ask("payouts.send", payout(90000, "C-PERSONAL")), "approve")
    tenant.call("payouts.send", payout(90000, "C-PERSONAL"))
    tenant.vote("approver2", tenant.ask("payouts.send", payout(91000)), "deny")
    page = visit(tenant, "approver", "/approvals/history")
    expect(page.locator("tbody tr")).to_contain_text(["Succeeded"])
    assert [(row["votes"], row["outcome"]) for row in exported(page)] == [("ada@dunmore.example approved", "success")]
    page.get_by_label("Search by approver").fill("BEN")
    expect(page.locator("tbody tr")).to_contain_text(["Refused"])

    page = visit(tenant, "auditor", "/approvals/history")
    page.get_by_label("Search in arguments").fill("c-personal")
    expect(page.locator("tbody tr")).to_have_count(1)
    expect(page.locator("tbody tr")).to_contain_text("C-PERSONAL")
    assert "personal" not in page.url.lower()
    assert_accessible(page)
    files = list(tenant.ledger.folder.glob("console-*/index.db*"))
    assert files and not any(b"C-PERSONAL" in file.read_bytes() for file in files)
    tenant.erase(tenant.entries("dare.policy.decision")[0], "input")
    expect(page.get_by_text("No requests match")).to_be_visible()
    page.get_by_label("Search in arguments").fill("")
    expect(page.locator("tbody tr").last).to_contain_text("Arguments erased")


def test_csv_files_have_every_page_and_no_formulas(visit: Visit, tenant: Tenant) -> None:
    for _ in range(201):
        tenant.call("-1", {})
    page = visit(tenant, "auditor", "/activity")
    until("the export of all rows", lambda: [row["tool"] for row in exported(page)] == ["'-1"] * 201 or None)
    cells = ["=1+1", " @a", "a;+b", 'a"\n-b', "\uff1d1", "a-b", -1, None]
    text = page.evaluate("async cells => (await import('/assets/lib/csv.js')).csv([cells]).slice(1)", cells)
    assert text == """"'=1+1","' @a","a;'+b","a""\n'-b","'\uff1d1","a-b",-1,\r\n"""
    for path, column, value in (("/runs", "calls", "201"), ("/usage", "refusals", "0")):
        page.goto(path)
        assert exported(page)[0][column] == value


def test_a_mail_with_crlf_is_read_and_edited_as_text(visit: Visit, tenant: Tenant) -> None:
    approval = tenant.ask("records.import", {"mail": "Hello\r\nBye", "mixed": "a\r\nb\nc"})
    page = visit(tenant, "approver", f"/approvals/{approval}")
    expect(page.locator(".arguments dd")).to_contain_text(["Lines end with CRLF", "Contains invisible characters"])
    expect(page.locator(".arguments .invisible")).to_have_count(1)
    unlabelled = "No untrusted label. Only tools and steps that declare labels are tracked."
    expect(page.locator(".request")).to_contain_text(unlabelled)
    page.keyboard.press("m")
    expect(page.get_by_label("mail", exact=True)).to_have_value("Hello\nBye")
    page.get_by_label("mail", exact=True).fill("Hello\nRegards")
    button(page, "Review changes").click()
    button(page, "Approve with changes").click()
    expect(page.locator(".decision-bar")).to_contain_text("Approved.")
    assert json.loads(tenant.payload(votes(tenant)[0], "modified"))["mail"] == "Hello\r\nRegards"


def test_an_admin_sees_budgets_and_kill_switches_and_lifts_a_restriction(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "admin", f"/approvals/{tenant.ask('payouts.send', payout(90000))}")
    expect(page.locator(".request-head")).to_contain_text("payouts-per-day: 5000 of 5000 calls left (day)")
    tenant.cli("admin", "run", "set-mode", "claim-1", "restricted", "--tenant", tenant.name)
    page.goto("/runs/claim-1")
    button(page, "Lift restriction").click()
    page.keyboard.type("checked\n")
    expect(page.get_by_text("This run is restricted")).to_have_count(0)
    assert tenant.call("claims.update", {"claim_id": "C-1", "status": "open"})["verdict"] == "allow"

    button(page, "Kill switch").click()
    expect(page.get_by_role("dialog")).to_contain_text("waiting requests and unused approvals end")
    page.get_by_label("Reason").fill("incident")
    button(page, "Engage").click()
    for name in ("Approvals", "Activity", "Policy", "Usage"):
        page.get_by_role("navigation").get_by_role("link", name=name).click()
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
        expect(page.locator(".banners")).to_contain_text("Kill switch engaged")
    assert_accessible(page)
