"""The Policy page: from the rules' counts, through a draft and its preview, to an activation."""

from pathlib import Path

from playwright.sync_api import Locator, Page, expect

from conftest import Visit
from ledger import POLICY, Tenant
from stories import payout
from visits import assert_accessible, tab_to

SOURCE = POLICY.read_text()
STRICTER = SOURCE.replace("min: 50001", "min: 10001").replace("limit: 5000, per: day", "limit: 2, per: day")


def button(page: Page | Locator, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


def press(page: Page, target: Locator, key: str = "Tab") -> None:
    expect(target).to_be_enabled()
    tab_to(page, target, key)
    page.keyboard.press("Enter")


def activations(tenant: Tenant) -> int:
    return len(tenant.entries("assent.bundle.activated"))


def activate(tenant: Tenant, file: Path, source: str) -> None:
    file.write_text(source)
    tenant.cli("operator", "policy", "activate", file, "--tenant", tenant.name, "--environment", "prod")


def test_rules_show_how_often_they_fired_and_the_playground_explains_a_call(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "auditor", "/policy")
    expect(page.get_by_role("row").filter(has_text="imports-wait").get_by_role("cell").nth(3)).to_have_text("1")
    expect(page.get_by_role("row").filter(has_text="freezes-wait-briefly")).to_contain_text("Never fired")
    expect(page.get_by_role("row").filter(has_text="secret-then-mail")).to_contain_text("a behaviour rule")
    assert_accessible(page)

    press(page, button(page, "Playground"))
    page.get_by_label("Tool").select_option("payouts.send")
    arguments = page.get_by_label("Arguments")
    arguments.fill(arguments.input_value().replace('"amount_minor": 1', '"amount_minor": 60000'))
    press(page, button(page, "Explain"))
    decision = page.get_by_role("region", name="Decision")
    expect(decision).to_contain_text("Escalated")
    expect(decision.get_by_role("listitem").filter(has_text="decides escalate")).to_contain_text("Rule large-payouts")
    assert_accessible(page)
    arguments.fill("{}")
    button(page, "Explain").click()
    expect(decision.get_by_role("alert")).to_contain_text("do not match the tool's schema")


def test_a_draft_is_checked_previewed_and_activated(visit: Visit, tenant: Tenant, tmp_path: Path) -> None:
    for run, cents in enumerate((5000, 20000, 7000)):
        tenant.call("payouts.send", payout(cents), run=f"claim-{run}")
    page = visit(tenant, "admin", "/policy?tab=draft")
    editor = page.get_by_label("Draft policy")
    editor.fill(SOURCE.replace("decision: deny", "decision: denny"))
    line = SOURCE[: SOURCE.index("decision: deny")].count("\n") + 1
    press(page, page.get_by_role("list", name="Errors and warnings").get_by_role("button", name=f"Line {line}"))
    assert editor.evaluate("area => area.value.slice(area.selectionStart)").startswith("denny")
    expect(button(page, "Activate…")).to_be_disabled()

    editor.fill(STRICTER)
    press(page, button(page, "Preview"))
    groups = page.locator(".policy-groups details")
    expect(groups).to_have_count(2)
    expect(groups.filter(has_text="Newly denied")).to_contain_text("claim-2")
    expect(groups.filter(has_text="Newly waiting")).to_contain_text("large-payouts")
    assert_accessible(page)
    (tmp_path / "draft.yaml").write_text(STRICTER)
    [printed] = tenant.cli("auditor", "policy", "activate", tmp_path / "draft.yaml", "--preview", "--environment=prod")
    assert [printed[key] for key in ("calls", "newly_denied", "newly_waiting")] == [3, 1, 1]
    assert activations(tenant) == len(tenant.entries("assent.bundle.offered")) == 1

    press(page, button(page, "Activate…"), "Shift+Tab")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text("Of 3 recorded calls: 1 newly denied, 1 newly waiting.")
    press(page, button(dialog, "Activate"))
    expect(page.get_by_role("region", name="Active bundle", exact=True)).to_contain_text("tom@dunmore.example")
    assert tenant.call("payouts.send", payout(20000))["verdict"] != "allow"

    button(page, "History").click()
    expect(page.locator(".diff-add").last).to_contain_text("min: 10001")
    assert_accessible(page)
    page.locator(".policy-changes button").last.click()
    button(page, "Restore as draft").click()
    expect(editor).to_have_value(SOURCE)


def test_a_draft_does_not_overwrite_an_activation_in_between(visit: Visit, tenant: Tenant, tmp_path: Path) -> None:
    page = visit(tenant, "admin", "/policy?tab=draft", phone=True)
    page.get_by_label("Draft policy").fill(STRICTER)
    button(page, "Activate…").click()
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text("Not previewed")
    activate(tenant, tmp_path / "other.yaml", f"{SOURCE}# <img src=x> \u202eevil\n")
    button(dialog, "Activate").click()
    expect(dialog.get_by_role("alert")).to_contain_text("Nothing was activated")
    assert activations(tenant) == 2

    button(dialog, "Cancel").click()
    expect(page.get_by_text("Your draft would undo that change")).to_be_visible()
    expect(page.locator(".diff-remove").last).to_contain_text("<img src=x> U+202Eevil")
    expect(button(page, "Activate…")).to_be_disabled()
    assert_accessible(page)
    button(page, "I have reviewed it").click()
    button(page, "Activate…").click()
    button(dialog, "Activate").click()
    expect(dialog).to_have_count(0)
    assert activations(tenant) == 3


def test_observed_calls_become_a_suggested_draft(visit: Visit, tenant: Tenant, tmp_path: Path) -> None:
    activate(tenant, tmp_path / "observe.yaml", f"mode: observe\n{SOURCE}")
    tenant.call("payouts.send", payout(4200))
    page = visit(tenant, "auditor", "/policy?tab=suggestions")
    expect(page.get_by_role("region", name="Active bundle", exact=True)).to_contain_text("Observing")
    press(page, button(page, "Suggest a policy"))
    expect(page.locator(".diff-add").filter(has_text="called-payouts.send")).to_contain_text("5000")
    button(page, "Review as draft").click()
    button(page, "Preview").click()
    expect(page.locator(".stat").filter(has_text="Unchanged")).to_contain_text("1")
    expect(button(page, "Activate…")).to_have_count(0)


def test_an_approver_sees_counts_and_changes_but_no_source(visit: Visit, dunmore: Tenant) -> None:
    page = visit(dunmore, "approver", "/policy?tab=draft")
    expect(page.get_by_role("row").filter(has_text="imports-wait")).to_be_visible()
    expect(page.get_by_role("group", name="Sections").get_by_role("button")).to_have_text(["Rules", "History"])
    button(page, "History").click()
    expect(page.get_by_text("Your role cannot read this source")).to_be_visible()


REFUNDS = """form: short
tools:
  - {name: look, remember: [{fact: order, key: args.id}]}
  - refund
budgets:
  - {id: customers, scope: tenant, match: {tool: refund}, key: args.customer, amount: args.amount, limit: 100,
     rolling: 24h, exceeded: escalate}
rules:
  - {tool: look, decision: allow}
  - {tool: refund, decision: allow, condition: args.order in facts.order}
"""


def test_a_customers_budget_is_shown_and_explains_an_approval(visit: Visit, tenant: Tenant, tmp_path: Path) -> None:
    activate(tenant, tmp_path / "policy.yaml", REFUNDS)
    tenant.call("look", {"id": "<b>A1</b>"})
    tenant.call("refund", {"order": "<b>A1</b>", "customer": "lena", "amount": 42.5})
    page = visit(tenant, "auditor", "/policy?tab=budgets")
    row = page.get_by_role("row").filter(has_text="customers")
    expect(row).to_contain_text("Enter the key")
    page.get_by_label("Key", exact=True).fill("lena")
    page.keyboard.press("Enter")
    expect(row).to_contain_text("57.5")
    assert "lena" not in page.url
    assert_accessible(page)
    page.get_by_label("Key", exact=True).fill("otto")
    expect(row).not_to_contain_text("57.5")

    approval = tenant.ask("refund", {"order": "<b>A1</b>", "customer": "lena", "amount": 60})
    request = visit(tenant, "approver", f"/approvals/{approval}").get_by_role("article")
    expect(request).to_contain_text("has 57.5 left of 100")
    expect(request).to_contain_text('order["<b>A1</b>"] (entry ')
