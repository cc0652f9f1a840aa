"""The Approvals page: the inbox, a request's context, and each kind of vote."""

from pathlib import Path
from typing import Any

from local_cluster import until
from playwright.sync_api import Locator, Page, expect

from conftest import Visit
from ledger import POLICY, Tenant, subject
from stories import payout
from visits import assert_accessible, tab_to

# A sooner tap would count as the second of a double tap, which dialogs ignore.
DOUBLE_TAP_MS = 600


def button(scope: Page | Locator, name: str) -> Locator:
    return scope.get_by_role("button", name=name, exact=True)


def votes(tenant: Tenant) -> list[Any]:
    return tenant.entries("dare.hitl.decision")


def test_a_request_shows_its_context_and_is_approved_by_keyboard(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "approver", "/")
    expect(page.get_by_text("Nothing is waiting")).to_be_visible()
    tenant.call("documents.read", {"claim_id": "EARLIER-ARGUMENT"})
    tenant.ask("payouts.send", payout(90000))

    tab_to(page, page.locator(".inbox-row"))
    expect(page.get_by_role("navigation")).to_contain_text("1 waiting")
    page.keyboard.press("Enter")
    request = page.get_by_role("article")
    expect(request.get_by_role("heading", name="payouts.send")).to_be_focused()
    for fact in (subject("claims-1"), "A lead reviews payouts above 500 euros. Rule large-payouts", "email:claimant"):
        expect(request).to_contain_text(fact)
    expect(request.locator(".arguments .value")).to_have_text([str(value) for value in payout(90000).values()])
    expect(request).to_contain_text("59 min left")
    expect(request.get_by_role("region", name="Earlier in this run")).to_contain_text("documents.read")
    assert "EARLIER-ARGUMENT" not in page.content()
    assert_accessible(page)

    tab_to(page, button(page, "Approve"))
    page.keyboard.press("Enter")
    page.keyboard.press("Escape")
    expect(button(page, "Approve")).to_be_focused()
    page.keyboard.press("Enter")
    page.keyboard.type("receipts are in order\n")
    expect(page.locator(".decision-bar")).to_contain_text("Approved.")
    [vote] = votes(tenant)
    assert vote["leaf"]["body"]["approver"] == "ada@dunmore.example"
    assert tenant.payload(vote, "justification") == "receipts are in order"
    assert tenant.call("payouts.send", payout(90000))["verdict"] == "allow"


def test_on_a_phone_a_delegated_call_is_questioned_and_denied(visit: Visit, tenant: Tenant) -> None:
    tenant.token("claims-2")
    tenant.cli("claims-1", "capability", "delegate", "payouts", "--action", "send", "--to", subject("claims-2"))
    delegated: dict[str, Any] = {"agent": "claims-2", "context": {"on_behalf_of": [subject("claims-1")]}}
    tenant.ask("payouts.send", payout(90000), **delegated)
    page = visit(tenant, "approver", "/approvals", phone=True)
    page.locator(".inbox-row").tap()
    expect(page.locator(".request-head")).to_contain_text(f"On behalf of {subject('claims-1')}")
    expect(button(page, "Approve")).to_be_in_viewport(ratio=1)
    assert_accessible(page)

    button(page, "Ask back").tap()
    page.get_by_label("Question").fill("Whose account is this?")
    page.wait_for_timeout(DOUBLE_TAP_MS)
    button(page, "Send question").tap()
    expect(page.get_by_role("region", name="Votes")).to_contain_text("ada@dunmore.example asked for more information")

    button(page, "Deny").tap()
    page.wait_for_timeout(DOUBLE_TAP_MS)
    button(page, "Deny call").tap()
    expect(page.get_by_label("Reason")).to_be_focused()
    page.get_by_label("Reason").fill("wrong account")
    page.get_by_label("Message to the agent").fill("Use the account on file.")
    page.wait_for_timeout(DOUBLE_TAP_MS)
    button(page, "Deny call").tap()
    expect(page.locator(".decision-bar")).to_contain_text("Denied.")
    question, denial = votes(tenant)
    assert tenant.payload(question, "question") == "Whose account is this?"
    assert tenant.payload(denial, "justification") == "wrong account"
    assert "Use the account on file." in tenant.call("payouts.send", payout(90000), **delegated)["detail"]


