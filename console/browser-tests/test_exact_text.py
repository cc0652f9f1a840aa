"""What agents write is shown exactly, and stays inert."""

import json

from playwright.sync_api import expect

from conftest import Visit
from ledger import Tenant
from visits import assert_accessible

MARKUP = '<img src=x onerror="window.hit=1"><script>window.hit=1</script><a href="javascript:hit=1">x</a>&amp;'
HEBREW = "שלום עולם 123"
FAMILY = "\U0001f468\u200d\U0001f469\u200d\U0001f467 \u2764\ufe0f"
LONG = "0123456789 " * 18_618 + "THE END"


def test_arguments_are_exact_and_must_be_shown_whole(visit: Visit, tenant: Tenant) -> None:
    strings = {MARKUP: MARKUP, "hebrew": HEBREW, "emoji": FAMILY, "spaces": "  a\n\tb ", "long": LONG}
    hidden = {"file\u200b": "invoice\u202efdp.exe\U000e0041\u00a0"}
    numbers = '"2":1234567890123456789012345.0,"1":[0.1234567890123456789012345,1.10,18446744073709551615]'
    text = f"{json.dumps(strings | hidden, ensure_ascii=False)[:-1]},{numbers}}}"
    assert len(text) > 200 * 1024
    page = visit(tenant, "approver", f"/approvals/{tenant.ask('records.import', text)}")

    approve = page.get_by_role("button", name="Approve", exact=True)
    expect(approve).to_be_disabled()
    expect(page.get_by_role("button", name="Modify")).to_be_disabled()
    expect(approve).to_have_accessible_description("An argument is cut short. Show everything to approve.")
    expect(page.get_by_role("button", name=f"Show all {len(LONG):,} characters")).to_be_visible()
    page.get_by_role("button", name="Show everything").click()
    expect(page.get_by_role("group", name="long")).to_be_focused()
    expect(approve).to_be_enabled()

    assert page.locator(".arguments dt").all_text_contents() == [*strings, "fileU+200B", "2", "1"]
    assert page.locator(".arguments .value").all_text_contents() == [
        *strings.values(),
        "invoiceU+202Efdp.exeU+E0041 U+00A0",
        "1234567890123456789012345.0",
        "[\n  0.1234567890123456789012345,\n  1.10,\n  18446744073709551615\n]",
    ]
    expect(page.get_by_text("Contains invisible characters")).to_have_count(1)
    assert page.locator("main").locator("img, script, a[href^=javascript]").count() == 0
    assert page.evaluate("window.hit") is None
    assert_accessible(page)

    page.get_by_role("button", name="Raw").click()
    spelled = text.replace("\u200b", "U+200B").replace("\u202e", "U+202E").replace("\U000e0041\u00a0", "U+E0041 U+00A0")
    assert page.get_by_role("group", name="Recorded text").text_content() == spelled
    page.set_viewport_size({"width": 375, "height": 760})
    page.get_by_role("button", name="Fields").click()
    assert page.evaluate("document.documentElement.scrollWidth") <= 375


def test_denied_input_is_shown_as_it_was_sent(visit: Visit, tenant: Tenant) -> None:
    duplicate = tenant.call("claims.get", '{"a":1234567890123456789012345,"a":"\\ud800"}')
    broken = tenant.call("claims.get", '{"a": <b>e' + "\u0301" * 6)
    deep = tenant.call("claims.get", f'{{"a":{"[" * 50_000}{"]" * 50_000}}}')

    page = visit(tenant, "auditor", f"/activity?call={duplicate['seq']}")
    expect(page.locator(".arguments dt")).to_have_text(["a", "a"])
    expect(page.locator(".value")).to_have_text(["1234567890123456789012345", "U+D800"])
    page.goto(f"/activity?call={broken['seq']}")
    expect(page.locator(".value")).to_have_text('{"a": <b>e' + "\u0301" * 4 + "U+0301 U+0301")
    page.goto(f"/activity?call={deep['seq']}")
    page.get_by_role("button", name="Show all 100,000 characters").click()
    assert "".join(page.locator(".value.code").inner_text().split()) == "[" * 50_000 + "]" * 50_000
