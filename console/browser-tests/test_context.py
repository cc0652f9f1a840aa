"""What an approver without further roles sees of a call: its summary, facts, budgets, notes and reviewers."""

import uuid
from pathlib import Path

import pytest
from local_cluster import until
from playwright.sync_api import expect

from conftest import Visit
from ledger import Ledger, Tenant
from test_approvals import button
from visits import Console, Visits, assert_accessible

POLICY = """
name: shop
version: "1"
tools:
  - name: order
    class: shop
    action: get
    category: read
    inputs: {id: {type: string}}
    remember: [{fact: order, key: args.id, value: result}]
  - name: refund
    class: shop
    action: pay
    inputs: {amount: {type: number}, order: {type: object}, to: {type: string}}
    summary: "Refund €{amount:cents} for order {order.id} to {to}"
  - {name: voucher, class: shop, action: pay}
principals:
  - {subject: "spiffe://dunmore/agent/*", capabilities: [{class: shop, actions: [get, pay]}]}
  - {subject: ada@dunmore.example, roles: [lead]}
  - {subject: ben@dunmore.example, roles: [lead]}
budgets: [{id: refunds, amount: args.amount, key: end_user, limit: 500000, per: day, match: {tool: refund}}]
rules:
  - id: known-order
    match: {tool: refund}
    condition: '"1042" in facts.order && facts.order["1042"].ok'
    decision: escalate
    approval: {role: lead, required: 2}
  - {id: refunds, match: {tool: refund}, decision: escalate, approval: {role: lead, reviewer: fraud-check}}
  - {id: vouchers, match: {tool: voucher}, decision: escalate, approval: {reviewer: fraud-check, required: 0}}
  - {id: orders, match: {tool: order}, decision: allow}
"""
LENA = {"end_user": "lena"}


@pytest.fixture
def shop(ledger: Ledger, tmp_path: Path) -> Tenant:
    (tmp_path / "policy.yaml").write_text(POLICY)
    return Tenant(ledger, f"t-{uuid.uuid4().hex[:8]}", tmp_path / "policy.yaml")


def refund(cents: int) -> dict[str, object]:
    return {"amount": cents, "order": {"id": "1042"}, "to": "PERSONAL-ACCOUNT"}


def test_an_approver_sees_the_grounds_and_later_what_they_approved(visit: Visit, shop: Tenant) -> None:
    shop.call("order", {"id": "1042"}, context=LENA)
    approval = shop.ask("refund", refund(240000), context=LENA)
    shop.vote("approver2", approval, "modify", inputs=refund(180000), justification="Without the shipping.")
    shop.cli("admin", "principal", "name", "ben@dunmore.example", "Ben <b>Okafor</b>", "--tenant", shop.name)
    page = visit(shop, "approver", f"/approvals/{approval}")
    expect(page.locator(".request .summary")).to_have_text("Refund €1,800.00 for order 1042 to PERSONAL-ACCOUNT")
    expect(page.locator(".fact-value")).to_have_text('{"ok":true}')
    budget = "refunds: 500000 of 500000 left (day (UTC)); this call needs 180000"
    expect(page.locator(".request-head")).to_contain_text(budget)
    expect(page.locator(".diff .text")).to_have_text(["amount: 240000", "amount: 180000"])
    votes = page.get_by_role("region", name="Votes")
    expect(votes).to_contain_text("Ben <b>Okafor</b> (ben@dunmore.example) modified and approved")
    expect(votes).to_contain_text("Without the shipping.")
    assert_accessible(page)
    outsider = visit(shop, "outsider", f"/approvals/{approval}?view=all")
    expect(outsider.locator(".decision-bar")).to_contain_text("needs the role lead")
    assert not any(text in outsider.content() for text in ("PERSONAL-ACCOUNT", "shipping", "lena", "500000"))

    shop.vote("approver", approval, "approve")
    shop.call("refund", refund(240000), context=LENA)
    expect(page.locator(".decision-bar")).to_contain_text("The call ran and succeeded.")
    expect(page.get_by_role("region", name="Changed call")).to_contain_text("180000")
    page.goto("/approvals/history")
    expect(page.locator("tbody tr")).to_contain_text("180000")
    page.get_by_role("link", name="refund").click()
    expect(page.get_by_role("dialog")).to_contain_text("PERSONAL-ACCOUNT")
    expect(button(page, "Show: Arguments as an approver changed them")).to_be_visible()
    expect(button(page, "Show: Result")).to_have_count(0)
    assert_accessible(page)
    files = list(shop.ledger.folder.glob("console-*/index.db*"))
    assert files and not any(text in file.read_bytes() for file in files for text in (b"Okafor", b"PERSONAL-ACCOUNT"))
    shop.erase(shop.entries("dare.policy.decision")[1], "input")
    shop.erase(shop.entries("dare.hitl.decision")[0], "modified")
    shop.erase(shop.entries("assent.person.named")[0], "name")
    until("the erased text to leave", lambda: not any(it in page.content() for it in ("PERSONAL-ACCOUNT", "Okafor")))


def test_a_summary_sets_off_the_agents_values_wherever_it_is_shown(visit: Visit, shop: Tenant) -> None:
    shop.ask("refund", {"amount": 5.5, "to": "\u202e<i>me</i>\n" + "x" * 80}, context=LENA)
    page = visit(shop, "approver", "/approvals", phone=True)
    value = "U+202E<i>me</i>U+000A" + "x" * 49
    line = f"Refund €[amount is not a plain whole number] for order [order.id is missing] to {value}[…]"
    expect(page.locator(".inbox-row .summary")).to_have_text(line)
    expect(page.locator(".inbox-row .gist")).to_contain_text("amount 5.5")
    page.get_by_label("Select all").check()
    button(page, "Approve 1…").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.locator(".summary")).to_have_text(line)
    expect(dialog.locator(".summary-value")).to_have_text([value])
    expect(dialog.locator(".arguments")).to_contain_text("x" * 80)
    assert_accessible(page)


def test_a_reviewer_is_shown_as_automated_and_cannot_sign_in(
    visit: Visit, visits: Visits, console: Console, shop: Tenant
) -> None:
    voucher = shop.ask("voucher", {})
    approval = shop.ask("refund", refund(900), context=LENA)
    page = visit(shop, "approver", f"/approvals/{approval}")
    expect(page.locator(".inbox-tool")).to_have_text(["refund"])
    expect(page.locator(".decision-bar")).to_contain_text("Needs you and 1 automated reviewer.")
    shop.vote("reviewer", approval, "approve")
    votes = page.get_by_role("region", name="Votes")
    expect(votes.get_by_role("listitem")).to_contain_text("fraud-check Automated approved")
    expect(votes).to_contain_text("0 of 1 agreed")
    expect(page.locator(".decision-bar")).to_contain_text("Your approval lets the call run.")
    assert_accessible(page)
    page.goto(f"/approvals/{voucher}")
    expect(page.locator(".decision-bar")).to_contain_text("Waits for 1 automated reviewer, and needs no person.")
    # The request does not name this reviewer, so its vote does not count.
    shop.vote("reviewer2", voucher, "deny")
    expect(votes.get_by_role("listitem")).to_contain_text("spam-check Automated denied")
    page.goto("/approvals/history?view=all")
    expect(page.locator("tbody tr").first).to_contain_text("fraud-check Automated approved")

    page = visits.open(console, None, "/")
    page.get_by_label("Token").fill(shop.token("reviewer").read_text())
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("automated reviewer's, and the console is for people")