def test_an_approval_is_found_again_and_withdrawn_until_its_call_starts(visit: Visit, tenant: Tenant) -> None:
    withdrawn, started = (tenant.ask("payouts.send", payout(cents)) for cents in (90000, 91000))
    for approval in (withdrawn, started):
        tenant.vote("approver2", approval, "approve")
    page = visit(tenant, "approver", "/approvals")
    approved = page.get_by_role("region", name="Approved calls")
    approved.get_by_role("link").filter(has_text="90000").click()
    button(page, "Withdraw approval").click()
    assert_accessible(page)
    page.get_by_label("Reason").fill("wrong account")
    button(page, "Withdraw").click()
    expect(page.locator(".decision-bar")).to_contain_text("Withdrawn.")
    assert tenant.call("payouts.send", payout(90000))["verdict"] == "deny"

    expect(approved).to_contain_text("1 approved, not started")
    approved.get_by_role("link").click()
    expect(button(page, "Withdraw approval")).to_be_visible()
    tenant.call("payouts.send", payout(91000), run="claim-2")
    expect(page.locator(".decision-bar")).to_contain_text("The call ran and succeeded.")
    expect(button(page, "Withdraw approval")).to_have_count(0)
    expect(approved).to_have_count(0)


def test_the_end_user_and_the_agents_answer_are_shown_as_its_claims(visit: Visit, tenant: Tenant) -> None:
    approval = tenant.ask("payouts.send", payout(90000), context={"end_user": "<b>lena</b>"})
    tenant.vote("approver2", approval, "request-more-info", justification="Is there a receipt?")
    page = visit(tenant, "approver", f"/approvals/{approval}")
    for fact in ("<b>lena</b>", "as the agent claims", "for this end user only"):
        expect(page.locator(".request-head")).to_contain_text(fact)
    card = page.get_by_role("region", name="Question to the agent")
    expect(card).to_contain_text("The agent has not answered.")
    tenant.post("claims-1", f"approvals/{approval}/answer", answer="<i>Yes</i>\u202e")
    expect(card.locator("blockquote")).to_have_text(["Is there a receipt?", "<i>Yes</i>U+202E"])
    assert_accessible(page)


def test_modifying_follows_the_schema_and_locks_other_arguments(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "approver", f"/approvals/{tenant.ask('payouts.send', payout(90000))}")
    button(page, "Modify").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("textbox")).to_have_count(2)
    expect(dialog.get_by_role("region", name="Locked by policy")).to_contain_text("DE02100100109307118603")
    page.keyboard.press("Enter")
    expect(dialog).to_contain_text("Nothing has changed")
    for typed, advice in (("700,00", "Enter a whole number"), ("0", "Enter at least 1")):
        dialog.get_by_label("amount_minor").fill(typed)
        page.keyboard.press("Enter")
        expect(dialog.get_by_role("alert")).to_contain_text(advice)
    assert_accessible(page)

    dialog.get_by_label("amount_minor").fill("70000")
    button(dialog, "Review changes").dblclick()
    expect(dialog.locator(".diff .text")).to_have_text(["amount_minor: 90000", "amount_minor: 70000"])
    assert not votes(tenant)
    button(dialog, "Approve with changes").dblclick()
    expect(page.locator(".decision-bar")).to_contain_text("Approved.")
    [vote] = votes(tenant)
    assert tenant.payload(vote, "modified") == (
        '{"claim_id":"C-2041","iban":"DE02100100109307118603","amount_minor":70000,"currency":"EUR",'
        '"reference":"Travel claim C-2041"}'
    )


def test_modifying_keeps_untouched_values_byte_for_byte(visit: Visit, tenant: Tenant) -> None:
    kept = r'"big":1234567890123456789012345.0,"2":1.10,"text":"a\r\n\u0041\/","__proto__":{ "b" : [1e2] }'
    approval = tenant.ask("records.import", f'{{"mode":"append",{kept},"old":1}}')
    page = visit(tenant, "approver", f"/approvals/{approval}")
    button(page, "Modify").click()
    page.get_by_label("mode", exact=True).select_option(label="replace")
    page.get_by_label("2", exact=True).fill("5")
    page.get_by_label("2", exact=True).fill("1.10")
    button(page, "Remove old").click()
    button(page, "Add dry_run").click()
    button(page, "Review changes").click()
    button(page, "Approve with changes").click()
    expect(page.locator(".decision-bar")).to_contain_text("Approved.")
    assert tenant.payload(votes(tenant)[0], "modified") == f'{{"mode":"replace",{kept},"dry_run":true}}'


def test_another_approvers_change_must_be_reviewed(visit: Visit, tenant: Tenant) -> None:
    approval = tenant.ask("payouts.send", payout(450000))
    page = visit(tenant, "approver", f"/approvals/{approval}")
    button(page, "Approve").click()
    tenant.vote("approver2", approval, "modify", inputs=payout(490000))
    expect(page.get_by_role("dialog")).to_contain_text("The arguments have changed")
    expect(button(page, "Approve call")).to_be_disabled()
    page.keyboard.press("Escape")
    expect(page.locator(".arguments")).to_contain_text(["490000", "450000"])
    expect(page.get_by_role("region", name="Votes")).to_contain_text("1 of 2 agreed")
    expect(button(page, "Approve")).to_be_disabled()

    button(page, "I have reviewed them").click()
    button(page, "Approve").click()
    page.get_by_text("Attach conditions").click()
    page.get_by_label("Conditions").fill("nonsense:1")
    button(page, "Approve call").click()
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("a condition is unknown")
    page.get_by_label("Conditions").fill("max_amount_minor:490000")
    button(page, "Approve call").dblclick()
    expect(page.locator(".decision-bar")).to_contain_text("Approved.")
    assert [vote["leaf"]["body"]["counted"] for vote in votes(tenant)] == [True, False, True]


def test_a_request_that_ends_while_it_is_open_cannot_be_approved(visit: Visit, tenant: Tenant) -> None:
    decided = tenant.ask("payouts.send", payout(90000))
    tenant.ask("payouts.send", payout(91000, "C-PERSONAL"))
    page = visit(tenant, "approver", f"/approvals/{decided}")
    button(page, "Approve").click()
    tenant.vote("approver2", decided, "deny")
    expect(page.get_by_role("dialog")).to_contain_text("no longer waiting")
    expect(button(page, "Approve call")).to_be_disabled()
    button(page, "Cancel").click()

    page.get_by_role("link", name="Next request").click()
    expect(page.locator(".inbox")).to_contain_text("C-PERSONAL")
    button(page, "Modify").click()
    tenant.erase(tenant.entries("dare.policy.decision")[1], "input")
    expect(page.get_by_role("dialog")).to_contain_text("no longer waiting")
    until("the erased text to leave the page", lambda: "C-PERSONAL" not in page.content())
    expect(page.get_by_role("dialog").get_by_role("textbox")).to_have_count(0)
    page.keyboard.press("Escape")
    expect(page.locator(".decision-bar")).to_contain_text("erased")
    expect(button(page, "Approve")).to_have_count(0)

    page.goto(f"/approvals/{tenant.ask('cards.freeze', {})}")
    expect(page.locator(".decision-bar")).to_contain_text("Expired.")
    expect(button(page, "Approve")).to_have_count(0)


def test_the_inbox_does_not_move_under_the_pointer(visit: Visit, tenant: Tenant) -> None:
    first = tenant.ask("payouts.send", payout(90000))
    tenant.ask("records.import", {})
    page = visit(tenant, "approver", "/approvals")
    page.clock.install()
    row = page.locator(".inbox-row", has_text="records.import")
    row.hover()
    place = row.bounding_box()
    tenant.vote("approver2", first, "deny")
    tenant.ask("payouts.send", payout(91000))
    expect(page.locator(".inbox-tool")).to_have_text(["payouts.send", "records.import", "payouts.send"])
    expect(page.locator(".inbox-row").first).to_contain_text("No longer waiting")
    page.clock.run_for(6000)
    assert row.bounding_box() == place

    page.get_by_role("heading", level=1).hover()
    expect(page.locator(".inbox-tool")).to_have_text(["payouts.send", "records.import"])


def test_notifications_are_opt_in_and_have_no_arguments(visit: Visit, tenant: Tenant, notifications: list[str]) -> None:
    page = visit(tenant, "approver", "/approvals", permissions=notifications)
    # Headless Chromium displays nothing, so a subclass records the notifications.
    page.evaluate("""() => {
        window.shown = [];
        window.Notification = class extends Notification {
            constructor(title, options) { super(title, options); shown.push(this); }
        };
    }""")
    expect(page.locator(".account")).to_contain_text("Live")
    tenant.ask("records.import", {})
    expect(page.locator(".inbox-row")).to_have_count(1)
    assert page.evaluate("shown.length") == 0
    button(page, "Notify me").click()
    expect(button(page, "Notifications on")).to_be_visible()
    approval = tenant.ask("payouts.send", payout(90000))

    texts = "shown.map(each => `${each.title} ${each.body}`).filter(text => text.includes('payouts.send'))"
    [text] = until("a notification", lambda: page.evaluate(texts))
    assert "claims-1" in text and "large-payouts" in text
    assert "90000" not in text and "DE021" not in text
    page.evaluate("shown.at(-1).onclick()")
    expect(button(page, "Approve")).to_be_enabled()
    assert approval in page.url and not votes(tenant)


def test_a_change_that_escalates_again_shows_both_versions(visit: Visit, tenant: Tenant) -> None:
    approval = tenant.ask("payouts.send", payout(90000))
    tenant.vote("approver", approval, "modify", inputs=payout(450000))
    page = visit(tenant, "admin", f"/approvals/{approval}")
    expect(page.locator(".decision-bar")).to_contain_text("opened a new request (very-large-payouts")
    for caption, amount in (("As the agent sent them", "90000"), ("As an approver changed them", "450000")):
        expect(page.get_by_role("region").filter(has_text=caption)).to_contain_text(amount)
    expect(page.get_by_role("link", name="Open the new request")).to_be_visible()

    page.goto(f"/activity?call={tenant.entries('dare.policy.decision')[0]['seq']}")
    expect(page.get_by_role("heading", name="Arguments as an approver changed them")).to_have_count(1)


def test_hazards_are_shown_before_the_vote(visit: Visit, tenant: Tenant, tmp_path: Path) -> None:
    arguments = {"to": "p\u0430ypal", "note": "\u041f\u0440\u0438\u0432\u0435\u0442 PDF\u3092", "amount": 1800}
    page = visit(tenant, "approver", f"/approvals/{tenant.ask('records.import', arguments)}")
    expect(page.locator(".arguments mark")).to_have_text(["p\u0430ypal"])
    expect(page.locator(".arguments")).to_contain_text("Mixes scripts: U+0430")

    button(page, "Approve").click()
    page.get_by_text("Attach conditions").click()
    page.get_by_label("Conditions").fill("max_amount:1000")
    expect(page.get_by_role("dialog")).to_contain_text("These conditions deny the call")
    button(page, "Submit anyway").click()
    expect(page.locator(".decision-bar")).to_contain_text("conditions that it does not meet")

    page.goto(f"/approvals/{tenant.ask('payouts.send', payout(90000))}")
    expect(button(page, "Approve")).to_be_enabled()
    (tmp_path / "policy.yaml").write_text(POLICY.read_text().replace("min: 50001", "min: 10001"))
    tenant.cli(
        "admin", "policy", "activate", tmp_path / "policy.yaml", "--tenant", tenant.name, "--environment", "prod"
    )
    expect(page.get_by_text("A policy was activated after this request")).to_be_visible()
    tenant.post("admin", f"tenants/{tenant.name}/kill-switch", target="tool", name="payouts.send", engaged=True)
    expect(page.get_by_text("A kill switch is engaged on this tool")).to_be_visible()
    expect(button(page, "Approve")).to_be_disabled()
